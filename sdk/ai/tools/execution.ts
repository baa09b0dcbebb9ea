/**
 * Runs one stored tool call through the AI SDK: a `streamText` whose model only repeats that call. So the context's schema,
 * time limits, callbacks, transforms, telemetry and `toolSearch()` are the AI SDK's own. All of this runs inside a step.
 */
import type { LanguageModel, Telemetry, TextStreamPart, Tool, ToolExecutionOptions, ToolSet } from "ai";
import { catchUp } from "../../workflow/steps/catch-up.ts";
import type { StepContext } from "../../workflow/context.ts";
import { Failure } from "../../values/errors.ts";
import { isRecord } from "../../values/options.ts";
import { inputFor } from "./calls.ts";
import { contextError } from "../model/errors.ts";
import { notBegunCode } from "../agent/names.ts";
import { contextsOf, toolSettingsOf, toolTimeoutMs } from "../agent/options.ts";
import { toolSettingOf, type ToolSetting } from "../model/preparation.ts";
import { isSearch } from "../model/search.ts";
import { callIn } from "../model/step-result.ts";
import type { ModelAnswer, Call, Options, Round } from "../agent/types.ts";
import { progressWriter } from "../agent/ui.ts";
import { filterActiveTools, jsonSchema, streamText } from "../package.ts";

/** A call, with the answer that has it. */
export interface Asked {
  readonly round: Round;
  readonly answer: ModelAnswer;
  readonly call: Call;
}

type Part = TextStreamPart<ToolSet>;

/** Returns the tool's last output, and throws what the tool throws. */
export async function execute(tool: Tool, asked: Asked, step: StepContext): Promise<unknown> {
  const { round, answer, call } = asked;
  const { options } = round;
  const setting = await toolSettingOf(round, answer);
  const input = await inputFor(tool, call);
  // A further attempt may follow no commit, and `prepareStep` may have been called again since the last one.
  await catchUp(step, { isForced: step.attempt > 1 || answer.prepared !== undefined });
  if (step.signal.aborted && step.attempt === 1) throw new Failure("The tool has not begun.", { code: notBegunCode });
  step.signal.throwIfAborted();
  const { messages, sandbox } = setting;
  const { onChunk, experimental_transform: transforms = [] } = options;
  const toolMs = limitMs(options, call.toolName);
  const { stream } = streamText<ToolSet>({
    ...toolSettingsOf(options),
    model: repeating(asked),
    telemetry: withoutModelCalls(options.telemetry),
    ...contextsOf(setting),
    ...(sandbox && { experimental_sandbox: sandbox }),
    ...(toolMs !== undefined && { timeout: { toolMs } }),
    tools: {
      ...(isSearch(tool) && candidatesOf(options, setting)),
      [call.toolName]: bound(tool, input, step),
    },
    // As a prompt, the messages could make `streamText` act on approvals in them.
    prompt: call.toolName,
    prepareStep: () => ({ messages }),
    allowSystemInMessages: true,
    experimental_download: (files) => Promise.resolve(files.map(() => null)),
    // The model's step has given the call to transforms and to `onChunk`, and has logged the warnings.
    experimental_transform: [withoutCall, transforms].flat(),
    onChunk: (event) => (isEnd(event.chunk) ? onChunk?.(event) : undefined),
    onWarning: () => undefined,
    onError: () => undefined,
  });
  const progress = progressWriter(step, options, call.shownId, answer.calls.length);
  return outputIn(stream, progress.show).finally(progress.end);
}

/** Reads the whole stream, so that telemetry sees its end. */
async function outputIn(stream: AsyncIterable<Part>, show: (preliminary: unknown) => Promise<void>): Promise<unknown> {
  let last: Part | undefined;
  for await (const part of stream) {
    if (isEnd(part) || part.type === "error") last = part;
    // A preliminary result that JSON cannot hold must not fail a tool that continues.
    if (part.type === "tool-result" && part.preliminary) await show(part.output).catch(() => undefined);
  }
  if (last?.type === "tool-result") return last.output;
  if (last?.type === "tool-error") throw withMessage(last.error);
  if (last?.type === "error") throw contextError(last.error) ?? last.error;
  throw new Failure("The tool has run, but a transform has removed its result.", { maybeDone: true });
}

/** The model gets only the message of an error. As in the AI SDK, that of a plain object is its JSON. */
function withMessage(thrown: unknown): unknown {
  if (!isRecord(thrown) || thrown instanceof Error || typeof thrown["message"] === "string") return thrown;
  try {
    return { ...thrown, message: JSON.stringify(thrown) };
  } catch {
    return thrown;
  }
}

function isEnd({ type }: Part): boolean {
  return type === "tool-result" || type === "tool-error";
}

function withoutCall(): TransformStream<Part, Part> {
  return new TransformStream({
    transform: (part, next) => (part.type === "tool-call" ? undefined : next.enqueue(part)),
  });
}

/**
 * The time limit of a tool. In `streamText`, the limits of the step and of the whole call abort a tool too, so the
 * shortest one counts.
 */
function limitMs({ timeout }: Options, toolName: string): number | undefined {
  if (typeof timeout !== "object") return timeout;
  const limits = [toolTimeoutMs(timeout, toolName), timeout.stepMs, timeout.totalMs].filter((ms) => ms !== undefined);
  return limits.length > 0 ? Math.min(...limits) : undefined;
}

/** The tools that a search can find. */
function candidatesOf({ tools = {} }: Options, { activeTools }: ToolSetting): ToolSet {
  const active = Object.entries(filterActiveTools({ tools, activeTools }) ?? {});
  return Object.fromEntries(active.filter(([, tool]) => tool.deferLoading));
}

/** The tool without the parts that belong to other steps: its approval, the callbacks for its input, and `toModelOutput`. */
function bound(tool: Tool, input: unknown, step: StepContext): Tool {
  const ofOtherSteps: object = { needsApproval: false, deferLoading: false, onInputAvailable: undefined };
  return {
    ...tool,
    ...ofOtherSteps,
    inputSchema: jsonSchema({}, { validate: () => ({ success: true, value: input }) }),
    toModelOutput: () => ({ type: "text", value: "" }),
    execute: (_: unknown, given: ToolExecutionOptions<unknown>): unknown => {
      // With the step's signal, `streamText` would not wait for the tool, and the result of a late tool would be lost.
      const abortSignal = given.abortSignal ? AbortSignal.any([step.signal, given.abortSignal]) : step.signal;
      const options = { ...given, abortSignal, idempotencyKey: step.idempotencyKey, step };
      return tool.execute?.(input, options);
    },
  };
}

function repeating({ answer, call }: Asked): LanguageModel {
  const providerMetadata = callIn(answer, call.toolCallId)?.providerOptions;
  const repeated = { toolCallId: call.shownId, toolName: call.toolName, ...(providerMetadata && { providerMetadata }) };
  const usage = {
    inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
    outputTokens: { total: 0, text: 0, reasoning: 0 },
  };
  return {
    specificationVersion: "v4",
    provider: "slct",
    modelId: "tool-call",
    supportedUrls: {},
    doGenerate: () => Promise.reject(new Error("this model only streams")),
    doStream: () => {
      const stream = new ReadableStream({
        start(parts) {
          parts.enqueue({ type: "tool-call", ...repeated, input: "{}" });
          parts.enqueue({ type: "finish", finishReason: { unified: "tool-calls", raw: undefined }, usage });
          parts.close();
        },
      });
      return Promise.resolve({ stream });
    },
  };
}

const modelCallEvents: readonly unknown[] = [
  "onLanguageModelCallStart",
  "onLanguageModelCallEnd",
  "executeLanguageModelCall",
] satisfies (keyof Telemetry)[];

/** Integrations need the operation and the step around a tool, but must not count a model call. */
function withoutModelCalls(telemetry: Options["telemetry"] = {}): NonNullable<Options["telemetry"]> {
  const all: Telemetry[] = [telemetry.integrations ?? globalThis.AI_SDK_TELEMETRY_INTEGRATIONS ?? []].flat();
  const deaf = (integration: Telemetry) => {
    const get = (_: Telemetry, name: string | symbol): unknown => {
      const member: unknown = modelCallEvents.includes(name) ? undefined : Reflect.get(integration, name);
      return typeof member === "function" ? member.bind(integration) : member;
    };
    return new Proxy({}, { get });
  };
  return { ...telemetry, integrations: all.map(deaf) };
}
