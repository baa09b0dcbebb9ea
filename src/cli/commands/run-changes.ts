/**
 * `slct run cancel`, `terminate` and `retry`: for runs that are named, that come in the input, or that pass a filter.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { countText } from "../../../protocol/phrase.js";
import { statusFilters, type RunOut, type RunStatusFilter } from "../../../protocol/runs.js";
import { key, pairs } from "../arguments.js";
import { messageOf, noteOf, UsageError } from "../errors.js";
import { confirm } from "../input.js";
import { eachOf } from "../many.js";
import { retryText } from "../runs/retry-text.js";
import { act, type Shell } from "../shell.js";

export type Action = "cancel" | "terminate" | "retry";

interface Filter {
  readonly type?: string;
  readonly prefix?: string;
  readonly status?: RunStatusFilter;
  readonly label?: Readonly<Record<string, string>>;
}

interface Options extends Filter {
  readonly dryRun?: true;
  readonly yes?: true;
  readonly reason?: string;
  readonly from?: string;
}

const actions = {
  cancel: {
    about: "ask runs to stop. Their code may undo its work",
    option: ["--reason <text>", "given to the code of the run"],
    done: "cancelled",
    field: "Cancelled",
  },
  terminate: {
    about: "end runs at once, without a worker and without undoing",
    option: ["--reason <text>", "stored in the error of the run"],
    done: "terminated",
    field: "Terminated",
  },
  retry: {
    about: "continue failed runs",
    option: ["--from <step>", "run everything again from this step (default: the one that failed)"],
    done: "retried",
    field: "Retried",
  },
} as const;

export function statusOption() {
  return new Option("--status <status>", "only runs with this status").choices(statusFilters);
}

export function addChanges(run: Command): void {
  for (const action of Object.keys(actions) as Action[]) addChange(run, action);
}

/** @param isTerse for IDs, the standard output has each ID and nothing else, even if the run is unchanged or unknown */
export function addChange(parent: Command, action: Action, { isTerse = false } = {}): void {
  const { about, option } = actions[action];
  parent
    .command(action)
    .description(about)
    .argument("[ids...]", "IDs, or - for those in the input. The exit code is 1 if a run stays unchanged")
    .addOption(new Option(option[0], option[1]) as Option<"--reason <text>">)
    .option("--type <name>", "in place of IDs: the runs of this workflow", key)
    .option("--prefix <text>", "in place of IDs: the runs whose IDs begin like this", key)
    .addOption(statusOption())
    .option("-l, --label <name=value>", "only runs with this label; can be repeated", pairs)
    .option("--dry-run", "change nothing, and print what would happen")
    .option("-y, --yes", "do not ask before a filter is applied")
    .action(
      act((shell, ids, options: Options) => {
        const { type, prefix, status, label } = options;
        const example = shell.suggest(`run ${action} --type order --dry-run`);
        if (ids.length === 0 && (type ?? prefix) === undefined)
          throw new UsageError("name the runs: by their IDs, by --type or by --prefix", `For example: ${example}`);
        if (ids.length === 0) return changeAll(shell, action, options);
        if ((type ?? prefix ?? status ?? label) !== undefined) throw new UsageError("give IDs or a filter, not both");
        const change = options.dryRun ? previewOne : isTerse ? changeTersely : changeOne;
        return eachOf(shell, ids, (id) => change(shell, action, id, options));
      }),
    );
}

/** @returns false if the run has the wrong status for the action */
function apply({ client, signal }: Shell, action: Action, id: string, { reason, from }: Options): Promise<boolean> {
  switch (action) {
    case "cancel":
      return client.cancel(id, reason, { signal });
    case "terminate":
      return client.terminate(id, reason, { signal });
    case "retry":
      return client.retry(id, { signal, ...(from !== undefined && { from }) });
  }
}

async function changeTersely(shell: Shell, action: Action, id: string, options: Options): Promise<number> {
  const isChanged = await apply(shell, action, id, options);
  await shell.out.done({ ID: id, [actions[action].field]: isChanged }, id);
  if (isChanged) return 0;
  const run = shell.client.getRun(id, { signal: shell.signal });
  process.stderr.write(await run.then((found) => unchangedNote(shell, action, found), messageOf));
  return 1;
}

async function changeOne(shell: Shell, action: Action, id: string, options: Options): Promise<number | void> {
  if (await apply(shell, action, id, options)) return report(shell, action, id, false);
  return reportUnchanged(shell, action, await shell.client.getRun(id, { signal: shell.signal }));
}

async function previewOne(shell: Shell, action: Action, id: string, { from }: Options): Promise<number | void> {
  const { client, out, signal } = shell;
  const run = await client.getRun(id, { signal });
  const applies =
    action === "retry" ? run.Status === "failed" || run.Problem?.Code === "owed" : run.EndedAt === undefined;
  if (!applies) return reportUnchanged(shell, action, run);
  if (action !== "retry") return report(shell, action, id, true);
  const plan = await client.previewRetry(id, { signal, ...(from !== undefined && { from }) });
  return out.format === "table" ? out.write(retryText(plan)) : out.done(plan, id);
}

async function reportUnchanged(shell: Shell, action: Action, run: RunOut): Promise<number> {
  if (shell.out.format === "json") await shell.out.json({ ID: run.ID, [actions[action].field]: false });
  process.stderr.write(unchangedNote(shell, action, run));
  return 1;
}

function unchangedNote({ suggest }: Shell, action: Action, { ID, Status, EndedAt }: RunOut): string {
  if (action === "retry") return noteOf(`${ID} has not failed: it is ${Status}`);
  if (EndedAt !== undefined) return noteOf(`${ID} has ended: it is ${Status}`);
  return noteOf(
    `${ID} was cancelled before, and is still ${Status}`,
    `To end it at once: ${suggest("run terminate", ID)}`,
  );
}

function report({ out }: Shell, action: Action, id: string, isDryRun: boolean): Promise<void> {
  const { done, field } = actions[action];
  if (isDryRun) return out.done({ ID: id, DryRun: true }, id, `${id} would be ${done}`);
  return out.done({ ID: id, [field]: true }, id, `${id} is ${action === "cancel" ? "being " : ""}${done}`);
}

async function changeAll(shell: Shell, action: Action, options: Options): Promise<number> {
  const { client, out, signal } = shell;
  const { type, prefix, status, label: labels, dryRun = false, yes, reason, from } = options;
  const filter = {
    ...(type && { type }),
    ...(prefix && { prefix }),
    ...(status && { status }),
    ...(labels && { labels }),
  };
  // A page of changes can take longer than other requests.
  const details = {
    ...(await shell.patient()),
    ...(reason !== undefined && { reason }),
    ...(from !== undefined && { from }),
  };
  const { done } = actions[action];
  if (!dryRun && !yes && process.stdin.isTTY) {
    const { length } = (await client.changeRuns(action, filter, { ...details, dryRun: true })).Changed;
    if (length > 0 && !(await confirm(`${countText(length, "run")} will be ${done}. Go on?`, signal))) return 1;
  }
  const { Changed, Refused } = await client.changeRuns(action, filter, { ...details, dryRun });
  for (const id of Changed) await report(shell, action, id, dryRun);
  for (const { ID, Error } of Refused) process.stderr.write(noteOf(`${ID}: ${Error.Message}`));
  if (out.format === "table")
    await out.write(`${countText(Changed.length, "run")} ${dryRun ? "would be " : ""}${done}.\n`);
  return Refused.length > 0 ? 1 : 0;
}
