/**
 * The little that the engine does with the JSON text of users: it compares two values, and nests one in an object.
 */

import type { Raw } from "./types.ts";

type Json = null | boolean | number | string | readonly Json[] | JsonObject;
interface JsonObject {
  readonly [key: string]: Json;
}

/**
 * A client that reads a value and writes it back may change its text: each JSON library has its own way with numbers,
 * escapes and the order of keys. So numbers are compared as doubles, and the order of keys does not count.
 */
export function isSameJson(one: Raw, other: Raw): boolean {
  return isSameText(one, other) || isSameValue(parse(one), parse(other));
}

function isSameText(one: Raw, other: Raw): boolean {
  return one.length === other.length && one.every((byte, at) => byte === other[at]);
}

function parse(text: Raw): Json {
  return JSON.parse(new TextDecoder().decode(text)) as Json;
}

function isSameValue(one: Json | undefined, other: Json | undefined): boolean {
  if (one === other) return true;
  if (typeof one !== "object" || typeof other !== "object" || one === null || other === null) return false;
  if (!isList(one) && !isList(other)) return isSameObject(one, other);
  if (!isList(one) || !isList(other) || one.length !== other.length) return false;
  return one.every((item, at) => isSameValue(item, other[at]));
}

function isSameObject(one: JsonObject, other: JsonObject): boolean {
  const keys = Object.keys(one);
  if (keys.length !== Object.keys(other).length) return false;
  return keys.every((key) => Object.hasOwn(other, key) && isSameValue(one[key], other[key]));
}

function isList(value: readonly Json[] | JsonObject): value is readonly Json[] {
  return Array.isArray(value);
}

const encoder = new TextEncoder();

export function rawOf(value: Json): Raw {
  return encoder.encode(JSON.stringify(value));
}

/** The object with one more field. Both JSON texts are copied without parsing, so they stay as they are. */
export function withField(object: Raw, name: string, value: Raw = rawOf(null)): Raw {
  const isEmpty = object.length === "{}".length;
  const key = encoder.encode(`${isEmpty ? "" : ","}${JSON.stringify(name)}:`);
  const whole = new Uint8Array(object.length + key.length + value.length);
  let at = 0;
  for (const part of [object.subarray(0, -1), key, value, object.subarray(-1)]) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

const bytes = { quote: 0x22, backslash: 0x5c, openList: 0x5b, closeList: 0x5d, openObject: 0x7b, closeObject: 0x7d };

/** How deeply objects and lists are nested in the JSON text. */
export function depthOf(text: Raw): number {
  let depth = 0;
  let deepest = 0;
  let isInString = false;
  for (let at = 0; at < text.length; at++) {
    const byte = text[at];
    if (byte === bytes.backslash) at++;
    else if (byte === bytes.quote) isInString = !isInString;
    else if (isInString) continue;
    else if (byte === bytes.openList || byte === bytes.openObject) deepest = Math.max(deepest, ++depth);
    else if (byte === bytes.closeList || byte === bytes.closeObject) depth--;
  }
  return deepest;
}
