/**
 * The AI SDK passes values on as they are, but here they pass through the journal. These functions keep bytes and URLs
 * intact on that way, and tell which other values would change.
 */
import type { ModelMessage } from "ai";
import type { Json } from "../../protocol/responses.js";
import { toBase64 } from "../values/bytes.js";
import { isUnsafe } from "../values/excerpt.js";
import { isDate } from "../values/json.js";
import { isRecord } from "../values/options.js";

/** Deeper values count as circular. */
const depthMax = 40;

/** `value` as JSON that the service takes: bytes become base64, and an integer beyond 2^53 becomes a string. */
export function plain(value: unknown): Json {
  const text = JSON.stringify(withBytes(value, toBase64) ?? null, (_, one: unknown) =>
    isUnsafe(one) || typeof one === "bigint" ? String(one) : one,
  );
  return JSON.parse(text) as Json;
}

/** `value` with all its bytes in another form. Parts without bytes keep their identity. */
export function withBytes(value: unknown, formOf: (bytes: Uint8Array) => unknown, outer = new Set<object>()): unknown {
  if (typeof value !== "object" || value === null) return value;
  const bytes = bytesIn(value);
  if (bytes) return formOf(bytes);
  if ("toJSON" in value || ArrayBuffer.isView(value) || outer.has(value)) return value;
  outer.add(value);
  const before: [string, unknown][] = Object.entries(value);
  const after = before.map(([name, inner]) => [name, withBytes(inner, formOf, outer)] as const);
  outer.delete(value);
  if (after.every(([, inner], at) => Object.is(inner, before[at]?.[1]))) return value;
  return Array.isArray(value) ? after.map(([, inner]) => inner) : Object.fromEntries(after);
}

/** Jest runs tests with classes of their own, so `instanceof` would miss the bytes that Node makes. */
function bytesIn(value: object): Uint8Array | undefined {
  const tag = Object.prototype.toString.call(value);
  if (tag === "[object ArrayBuffer]") return new Uint8Array(value as ArrayBuffer);
  if (tag !== "[object Uint8Array]") return undefined;
  const { buffer, byteOffset, length } = value as Uint8Array;
  return new Uint8Array(buffer, byteOffset, length);
}

/** Whether the journal would return an equal value. */
export function isStorable(value: unknown, depthLeft = depthMax): boolean {
  if (value === undefined || value === null || typeof value === "string" || typeof value === "boolean") return true;
  if (typeof value === "number") return Number.isFinite(value) && !isUnsafe(value);
  if (isDate(value)) return !Number.isNaN(value.getTime());
  if (depthLeft === 0 || !(Array.isArray(value) || isPlainObject(value))) return false;
  return Object.values(value).every((inner) => isStorable(inner, depthLeft - 1));
}

export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (!isRecord(value)) return false;
  const prototype = Object.getPrototypeOf(value) as object | null;
  return prototype === null || Object.getPrototypeOf(prototype) === null;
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
