/**
 * The loop of an agent: a model call, then its tool calls in parallel, until the model calls none.
 *
 * This is workflow code. Open runs replay it, so the order and the names of its steps must stay as they are.
 */
import type { ModelMessage, ToolSet } from "ai";
import { catchUp } from "../workflow/catch-up.js";
import type { ProcessContext, StepContext } from "../workflow/context.js";
import { isOutcome } from "../workflow/thrown.js";
import type { OwnContext } from "../workflow/instance.js";
import { limitMs } from "../values/duration.js";
import { repairOf } from "./approval.js";
import { CallIds, withOwnIds } from "./call-ids.js";
import { callModel } from "./model.js";
import { agentSteps } from "./names.js";
import { modelNotes } from "./notes.js";
import { checkOptions, type AgentOptions, type AgentResult, type AgentUsage } from "./options.js";
import { Slots } from "./slots.js";
import { withoutSuspects } from "./suspects.js";
import { activityOf, toolNamed } from "./tool-kinds.js";
import { answerCall } from "./tools.js";
import type { ModelAnswer, Options, Outcome, PastRound, Plan, ResponseMessage, Round } from "./types.js";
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
 */
export async function runAgent<Tools extends ToolSet = ToolSet, Output = undefined>(
  p: ProcessContext,
  options: AgentOptions<Tools, Output>,
): Promise<AgentResult<Output>> {
  const given = options as unknown as Options;
  checkOptions(given);
  return (await p.scope((own) => reply(own, given))) as AgentResult<Output>;
}

/** Runs the conversation, and publishes the chunks that begin and end its message in the stream. */
async function reply(p: ProcessContext, options: Options): Promise<AgentResult<unknown>> {
  const { messageId = p.uuid() } = options;
  await announce(p, options, [{ type: "start", messageId }, { type: "start-step" }]);
  try {
    const result = await withOwnIds(p, (ownIds) => converse(p, options, ownIds));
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

async function converse(p: ProcessContext, options: Options, ownIds: Set<string>): Promise<AgentResult<unknown>> {
  const { prompt } = options;
  const chat = [...(options.messages ?? []), ...(prompt === undefined ? [] : [userMessage(prompt)])];
  let round: Round = { options, chat, past: [], live: new Map() };
  let usage: AgentUsage = { inputTokens: 0, outputTokens: 0, totalTokens: 0 };
  for (;;) {
    const answer = await askModel(p, round, ownIds);
    if (answer.lacksSuspects) round = { ...round, chat: withoutSuspects(round.chat).chat };
    const { content, calls, finishReason, plan = planOf(round) } = answer;
    for (const { shownId } of calls) ownIds.add(shownId);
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

async function askModel(p: ProcessContext, round: Round, ownIds: Set<string>): Promise<ModelAnswer> {
  const call = async (step: StepContext): Promise<ModelAnswer> => {
    const answer = await callModel(round, new CallIds(p, ownIds), step);
    // An activity starts with the commit of this step, so the response to that commit would tell of a cancellation too
    // late.
    if (answer.calls.some(({ toolName }) => activityOf(toolNamed(round.options.tools, toolName))))
      await catchUp(step, { isForced: true });
    return answer.calls.length > 0 || answer.isDeferred
      ? { ...answer, plan: { ...planOf(round), ...repairOf(p) } }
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
async function answerCalls(
  p: ProcessContext,
  { round, answer, plan }: { round: Round; answer: ModelAnswer; plan: Plan },
) {
  const { calls } = answer;
  const hasQuestion = calls.some(({ approval }) => approval !== undefined && approval.approved === undefined);
  // No call waits behind a question, because a page sends its decisions only when all other calls have ended.
  const beginsAll = hasQuestion && calls.length > plan.width && answer.plan !== undefined;
  if (beginsAll) (p as OwnContext).instance.excludeOlderWorkers();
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
