/**
 * Takes fields out of stored JSON without parsing it. That text is valid, and has no white space outside strings.
 */
import type { Raw } from "../../../select/types.js";

const [quote, backslash, comma, beginObject, endObject, beginList, endList] = Buffer.from('"\\,{}[]');

/** A copy of an object without the fields that have these names. Other JSON stays as it is. */
export function withoutFields(json: Raw, names: ReadonlySet<string>): Buffer {
  const text = Buffer.from(json.buffer, json.byteOffset, json.length);
  if (text[0] !== beginObject) return text;
  const parts: Buffer[] = [];
  for (let at = 1; text[at] === quote;) {
    const nameEnd = endOfString(text, at);
    const end = endOfValue(text, nameEnd + 1);
    // Each part begins with the brace or the comma before its field.
    if (!names.has(text.toString("latin1", at + 1, nameEnd))) parts.push(text.subarray(at - 1, end));
    at = end + 1;
  }
  const copy = Buffer.concat(parts.length > 0 ? [...parts, text.subarray(-1)] : [Buffer.from("{}")]);
  return copy.fill("{", 0, 1);
}

/** The position of the quote that ends the string at `start`. */
function endOfString(text: Buffer, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== quote) at += text[at] === backslash ? 2 : 1;
  return at;
}

/** The position of the comma or the brace after the value of a field. */
function endOfValue(text: Buffer, start: number): number {
  let at = start;
  for (let depth = 0; at < text.length; at++) {
    const byte = text[at];
    if (byte === quote) at = endOfString(text, at);
    else if (byte === beginObject || byte === beginList) depth++;
    else if (byte === endObject || byte === endList) depth--;
    if (depth < 0 || (depth === 0 && byte === comma)) break;
  }
  return at;
}
