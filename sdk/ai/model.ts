/**
 * One attempt of a model call: runs `streamText` without letting it run tools, publishes its chunks, and returns what the
 * journal keeps of it. All of this runs inside a step.
 */
import { streamText, toUIMessageChunk } from "ai";
import type { AssistantModelMessage, FinishReason, LanguageModelUsage, ModelMessage, StepResult } from "ai";
import type { TextStreamPart, ToolSet, UIMessage } from "ai";
import type { StepContext } from "../process/context.js";
import { checkPlain, toJson } from "../values/json.js";
import type { CallIds } from "./call-ids.js";
import { modelError } from "./model-errors.js";
import { settingsOf, type AgentOptions, type AgentUsage } from "./options.js";
import { forModel } from "./told.js";
import { plain, write } from "./ui.js";

/** An agent at one of its model calls. */
export interface Round {
  readonly options: AgentOptions<ToolSet, unknown>;
  /** All that the model gets. */
  readonly chat: readonly (ModelMessage | UIMessage)[];
  /** From 0. */
  readonly number: number;
}

/** The result of the step. */
export interface Answer {
  readonly usage: AgentUsage;
  readonly finishReason: FinishReason;
  readonly content: Exclude<AssistantModelMessage["content"], string>;
  /** Calls that the provider has not answered itself. */
  readonly calls: readonly Call[];
  /** The provider runs a tool whose result comes with the next call. */
  readonly isDeferred?: true;
  readonly output?: unknown;
}

export interface Call {
  readonly toolCallId: string;
  readonly toolName: string;
  readonly input: unknown;
  /** The ID in the stream `ui` and in the name of the inbox. */
  readonly shownId: string;
  /** Why the call cannot run. */
  readonly error?: string;
  /** Set if it needs an approval. Without `approved` a person decides. */
  readonly approval?: { readonly approved?: boolean; readonly reason?: string };
  /** Set if the provider runs the tool, and waits for an approval with this ID. */
  readonly providerApprovalId?: string;
}

type Part = TextStreamPart<ToolSet>;

export async function callModel(round: Round, ids: CallIds, step: StepContext): Promise<Answer> {
  const { signal } = step;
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

async function streamAnswer(round: Round, ids: CallIds, step: StepContext, abortSignal: AbortSignal): Promise<Answer> {
  const { options, number } = round;
  const { model, output, prepareStep, tools = {} } = options;
  if (step.attempt > 1) await write(step, { type: "reset-step" });
  const result = streamText({
    ...settingsOf(options),
    ...(prepareStep && { prepareStep: (given) => prepareStep({ ...given, stepNumber: number }) }),
    ...(output && { output }),
    ...{ model, abortSignal, maxRetries: 0, messages: await modelMessagesOf(round) },
    tools: withoutCode(tools),
    // The default prints the error with the request.
    onError: () => undefined,
  });
  const shownIds: string[] = [];
  for await (const part of result.stream) {
    if (part.type === "error") throw part.error;
    if (part.type === "abort") throw new Error(part.reason ?? "it was aborted");
    if (part.type === "tool-input-start" && !part.providerExecuted) ids.begin(part.id, false);
    if (part.type === "tool-call" && !part.providerExecuted) ids.begin(part.toolCallId, true);
    if (part.type === "tool-call") shownIds.push(ids.of(part.toolCallId));
    const chunk = isLive(part) ? toUIMessageChunk(part, { tools, sendSources: true }) : undefined;
    if (chunk) await write(step, "toolCallId" in chunk ? { ...chunk, toolCallId: ids.of(chunk.toolCallId) } : chunk);
  }
  const last = await result.finalStep;
  const { finishReason, rawFinishReason } = last;
  if (finishReason === "error" || (finishReason === "other" && rawFinishReason === undefined))
    throw new Error("the stream ended before the answer was complete");
  const calls = callsOf(last, shownIds);
  const isDeferred = hasDeferredCall(last, tools);
  return {
    ...{ usage: usageOf(last.usage), finishReason, content: contentOf(last, calls), calls },
    ...(isDeferred && { isDeferred }),
    ...(output && calls.length === 0 && finishReason === "stop" && { output: await result.output }),
  };
}

/** So that `streamText` runs none of them. */
function withoutCode(tools: ToolSet): ToolSet {
  const described = Object.entries(tools).map(([name, tool]) => [name, { ...tool, execute: undefined }]);
  return Object.fromEntries(described) as ToolSet;
}

/** The conversion is asynchronous and calls `toModelOutput`, so only steps may do it. */
export function modelMessagesOf({ chat, options: { tools = {} } }: Round): Promise<ModelMessage[]> {
  return forModel(chat, tools);
}

/** The agent frames the message itself. It asks a person only about a call that is stored. */
function isLive(part: Part): boolean {
  if (part.type === "tool-approval-request") return part.isAutomatic === true;
  if (part.type === "tool-error") return part.providerExecuted === true;
  return !["start", "start-step", "finish-step", "finish"].includes(part.type);
}

function callsOf({ content, finishReason }: StepResult<ToolSet>, shownIds: readonly string[]): Call[] {
  const requests = content.filter((part) => part.type === "tool-approval-request");
  const responses = content.filter((part) => part.type === "tool-approval-response");
  const calls = content.filter((part) => part.type === "tool-call");
  return calls.flatMap((call, at): Call[] => {
    const { toolCallId, toolName, providerExecuted } = call;
    const input: unknown = call.input;
    const ofId = requests.filter(({ toolCall }) => toolCall.toolCallId === toolCallId);
    const request = ofId.find(({ toolCall }) => toolCall === call) ?? (providerExecuted ? ofId[0] : undefined);
    if (providerExecuted && request === undefined) return [];
    const named = { toolCallId, toolName, shownId: shownIds[at] ?? toolCallId };
    const error = call.invalid ? textOf(call.error) : obstacleOf(input, finishReason);
    if (error !== undefined) return [{ ...named, input: plain(input), error }];
    if (request === undefined) return [{ ...named, input }];
    const response = responses.find(({ approvalId }) => approvalId === request.approvalId);
    const { reason } = response ?? request;
    const approval = { ...(response && { approved: response.approved }), ...(reason !== undefined && { reason }) };
    return [{ ...named, input, approval, ...(providerExecuted && { providerApprovalId: request.approvalId }) }];
  });
}

/** Why a call that fits its schema cannot run. */
function obstacleOf(input: unknown, finishReason: FinishReason): string | undefined {
  if (finishReason !== "stop" && finishReason !== "tool-calls")
    return `The tool was not called, because the answer ended with "${finishReason}".`;
  try {
    return void checkPlain(toJson(input, "the input"), "the input");
  } catch (error) {
    return textOf(error);
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A request for approval stays only if the provider has made it: `streamText` would act on the others again. */
function contentOf({ response }: StepResult<ToolSet>, calls: readonly Call[]): Answer["content"] {
  const parts = response.messages.flatMap(({ role, content }) =>
    role === "assistant" && typeof content !== "string" ? content : [],
  );
  const kept = parts.filter(
    (part) => part.type !== "tool-approval-request" || calls.some((one) => one.providerApprovalId === part.approvalId),
  );
  return plain(kept) as unknown as Answer["content"];
}

function hasDeferredCall({ content, toolCalls }: StepResult<ToolSet>, tools: ToolSet): boolean {
  return toolCalls.some(({ toolCallId, toolName, providerExecuted }) => {
    const tool = tools[toolName];
    const hasResult = content.some(
      (part) => (part.type === "tool-result" || part.type === "tool-error") && part.toolCallId === toolCallId,
    );
    return providerExecuted && tool?.type === "provider" && tool.supportsDeferredResults && !hasResult;
  });
}

function usageOf(usage: LanguageModelUsage): AgentUsage {
  const { inputTokens = 0, outputTokens = 0, totalTokens = inputTokens + outputTokens } = usage;
  const [{ cacheReadTokens }, { reasoningTokens }] = [usage.inputTokenDetails, usage.outputTokenDetails];
  return {
    ...{ inputTokens, outputTokens, totalTokens },
    ...(cacheReadTokens ? { cacheReadTokens } : {}),
    ...(reasoningTokens ? { reasoningTokens } : {}),
  };
}
