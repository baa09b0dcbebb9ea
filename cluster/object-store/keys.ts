/**
 * Which keys an object may have, and their order. The rules are the same for all stores, so that a folder can be copied
 * into a bucket and back.
 */
import { StoreError } from "./store.ts";

/** The limit of S3. */
export const keyBytesMax = 1024;

/** @throws StoreError `bad_url` */
export function checkKey(key: string): void {
  const flaw = flawOf(key);
  if (flaw !== undefined) throw badKey(key, flaw);
}

export function badKey(key: string, flaw: string): StoreError {
  return new StoreError("bad_url", `${JSON.stringify(key)} cannot be the key of an object: ${flaw}.`);
}

/**
 * Why this string is not a key. URLs and file systems would turn empty parts and dot segments into the key of another
 * object.
 */
export function flawOf(key: string): string | undefined {
  const parts = key.split("/");
  if (parts.includes("")) return "it is empty, begins or ends with /, or contains //";
  if (parts.includes(".") || parts.includes("..")) return "a part of it is . or ..";
  if (key.includes("\0")) return "it contains the character NUL";
  if (/\p{Surrogate}/u.test(key)) return "it is not valid Unicode";
  if (Buffer.byteLength(key) > keyBytesMax) return `it has more than ${keyBytesMax} bytes`;
  return undefined;
}

/** Whether any key begins with this string. */
export function canBeginKey(prefix: string): boolean {
  return flawOf(prefix) === undefined || flawOf(`${prefix}x`) === undefined;
}

/** Compares UTF-8 bytes. The operator `<` compares UTF-16 units, which gives another order above U+D7FF. */
export function compareKeys(key: string, other: string): number {
  return Buffer.compare(Buffer.from(key), Buffer.from(other));
}

/** The keys of a list. */
export interface Range {
  readonly prefix: string;
  readonly after: string;
}

export function isInRange(key: string, { prefix, after }: Range): boolean {
  return key.startsWith(prefix) && compareKeys(key, after) > 0;
}

/** Whether a key that begins with this string can be in the range. */
export function reachesRange(beginning: string, { prefix, after }: Range): boolean {
  const fitsPrefix = beginning.startsWith(prefix) || prefix.startsWith(beginning);
  return fitsPrefix && (after.startsWith(beginning) || compareKeys(beginning, after) > 0);
}
