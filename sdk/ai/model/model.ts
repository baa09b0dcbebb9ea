/**
 * One attempt of a model call: runs `streamText` without letting it run tools, publishes its chunks, and returns what the
 * journal keeps of it. All of this runs inside a step.
 */
import type { LanguageModelUsage, StepResult, TextStreamPart, ToolSet } from "ai";
import { present } from "../../../protocol/frozen/present.ts";
import type { StepContext } from "../../workflow/context.ts";
import { Failure } from "../../values/errors.ts";
import type { CallIds } from "../tools/call-ids.ts";
import { callsOf, isAsked } from "../tools/calls.ts";
import { isRefusal, modelError } from "./errors.ts";
import { leftOutType, withoutCodeType, type WithoutCode } from "../agent/names.ts";
import { contextsOf, settingsOf, type AgentUsage } from "../agent/options.ts";
import { plain } from "../agent/plain.ts";
import { prepare, startOf, type Start } from "./preparation.ts";
import { asOrdinary, withFoundTools } from "./search.ts";
import { checkFits } from "../agent/size.ts";
import { reportOf } from "./step-result.ts";
import { withoutSuspects } from "./suspects.ts";
import type { ModelAnswer, Call, Options, Prepared, Round } from "../agent/types.ts";
import { write } from "../agent/ui.ts";
import { streamText, toUIMessageChunk } from "../package.ts";

type Part = TextStreamPart<ToolSet>;

/**
 * The model gets the whole chat. Only if it refuses that, does it get a second request without the parts that were new
 * in the requests which it has refused.
 */
export async function callModel(round: Round, ids: CallIds, step: StepContext): Promise<ModelAnswer> {
  const { options } = round;
  if (step.attempt > 1) await write(step, options, { type: "reset-step" });
  try {
    return await request(round, ids, step);
  } catch (thrown) {
    if (!(thrown instanceof Failure) || !isRefusal(thrown)) throw thrown;
    const { chat, leftOut } = withoutSuspects(round.chat);
    if (leftOut.messageIds.length + leftOut.toolCallIds.length === 0) throw thrown;
    // If this request fails too, the next `reset-step` removes the mark.
    await write(step, options, { type: "reset-step" });
    await write(step, options, { type: leftOutType, data: leftOut });
    return { ...(await request({ ...round, chat }, ids, step)), lacksSuspects: true };
  }
}

async function request(round: Round, ids: CallIds, step: StepContext): Promise<ModelAnswer> {
  const { signal } = step;
  signal.throwIfAborted();
  const ended = new AbortController();
  // A model may ignore its signal.
  const aborted = new Promise<never>((_, reject) =>
    signal.addEventListener("abort", () => reject(signal.reason as Error), { signal: ended.signal }),
  );
  try {
    return await Promise.race([aborted, streamAnswer(round, ids, step, ended.signal)]);
  } catch (thrown) {
    throw signal.aborted ? signal.reason : modelError(thrown, step);
  } finally {
    ended.abort(signal.reason);
  }
}

async function streamAnswer(
  round: Round,
  ids: CallIds,
  step: StepContext,
  abortSignal: AbortSignal,
): Promise<ModelAnswer> {
  const { options } = round;
  const { model, output, tools = {} } = options;
  const start = await startOf(round);
  const { instructions, messages } = start;
  let prepared: Prepared | undefined;
  const prepareStep = async (given: Start) => {
    const made = await prepare(round, start, given, abortSignal);
    ({ prepared } = made);
    return made.overrides;
  };
  const result = streamText({
    ...settingsOf(options),
    model,
    abortSignal,
    maxRetries: 0,
    messages,
    ...contextsOf(start),
    ...present({
      instructions,
      prepareStep: options.prepareStep ? prepareStep : undefined,
      output: output || undefined,
    }),
    tools: withoutCode(withFoundTools(round)),
    // The default handler would print the error together with the request.
    onError: () => undefined,
  });
  const shownIds = await publish(result.stream, options, ids, step);
  const last = await result.finalStep;
  const { finishReason, rawFinishReason } = last;
  if (finishReason === "error" || (finishReason === "other" && rawFinishReason === undefined))
    throw new Error("the stream ended before the answer was complete");
  const calls = callsOf(last, tools, shownIds);
  const content = contentOf(last, calls);
  const answer: ModelAnswer = {
    usage: usageOf(last.usage),
    finishReason,
    content,
    calls,
    ...present({ isDeferred: awaitsProvider(round, content) || undefined }),
    ...(output && calls.length === 0 && finishReason === "stop" && { output: await result.output }),
    ...(prepared && { prepared, report: reportOf(last) }),
  };
  await checkFits(step, answer, "the answer of the model");
  for (const data of callsWithoutCode(calls))
    await write(step, options, { type: withoutCodeType, transient: true, data });
  return answer;
}

/** A page sends its decisions only when all other calls have ended, so it must learn of those that never will. */
function callsWithoutCode(calls: readonly Call[]): WithoutCode[] {
  const open = calls.filter(({ isOpen, approval }) => isOpen && approval?.approved !== false);
  return calls.some(isAsked) ? open.map((call) => ({ toolCallId: call.shownId, isAsked: isAsked(call) })) : [];
}

/** Publishes the chunks of a model call, and returns the IDs that it has shown for the tool calls. */
async function publish(stream: AsyncIterable<Part>, options: Options, ids: CallIds, step: StepContext) {
  const { tools = {} } = options;
  const shownIds: string[] = [];
  for await (const part of stream) {
    if (part.type === "error") throw part.error;
    if (part.type === "abort") throw new Error(part.reason ?? "it was aborted");
    if (part.type === "tool-input-start" && !part.providerExecuted) ids.begin(part.id, false);
    if (part.type === "tool-call" && !part.providerExecuted) ids.begin(part.toolCallId, true);
    if (part.type === "tool-call") shownIds.push(ids.of(part.toolCallId));
    if ("file" in part) await checkFits(step, part.file.base64, "a file that the model has generated");
    const chunk = isLive(part) ? toUIMessageChunk(part, { tools, sendSources: true }) : undefined;
    if (chunk === undefined) continue;
    await write(step, options, "toolCallId" in chunk ? { ...chunk, toolCallId: ids.of(chunk.toolCallId) } : chunk);
  }
  return shownIds;
}

/** Removes `execute` from the tools, so that `streamText` runs none of them. */
function withoutCode(tools: ToolSet): ToolSet {
  const described = Object.entries(tools).map(([name, tool]) => [name, { ...asOrdinary(tool), execute: undefined }]);
  return Object.fromEntries(described) as ToolSet;
}

/**
 * Whether a part is published while the model streams. The agent publishes the start and the end of the message itself,
 * and asks a person only about a call that is stored.
 */
function isLive(part: Part): boolean {
  if (part.type === "tool-approval-request") return part.isAutomatic === true;
  if (part.type === "tool-error") return part.providerExecuted === true;
  return !["start", "start-step", "finish-step", "finish"].includes(part.type);
}

/** A request for approval stays only if the provider has made it: `streamText` would act on the others again. */
function contentOf({ response }: StepResult<ToolSet>, calls: readonly Call[]): ModelAnswer["content"] {
  const parts = response.messages.flatMap(({ role, content }) =>
    role === "assistant" && typeof content !== "string" ? content : [],
  );
  const kept = parts.filter(
    (part) => part.type !== "tool-approval-request" || calls.some((one) => one.providerApprovalId === part.approvalId),
  );
  return plain(kept) as unknown as ModelAnswer["content"];
}

/** Whether the provider has yet to send the result of a tool that it runs, from this model call or an earlier one. */
function awaitsProvider({ options: { tools = {} }, past }: Round, content: ModelAnswer["content"]): boolean {
  const awaited = new Set<string>();
  const earlier = past.flatMap(({ answer, outcomes }) => [
    ...answer.content,
    ...outcomes.flatMap(({ parts }) => parts),
  ]);
  for (const part of [...earlier, ...content]) {
    if (part.type === "tool-result") awaited.delete(part.toolCallId);
    if (part.type !== "tool-call" || !part.providerExecuted) continue;
    const tool = tools[part.toolName];
    if (tool?.type === "provider" && tool.supportsDeferredResults) awaited.add(part.toolCallId);
  }
  return awaited.size > 0;
}

function usageOf(usage: LanguageModelUsage): AgentUsage {
  const { inputTokens = 0, outputTokens = 0, totalTokens = inputTokens + outputTokens } = usage;
  const { cacheReadTokens } = usage.inputTokenDetails;
  const { reasoningTokens } = usage.outputTokenDetails;
  return {
    inputTokens,
    outputTokens,
    totalTokens,
    ...(cacheReadTokens ? { cacheReadTokens } : {}),
    ...(reasoningTokens ? { reasoningTokens } : {}),
  };
}
