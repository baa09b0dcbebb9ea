/**
 * The loop of an agent: a model call, then its tool calls in parallel, until the model calls none.
 *
 * This is workflow code. Open runs replay it, so the order and the names of its steps must stay as they are.
 */
import type { ModelMessage, ToolSet } from "ai";
import { present } from "../../../protocol/frozen/present.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import type { Path, StepNotes, StepSummary } from "../../../runs/format/run.ts";
import { canonical } from "../../../runs/format/values/input-hash.ts";
import { limitMs } from "../../values/duration.ts";
import type { RunContext, StepContext } from "../../workflow/context.ts";
import { isOutcome } from "../../workflow/replay/thrown.ts";
import { catchUp } from "../../workflow/steps/catch-up.ts";
import { callModel } from "../model/model.ts";
import { withoutSuspects } from "../model/suspects.ts";
import { repairOf } from "../tools/approval.ts";
import { CallIds } from "../tools/call-ids.ts";
import { isAsked } from "../tools/calls.ts";
import { activityOf, toolNamed } from "../tools/kinds.ts";
import { Slots } from "../tools/slots.ts";
import { answerCall } from "../tools/tools.ts";
import { agentSteps } from "./names.ts";
import { checkOptions, type AgentOptions, type AgentResult, type AgentUsage } from "./options.ts";
import type { Call, ModelAnswer, Options, Outcome, PastRound, Plan, ResponseMessage, Round } from "./types.ts";
import { announce } from "./ui.ts";

const defaultStepsMax = 20;
const defaultApprovalTimeout = "1 day";
/** At most this many calls of one answer run at a time. Further calls begin when these have ended. */
const parallelCallsMax = 64;

/**
 * Lets a model answer a chat, with tools. Each model call and each tool call is a durable step, and the answer is published
 * on the stream `ui` as one message of the AI SDK.
 * ```ts
 * const support = workflow("support", { version: 1 }, (p, messages: ModelMessage[]) =>
 *   runAgent(p, { model, messages, tools, toolApproval: { refund: "user-approval" } }),
 * );
 * ```
 * @throws Failure if a model call has failed for good, with the HTTP status, `model` or `too_large` as its code;
 * `tool_context`; `cancelled`
 * @remarks
 * These options work as in `streamText`, and any other one pauses the run. Their functions execute inside steps, and
 * are called again in each attempt.
 *
 * - Prompt: `instructions`, `system`, `allowSystemInMessages`, `experimental_download`, `prepareStep`,
 *   `runtimeContext`.
 * - Model: `maxOutputTokens`, `temperature`, `topP`, `topK`, `presencePenalty`, `frequencyPenalty`, `stopSequences`,
 *   `seed`, `reasoning`, `providerOptions`, `headers`.
 * - Tools: `toolApproval`, `toolChoice`, `activeTools`, `toolOrder`, `toolsContext`, `repairToolCall`,
 *   `toolCallConcurrency`, `experimental_sandbox`.
 * - Both: `timeout`, `experimental_transform`, `telemetry`, `include`.
 * - Callbacks: `onChunk`, `onWarning`, `onLanguageModelCallStart`, `onLanguageModelCallEnd`, `onToolExecutionStart`,
 *   `onToolExecutionEnd`.
 *
 * These things differ from `streamText`:
 *
 * - `timeout.totalMs` and `timeout.stepMs` limit each attempt. For a deadline of the whole agent, use `p.scope`.
 * - Each call is an operation of its own for telemetry, `onChunk` and transforms. An activity gets only its input and
 *   the timeouts for tools.
 * - A `tool-approval-response` in `messages` does not execute its tool.
 * - Only the instructions and messages of `prepareStep` are stored. After a crash or a long wait, it is called again
 *   with the same `stepNumber`. A change that a tool makes to its context is not stored.
 *
 * The stream `ui` has `UIMessageChunk`s from `start` to `finish`, `error` or `abort`. It has no end if the run is
 * terminated, or if the agent loses a select. A repeated model call begins with `reset-step`. A tool's output above 256
 * KiB is shown as a note, and its preliminary results come once a second after 1,024 values or 1 MiB. Any other chunk
 * above 512 KiB comes as `data-slct-piece`s with `data: { text, isLast }`, whose texts together are its JSON.
 * `data-slct-without-code` names a call of a tool without `execute`.
 * @see docs/sdk/agents.md
 */
export async function runAgent<Tools extends ToolSet = ToolSet, Output = undefined>(
  p: RunContext,
  options: AgentOptions<Tools, Output>,
): Promise<AgentResult<Output>> {
  const given = options as unknown as Options;
  checkOptions(given);
  return (await p.scope((own) => reply(own, given))) as AgentResult<Output>;
}

/** Runs the conversation, and publishes the chunks that begin and end its message in the stream. */
async function reply(p: RunContext, options: Options): Promise<AgentResult<unknown>> {
  const { messageId = p.uuid() } = options;
  await announce(p, options, [{ type: "start", messageId }, { type: "start-step" }]);
  try {
    const result = await converse(p, options);
    await announce(p, options, [{ type: "finish-step" }, { type: "finish", finishReason: result.finishReason }]);
    return result;
  } catch (thrown) {
    if (p.signal.aborted) await announce(p, options, [{ type: "abort" }], { name: agentSteps.abort });
    else if (isOutcome(thrown))
      await announce(p, options, [{ type: "error", errorText: "The agent could not answer." }], {
        name: agentSteps.error,
      });
    throw thrown;
  }
}

async function converse(p: RunContext, options: Options): Promise<AgentResult<unknown>> {
  const { prompt } = options;
  const chat = [...(options.messages ?? []), ...(prompt === undefined ? [] : [userMessage(prompt)])];
  let round: Round = { options, chat, past: [], live: new Map() };
  let usage: AgentUsage = { inputTokens: 0, outputTokens: 0, totalTokens: 0 };
  for (;;) {
    const answer = await askModel(p, round);
    if (answer.lacksSuspects) round = { ...round, chat: withoutSuspects(round.chat).chat };
    const { content, calls, finishReason, plan = planOf(round) } = answer;
    const outcomes = await answerCalls(p, { round, answer, plan });
    const past = [...round.past, pastOf(answer, outcomes)];
    round = { ...round, past };
    usage = sumOf(usage, answer.usage);
    const openToolCalls = calls.flatMap(({ toolCallId, toolName, input }, at) =>
      outcomes[at] ? [] : [{ toolCallId, toolName, input }],
    );
    if ((calls.length === 0 && !answer.isDeferred) || openToolCalls.length > 0 || plan.isLast) {
      const text = content.map((part) => (part.type === "text" ? part.text : "")).join("");
      return {
        text,
        messages: past.flatMap(({ messages }) => messages),
        usage,
        finishReason,
        openToolCalls,
        ...("output" in answer && { output: answer.output }),
      };
    }
    await announce(p, options, [{ type: "finish-step" }, { type: "start-step" }]);
  }
}

function pastOf(answer: ModelAnswer, ends: readonly (Outcome | undefined)[]): PastRound {
  const outcomes = ends.map((outcome) => outcome ?? { parts: [] });
  const results = outcomes.flatMap(({ parts }) => parts);
  const messages: ResponseMessage[] = [];
  if (answer.content.length > 0) messages.push({ role: "assistant", content: answer.content });
  if (results.length > 0) messages.push({ role: "tool", content: results });
  return { answer, outcomes, messages };
}

function userMessage(content: string): ModelMessage {
  return { role: "user", content };
}

function planOf({ options, past }: Round): Plan {
  const {
    toolCallConcurrency = Infinity,
    approvalTimeout = defaultApprovalTimeout,
    stepsMax = defaultStepsMax,
  } = options;
  const timeoutMs = limitMs(approvalTimeout);
  return {
    width: Math.min(toolCallConcurrency, parallelCallsMax),
    ...(timeoutMs < Infinity && { timeoutMs }),
    isLast: past.length + 1 >= stepsMax,
  };
}

async function askModel(p: RunContext, round: Round): Promise<ModelAnswer> {
  const call = async (step: StepContext): Promise<ModelAnswer> => {
    const answer = await callModel(round, new CallIds(round.options), step);
    // An activity starts with the commit of this step, so the response to that commit would tell of a cancellation too
    // late.
    if (answer.calls.some(({ toolName }) => activityOf(toolNamed(round.options.tools, toolName))))
      await catchUp(step, { isForced: true });
    return answer.calls.length > 0 || answer.isDeferred
      ? { ...answer, calls: withEarlierKeys(answer.calls, round.past), plan: { ...planOf(round), ...repairOf(p) } }
      : answer;
  };
  const options = { ...round.options.modelStep, notes: modelNotes };
  try {
    return await p.step(agentSteps.model, call, options);
  } catch (thrown) {
    // A retry of the run counts attempts from 1, so its first attempt would not take back the words of the failed one.
    if (!p.signal.aborted && isOutcome(thrown))
      await announce(p, round.options, [{ type: "reset-step" }], { name: agentSteps.reset });
    throw thrown;
  }
}

/** Waits for all calls even after an error, so that nothing is published after the end of the message. */
async function answerCalls(p: RunContext, { round, answer, plan }: { round: Round; answer: ModelAnswer; plan: Plan }) {
  const { calls } = answer;
  const hasQuestion = calls.some(isAsked);
  // No call waits behind a question, because a page sends its decisions only when all other calls have ended.
  const beginsAll = hasQuestion && calls.length > plan.width && answer.plan !== undefined;
  const width = beginsAll ? calls.length : plan.width;
  const slots = new Slots(plan.width);
  const outcomes: (Outcome | undefined)[] = [];
  while (outcomes.length < calls.length) {
    const some = calls.slice(outcomes.length, outcomes.length + width);
    const branches = some.map((call) => p.go((own) => answerCall(own, { round, answer, call }, { plan, slots })));
    for (const end of await Promise.allSettled(branches)) {
      if (end.status === "rejected") throw end.reason;
      outcomes.push(end.value);
    }
  }
  return outcomes;
}

function sumOf(one: AgentUsage, other: AgentUsage): AgentUsage {
  const sum: { -readonly [Name in keyof AgentUsage]: AgentUsage[Name] } = { ...one };
  for (const name of Object.keys(other) as (keyof AgentUsage)[]) sum[name] = (sum[name] ?? 0) + (other[name] ?? 0);
  return sum;
}

/**
 * What a model call notes for the timeline.
 *
 * A model call shows its tokens, and `{ text, calls, reasoning }` without the empty ones.
 */
function modelNotes({ content, usage }: ModelAnswer): StepNotes {
  const text: Path[] = [];
  const reasoning: Path[] = [];
  const calls: StepSummary[] = [];
  for (const [index, part] of content.entries()) {
    const pathOf = (field: string): Path => ["content", index, field];
    if (part.type === "text" && part.text !== "") text.push(pathOf("text"));
    if (part.type === "reasoning" && part.text !== "") reasoning.push(pathOf("text"));
    if (part.type === "tool-call")
      calls.push({ fields: { tool: { path: pathOf("toolName") }, input: { path: pathOf("input") } } });
  }
  const fields = present({
    text: text.length > 0 ? { join: text } : undefined,
    calls: calls.length > 0 ? { list: calls } : undefined,
    reasoning: reasoning.length > 0 ? { join: reasoning } : undefined,
  });
  return { summary: { fields }, counts: usage };
}

/**
 * A call that has ended with an error may have had its effect. If the model repeats it, the new call gets the same
 * idempotency key, as a further attempt of a step would.
 *
 * Gives each call the key of an earlier one with the same tool and input, whose effect is still unknown.
 */
function withEarlierKeys(calls: readonly Call[], past: readonly PastRound[]): readonly Call[] {
  const unsure = new Map<string, Call>();
  for (const { answer, outcomes } of past) {
    for (const [at, call] of answer.calls.entries()) {
      const { end, unsureKey } = outcomes[at] ?? {};
      if (unsureKey !== undefined) unsure.set(unsureKey, call);
      else if (call.key !== undefined && end && "output" in end) unsure.delete(call.key);
    }
  }
  return calls.map((call) => {
    const [key] = [...unsure].find(([, earlier]) => textOf(earlier) === textOf(call)) ?? [];
    if (key === undefined) return call;
    unsure.delete(key);
    return { ...call, key };
  });
}

function textOf({ toolName, input }: Call): string {
  return canonical([toolName, input as Json]);
}
