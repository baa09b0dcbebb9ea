/**
 * The loop of an agent: a model call, then its tool calls in parallel, until the model calls none.
 *
 * This is workflow code. Open runs replay it, so the order and the names of its steps must stay as they are.
 */
import type { ModelMessage, ToolSet } from "ai";
import { present } from "../../../protocol/frozen/present.js";
import type { Json } from "../../../protocol/http/responses.js";
import type { Path, StepNotes, StepSummary } from "../../../runs/format/run.js";
import { canonical } from "../../../runs/format/values/input-hash.js";
import { limitMs } from "../../values/duration.js";
import type { RunContext, StepContext } from "../../workflow/context.js";
import { isOutcome } from "../../workflow/replay/thrown.js";
import { catchUp } from "../../workflow/steps/catch-up.js";
import { callModel } from "../model/model.js";
import { withoutSuspects } from "../model/suspects.js";
import { repairOf } from "../tools/approval.js";
import { CallIds } from "../tools/call-ids.js";
import { isAsked } from "../tools/calls.js";
import { activityOf, toolNamed } from "../tools/kinds.js";
import { Slots } from "../tools/slots.js";
import { answerCall } from "../tools/tools.js";
import { agentSteps } from "./names.js";
import { checkOptions, type AgentOptions, type AgentResult, type AgentUsage } from "./options.js";
import type { Call, ModelAnswer, Options, Outcome, PastRound, Plan, ResponseMessage, Round } from "./types.js";
import { announce } from "./ui.js";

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
 * A run can call it many times. If several agents of a run execute at once, let at most one publish, and make the
 * others `silent`.
 *
 * **Model calls**
 *
 * - Each call is a step named `model`, which stores its own answer and usage.
 * - It is retried after 408, 409, 429, 5xx, a broken stream, or an answer that does not fit `output` or `toolChoice`.
 *   The header `retry-after` lengthens the backoff, up to an hour, and that attempt counts too.
 * - It is not retried after other statuses, or for an invalid request, such as `context_length_exceeded`. With the code
 *   `model`, `details.refused` is true if the content of the request is the cause.
 * - An error keeps only the status and 300 characters of the message. It has no URL, header or request body, which
 *   could hold a key.
 *
 * **Tool calls**
 *
 * - The calls of one answer execute in parallel, 64 at a time. Each is a step named `tool NAME`, or an activity.
 *   `options.abortSignal` aborts when the run is cancelled.
 * - The error of a tool goes to the model. If the model repeats the call with the same input after an error that is no
 *   `Failure`, the call has the same idempotency key.
 * - A `TypeError`, `RangeError`, `ReferenceError` or `SyntaxError` without a `cause` is a bug, and pauses the run. A resume repeats the
 *   call with its key.
 * - An output must be a value that a run can store. Otherwise the model gets an error, which says that the tool has run.
 * - If `execute` is an async generator, the page shows each value as a preliminary result, and the model gets only the
 *   last. After 1,024 values or 1 MiB, the stream has only the latest one, at most once a second.
 * - No call begins once the cancellation of the run is stored, apart from the time of one request. But the worker of an
 *   activity can take a waiting task until a worker of the agent has seen the cancellation. And `serve` without
 *   endpoints sees it only in its next call.
 * - A deployment may change the tools of an open run. If a tool is gone, or its new schema refuses a waiting call, the
 *   model gets an error.
 * - Without a store for large values, an output or an answer has at most 3.5 MiB, or 2.5 MiB with a codec. Above that,
 *   the model gets an error instead of the output, and an answer fails with `too_large`.
 *
 * **Approval**
 *
 * - `toolApproval` has `"user-approval"`, `"approved"`, `"denied"` or a function for each tool, or one function for
 *   all. If a function returns an unknown value, such as `true`, the model call fails, and no tool executes.
 * - The signal `true` or `{ "approved": true }` executes the tool. `{ "approved": false, "reason": "…" }` denies the
 *   call, and the model learns why.
 * - Copy the ID of the request from the stream, the timeline or `slct run why`. It has a random part, and so has the
 *   ID of each call of an agent with approvals.
 * - The chunk `tool-approval-response` has `by`, the verified sender of the decision. `chatHandler` leaves it out.
 * - A reset or a fork that keeps the decision repeats the approved call.
 * - A request uses no slot of `toolCallConcurrency`, and does not expire while another call of its answer executes.
 * - A deployment may change `approvalTimeout`, `toolApproval`, `toolCallConcurrency` and `stepsMax`. The new values
 *   count from the next model call.
 *
 * **The stream `ui`**
 *
 * The message consists of `UIMessageChunk`s from `start` to `finish`. It ends with `error` if the model call fails, and
 * with `abort` after a cancellation or the timeout of a scope. It has no end if the run is terminated, or if the agent
 * loses a select. A repeated model call begins with `reset-step`, which removes the words of the failed attempt.
 *
 * The stream has a note instead of a tool's output above 256 KiB, while the model gets all of it. Any other chunk above
 * 512 KiB comes in pieces of the type `data-slct-piece`, with `data: { text, isLast }`. Their texts together are the
 * JSON of that chunk, and `chatHandler` joins them. In an answer that asks for an approval, the transient chunk
 * `data-slct-without-code` names each call of a tool without `execute`, and `chatHandler` ends that call with an error.
 *
 * **Options of `streamText`**
 *
 * These options work as in `streamText`. Their functions execute inside steps, so they may do anything, and are called
 * again in each attempt.
 *
 * - For the prompt, there are `instructions`, `system`, `allowSystemInMessages`, `experimental_download`, `prepareStep`
 *   and `runtimeContext`.
 * - For the model, there are `maxOutputTokens`, `temperature`, `topP`, `topK`, `presencePenalty`, `frequencyPenalty`,
 *   `stopSequences`, `seed`, `reasoning`, `providerOptions` and `headers`.
 * - For tools, there are `toolApproval`, `toolChoice`, `activeTools`, `toolOrder`, `toolsContext`, `repairToolCall`,
 *   `toolCallConcurrency` and `experimental_sandbox`.
 * - For both, there are `timeout`, `experimental_transform`, `telemetry` and `include`.
 * - The callbacks are `onChunk`, `onWarning`, `onLanguageModelCallStart`, `onLanguageModelCallEnd`,
 *   `onToolExecutionStart` and `onToolExecutionEnd`.
 *
 * Any other option, such as `stopWhen` or `maxRetries`, pauses the run with an error that says what to use instead.
 * These things differ from `streamText`:
 *
 * - `timeout.totalMs` and `timeout.stepMs` limit each attempt, not their sum. For a deadline of the whole agent, use
 *   `p.scope`.
 * - Each model call and each tool call is an operation of its own for `telemetry`, `onChunk` and
 *   `experimental_transform`.
 * - An activity gets only its input. Timeouts for tools apply to it, but contexts, callbacks and transforms do not.
 * - A `tool-approval-response` in `messages` does not execute its tool.
 * - The instructions and messages that `prepareStep` returns are stored. Its contexts, sandbox, headers and provider
 *   options are not. After a crash or a long wait, the worker calls `prepareStep` again with the same `stepNumber` to
 *   get them.
 * - A change that a tool makes to its context is not stored. The `steps` of `prepareStep` lack the request, the
 *   response headers and the approvals.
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
