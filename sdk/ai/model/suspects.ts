/**
 * Finds what a model may have refused in a chat, for a second request without that. Otherwise one file that it cannot read
 * would fail every later turn. No I/O.
 */
import type { ModelMessage } from "ai";
import { asItIs, toldOf, type ModelOutput, type StoredMessage, type StoredPart } from "./told.ts";
import { isToolUIPart } from "../package.ts";

type Messages = readonly (ModelMessage | StoredMessage)[];

/** The messages whose texts and files are left out, and the calls whose outputs are. */
export interface LeftOut {
  readonly messageIds: string[];
  readonly toolCallIds: string[];
}

/** A refusal is not blamed on a tool's output of fewer characters, so the model still learns what its tools have done. */
const harmlessLengthMax = 2000;
const refusedOutput: ModelOutput = {
  type: "error-text",
  value: "The tool has run, but its output is left out, because the model has refused a request with it.",
};

/**
 * The suspects are the parts that were new in a request which the model has refused, that is, all that followed the
 * model's last words. After a second refusal in a row, its last answer is a suspect too. The returned chat has no
 * suspects.
 */
export function withoutSuspects(chat: Messages): { readonly chat: Messages; readonly leftOut: LeftOut } {
  const kept: Messages[number][] = [];
  const leftOut: LeftOut = { messageIds: [], toolCallIds: [] };
  let refusals = 0;
  for (const message of chat.toReversed()) {
    if (!("parts" in message) || message.role === "system") {
      kept.push(message);
      continue;
    }
    const { refusedByModel, ...others } = message;
    if (refusedByModel) refusals += 1;
    if (refusals > 0 && message.role === "user") {
      leftOut.messageIds.unshift(message.id);
      continue;
    }
    const parts = message.parts.filter(({ type }) => refusals < 2 || (type !== "text" && type !== "file"));
    if (parts.length < message.parts.length) leftOut.messageIds.unshift(message.id);
    // The calls of tools stay, so that the model knows what they have done.
    const calls = refusals === 0 ? [] : suspectedCalls(parts, refusals);
    leftOut.toolCallIds.unshift(...calls.filter(isToolUIPart).map(({ toolCallId }) => toolCallId));
    const told = parts.map((part) => (calls.includes(part) ? { ...part, toldToModel: refusedOutput } : part));
    kept.push({ ...others, parts: told });
    if (message.parts.some(isOfModel)) refusals = 0;
  }
  return { chat: kept.reverse(), leftOut };
}

function suspectedCalls(parts: readonly StoredPart[], refusals: number): StoredPart[] {
  if (refusals > 1) return parts.filter(hasOutput);
  const lastWords = parts.findLastIndex(isOfModel);
  const lastStep = parts.findLastIndex(({ type }, at) => type === "step-start" && at < lastWords);
  return parts.slice(lastStep + 1).filter((part) => hasOutput(part) && !isHarmless(part));
}

function isOfModel({ type }: StoredPart): boolean {
  return type !== "step-start" && !type.startsWith("data-");
}

function hasOutput(part: StoredPart): boolean {
  return isToolUIPart(part) && part.state === "output-available" && !part.providerExecuted;
}

function isHarmless(part: StoredPart): boolean {
  const told = toldOf(part) ?? asItIs(isToolUIPart(part) ? part.output : null);
  return told.type !== "content" && JSON.stringify(told).length <= harmlessLengthMax;
}
