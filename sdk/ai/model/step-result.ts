/**
 * Builds the `steps` of `prepareStep` from what the journal has of earlier model calls and their tools.
 */
import type { ContentPart, LanguageModelUsage, StepResult, ToolSet } from "ai";
import { plain } from "../agent/plain.ts";
import { toolNamed } from "../tools/kinds.ts";
import type { ModelAnswer, Call, PastRound, Report } from "../agent/types.ts";
import { DefaultGeneratedFile } from "../package.ts";

type Step = StepResult<ToolSet>;
type Part = ContentPart<ToolSet>;

/** The request and the headers of the response are left out, because they may have secrets. */
export function reportOf(step: Step): Report {
  const { callId, model, rawFinishReason, usage, performance, warnings, sources, providerMetadata } = step;
  const { id, modelId, timestamp } = step.response;
  const report = { callId, model, rawFinishReason, usage, performance, warnings, sources, providerMetadata };
  return plain({ ...report, response: { id, modelId, timestamp } }) as unknown as Report;
}

export function stepResultOf(
  round: PastRound,
  tools: ToolSet,
  { stepNumber, toolsContext, runtimeContext }: Pick<Step, "stepNumber" | "toolsContext" | "runtimeContext">,
): Step {
  const { answer, messages } = round;
  const { response, ...report } = answer.report ?? emptyReport(answer);
  const content = [...answer.content.flatMap((part) => partOf(part, answer, tools)), ...report.sources];
  content.push(...resultsOf(round, tools));
  const toolCalls = content.filter((part) => part.type === "tool-call");
  const toolResults = content.filter((part) => part.type === "tool-result");
  const reasoning = answer.content.filter((part) => part.type === "reasoning" || part.type === "reasoning-file");
  const textOf = (type: "text" | "reasoning") => content.map((part) => (part.type === type ? part.text : "")).join("");
  return {
    ...report,
    stepNumber,
    toolsContext,
    runtimeContext,
    content,
    reasoning,
    toolCalls,
    toolResults,
    finishReason: answer.finishReason,
    text: textOf("text"),
    reasoningText: textOf("reasoning") || undefined,
    files: content.flatMap((part) => (part.type === "file" ? [part.file] : [])),
    staticToolCalls: toolCalls.filter((call) => call.dynamic !== true),
    dynamicToolCalls: toolCalls.filter((call) => call.dynamic === true),
    staticToolResults: toolResults.filter((result) => result.dynamic !== true),
    dynamicToolResults: toolResults.filter((result) => result.dynamic === true),
    request: {},
    response: { ...response, timestamp: new Date(response.timestamp), messages: [...messages] },
  };
}

/** The report for a call that has stored none, such as one without `prepareStep`. */
function emptyReport({ usage }: ModelAnswer): Report {
  const { cacheReadTokens, reasoningTokens, ...totals } = usage;
  const details = { inputTokenDetails: { cacheReadTokens }, outputTokenDetails: { reasoningTokens } };
  return {
    callId: "",
    model: { provider: "", modelId: "" },
    sources: [],
    rawFinishReason: undefined,
    warnings: undefined,
    providerMetadata: undefined,
    usage: { ...totals, ...details } as LanguageModelUsage,
    performance: { toolExecutionMs: {} } as Step["performance"],
    response: { id: "", modelId: "", timestamp: new Date(0).toISOString() },
  };
}

/** A message calls `providerOptions` what a step calls `providerMetadata`. */
function partOf(stored: ModelAnswer["content"][number], answer: ModelAnswer, tools: ToolSet): Part[] {
  if (stored.type === "tool-approval-request") return [];
  const { providerOptions, ...rest } = stored;
  const metadata = providerOptions && { providerMetadata: providerOptions };
  switch (stored.type) {
    case "file":
    case "reasoning-file": {
      const file = new DefaultGeneratedFile({ data: stored.data as string, mediaType: stored.mediaType });
      return [{ type: stored.type, file, ...metadata }];
    }
    case "tool-call": {
      const { input = stored.input } = answer.calls.find(({ toolCallId }) => toolCallId === stored.toolCallId) ?? {};
      return [{ ...rest, input, ...metadata, ...traitsOf(stored, tools) } as Part];
    }
    case "tool-result": {
      const { toolCallId, toolName, output } = stored;
      const value = "value" in output ? output.value : undefined;
      const end = output.type.startsWith("error")
        ? { type: "tool-error", error: value }
        : { type: "tool-result", output: value };
      const input = callIn(answer, toolCallId)?.input;
      return [{ ...end, toolCallId, toolName, input, providerExecuted: true, ...metadata } as Part];
    }
    case "text":
    case "reasoning":
    case "custom":
      return [{ ...rest, ...metadata } as Part];
  }
}

function resultsOf({ answer, outcomes }: PastRound, tools: ToolSet): Part[] {
  return answer.calls.flatMap((call, at) => {
    const end = outcomes[at]?.end;
    if (end === undefined) return [];
    const { toolCallId, toolName, input } = call;
    const providerMetadata = callIn(answer, toolCallId)?.providerOptions;
    const common = { toolCallId, toolName, input, dynamic: false, ...traitsOf(call, tools) };
    const own = "error" in end ? { type: "tool-error", error: new Error(end.error) } : { type: "tool-result", ...end };
    return [{ ...common, ...own, ...(providerMetadata && { providerMetadata }) } as Part];
  });
}

function traitsOf({ toolName }: Pick<Call, "toolName">, tools: ToolSet): object {
  const tool = toolNamed(tools, toolName);
  const isDynamic = tool === undefined || tool.type === "dynamic";
  return { ...(isDynamic && { dynamic: true }), ...(tool?.metadata && { toolMetadata: tool.metadata }) };
}

/** The call as the model's message has it. */
export function callIn({ content }: ModelAnswer, toolCallId: string) {
  return content.filter((part) => part.type === "tool-call").find((part) => part.toolCallId === toolCallId);
}
