/**
 * `slct run cancel`, `terminate`, `resume` and `retry`: for runs that are named, that come in the input, or that pass a filter.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { present } from "../../../../protocol/frozen/present.ts";
import { pageMax } from "../../../../protocol/http/paths.ts";
import type { RunOut } from "../../../../protocol/http/runs.ts";
import type { RetryRunOptions } from "../../../../sdk/client/runs/repairs.ts";
import { ignoring } from "../../../../sdk/values/errors.ts";
import { key } from "../../input/arguments.ts";
import { noteOf, UsageError } from "../../errors.ts";
import { eachOf } from "../../many.ts";
import { resumeText, retryText } from "../../runs/repair-text.ts";
import { readTree } from "../../runs/tree.ts";
import { act, type Shell } from "../../shell.ts";
import {
  addFilterOptions,
  changeAll,
  checkWithoutFilter,
  hasFilter,
  report,
  verbs,
  type FilterOptions,
} from "./filter.ts";
import { acceptOption, dropSignalsOption, forceOption, ifPlanOption, showRepair } from "./repairs.ts";

interface Options extends FilterOptions {
  readonly reason?: string;
  readonly from?: string;
  readonly now?: true;
  readonly dropSignals?: true;
  readonly force?: true;
  readonly accept?: string[];
  readonly ifPlan?: string;
}

const actions = {
  cancel: { about: "ask runs to stop. Their compensations run", reason: "a reason, which the workflow gets" },
  terminate: {
    about: "end runs at once, without a worker and without compensations",
    reason: "a reason, which is stored in the error of the run",
  },
  resume: { about: "continue paused runs", reason: "a reason, which the timeline shows" },
  retry: { about: "continue failed runs, or try a retrying step now", reason: "a reason, which the timeline shows" },
} as const;

type Action = keyof typeof actions;

export function addChanges(run: Command): void {
  for (const action of Object.keys(actions) as Action[]) addChange(run, action);
}

function addChange(parent: Command, action: Action): void {
  const command = parent
    .command(action)
    .description(actions[action].about)
    .argument("[ids...]", "IDs, or - to read them from the standard input. The exit code is 1 if a run stays unchanged")
    .option("--reason <text>", actions[action].reason);
  if (action === "retry")
    command
      .option("--from <step>", "run everything again from this step (default: the one that failed)", key)
      .addOption(
        new Option(
          "--now",
          "steps that wait for their next attempt try at once, including those of awaited children",
        ).conflicts("from"),
      )
      .addOption(dropSignalsOption());
  if (action === "retry" || action === "resume")
    command.addOption(forceOption()).addOption(acceptOption()).addOption(ifPlanOption());
  addFilterOptions(command);
  command.action(
    act((shell, ids, options: Options) => {
      const example = shell.suggest(`run ${action} --type order --dry-run`);
      if (ids.length === 0 && (options.type ?? options.prefix) === undefined)
        throw new UsageError("name the runs: by their IDs, by --type or by --prefix", `For example: ${example}`);
      if (options.force && (ids.length === 0 || ids.includes("-")))
        throw new UsageError(
          "--force needs the IDs as arguments, because each run has its own risk",
          "To set aside the same steps in many runs: --accept NAME",
        );
      if (ids.length === 0) return changeAll(shell, action, options, detailsOf(shell, options));
      if (hasFilter(options)) throw new UsageError("give IDs or a filter, not both");
      checkWithoutFilter(options);
      const change = options.dryRun ? previewOne : changeOne;
      return eachOf(shell, ids, (id) => change(shell, action, id, options));
    }),
  );
}

function detailsOf(
  { signal }: Shell,
  { reason, from, now, dropSignals, force, accept, ifPlan, requestId }: Options,
): RetryRunOptions {
  return present({ signal, reason, from, now, dropSignals, force, accept, ifPlan, requestId });
}

/** @returns false if the run has the wrong status for the action */
async function apply(shell: Shell, action: Action, id: string, options: Options): Promise<boolean> {
  const { client, signal } = shell;
  const once = present({ signal, requestId: options.requestId });
  switch (action) {
    case "cancel":
      return client.run(id).cancel(options.reason, once);
    case "terminate":
      return client.run(id).terminate(options.reason, once);
    case "retry":
      return client.run(id).retry({ ...detailsOf(shell, options), ...(await shell.patient()) });
    case "resume":
      return client.run(id).resume({ ...detailsOf(shell, options), ...(await shell.patient()) });
  }
}

async function changeOne(shell: Shell, action: Action, id: string, options: Options): Promise<number | void> {
  if (await apply(shell, action, id, options)) return report(shell, action, id, false);
  return reportUnchanged(shell, action, await shell.client.run(id).get({ signal: shell.signal }), options);
}

async function previewOne(shell: Shell, action: Action, id: string, options: Options): Promise<number | void> {
  const { client, signal } = shell;
  const run = await client.run(id).get({ signal });
  if (!mayApply(action, run, options)) return reportUnchanged(shell, action, run, options);
  if (action === "cancel") await warnOfChildren(shell, run);
  if (action !== "retry" && action !== "resume") return report(shell, action, id, true);
  const details = { ...detailsOf(shell, options), ...(await shell.patient()) };
  const asked = action === "retry" ? client.previewRetry(id, details) : client.previewResume(id, details);
  const plan = await asked.catch(ignoring("not_failed", "ended"));
  if (plan === undefined || plan.Resumed === false) return reportUnchanged(shell, action, run, options);
  return showRepair(shell, plan, action === "retry" ? retryText(plan) : resumeText(plan));
}

/** The most children that a dry run names. */
const childrenMax = 20;

/** A spawned workflow outlives the cancellation of its parent. */
async function warnOfChildren({ client, out, signal, suggest }: Shell, run: RunOut): Promise<void> {
  const { root } = await readTree(client, run, { last: pageMax, values: "cut", childrenMax: 0, signal });
  const started = root.Records.flatMap(({ Kind, Status, Child }) => {
    return Kind === "spawn" || (Kind === "call" && Status === "waiting") ? (Child ?? []) : [];
  });
  let named = 0;
  for (const id of new Set(started)) {
    if (named === childrenMax) return out.warn(noteOf(`${run.ID} may have further open children`));
    const child = await client.run(id).get({ signal }).catch(ignoring("not_found", "forbidden"));
    if (child === undefined || child.EndedAt !== undefined || child.Activity !== undefined) continue;
    named += 1;
    const fate = `its child ${id} is ${child.Status}, and continues if it was spawned outside of an open scope`;
    out.warn(noteOf(fate, `To stop it too: ${suggest("run cancel", id)}`));
  }
}

function mayApply(action: Action, { Status, Problem, EndedAt }: RunOut, { now }: Options): boolean {
  if (action === "retry") return now ?? (Status === "failed" || Problem?.Code === "owed");
  return action === "resume" ? Status === "paused" : EndedAt === undefined;
}

async function reportUnchanged(shell: Shell, action: Action, run: RunOut, options: Options): Promise<number> {
  if (shell.out.format === "json") await shell.out.json({ ID: run.ID, [verbs[action].field]: false });
  shell.out.warn(unchangedNote(shell, action, run, options));
  return 1;
}

function unchangedNote(shell: Shell, action: Action, run: RunOut, { now }: Options): string {
  const { ID, Status, EndedAt } = run;
  if (now) return noteOf(`${ID} has no step that waits for its next attempt: it is ${Status}`, ...instead(shell, run));
  if (action === "retry") return noteOf(`${ID} has not failed: it is ${Status}`, ...instead(shell, run));
  if (action === "resume" && Status !== "paused")
    return noteOf(`${ID} is not paused: it is ${Status}`, ...instead(shell, run));
  if (EndedAt !== undefined) return noteOf(`${ID} has ended: it is ${Status}`);
  const before = `${ID} was ${action === "resume" ? "terminated" : "cancelled"} before, and is still ${Status}`;
  return noteOf(before, `To end it at once: ${shell.suggest("run terminate", ID)}`);
}

/** The command that continues a run with this status. */
function instead({ suggest }: Shell, { ID, Status, Problem }: RunOut): string[] {
  if (Status === "paused") return [`To continue it: ${suggest("run resume", ID)}`];
  if (Status === "failed") return [`To continue it: ${suggest("run retry", ID)}`];
  return Problem?.NextAt === undefined ? [] : [`To try its step at once: ${suggest("run retry --now", ID)}`];
}
