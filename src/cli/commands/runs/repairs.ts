/**
 * `slct run settle`, `reset` and `fork`: repairs at one step of one run.
 */
import { Option, type Command, type OptionValues } from "@commander-js/extra-typings";
import { present } from "../../../../protocol/frozen/present.ts";
import type { RetryOut } from "../../../../protocol/http/runs.ts";
import type { Settlement, SettleOptions } from "../../../../sdk/client/runs/repairs.ts";
import { randomHex } from "../../../../sdk/client/http/request.ts";
import { key } from "../../input/arguments.ts";
import { noteOf, UsageError } from "../../errors.ts";
import { inputOf } from "../../output/json.ts";
import { repeatable, requestIdOption } from "../../repeatable.ts";
import { forkText, resetText, settleText } from "../../runs/repair-text.ts";
import { act, type Shell } from "../../shell.ts";
import { option } from "../../output/suggestions.ts";

type Flags = Pick<SettleOptions, "reason" | "dryRun" | "force" | "accept" | "ifPlan" | "requestId">;
type SettleFlags = Flags & { readonly value?: string; readonly error?: string };
type ResetFlags = Flags & { readonly from?: string; readonly codeVersion?: string; readonly dropSignals?: true };

export function addSettle(run: Command): void {
  const command = run
    .command("settle <id>")
    .description("give a running, retrying or failed step its outcome")
    .argument("<step>", "the name or the OP of a step, or of a called activity", key)
    .addOption(new Option("--value <json>", "the step returns this value").conflicts("error"))
    .option("--error <text>", "the step throws a Failure with this message", key)
    .addOption(acceptOption());
  addRepairOptions(command);
  command.action(
    act((shell, id, step, flags: SettleFlags) => {
      const outcome = outcomeOf(flags);
      return repair(shell, flags, settleText, (options) => shell.client.run(id).settle(step, outcome, options));
    }),
  );
}

function outcomeOf({ value, error }: SettleFlags): Settlement {
  if (value !== undefined) return { value: inputOf(value) };
  if (error !== undefined) return { error };
  throw new UsageError("give the outcome: --value JSON or --error TEXT", "For a step without a result: --value null");
}

export function addReset(run: Command): void {
  const command = run
    .command("reset <id>")
    .description("send a run back to a step. Nothing is compensated")
    .option("--from <step>", "the name or the OP of the first step that runs again, or start", key)
    .option("--code-version <version>", "continue with this version. A run that has not begun needs no --from", key)
    .addOption(dropSignalsOption());
  addRepairOptions(command);
  command.action(
    act((shell, id, flags: ResetFlags) => {
      const { from, codeVersion: version, dropSignals } = flags;
      if ((from ?? version) === undefined)
        throw new UsageError("give --from STEP, or --from start", `See its steps: ${shell.suggest("run show", id)}`);
      const own = { ...(version && { version }), ...(dropSignals && { dropSignals }) };
      const textOf = (done: RetryOut): string => resetText(done, { from, version });
      return repair(shell, flags, textOf, (options) => shell.client.run(id).reset(from, { ...options, ...own }));
    }),
  );
}

export function addFork(run: Command): void {
  run
    .command("fork <id>")
    .description("start a copy of a run that keeps its results up to a step, and print the ID of the copy")
    .option("--from <step>", "the name or the OP of the first step that runs again (default: the beginning)", key)
    .option("--id <key>", "the key in the ID of the copy, which starts only once (default: a new key)", key)
    .option("--code-version <version>", "the version of the workflow (default: that of the run)", key)
    .addOption(forceOption())
    .option("--dry-run", "start nothing, and print what would happen")
    .addOption(ifPlanOption())
    .action(
      act(async (shell, original, flags) => {
        const { client, out } = shell;
        const { from, id = crypto.randomUUID(), codeVersion: version, force, ifPlan } = flags;
        const own = present({ id, from: from || undefined, version: version || undefined, force });
        const options = { ...own, ...(await shell.patient()) };
        if (flags.dryRun) {
          const plan = await client.previewFork(original, options);
          return showRepair(shell, plan, forkText(plan, { id: original, from }));
        }
        const started = await repeatable(option("id", id), () => client.fork(original, { ...options, ifPlan }));
        if (!started.created) out.warn(noteOf(`${started.id} exists already`));
        await out.done(started, started.id);
      }),
    );
}

export function forceOption() {
  return new Option("--force", "accept the risks that a refusal has named");
}

export function acceptOption() {
  const about = "this step or child workflow may be set aside, such as one of a catch; can be repeated";
  return new Option("--accept <name>", about).argParser((name, earlier: string[] = []) => [...earlier, key(name)]);
}

export function ifPlanOption() {
  return new Option("--if-plan <plan>", "refuse unless the repair does what the dry run with this Plan has shown");
}

export async function showRepair(shell: Shell, done: RetryOut, text: string): Promise<void> {
  const { out } = shell;
  if (out.format !== "table") return out.done(done, done.ID);
  await out.write(text);
  if (done.DryRun) offerPlan(shell, done.Plan);
}

/** Only a person at a terminal gets this note. A script reads the plan from the JSON. */
export function offerPlan({ out, invocation }: Shell, plan: string): void {
  if (invocation.stdout.isTTY) out.warn(noteOf(`to do exactly this, replace --dry-run by --if-plan ${plan}`));
}

export function dropSignalsOption() {
  return new Option(
    "--drop-signals",
    "discard the signals that the run has read in the part that it repeats (default: it gets them again)",
  );
}

function addRepairOptions<Args extends unknown[], Options extends OptionValues>(command: Command<Args, Options>): void {
  command.addOption(forceOption());
  command.option("--reason <text>", "a reason, which the timeline shows");
  command.option("--dry-run", "change nothing, and print what would happen");
  command.addOption(ifPlanOption());
  command.addOption(requestIdOption());
}

async function repair(
  shell: Shell,
  { reason, dryRun, force, accept, ifPlan, requestId = randomHex(8) }: Flags,
  textOf: (done: RetryOut) => string,
  call: (options: SettleOptions) => Promise<RetryOut>,
): Promise<void> {
  const options = { ...(await shell.patient()), ...(reason && { reason }), ...present({ force, accept, ifPlan }) };
  const done = await (dryRun
    ? call({ ...options, dryRun })
    : repeatable(option("request-id", requestId), (onUnknown) => call({ ...options, requestId, onUnknown })));
  return showRepair(shell, done, textOf(done));
}
