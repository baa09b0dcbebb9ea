/**
 * The workflow that executes a flow. It starts a run for each step, and handles their results and the commands to the
 * flow.
 *
 * The workflow is a loop with a {@link FlowRun} as its carry. Each iteration handles one event: the end of a step, a
 * command, the timeout, or a cancellation.
 *
 * Flows of version 1 move to this code while they wait. So from a carry of version 1, an iteration must start the same
 * runs as version 1 did.
 */
import { encodedErrorMessage } from "../../../protocol/encoded-values.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { Cases, Received } from "../../values/cases.ts";
import { Failure } from "../../values/errors.ts";
import { inboxChannel } from "../../../protocol/names.ts";
import { runIdOf, type DefinitionRef } from "../../values/reference.ts";
import type { LoopContext, Settled } from "../../workflow/context.ts";
import { define, type MigrationValues, type Definition } from "../../workflow/definition.ts";
import { unlessClosed } from "../../workflow/operations/effects.ts";
import type { OwnContext } from "../../workflow/replay/instance.ts";
import { applyCommand, type Command } from "./commands.ts";
import { levelsOf } from "./graph.ts";
import type { FlowReply, MessageData } from "./message.ts";
import { beginSteps, beginCompensation, checkOutput, endRun, endStep, endCompensation } from "./run.ts";
import { effectOf, errorOf, inputOf, isRunning, outcomeOf, type FlowRun, type StepRun } from "./run.ts";
import { readResponses, stepRef } from "./step-workflow.ts";
import { readSteps, type FlowStep } from "./step.ts";

export interface FlowInput {
  readonly steps: readonly FlowStep[];
  readonly request: MessageData;
  readonly timeoutMs?: number;
  readonly onFailure?: "undo" | "suspend";
}

/** A command, with the ID of the promise that gets the reply. */
interface SentCommand {
  readonly command: Command;
  readonly reply: string;
}

/** The responses of the last steps, by ID. */
export type FlowOutput = { readonly [step: string]: MessageData };

/** The name by which clients start a flow. It has version 1, and workers move the run to theirs. */
export const flowRef: DefinitionRef<FlowInput, FlowOutput> = { name: "flow", version: "1" };

/** The longest wait for an event while steps are being stopped. The run of a step may be paused, or have no worker. */
const stoppingMax = "1m";

const flowCode: Definition<FlowInput, FlowOutput> = define(
  flowRef.name,
  { version: 2, migrate },
  async (p, { steps, request, timeoutMs, onFailure = "undo" }) => {
    (p as OwnContext).instance.forbidRetry();
    const first: FlowRun = {
      request,
      status: "running",
      onFailure,
      ends: 0,
      steps: steps.map((step): StepRun => ({ step, status: "pending", begun: 0 })),
      ...(timeoutMs !== undefined && { endAt: p.now() + timeoutMs }),
    };
    const output = await p.loop<FlowRun, { readonly [step: string]: FlowReply }>(first, async (run, inner) => {
      checkOutput(run);
      for (const one of beginSteps(run)) begin(inner, run, one);
      const compensation = beginCompensation(run);
      if (compensation) begin(inner, run, compensation, true);
      const outcome = outcomeOf(run);
      showVars(inner, run);
      for (const { undo: compensation } of outcome instanceof Failure ? run.steps : [])
        if (typeof compensation === "object") (p as OwnContext).instance.owe(compensation);
      if (outcome instanceof Failure) throw outcome;
      if (outcome !== undefined) return inner.done(outcome);
      const wasEnding = run.ending !== undefined;
      await handleEvent(inner, run);
      if (run.ending && !wasEnding) stopSteps(inner, run);
      return run;
    });
    // All steps are done, so a cancellation comes too late. It interrupts only one wait, so a second try succeeds.
    return readResponses(p, output).catch(() => readResponses(p, output));
  },
);

export const flowWorkflow: Definition<FlowInput, FlowOutput> = { ...flowCode, hasNoSteps: true };

interface CommandInput {
  /** ID of the execution. */
  readonly flow: string;
  readonly command: Command;
}

export const commandRef: DefinitionRef<CommandInput, null> = { name: "flow.command", version: "1" };

/** Changes a running flow: it sends a command to the flow and waits for the reply. */
export const commandWorkflow: Definition<CommandInput, null> = define(
  commandRef.name,
  { version: commandRef.version },
  async (p, { flow, command }) => {
    (p as OwnContext).instance.forbidRetry();
    const checked = command.do === "append" ? { ...command, steps: readSteps(command.steps) } : command;
    const promise = p.promise<null>();
    const over = p.run(flow).result();
    const told: SentCommand = { command: checked, reply: promise.id };
    const sent = await p.select({ told: p.send<SentCommand>(inboxChannel(flow), told), over });
    // The flow may have taken the command and then ended. Its reply counts more than its end.
    const r = sent.tag === "over" ? sent : await p.select({ reply: promise, over }, { choice: "order" });
    if (r.tag === "over") throw new Failure(`flow ${flow} is over`, { code: "over" });
    if (!r.ok) throw r.error;
    return r.value;
  },
);

/** Version 1 did not compensate steps that were stopped, so this marks them for compensation. */
function migrate({ carry }: MigrationValues<Json>): { readonly carry?: Json } {
  if (carry === undefined) return {};
  const run = carry as unknown as FlowRun;
  for (const one of run.steps) {
    if (one.status === "aborted" && one.begun > 0 && one.undo === undefined) one.maybeDone = true;
  }
  return { carry };
}

/** The key of the run that executes a step. Repetitions and compensations of a step have their own. */
function keyOf(key: string, { step, begun, undone: compensated }: StepRun, compensation = false): string {
  const which = compensation ? ["undo", compensated] : [begun > 1 && begun];
  return [key, step.id, ...which].filter(Boolean).join("/");
}

/** Starts the run that executes a step, or compensates it. */
function begin(p: LoopContext, run: FlowRun, one: StepRun, compensation = false): void {
  const { step, response, keys } = one;
  const endpoint = (compensation ? step.compensate : undefined) ?? step.endpoint;
  const input = { ...inputOf(run, one, p.info.id), ...(compensation && response && { response }) };
  const again = !compensation && keys !== undefined && { keys };
  const begun = p.spawn(stepRef, { endpoint, input }, { id: keyOf(p.info.key, one, compensation), ...again });
  if (!compensation) Object.assign(one, { process: begun.id, keys: begun.keys });
}

/** Waits for the next event: the end of a step or its compensation, a command, the timeout, or a cancellation. */
async function handleEvent(p: LoopContext, run: FlowRun): Promise<void> {
  const { key, id } = p.info;
  const cases: Record<string, Cases[string]> = {
    told: run.isDeaf ? p.recv(null) : p.recv<SentCommand>(inboxChannel(id)),
    late: limitOf(p, run),
  };
  for (const one of run.steps) {
    const result = (compensation: boolean) =>
      p.run<MessageData>(runIdOf(stepRef.name, keyOf(key, one, compensation))).result();
    if (one.status === "running") cases[`ended ${one.step.id}`] = result(false);
    if (one.undo === "running") cases[`undone ${one.step.id}`] = result(true);
  }
  try {
    const fired: { readonly tag: string } = await p.select(cases);
    if (fired.tag === "told") return handleCommand(p, run, fired as unknown as Received<SentCommand>);
    if (fired.tag === "late") return handleTimeout(run);
    const [is, step = ""] = fired.tag.split(" ");
    const settled = fired as unknown as Settled<MessageData>;
    (is === "ended" ? endStep : endCompensation)(run, step, settled.ok ? settled.value : settled.error);
  } catch (error) {
    if (!(error instanceof Failure) || error.code !== "cancelled") throw error;
    const { message, details = null } = error;
    endRun(run, "aborted", new Failure(message, { code: "aborted", details }));
  }
}

/** The timer of the next wait. The timeout of a flow does not interrupt its compensations. */
function limitOf(p: LoopContext, run: FlowRun): Cases[string] {
  if (run.ending) return isRunning(run) ? p.after(stoppingMax) : p.recv(null);
  return run.endAt === undefined ? p.recv(null) : p.at(run.endAt);
}

function handleTimeout(run: FlowRun): void {
  if (!run.ending) return endRun(run, "aborted", new Failure("the flow took too long", { code: "timeout" }));
  // The flow no longer waits for the steps that were stopped, and compensates them as they are.
  const error = new Failure(`the step went on for ${stoppingMax} after it was stopped`, { maybeDone: true });
  for (const { step, status } of run.steps) if (status === "running") endStep(run, step.id, error);
}

/** Carries out a command. Anyone can send to the channel, so a malformed message must not end the flow. */
function handleCommand(p: LoopContext, run: FlowRun, received: Received<SentCommand>): void {
  if (!received.ok) {
    run.isDeaf = true;
    return;
  }
  const { command, reply } = received.value ?? {};
  if (typeof reply !== "string") return;
  let sendReply = () => p.resolve(reply, null);
  try {
    applyCommand(run, command);
  } catch (refusal) {
    sendReply = () => p.reject(reply, refusal as Error);
  }
  unlessClosed(sendReply);
}

function stopSteps(p: LoopContext, { steps }: FlowRun): void {
  for (const one of steps.filter(({ status }) => status === "running")) {
    const id = runIdOf(stepRef.name, keyOf(p.info.key, one));
    unlessClosed(() => p.run(id).cancel("the flow comes to its end"));
  }
}

/** Updates the `Vars` that the API and the console show. */
function showVars(p: LoopContext, run: FlowRun): void {
  const { isEncoded } = (p as OwnContext).instance.settings;
  const byStep = (read: (one: StepRun) => string | undefined) =>
    Object.fromEntries(run.steps.map((one) => [one.step.id, read(one)]));
  Object.assign(p.vars, {
    status: run.status,
    levels: levelsOf(run.steps.map(({ step }) => step)),
    steps: byStep(({ status }) => status),
    errors: byStep((one) => (isEncoded ? errorOf(one) && encodedErrorMessage : errorOf(one))),
    effects: byStep(effectOf),
  });
}
