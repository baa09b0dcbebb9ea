/**
 * Values as models and pages get them: plain JSON, without the marks by which the SDK stores dates, bytes and classes.
 */
import type { ModelMessage } from "ai";
import { withDateStrings } from "../../values/stored/quirks.ts";
import { plainView } from "../../../protocol/forms.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { toBase64 } from "../../values/stored/bytes.ts";
import { kindOf } from "../../values/stored/classes.ts";
import { inRun, isLost, storeResult, unparsed } from "../../values/stored/json.ts";
import { isRecord } from "../../values/options.ts";
import { measure, walk } from "../../values/stored/walk.ts";

/** The plain view of `value`, in which bytes are base64, and an integer beyond 2^53 is a string. */
export function plain(value: unknown): Json {
  const stored = storeResult(withBytes(value, toBase64) ?? null, unparsed).value;
  return plainView(stored, ({ $slct, value: text }) => ($slct === "number" && text !== "-0" ? text : undefined));
}

/** `value` with all its bytes in another form. Parts without bytes keep their identity. */
export function withBytes(value: unknown, formOf: (bytes: Uint8Array) => unknown, outer = new Set<object>()): unknown {
  if (typeof value !== "object" || value === null) return value;
  const bytes = bytesIn(value);
  if (bytes) return formOf(bytes);
  if (isLost(value) || "toJSON" in value || ArrayBuffer.isView(value) || outer.has(value)) return value;
  outer.add(value);
  const before: [string, unknown][] = Object.entries(value);
  const after = before.map(([name, inner]) => [name, withBytes(inner, formOf, outer)] as const);
  outer.delete(value);
  if (after.every(([, inner], at) => Object.is(inner, before[at]?.[1]))) return value;
  return Array.isArray(value) ? after.map(([, inner]) => inner) : Object.fromEntries(after);
}

/** Jest runs tests with classes of their own, so `instanceof` would miss the bytes that Node makes. */
function bytesIn(value: object): Uint8Array | undefined {
  const kind = isLost(value) ? undefined : kindOf(value);
  if (kind === "ArrayBuffer") return new Uint8Array(value as ArrayBuffer);
  if (kind !== "Uint8Array") return undefined;
  const { buffer, byteOffset, length } = value as Uint8Array;
  return new Uint8Array(buffer, byteOffset, length);
}

/** Whether the value is JSON, apart from its dates. */
export function isStorable(value: unknown): boolean {
  try {
    return measure(withDateStrings(walk(value ?? null, { ...inRun, isExact: true }).json)).forms === 0;
  } catch {
    return false;
  }
}

/** The AI SDK needs a `URL` in each file of the type `url`, and JSON has made a string of it. */
export function withUrls(messages: readonly ModelMessage[]): ModelMessage[] {
  return messages.map((message) =>
    Array.isArray(message.content) ? ({ ...message, content: message.content.map(withUrl) } as ModelMessage) : message,
  );
}

function withUrl(part: unknown): unknown {
  const { type, data, output } = isRecord(part) ? part : {};
  if (type === "tool-result" && isRecord(output) && output["type"] === "content" && Array.isArray(output["value"]))
    return { ...(part as object), output: { ...output, value: output["value"].map(withUrl) } };
  const url = isRecord(data) && data["type"] === "url" ? data["url"] : undefined;
  if (typeof url !== "string" || !URL.canParse(url)) return part;
  return { ...(part as object), data: { ...(data as object), url: new URL(url) } };
}
