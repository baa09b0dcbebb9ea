/**
 * Copies and checks a value in one walk, if it is plain JSON already. Most values are. For all others json.ts has the rules and the messages.
 */
import type { Json } from "../../protocol/responses.js";

/** The service takes 64 levels in a request. A run needs some of them around its values. */
export const depthMax = 58;

/**
 * What `JSON.parse(JSON.stringify(value))` gives. Undefined if a part of `value` needs a conversion, a form of its own or a warning, or if the
 * service could refuse it.
 */
export function plainCopy(value: unknown): Json | undefined {
  try {
    return copyValue(value, depthMax);
  } catch {
    // A getter or a proxy has thrown. json.ts meets the same error, and says which value has caused it.
    return undefined;
  }
}

function copyValue(value: unknown, depthLeft: number): Json | undefined {
  if (typeof value === "string" || typeof value === "boolean" || value === null) return value;
  // The sum turns -0 into 0, as JSON does.
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER ? value + 0 : undefined;
  if (typeof value !== "object" || depthLeft === 0 || "toJSON" in value) return undefined;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (Array.isArray(value)) return prototype === Array.prototype ? copyItems(value, depthLeft - 1) : undefined;
  return prototype === Object.prototype ? copyFields(value as Record<string, unknown>, depthLeft - 1) : undefined;
}

function copyItems(items: readonly unknown[], depthLeft: number): Json | undefined {
  const copy: Json[] = [];
  for (let at = 0; at < items.length; at++) {
    const item = copyValue(items[at], depthLeft);
    if (item === undefined) return undefined;
    copy.push(item);
  }
  return copy;
}

function copyFields(fields: Readonly<Record<string, unknown>>, depthLeft: number): Json | undefined {
  const copy: Record<string, Json> = {};
  for (const name in fields) {
    // An assignment to `__proto__` would set the prototype.
    if (name === "$slct" || name === "__proto__" || !isOwn(fields, name)) return undefined;
    const given = fields[name];
    if (given === undefined) continue;
    const field = copyValue(given, depthLeft);
    if (field === undefined) return undefined;
    copy[name] = field;
  }
  return copy;
}

/** Within `for … in`, V8 resolves this call without a lookup. It does not do that for `Object.hasOwn`. */
export function isOwn(fields: object, name: string): boolean {
  return Object.prototype.hasOwnProperty.call(fields, name);
}
