/**
 * Answers one tool call: asks for its approval, runs it as a step or an activity, and tells the model and the stream how
 * it ended. An error of the tool goes to the model, unless it is a bug.
 *
 * A deployment may change the tools while a run waits. So a call that has begun follows the journal, and not the tool.
 */
import type { Tool, UIMessageChunk } from "ai";
import type { RunContext, StepContext } from "../../workflow/context.ts";
import type { OwnContext } from "../../workflow/replay/instance.ts";
import { keyOfStep } from "../../workflow/operations/message-keys.ts";
import { pausesStep } from "../../workflow/steps/step.ts";
import { isErrorOfLanguage } from "../../workflow/replay/thrown.ts";
import { operationOf } from "../../workflow/operations/waiting.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { labelOf } from "../../../runs/format/operation.ts";
import { toBase64 } from "../../values/stored/bytes.ts";
import { limitMs } from "../../values/duration.ts";
import { Failure, hideSecrets, isSlctError } from "../../values/errors.ts";
import { isRecord } from "../../values/options.ts";
import type { DefinitionRef } from "../../values/reference.ts";
import { activityOf, lacksCode, toolNamed } from "./kinds.ts";
import { askPerson, type Siblings } from "./approval.ts";
import { inputFor } from "./calls.ts";
import { execute, type Asked } from "./execution.ts";
import { contextCode } from "../model/errors.ts";
import { agentSteps, notBegunCode } from "../agent/names.ts";
import { toolTimeoutMs } from "../agent/options.ts";
import { plain, withBytes } from "../agent/plain.ts";
import { checkFits } from "../agent/size.ts";
import { callIn } from "../model/step-result.ts";
import { asItIs, type ModelOutput } from "../model/told.ts";
import type { Outcome } from "../agent/types.ts";
import { announce, hidden, isShort, shown } from "../agent/ui.ts";

/**
 * The step in which a tool runs, with its `idempotencyKey`.
 * @param options the second argument of the tool's `execute`
 * @throws TypeError unless {@link runAgent} has called the tool
 */
export function stepOf(options: { readonly toolCallId: string }): StepContext {
  if (!("step" in options)) throw new TypeError("stepOf: runAgent has not called this tool");
  return options.step as StepContext;
}

/** A tool is not retried by default. An error may come after the effect, so the model decides about another call. */
const noRetry = { never: () => true };
const once = { attempts: 1 };

/**
 * Returns undefined if the tool has no code here.
 * @throws an interruption of the agent; Failure `tool_context`
 */
export async function answerCall(p: RunContext, asked: Asked, siblings: Siblings): Promise<Outcome | undefined> {
  const { options } = asked.round;
  const { toolCallId, toolName, shownId, error, approval = { approved: true }, providerApprovalId } = asked.call;
  if (error !== undefined) return failed(p, asked, error);

  const isAsked = approval.approved === undefined;
  // Nothing else stops a branch that has begun after the cancellation, because it counts as a cleanup.
  if (isAsked && (p as OwnContext).recorded().nextStep() === undefined) p.signal.throwIfAborted();
  const { approved = false, reason } = isAsked ? await askPerson(p, asked, siblings) : approval;
  const why = reason === undefined ? {} : { reason };
  const toProvider: Outcome["parts"] =
    providerApprovalId === undefined
      ? []
      : [{ type: "tool-approval-response", approvalId: providerApprovalId, approved, providerExecuted: true, ...why }];
  if (!approved) {
    if (isAsked) await announce(p, options, [{ type: "tool-output-denied", toolCallId: shownId }]);
    const output = { type: "execution-denied", ...why } as const;
    return { parts: [...toProvider, { type: "tool-result", toolCallId, toolName, output }] };
  }
  if (toProvider.length > 0) return { parts: toProvider };
  return siblings.slots.use(() => executeCall(p, asked));
}

async function executeCall(p: RunContext, asked: Asked): Promise<Outcome | undefined> {
  const { shownId } = asked.call;
  let output: unknown;
  let forModel: ModelOutput;
  let running: PromiseLike<unknown> | undefined;
  try {
    running = begin(p as OwnContext, asked);
    if (running === undefined) return undefined;
    output = await running;
    forModel = await modelOutputOf(p as OwnContext, asked, output);
  } catch (thrown) {
    p.signal.throwIfAborted();
    if (!(thrown instanceof Failure) && !isSlctError(thrown, "invalid_value")) throw thrown;
    // As in `streamText`, a wrong context ends the agent: the model cannot mend it.
    if (thrown.code === contextCode && activityOf(toolOf(asked)) === undefined) throw thrown;
    const isUnsure = thrown instanceof Failure && thrown.maybeDone;
    const unsureKey = isUnsure ? (asked.call.key ?? keyOf(p as OwnContext, asked, running)) : undefined;
    return { ...(await failed(p, asked, hideSecrets(thrown.message))), ...present({ unsureKey }) };
  }
  const chunk = { type: "tool-output-available", toolCallId: shownId, output: shown(plain(output)) } as const;
  return ended(p, asked, { chunk, forModel, end: { output } });
}

/** The idempotency key of the step of a call. Undefined for an activity. */
function keyOf({ instance }: OwnContext, asked: Asked, running: object | undefined): string | undefined {
  const op = running && activityOf(toolOf(asked)) === undefined && operationOf(running);
  return op
    ? keyOfStep(instance, { op, is: labelOf({ kind: "step", name: agentSteps.tool + asked.call.toolName }) })
    : undefined;
}

function failed(p: RunContext, asked: Asked, error: string): Promise<Outcome> {
  const chunk = { type: "tool-output-error", toolCallId: asked.call.shownId, errorText: shown(error) } as const;
  return ended(p, asked, { chunk, forModel: { type: "error-text", value: error }, end: { error } });
}

interface Ending {
  readonly chunk: Extract<UIMessageChunk, { type: "tool-output-available" | "tool-output-error" }>;
  readonly forModel: ModelOutput;
  readonly end: NonNullable<Outcome["end"]>;
}

/** A provider gets the metadata of a call back with its result. */
async function ended(p: RunContext, { round, answer, call }: Asked, ending: Ending): Promise<Outcome> {
  const { chunk, forModel: output, end } = ending;
  const { toolCallId, toolName } = call;
  const metadata = call.error === undefined ? callIn(answer, toolCallId)?.providerOptions : undefined;
  const step = { name: agentSteps.ui, parallel: answer.calls.length };
  const whole = metadata && { ...chunk, providerMetadata: metadata };
  await announce(p, round.options, [whole && isShort(whole) ? whole : chunk], step);
  return {
    parts: [{ type: "tool-result", toolCallId, toolName, output, ...(metadata && { providerOptions: metadata }) }],
    end,
  };
}

function toolOf({ round, call }: Asked): Tool | undefined {
  return toolNamed(round.options.tools, call.toolName);
}

/** Starts the step or the activity. Returns undefined if the call stays open. */
function begin(p: OwnContext, asked: Asked): PromiseLike<unknown> | undefined {
  const { options } = asked.round;
  const { toolName, input, isOpen } = asked.call;
  const tool = toolOf(asked);
  const recorded = p.recorded();
  const asStep = () => {
    const policy = { retry: tool?.replay === "never" ? once : noRetry, ...options.toolSteps?.[toolName] };
    return p.step(agentSteps.tool + toolName, (step) => runTool(asked, step), policy);
  };
  if (recorded.nextStep() === agentSteps.tool + toolName) return asStep();
  const activity = limited(activityOf(tool), toolTimeoutMs(options.timeout, toolName));
  const replayed = recorded.replayCall(activity);
  if (replayed) return replayed;

  if (isOpen || lacksCode(tool)) return undefined;
  p.signal.throwIfAborted();
  return activity ? p.call(activity, input) : asStep();
}

function limited(activity: DefinitionRef<unknown, unknown> | undefined, toolMs: number | undefined): typeof activity {
  if (activity === undefined || toolMs === undefined) return activity;
  return toolMs < limitMs(activity.within ?? Infinity) ? { ...activity, within: `${toolMs}ms` } : activity;
}

async function runTool(asked: Asked, step: StepContext): Promise<unknown> {
  const tool = toolOf(asked);
  if (tool?.execute === undefined) {
    const message = `The tool ${asked.call.toolName} was ${tool ? "changed" : "removed"} before this call could end.`;
    throw new Failure(message, { code: "tool_changed" });
  }
  let output: unknown;
  try {
    const { key } = asked.call;
    output = await execute(tool, asked, key === undefined ? step : Object.assign(step, { idempotencyKey: key }));
  } catch (thrown) {
    if (isErrorOfLanguage(thrown)) pausesStep(thrown);
    const hasBegun = !(thrown instanceof Failure && thrown.code === notBegunCode);
    throw step.signal.aborted && hasBegun ? step.signal.reason : thrown;
  }
  // Only `toModelOutput` has a use for bytes. The model and the page get base64.
  return storable(step, withBytes(output, tool.toModelOutput ? (bytes) => bytes : toBase64));
}

/** A step may return a Map that nobody uses. The model would use it. */
async function storable<T>(step: StepContext, output: T): Promise<T> {
  try {
    await checkFits(step, output, "the output of the tool");
    return output;
  } catch (error) {
    if (!isSlctError(error, "not_durable")) throw error;
    // A model that takes this for a failure of the tool would call it again.
    throw new Failure(`The tool has run, but ${error.message}`, { code: error.code, maybeDone: true });
  }
}

/** `toModelOutput` has its own step, so that its error does not repeat the tool. */
async function modelOutputOf(p: OwnContext, asked: Asked, output: unknown): Promise<ModelOutput> {
  const next = p.recorded().nextStep();
  const converts = next === undefined ? toolOf(asked)?.toModelOutput !== undefined : next === agentSteps.convert;
  if (!converts) return asItIs(output);
  const convert = async (step: StepContext) => storable(step, plain(await converted(asked, output)));
  return (await p.step(agentSteps.convert, convert, { retry: noRetry, notes: hidden })) as unknown as ModelOutput;
}

async function converted(asked: Asked, stored: unknown): Promise<ModelOutput> {
  const tool = toolOf(asked);
  const { call } = asked;
  if (tool?.toModelOutput === undefined) return asItIs(stored);
  const input = call.isLossy ? await inputFor(tool, call) : call.input;
  const made = await tool.toModelOutput({ toolCallId: call.toolCallId, input, output: withBytes(stored, asBuffer) });
  if (!isRecord(made)) throw new TypeError("toModelOutput has returned no object");
  return made;
}

/** The journal does not tell a `Buffer` from a `Uint8Array`, and a `Buffer` is both. */
function asBuffer(bytes: Uint8Array): Uint8Array {
  const node = globalThis as { readonly Buffer?: { from(bytes: Uint8Array): Uint8Array } };
  return node.Buffer?.from(bytes) ?? bytes;
}
