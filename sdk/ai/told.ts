/**
 * Turns the messages of a chat into what the model gets. A stored answer is what the page has shown, with two members that
 * say where the model has seen something else.
 */
import { convertToModelMessages, getToolName, isToolUIPart } from "ai";
import type { JSONValue, ModelMessage, Tool, ToolResultPart, ToolSet, UIMessage } from "ai";
import { plain } from "./plain.js";

export type ModelOutput = ToolResultPart["output"];

export type StoredPart = UIMessage["parts"][number] & {
  /** Of a tool call: what the model got, if that is not the output itself. */
  readonly toldToModel?: ModelOutput;
};

export interface StoredMessage extends UIMessage {
  readonly parts: StoredPart[];
  /** Of an answer: it has ended because the model refused a request, as it would again. */
  readonly refusedByModel?: true;
}

/** A refusal is not blamed on a tool's output of fewer characters, so the model still learns what its tools have done. */
const harmlessLengthMax = 2000;
const refusedOutput: ModelOutput = {
  type: "error-text",
  value: "The tool has run, but its output is left out, because the model has refused a request with it.",
};

/** The conversion is asynchronous and may call `toModelOutput`, so only steps may do it. */
export async function forModel(chat: readonly (ModelMessage | UIMessage)[], tools: ToolSet): Promise<ModelMessage[]> {
  const converted = withoutRefused(chat).map(async (message) =>
    "parts" in message
      ? convertToModelMessages([message], { tools: tellingAgain(message, tools), ignoreIncompleteToolCalls: true })
      : [message],
  );
  return (await Promise.all(converted)).flat();
}

/** The message as a page gets it. */
export function forPage(stored: StoredMessage): UIMessage {
  const message = { ...stored, parts: stored.parts.map(shownPart) };
  delete message.refusedByModel;
  return message;
}

export function shownPart(stored: StoredPart): UIMessage["parts"][number] {
  const part = { ...stored };
  delete part.toldToModel;
  return part;
}

/** What the model gets of the output of a tool without `toModelOutput`. */
export function asItIs(output: unknown): ModelOutput {
  if (typeof output === "string") return { type: "text", value: output };
  return { type: "json", value: plain(output) as JSONValue };
}

/** Whether this is what the stream has in place of a long output. */
export function isNote(output: unknown): boolean {
  return typeof output === "string" && /^Too long to show: \d+ characters\.$/.test(output);
}

/** Tools that give the model what it got in the turn of this message, whatever has been deployed since. */
function tellingAgain({ parts }: StoredMessage, tools: ToolSet): ToolSet {
  const told = new Map(parts.flatMap((part) => (isToolUIPart(part) ? [[part.toolCallId, toldOf(part)]] : [])));
  const again = (tool: ToolSet[string] | undefined): Pick<Tool, "toModelOutput"> => ({
    async toModelOutput(call) {
      try {
        return told.get(call.toolCallId) ?? (await tool?.toModelOutput?.(call)) ?? asItIs(call.output);
      } catch {
        // The output is of an older version of the tool.
        return asItIs(call.output);
      }
    },
  });
  const names = parts.flatMap((part) => (isToolUIPart(part) ? getToolName(part) : []));
  return Object.fromEntries(names.map((name) => [name, { ...tools[name], ...again(tools[name]) }])) as ToolSet;
}

/** A chat may have only the note of a long output. `toModelOutput` would take it for the output, and tell something false. */
function toldOf(part: StoredPart): ModelOutput | undefined {
  const output = isToolUIPart(part) ? part.output : undefined;
  return part.toldToModel ?? (isNote(output) ? asItIs(output) : undefined);
}

/**
 * Leaves out what was new in a request that the model has refused: all that followed its last words. Otherwise one file
 * that it cannot read would fail every later turn.
 */
function withoutRefused(chat: readonly (ModelMessage | StoredMessage)[]): (ModelMessage | StoredMessage)[] {
  const kept: (ModelMessage | StoredMessage)[] = [];
  let isRefused = false;
  for (const message of chat.toReversed()) {
    if (!("parts" in message) || message.role === "system") {
      kept.push(message);
      continue;
    }
    isRefused ||= message.refusedByModel === true;
    if (isRefused && message.role === "user") continue;
    const lastWords = message.parts.findLastIndex(({ type }) => type !== "step-start");
    const lastStep = message.parts.findLastIndex(({ type }, at) => type === "step-start" && at < lastWords);
    const parts = message.parts.map((part, at) => (isRefused && at > lastStep ? withoutLargeOutput(part) : part));
    kept.push({ ...message, parts });
    if (lastWords >= 0) isRefused = false;
  }
  return kept.reverse();
}

function withoutLargeOutput(part: StoredPart): StoredPart {
  if (!isToolUIPart(part) || part.state !== "output-available" || part.providerExecuted) return part;
  const told = toldOf(part) ?? asItIs(part.output);
  const isHarmless = told.type !== "content" && JSON.stringify(told).length <= harmlessLengthMax;
  return isHarmless ? part : { ...part, toldToModel: refusedOutput };
}
