/**
 * The loop of an agent: a model call, then its tool calls in parallel, until the model calls none.
 *
 * This is process code. Runs that are under way replay it, so the order and the names of its steps must stay as they are.
 */
import type { ModelMessage, ToolContent, ToolSet } from "ai";
import type { ProcessContext } from "../process/context.js";
import { isOutcome } from "../process/thrown.js";
import { CallIds } from "./call-ids.js";
import { callModel, type Answer, type Call, type Round } from "./model.js";
import { agentSteps } from "./names.js";
import { modelNotes } from "./notes.js";
import { checkOptions, type AgentOptions, type AgentResult, type AgentUsage } from "./options.js";
import { answerCall } from "./tools.js";
import { announce } from "./ui.js";

const defaultStepsMax = 20;
/** Further calls of one answer begin when these have ended. */
const parallelCallsMax = 64;

/**
 * Lets a model answer a chat, with tools. Each model call and each tool call is a durable step, and the answer is published
 * on the stream `ui` as one message of the AI SDK.
 * ```ts
 * const support = process("support", { version: 1 }, (p, messages: ModelMessage[]) =>
 *   runAgent(p, { model, messages, tools, toolApproval: { refund: "user-approval" } }),
 * );
 * ```
 * @throws Failure if a model call has failed for good, with the HTTP status or `model` as its code; `cancelled`
 */
export async function runAgent<Tools extends ToolSet = ToolSet, Output = undefined>(
  p: ProcessContext,
  options: AgentOptions<Tools, Output>,
): Promise<AgentResult<Output>> {
  const given = options as unknown as Round["options"];
  checkOptions(given);
  return (await p.scope((own) => reply(own, given))) as AgentResult<Output>;
}

/** Frames the message in the stream. */
async function reply(p: ProcessContext, options: Round["options"]): Promise<AgentResult<unknown>> {
  const { messageId = p.uuid() } = options;
  await announce(p, [{ type: "start", messageId }, { type: "start-step" }]);
  try {
    const result = await converse(p, options);
    await announce(p, [{ type: "finish-step" }, { type: "finish", finishReason: result.finishReason }]);
    return result;
  } catch (thrown) {
    if (p.signal.aborted) await announce(p, [{ type: "abort" }], { name: agentSteps.abort });
    else if (isOutcome(thrown))
      await announce(p, [{ type: "error", errorText: "The agent could not answer." }], { name: agentSteps.error });
    throw thrown;
  }
}

async function converse(p: ProcessContext, options: Round["options"]): Promise<AgentResult<unknown>> {
  const { prompt, stepsMax = defaultStepsMax } = options;
  const before = [...(options.messages ?? []), ...(prompt === undefined ? [] : [userMessage(prompt)])];
  const messages: ModelMessage[] = [];
  let usage: AgentUsage = { inputTokens: 0, outputTokens: 0, totalTokens: 0 };
  for (let number = 0; ; number++) {
    const round = { options, number, chat: [...before, ...messages] };
    const answer = await askModel(p, round);
    const { content, calls, finishReason } = answer;
    const answers = await answerCalls(p, calls, round);
    const results = answers.flatMap((parts) => parts ?? []);
    usage = sumOf(usage, answer.usage);
    if (content.length > 0) messages.push({ role: "assistant", content });
    if (results.length > 0) messages.push({ role: "tool", content: results });
    const openToolCalls = calls.flatMap(({ toolCallId, toolName, input }, at) =>
      answers[at] ? [] : [{ toolCallId, toolName, input }],
    );
    if ((calls.length === 0 && !answer.isDeferred) || openToolCalls.length > 0 || number + 1 >= stepsMax) {
      const text = content.map((part) => (part.type === "text" ? part.text : "")).join("");
      return {
        text,
        messages,
        usage,
        finishReason,
        openToolCalls,
        ...("output" in answer && { output: answer.output }),
      };
    }
    await announce(p, [{ type: "finish-step" }, { type: "start-step" }]);
  }
}

function userMessage(content: string): ModelMessage {
  return { role: "user", content };
}

async function askModel(p: ProcessContext, round: Round): Promise<Answer> {
  const suffix = p.uuid().slice(0, 8);
  const options = { ...round.options.modelStep, notes: modelNotes };
  try {
    return await p.step(agentSteps.model, (step) => callModel(round, new CallIds(p, suffix), step), options);
  } catch (thrown) {
    // A retry of the run counts attempts from 1, so its first one would not take back the words of the last.
    if (!p.signal.aborted && isOutcome(thrown)) await announce(p, [{ type: "reset-step" }], { name: agentSteps.reset });
    throw thrown;
  }
}

/** Waits for all calls also after an error, so that nothing is published after the end of the message. */
async function answerCalls(p: ProcessContext, calls: readonly Call[], round: Round) {
  const answers: (ToolContent | undefined)[] = [];
  while (answers.length < calls.length) {
    const some = calls.slice(answers.length, answers.length + parallelCallsMax);
    for (const end of await Promise.allSettled(some.map((call) => p.go((own) => answerCall(own, call, round))))) {
      if (end.status === "rejected") throw end.reason;
      answers.push(end.value);
    }
  }
  return answers;
}

function sumOf(one: AgentUsage, other: AgentUsage): AgentUsage {
  const sum: { -readonly [Name in keyof AgentUsage]: AgentUsage[Name] } = { ...one };
  for (const name of Object.keys(other) as (keyof AgentUsage)[]) sum[name] = (sum[name] ?? 0) + (other[name] ?? 0);
  return sum;
}
