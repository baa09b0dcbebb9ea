/**
 * What `runAgent` takes and returns, and the check of its options.
 */
import type { FinishReason, LanguageModel, ModelMessage, OutputInterface, streamText, ToolSet, UIMessage } from "ai";
import type { StepOptions } from "../../workflow/context.ts";
import { stepKinds } from "../../workflow/options.ts";
import type { Duration } from "../../values/duration.ts";
import { Failure } from "../../values/errors.ts";
import { anyText, anything, count, either, group, isRecord, kind, listOf, problemsOf } from "../../values/options.ts";
import { callable, flag, record, required, text, timeLimit, type KindsOf } from "../../values/options.ts";

/** Options of `streamText` that only concern the steps of tools. */
const toolSettingNames = ["onToolExecutionStart", "onToolExecutionEnd"] as const;

const settingNames = [
  ...(["instructions", "system", "allowSystemInMessages", "toolChoice", "activeTools", "toolOrder"] as const),
  ...(["maxOutputTokens", "temperature", "topP", "topK", "presencePenalty", "frequencyPenalty"] as const),
  ...(["stopSequences", "seed", "reasoning", "providerOptions", "headers", "timeout", "telemetry"] as const),
  ...(["toolApproval", "toolsContext", "runtimeContext", "prepareStep", "repairToolCall"] as const),
  ...(["experimental_transform", "experimental_download", "experimental_sandbox", "onChunk", "onWarning"] as const),
  ...(["toolCallConcurrency", "include", "onLanguageModelCallStart", "onLanguageModelCallEnd"] as const),
  ...toolSettingNames,
] as const;

type StreamTextOptions<Tools extends ToolSet = ToolSet> = Parameters<typeof streamText<Tools>>[0];

const afterwards = "use the result of `runAgent`, or catch its error";

/** Options of `streamText` that `runAgent` cannot honour, with what to do instead. */
const refusedOptions: Readonly<Record<string, string>> = {
  stopWhen: "use `stepsMax`, or a tool without `execute`",
  abortSignal: "cancel the run, or use `p.scope`",
  maxRetries: "use `modelStep.retry`",
  streamRetries: "use `modelStep.retry`",
  onStart: "use a step before `runAgent`",
  onStepStart: "use `prepareStep`",
  onStepEnd: "use `onLanguageModelCallEnd`, or the `steps` of `prepareStep`",
  onStepFinish: "use `onLanguageModelCallEnd`, or the `steps` of `prepareStep`",
  onStepError: afterwards,
  onEnd: afterwards,
  onFinish: afterwards,
  onError: afterwards,
  onAbort: afterwards,
  experimental_steering: "send a signal, and call `runAgent` again",
  experimental_toolCallers: "let the model call each tool itself, so that each call is a step",
  experimental_toolApprovalSecret: "approvals stay on the server, so they need no signature",
  experimental_refineToolInput: "transform the input in the tool's `inputSchema`",
  experimental_onStart: "use a step before `runAgent`",
  experimental_onStepStart: "use `prepareStep`",
  experimental_telemetry: "use `telemetry`",
  experimental_repairToolCall: "use `repairToolCall`",
  experimental_include: "use `include`",
  includeRawChunks: "use `include.rawChunks`",
  experimental_onLanguageModelCallStart: "use `onLanguageModelCallStart`",
  experimental_onLanguageModelCallEnd: "use `onLanguageModelCallEnd`",
  experimental_onToolCallStart: "use `onToolExecutionStart`",
  experimental_onToolCallFinish: "use `onToolExecutionEnd`",
  _internal: "leave it out",
} satisfies { readonly [Name in keyof StreamTextOptions]?: string };

/** Options of `streamText` that `runAgent` takes too. Functions among them run inside steps, in every attempt. */
export type ModelSettings<Tools extends ToolSet = ToolSet> = Partial<
  Pick<StreamTextOptions<Tools>, (typeof settingNames)[number]>
>;

/** The options of {@link runAgent}. */
export type AgentOptions<Tools extends ToolSet = ToolSet, Output = undefined> = ModelSettings<NoInfer<Tools>> & {
  /** A model of the AI SDK. */
  readonly model: LanguageModel;
  /** The chat so far. Messages of `useChat` are converted inside the steps, so do not call `convertToModelMessages`. */
  readonly messages?: readonly (ModelMessage | UIMessage)[];
  /** A message of the user, after `messages`. */
  readonly prompt?: string;
  /** Tools of the AI SDK. `activityTool` makes one of an activity. */
  readonly tools?: Tools;
  /** Makes the last answer a typed value, such as `Output.object({ schema })`. */
  readonly output?: OutputInterface<Output>;
  /** The time for a person to answer. After it the call is denied. Default: 1 day. */
  readonly approvalTimeout?: Duration;
  /** The most model calls; default 20. The tools of the last one still run. */
  readonly stepsMax?: number;
  /** Retries and time limit of each model call. Default: as for any step. */
  readonly modelStep?: Omit<StepOptions, "heartbeat">;
  /**
   * Retries and limits by tool. Without `retry`, an error goes to the model at once, and only a call whose worker died is
   * repeated. `retry: { attempts: 1 }` prevents that too, and so does `replay: "never"` on the tool. An activity has its own options.
   */
  readonly toolSteps?: { readonly [Name in keyof NoInfer<Tools>]?: StepOptions };
  /** The ID of the answer in the stream `ui`. Default: a UUID. */
  readonly messageId?: string;
  /**
   * Publishes nothing on the stream `ui`. Of several agents that execute at once in a run, let only one publish. A call
   * that needs an approval still waits for its signal, but no page shows it.
   */
  readonly silent?: boolean;
  /** This has no effect, because contexts are never stored. */
  readonly storesContexts?: false;
};

/** Tokens, as the provider has counted them. Attempts that failed are not included. */
export interface AgentUsage {
  readonly inputTokens: number;
  readonly outputTokens: number;
  readonly totalTokens: number;
  /** The part of the input that came from the provider's cache. */
  readonly cacheReadTokens?: number;
  /** The part of the output that was reasoning. */
  readonly reasoningTokens?: number;
}

/** A call of a tool that has no `execute`. */
export interface OpenToolCall {
  readonly toolCallId: string;
  readonly toolName: string;
  readonly input: unknown;
}

/** What {@link runAgent} returns. A workflow can return it or keep it in a carry. */
export interface AgentResult<Output = undefined> {
  /** The text of the last model call. */
  readonly text: string;
  /** The new messages of the assistant and the tools, to be appended to the chat. */
  readonly messages: ModelMessage[];
  /** The sum over all model calls. Failed attempts are left out. */
  readonly usage: AgentUsage;
  /**
   * The reason with which the last model call has finished. It is `tool-calls` if `stepsMax` or an open call has
   * stopped the agent.
   */
  readonly finishReason: FinishReason;
  /** Calls that your code has to answer. The agent stops at them. */
  readonly openToolCalls: OpenToolCall[];
  /** The value for the option `output`, if the model has finished its answer. */
  readonly output?: Output;
}

const ownKinds: KindsOf<Omit<AgentOptions, keyof ModelSettings>> = {
  model: required(either(kind("a model of the AI SDK", isRecord), text)),
  messages: listOf("messages", record),
  prompt: anyText,
  tools: record,
  output: record,
  approvalTimeout: timeLimit,
  stepsMax: count,
  modelStep: group({ retry: stepKinds.retry, timeout: stepKinds.timeout }),
  toolSteps: record,
  messageId: text,
  silent: flag,
  storesContexts: kind("false, because contexts are never stored", (value) => value === false),
};

const statuses: readonly unknown[] = ["not-applicable", "approved", "denied", "user-approval"];
const statusNames = `"user-approval", "approved", "denied", "not-applicable"`;
const isStatus = (value: unknown) => statuses.includes(isRecord(value) ? value["type"] : value);
const approvalKind = kind(`${statusNames} or a function`, (value) => callable.fits(value) || isStatus(value));

/**
 * A misspelt name in `toolApproval` would let a tool run unasked, so every problem is an error.
 * @throws TypeError, which pauses the run until its code is mended
 */
export function checkOptions(options: AgentOptions<ToolSet, unknown>): void {
  const byTool = (one: typeof anything) =>
    group(Object.fromEntries(Object.keys(options.tools ?? {}).map((name) => [name, one])));
  const refused = Object.entries(refusedOptions).filter(([name]) => name in options);
  const problems = problemsOf(options, {
    ...Object.fromEntries([...settingNames, ...refused.map(([name]) => name)].map((name) => [name, anything])),
    ...ownKinds,
    toolCallConcurrency: count,
    toolSteps: byTool(group(stepKinds)),
    toolApproval: either(callable, byTool(approvalKind)),
  });
  for (const [name, advice] of refused)
    problems.push(`unknown option \`${name}\` (only \`streamText\` has it: ${advice})`);
  if (options.messages === undefined && options.prompt === undefined) problems.push("it needs `messages` or `prompt`");
  if (problems.length > 0) throw new TypeError(`runAgent: ${problems.join("; ")}`);
}

/** This cast is needed because, for tools of unknown types, the types of `streamText` allow no context. */
export function contextsOf({ toolsContext, runtimeContext }: Record<"toolsContext" | "runtimeContext", object>) {
  return { toolsContext, runtimeContext } as Pick<ModelSettings, "toolsContext" | "runtimeContext">;
}

/** The options for the `streamText` of a model call. That runs no tool, so their concurrency is left out. */
export function settingsOf(options: ModelSettings): ModelSettings {
  const names = settingNames.filter((name) => name !== "toolCallConcurrency");
  const { toolApproval } = options;
  return { ...picked(options, names), ...(toolApproval && { toolApproval: checkedApproval(toolApproval) }) };
}

/**
 * The AI SDK executes a tool unasked if its function returns an unknown value, such as the `true` of `needsApproval`.
 * `false` is allowed, because `isLarge && "user-approval"` does what it says.
 */
function checkedApproval<T>(approval: T): T {
  if (isRecord(approval))
    return Object.fromEntries(Object.entries(approval).map(([name, one]) => [name, checkedApproval(one)])) as T;
  if (typeof approval !== "function") return approval;
  const checked = async (...given: unknown[]) => {
    const status = await (approval as (...given: unknown[]) => unknown)(...given);
    if (!status || isStatus(status)) return status;
    const message = `runAgent: a function of \`toolApproval\` must return ${statusNames} or undefined, so no tool was called`;
    throw new Failure(message, { code: "model" });
  };
  return checked as T;
}

/** The options for the `streamText` of a tool call. */
export function toolSettingsOf(options: ModelSettings): ModelSettings {
  return picked(options, toolSettingNames);
}

function picked(options: ModelSettings, names: readonly (keyof ModelSettings)[]): ModelSettings {
  return Object.fromEntries(names.flatMap((name) => (name in options ? [[name, options[name]]] : [])));
}

/** The limit that `timeout` sets for this tool alone. */
export function toolTimeoutMs(timeout: ModelSettings["timeout"], toolName: string): number | undefined {
  return typeof timeout === "object" ? (timeout.tools?.[`${toolName}Ms`] ?? timeout.toolMs) : undefined;
}
