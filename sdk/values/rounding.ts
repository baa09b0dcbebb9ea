/**
 * Finds out whether parsing has rounded an integer of a large value. Nodes refuse such an integer in a request, but they
 * do not parse an upload.
 */
import type { Json } from "../../protocol/responses.js";

/** Matches a number with at least 16 digits, and without a fraction or an exponent. */
const longInteger = /(?:^|[\s[,:])-?(\d{16,})(?=$|[\s\],}])/g;

/**
 * The search in the text is much quicker than a walk through the value. But its match may be inside a string, so the
 * walk confirms it.
 *
 * @param text the JSON that `value` was parsed from
 */
export function hasUnsafeInteger(value: Json, text: string): boolean {
  for (const [, digits] of text.matchAll(longInteger))
    if (!Number.isSafeInteger(Number(digits))) return hasHugeNumber(value);
  return false;
}

/** The walk has no recursion, because an upload can have any depth. */
function hasHugeNumber(value: Json): boolean {
  const left: object[] = [[value]];
  for (let next = left.pop(); next; next = left.pop()) {
    const fields: readonly unknown[] = Array.isArray(next) ? next : Object.values(next);
    for (const field of fields) {
      if (typeof field === "number" && Math.abs(field) > Number.MAX_SAFE_INTEGER) return true;
      if (typeof field === "object" && field !== null) left.push(field);
    }
  }
  return false;
}
