/**
 * What the journal keeps of the tool calls in a model's answer, and the input that a tool gets from that.
 */
import { containsForm, type Form } from "../../../protocol/forms.ts";
import type { FinishReason, StepResult, Tool, ToolSet, TypedToolCall } from "ai";
import { Failure } from "../../values/errors.ts";
import { toStored } from "../../values/stored/json.ts";
import { activityOf, lacksCode, toolNamed } from "./kinds.ts";
import { isStorable, plain } from "../agent/plain.ts";
import { withSuffix } from "./call-ids.ts";
import type { Call } from "../agent/types.ts";
import { asSchema, toUIMessageChunk } from "../package.ts";

/** @param shownIds the shown IDs of all calls of the step, in their order */
export function callsOf(step: StepResult<ToolSet>, tools: ToolSet, shownIds: readonly string[]): Call[] {
  const { content, finishReason } = step;
  const requests = content.filter((part) => part.type === "tool-approval-request");
  const responses = content.filter((part) => part.type === "tool-approval-response");
  return step.toolCalls.flatMap((call, at): Call[] => {
    const { toolCallId, toolName, providerExecuted } = call;
    const ofId = requests.filter(({ toolCall }) => toolCall.toolCallId === toolCallId);
    const request = ofId.find(({ toolCall }) => toolCall === call) ?? (providerExecuted ? ofId[0] : undefined);
    if (providerExecuted && request === undefined) return [];
    const named = { toolCallId, toolName, shownId: shownIds[at] ?? toolCallId };
    const refused = (error: string) => [{ ...named, input: plain(call.input), error }];
    if (call.invalid) return refused(textOf(call.error));

    const tool = toolNamed(tools, toolName);
    const response = responses.find(({ approvalId }) => approvalId === request?.approvalId);
    const inputs = inputsOf(call, tool, request !== undefined && response === undefined);
    const obstacle = obstacleOf(inputs, finishReason);
    if (obstacle !== undefined) return refused(obstacle);
    const stored = { ...named, ...inputs, ...(lacksCode(tool) && { isOpen: true as const }) };
    if (request === undefined) return [stored];
    const { reason } = response ?? request;
    const approval = { ...(response && { approved: response.approved }), ...(reason !== undefined && { reason }) };
    const ofProvider = providerExecuted && { providerApprovalId: request.approvalId, approvalId: withSuffix("call") };
    return [{ ...stored, approval, ...ofProvider }];
  });
}

/** Whether a person must decide about the call. */
export function isAsked({ approval }: Call): boolean {
  return approval !== undefined && approval.approved === undefined;
}

type Inputs = Pick<Call, "input" | "rawInput" | "isLossy">;

/** @param waits a person decides about the call, so a deployment may change the schema before it runs */
function inputsOf(call: TypedToolCall<ToolSet>, tool: Tool | undefined, waits: boolean): Inputs {
  const input: unknown = call.input;
  if (tool?.execute === undefined || activityOf(tool)) return { input };
  if (!isStorable(input)) return { input: plain(input), rawInput: rawInputOf(call), isLossy: true };
  return waits ? { input, rawInput: rawInputOf(call) } : { input };
}

/**
 * The input as the model has written it. The AI SDK reveals that only in a request for approval, and only if the schema
 * has changed it.
 */
function rawInputOf(toolCall: TypedToolCall<ToolSet>): unknown {
  const request = toUIMessageChunk({ type: "tool-approval-request", approvalId: "", toolCall });
  return request && "inputSchemaInput" in request ? request.inputSchemaInput : toolCall.input;
}

/** Why a call that fits its schema cannot run. */
function obstacleOf({ input, rawInput = null }: Inputs, finishReason: FinishReason): string | undefined {
  if (finishReason !== "stop" && finishReason !== "tool-calls")
    return `The tool was not called, because the answer ended with "${finishReason}".`;
  try {
    const stored = [input, rawInput].map((one) => toStored(one, "the input", "not_durable"));
    // The AI SDK has parsed the input, and so has rounded such an integer.
    const isRounded = (form: Form) => form.$slct === "number" && Math.abs(Number(form.value)) > Number.MAX_SAFE_INTEGER;
    return containsForm(stored, isRounded)
      ? "the input has an integer beyond 2^53, where numbers are not exact: use a string"
      : undefined;
  } catch (error) {
    return textOf(error);
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * The input for `execute`. Only steps may call this function.
 *
 * @throws Failure if the tool's schema no longer accepts the input
 */
export async function inputFor(tool: Tool, { input, rawInput, isLossy, toolName }: Call): Promise<unknown> {
  const checked = rawInput === undefined ? undefined : await asSchema(tool.inputSchema).validate?.(rawInput);
  if (checked?.success === false) {
    const message = `The tool ${toolName} was not called, because it has changed and refuses this input: ${checked.error.message}`;
    throw new Failure(message, { code: "tool_changed" });
  }
  // The stored input is preferred, because a schema may make another value each time, and a person has approved the
  // first.
  return checked && isLossy ? checked.value : input;
}
