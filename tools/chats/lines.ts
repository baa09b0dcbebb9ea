/**
 * Writes a page and a request of the model in one form, so that they can be compared: a line for each text and each call.
 */
import { isToolUIPart, type UIMessage } from "ai";
import type { Prompt } from "./model.ts";
import type { Input } from "./tools.ts";

export interface Line {
  /** The name of the line, such as `m1`, `t2` or `order 3`. */
  readonly name: string;
  /** How a call has ended: its output, `error`, `not executed`, or the state in which it is unfinished. */
  readonly end?: string;
}

export type Part = UIMessage["parts"][number];

/** For a denied call of an earlier turn, the AI SDK gives the model the reason as an error. So only the text tells them apart. */
const endOfError = (text: string) => (/denied|in time|before this call/.test(text) ? "not executed" : "error");

export const callName = (input: unknown) => `order ${(input as Partial<Input> | undefined)?.order}`;

export function textOf(lines: readonly Line[]): string {
  return lines.map(({ name, end }) => (end === undefined ? name : `${name}: ${end}`)).join(", ");
}

export function linesOfPage(messages: readonly UIMessage[]): Line[] {
  return messages.flatMap(({ parts }) => parts.flatMap(linesOfPart));
}

export function linesOfPart(part: Part): Line[] {
  if (part.type === "text") return part.text === "" ? [] : [{ name: part.text }];
  if (!isToolUIPart(part)) return [];
  const name = callName(part.input);
  switch (part.state) {
    case "output-available":
      return [{ name, end: String(part.output) }];
    case "output-error":
      return [{ name, end: endOfError(part.errorText) }];
    case "output-denied":
      return [{ name, end: "not executed" }];
    case "input-streaming":
    case "input-available":
    case "approval-requested":
    case "approval-responded":
      return [{ name, end: part.state }];
  }
}

export function linesOfPrompt(prompt: Prompt): Line[] {
  return prompt.flatMap((message, at) => {
    if (message.role !== "user" && message.role !== "assistant") return [];
    return message.content.flatMap((part): Line[] => {
      if (part.type === "text") return part.text === "" ? [] : [{ name: part.text }];
      if (part.type !== "tool-call") return [];
      return [{ name: callName(part.input), end: resultIn(prompt[at + 1], part.toolCallId) }];
    });
  });
}

function resultIn(message: Prompt[number] | undefined, id: string): string {
  const parts = message?.role === "tool" ? message.content : [];
  const output = parts.flatMap((part) => (part.type === "tool-result" && part.toolCallId === id ? part.output : []))[0];
  if (output === undefined) return "no result";
  if (output.type === "error-text") return endOfError(output.value);
  return output.type === "text" ? output.value : output.type;
}
