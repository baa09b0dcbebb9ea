/**
 * Turns the messages of a chat into what the model gets. A stored answer is what the page has shown, with fields that
 * say where the model has seen something else.
 */
import type { JSONValue, ModelMessage, Tool, ToolResultPart, ToolSet, UIMessage } from "ai";
import { isRecord } from "../../values/options.ts";
import { plain } from "../agent/plain.ts";
import { convertToModelMessages, getToolName, isToolUIPart } from "../package.ts";

export type ModelOutput = ToolResultPart["output"];

export type StoredPart = UIMessage["parts"][number] & {
  /** For a tool call, what the model got, if that is not the output itself. */
  readonly toldToModel?: ModelOutput;
  /** For a call that the provider runs, the ID under which the provider has asked for the approval. */
  readonly approvalOfModel?: string;
};

export interface StoredMessage extends UIMessage {
  readonly parts: StoredPart[];
  /** This answer has ended because the model refused a request. */
  readonly refusedByModel?: true;
}

/** The conversion is asynchronous and may call `toModelOutput`, so only steps may do it. */
export async function forModel(chat: readonly (ModelMessage | UIMessage)[], tools: ToolSet): Promise<ModelMessage[]> {
  const converted = chat.map(async (message) =>
    "parts" in message
      ? convertToModelMessages([asMade(message)], {
          tools: tellingAgain(message, tools),
          ignoreIncompleteToolCalls: true,
        })
      : [message],
  );
  return (await Promise.all(converted)).flat();
}

export function shownPart(stored: StoredPart): UIMessage["parts"][number] {
  const part = { ...stored };
  delete part.toldToModel;
  delete part.approvalOfModel;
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
        // The output comes from an older version of the tool, which today's `toModelOutput` cannot read.
        return asItIs(call.output);
      }
    },
  });
  const names = parts.flatMap((part) => (isToolUIPart(part) ? getToolName(part) : []));
  return Object.fromEntries(names.map((name) => [name, { ...tools[name], ...again(tools[name]) }])) as ToolSet;
}

/**
 * A chat may have only the note of a long output. `toModelOutput` would mistake it for the output, and tell something
 * false.
 */
export function toldOf(part: StoredPart): ModelOutput | undefined {
  const output = isToolUIPart(part) ? part.output : undefined;
  return part.toldToModel ?? (isNote(output) ? asItIs(output) : undefined);
}

/** The parts as the model has made them. The page has other IDs of approvals, and the text of an input that is no JSON. */
function asMade(message: StoredMessage): StoredMessage {
  const madeOf = (part: StoredPart): StoredPart => {
    if (!isToolUIPart(part)) return part;
    const { approval, approvalOfModel: id } = part;
    const isMalformed = part.state === "output-error" && !isRecord(part.input);
    const changes = { ...(isMalformed && { input: {} }), ...(approval && id && { approval: { ...approval, id } }) };
    return { ...part, ...changes } as StoredPart;
  };
  return { ...message, parts: message.parts.map(madeOf) };
}
