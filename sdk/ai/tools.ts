/**
 * Answers one tool call: asks for its approval, runs it as a step or an activity, and tells the model and the stream how
 * it ended. Whatever the tool throws goes to the model. Only an interruption of the agent is thrown on.
 */
import type { FlexibleSchema, Tool, ToolContent, ToolResultPart, UIMessageChunk } from "ai";
import type { ProcessContext, StepContext } from "../process/context.js";
import { Failure, isSlctError } from "../values/errors.js";
import { toJson } from "../values/json.js";
import type { ProcessRef } from "../values/reference.js";
import { askPerson } from "./approval.js";
import { modelMessagesOf, type Call, type Round } from "./model.js";
import { agentSteps } from "./names.js";
import { announce, hidden, plain, shown } from "./ui.js";

/** What the model learns of an activity. */
export interface ActivityToolOptions<Input, Output> {
  readonly description?: string;
  readonly inputSchema: FlexibleSchema<Input>;
  readonly toModelOutput?: Tool<Input, Output>["toModelOutput"];
}

/** `import` and `require` get the same symbol. */
const target = Symbol.for("slct.tool");

/**
 * A tool for {@link runAgent} that calls an activity, in any language, or another process.
 * ```ts
 * const scan = activityTool(activity<{ url: string }, string>("ocr", "scan"), { inputSchema: z.object({ url: z.url() }) });
 * ```
 */
export function activityTool<Input, Output>(
  activity: ProcessRef<Input, Output>,
  options: ActivityToolOptions<NoInfer<Input>, NoInfer<Output>>,
): Tool<Input, Output> {
  return { ...options, [target]: activity } as unknown as Tool<Input, Output>;
}

/**
 * The step in which a tool runs, with its `idempotencyKey`.
 * @param options the second argument of the tool's `execute`
 * @throws TypeError unless {@link runAgent} has called the tool
 */
export function stepOf(options: { readonly toolCallId: string }): StepContext {
  if (!("step" in options)) throw new TypeError("stepOf: runAgent has not called this tool");
  return options.step as StepContext;
}

type AnyTool = Tool<unknown, unknown> & { readonly [target]?: ProcessRef<unknown, unknown> };
type ModelOutput = ToolResultPart["output"];

/** An error may come after the effect, so the model decides about another call. */
const noRetry = { never: () => true };

/** Returns the parts for the model's next message, or undefined if the tool has no code here. */
export async function answerCall(p: ProcessContext, call: Call, round: Round): Promise<ToolContent | undefined> {
  const { toolCallId, toolName, shownId, error, approval = { approved: true }, providerApprovalId } = call;
  const result = (output: ModelOutput) => ({ type: "tool-result", toolCallId, toolName, output }) as const;
  const end = async (output: ModelOutput, chunk: UIMessageChunk) => (await announce(p, [chunk]), [result(output)]);
  const fail = (value: string) =>
    end({ type: "error-text", value }, { type: "tool-output-error", toolCallId: shownId, errorText: shown(value) });
  if (error !== undefined) return fail(error);

  const isAsked = approval.approved === undefined;
  const { approved = false, reason } = isAsked ? await askPerson(p, call, round.options.approvalTimeout) : approval;
  const why = reason === undefined ? {} : { reason };
  const toProvider: ToolContent =
    providerApprovalId === undefined
      ? []
      : [{ type: "tool-approval-response", approvalId: providerApprovalId, approved, providerExecuted: true, ...why }];
  if (!approved) {
    if (isAsked) await announce(p, [{ type: "tool-output-denied", toolCallId: shownId }]);
    return [...toProvider, result({ type: "execution-denied", ...why })];
  }
  if (toProvider.length > 0) return toProvider;

  const tool = round.options.tools?.[toolName] as AnyTool;
  if (tool.execute === undefined && tool[target] === undefined) return undefined;
  let [output, forModel]: [unknown?, ModelOutput?] = [];
  try {
    output = await runTool(p, tool, call, round);
    forModel = await modelOutputOf(p, tool, call, output);
  } catch (thrown) {
    p.signal.throwIfAborted();
    if (!(thrown instanceof Failure) && !isSlctError(thrown, "invalid_value")) throw thrown;
    return fail(thrown.message);
  }
  return end(forModel, { type: "tool-output-available", toolCallId: shownId, output: shown(output ?? null) });
}

function runTool(p: ProcessContext, tool: AnyTool, call: Call, round: Round): PromiseLike<unknown> {
  const { toolName, input } = call;
  if (tool[target]) return p.call(tool[target], input);
  const { toolSteps, toolsContext } = round.options;
  const run = async (step: StepContext) => {
    const { signal: abortSignal, idempotencyKey } = step;
    const context = (toolsContext as Readonly<Record<string, unknown>> | undefined)?.[toolName];
    const messages = await modelMessagesOf(round);
    const options = { toolCallId: call.shownId, messages, context, abortSignal, idempotencyKey, step };
    try {
      return storable(await lastOf(tool.execute?.(input, options as never)));
    } catch (thrown) {
      throw abortSignal.aborted ? abortSignal.reason : thrown;
    }
  };
  return p.step(agentSteps.tool + toolName, run, { retry: noRetry, ...toolSteps?.[toolName] });
}

/** A tool may yield preliminary outputs. Only the last one counts. */
async function lastOf(returned: unknown): Promise<unknown> {
  if (typeof returned !== "object" || returned === null || !(Symbol.asyncIterator in returned)) return returned;
  let last: unknown;
  for await (last of returned as AsyncIterable<unknown>);
  return last;
}

/** A step may return a Map that nobody uses. The model would use it. */
function storable(output: unknown): unknown {
  try {
    toJson(output, "the output of the tool");
    return output;
  } catch (error) {
    throw new Failure((error as Error).message, { code: "not_durable", maybeDone: true });
  }
}

/** `toModelOutput` has its own step, so that its error does not repeat the tool. */
async function modelOutputOf(p: ProcessContext, tool: AnyTool, call: Call, output: unknown): Promise<ModelOutput> {
  const { toolCallId, input } = call;
  if (tool.toModelOutput === undefined)
    return typeof output === "string" ? { type: "text", value: output } : { type: "json", value: plain(output) };
  const convert = async () => plain(await tool.toModelOutput?.({ toolCallId, input, output }));
  return (await p.step(agentSteps.convert, convert, { retry: noRetry, notes: hidden })) as unknown as ModelOutput;
}
