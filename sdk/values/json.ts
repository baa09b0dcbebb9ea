/**
 * Turns values of programs into JSON, and refuses those that would lose something on the way.
 *
 * As in JSON, properties that are undefined or functions are left out, `undefined` elsewhere is null, and `toJSON` is
 * called. An `Error` keeps its name, message and fields. A `Date` becomes a string, and {@link Stored} says where. In a
 * {@link Stored} value a `Uint8Array` has a form of its own (protocol/large-values.ts).
 */
import type { EncodedValue } from "../../protocol/encoded-values.js";
import { isHistoryLink } from "../../runs/format/history.js";
import { isBytes, isEscaped, isOpaque } from "../../protocol/large-values.js";
import type { Bytes, Escaped, Reference } from "../../protocol/large-values.js";
import { fromBase64, isUint8Array, toBase64 } from "./bytes.js";
import { SlctError } from "./errors.js";
import { isUnsafe } from "./excerpt.js";
import { depthMax, plainCopy } from "./plain.js";
import type { Path, Stored, StoredInput } from "../../runs/format/run.js";
import type { Json } from "../../protocol/responses.js";

/** JSON has no form for these classes. It would make `{}` of them. */
const lossy = [Map, Set, WeakMap, WeakSet, Promise, ArrayBuffer, RegExp] as const;
export type Code = "bad_request" | "not_durable";

/** What `value` is, if JSON would lose all of it: `a Map`. */
export function lostKind(value: unknown): string | undefined {
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  if (typeof value !== "object" || value === null) return undefined;
  if (value instanceof Date && Number.isNaN(value.getTime())) return "an invalid Date";
  if ("toJSON" in value) return undefined;
  const kind = ArrayBuffer.isView(value) ? value.constructor : lossy.find((one) => value instanceof one);
  return kind && `a ${kind.name}`;
}

/**
 * `value` as it will be after it was stored as JSON.
 * @throws SlctError if something would be lost: `bad_request` in calls of a client, `not_durable` in workflow code
 */
export function toJson(value: unknown, what: string, code: Code = "bad_request"): Json {
  return plainCopy(value) ?? converted(value, what, code, () => undefined);
}

/** Gives the JSON that stands for a part of a value. Undefined: JSON's own rules apply. */
type FormOf = (part: unknown) => Json | undefined;

/** A `Buffer` is not stored as bytes, because it has `toJSON`, which applies as for any other value. */
export function isStoredAsBytes(value: unknown): value is Uint8Array {
  return isUint8Array(value) && !("toJSON" in value);
}

/** A reference or an encoded value that was not replaced by its value, as in a host. Unlike a plain object, it is stored as it was. */
class KeptReference {
  constructor(reference: object) {
    // An assignment to `__proto__` would set the prototype.
    Object.defineProperties(this, Object.getOwnPropertyDescriptors(reference));
  }
}

export function isKeptReference(value: unknown): value is Reference | EncodedValue {
  return value instanceof KeptReference;
}

function formOf(part: unknown): Bytes | Escaped | Reference | EncodedValue | undefined {
  if (typeof part !== "object" || part === null) return undefined;
  if (isKeptReference(part)) return { ...part };
  if (isStoredAsBytes(part)) return { $slct: "bytes", base64: toBase64(part) };
  const isLookalike = "$slct" in part && (isOpaque(part) || isBytes(part) || isEscaped(part) || isHistoryLink(part));
  return isLookalike ? { $slct: "escaped", json: JSON.stringify(part) } : undefined;
}

/** The value with its bytes, and with the objects that were escaped. Parts without these keep their identity. */
function revived(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (isBytes(value)) return fromBase64(value.base64);
  if (isEscaped(value)) return unescaped(value);
  if (isOpaque(value)) return new KeptReference(value);
  let copy: object | undefined;
  const fields = value as Readonly<Record<string | number, unknown>>;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const field = revived(fields[key]);
    if (field === fields[key]) continue;
    copy ??= Array.isArray(value) ? [...(value as unknown[])] : { ...value };
    // An assignment to `__proto__` would set the prototype.
    Object.defineProperty(copy, key, { value: field });
  }
  return copy ?? value;
}

/** Anyone can send a message, so its text may be anything. */
function unescaped(value: Escaped): unknown {
  try {
    return JSON.parse(value.json);
  } catch {
    return value;
  }
}

function converted(value: unknown, what: string, code: Code, form: FormOf): Json {
  if (value === undefined || value === null) return null;
  if (typeof value === "string" || typeof value === "boolean") return value;
  const whole = form(value);
  if (whole !== undefined) return whole;
  const text = toText(value, what, code, form);
  return text === undefined ? null : (JSON.parse(text) as Json);
}

/**
 * Like {@link toJson}, for a value of a run that the service parses. The service refuses some JSON, so this checks
 * more.
 * @throws SlctError `not_durable`
 */
export function toPlainJson(value: unknown, what: string): Json {
  const json = toJson(value, what, "not_durable");
  checkPlain(json, what);
  return json;
}

/** @throws SlctError as {@link toJson} */
export function store(value: unknown, what: string, code?: Code): Stored {
  if (value === undefined) return { value: null, none: true };
  const plain = plainCopy(value);
  if (plain !== undefined) return { value: plain };
  const json = converted(value, what, code ?? "bad_request", formOf);
  const dates: Path[] = [];
  eachConverted(value, (one, path) => isDate(one) && dates.push([...path]));
  return { value: json, ...(dates.length > 0 && { dates }) };
}

/** A copy of the value that was stored. The code of a run may change it, and the journal must keep what the code has got. */
export function restore({ value, none, dates }: Stored): unknown {
  if (none) return undefined;
  // Anyone can send a message or settle a promise, so `dates` may be anything.
  if (!Array.isArray(dates)) return plainCopy(value) ?? revived(copyOf(value));
  const paths = (dates as unknown[]).filter((path) => Array.isArray(path)) as Path[];
  return revived(paths.reduce(withDate, copyOf(value)));
}

function withDate(value: unknown, [key, ...rest]: Path): unknown {
  if (key === undefined)
    return typeof value === "string" && new Date(value).toJSON() === value ? new Date(value) : value;
  if (typeof value !== "object" || value === null || !Object.hasOwn(value, key)) return value;
  const fields = value as Record<string | number, unknown>;
  fields[key] = withDate(fields[key], rest);
  return value;
}

/** A replacer for `JSON.stringify`, which would write each byte of a `Uint8Array` as a field. */
export function bytesReplacer(_: string, value: unknown): unknown {
  return isStoredAsBytes(value) ? formOf(value) : value;
}

/** Revives only the bytes. This is for JSON from outside, in which a reference is an ordinary object. */
export function withBytesRevived(json: Json): unknown {
  const text = JSON.stringify(json);
  if (!text.includes('"$slct"')) return json;
  return JSON.parse(text, (_, value: unknown) => (isBytes(value) ? fromBase64(value.base64) : value));
}

/** Jest runs tests with a `Date` of their own, so `instanceof` would miss those that Node makes. */
export function isDate(value: unknown): value is Date {
  return Object.prototype.toString.call(value) === "[object Date]";
}

/**
 * Copies arrays and plain objects, and shares objects of classes. Schemas get such a copy, because they may change what
 * they are given.
 */
export function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (typeof value !== "object" || value === null) return value;
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copyOf(field)]));
}

function toText(value: unknown, what: string, code: Code, form: FormOf): string | undefined {
  try {
    return JSON.stringify(value, function (this: Record<string, unknown>, key: string, field: unknown): unknown {
      const special = form(this[key]);
      if (special !== undefined) return special;
      const kind = lostKind(this[key]);
      if (kind !== undefined) throw new TypeError(`JSON cannot hold ${kind}${key === "" ? "" : ` (at "${key}")`}`);
      return field instanceof Error ? { ...field, name: field.name, message: field.message } : field;
    });
  } catch (cause) {
    throw new SlctError(code, `${what} is no JSON: ${(cause as Error).message}`, { cause });
  }
}

/** Visits the parts of `value` that have a `toJSON`. `value` must have passed {@link toJson}, so it has no cycle. */
export function eachConverted(
  value: unknown,
  visit: (part: object, path: Path) => void,
  path: (string | number)[] = [],
): void {
  if (typeof value !== "object" || value === null) return;
  if (typeof (value as { toJSON?: unknown }).toJSON === "function") return visit(value, path);
  if (ArrayBuffer.isView(value)) return;
  for (const [key, field] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    path.push(key);
    eachConverted(field, visit, path);
    path.pop();
  }
}

/** @throws SlctError `not_durable` for JSON that the service refuses */
export function checkPlain(json: unknown, what: string, depthLeft = depthMax): void {
  if (isUnsafe(json)) {
    const message = `${what} has the integer ${json}, beyond 2^53, where numbers are not exact: use a string`;
    throw new SlctError("not_durable", message);
  }
  if (typeof json !== "object" || json === null || ArrayBuffer.isView(json)) return;
  if (depthLeft === 0) throw new SlctError("not_durable", `${what} is nested deeper than ${depthMax} levels`);
  for (const field of Object.values(json)) checkPlain(field, what, depthLeft - 1);
}

/**
 * An input as its run will get it.
 *
 * @throws SlctError as {@link store}
 */
export function copyOfInput(given: unknown, what = "the input of a run", code?: Code): unknown {
  return plainCopy(given) ?? restore(store(given, what, code));
}

/** @param copy made by {@link copyOfInput} */
export function storedInput(copy: unknown): StoredInput {
  const { value: input, ...rest } = store(copy, "an input");
  return { input, ...rest };
}

/** A new copy of a stored input. */
export function inputOf({ input, none, dates }: Partial<StoredInput>): unknown {
  const plain = none || dates ? undefined : plainCopy(input);
  return plain ?? restore({ value: copyOf(input) as Json, none, dates });
}
