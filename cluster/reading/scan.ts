/**
 * Pages of records: visits those under a prefix, and ends when a page has enough of them.
 */
import { compareKeys } from "../../select/keys.ts";
import type { Store } from "../storage.ts";

const mebibyte = 1024 * 1024;
/** Records that one request may look at, however few of them match, and their bytes. */
export const scanMax = 10_000;
export const scanBytesMax = 64 * mebibyte;
/** Records that are read at once: at first, later, and about how many bytes of them. */
const firstMax = 10;
const readMax = 1000;
export const readBytesMax = 16 * mebibyte;
/** A page ends with the record that brings it to so many bytes. */
const pageBytesMax = 4 * mebibyte;
const lastPoint = "\u{10ffff}";

/** What one request gets. */
export class Page<T> {
  readonly records: T[] = [];
  readonly #max: number;
  #bytes = 0;

  constructor(max: number) {
    this.#max = max;
  }

  get isFull(): boolean {
    return this.records.length >= this.#max || this.#bytes >= pageBytesMax;
  }

  add(record: T): void {
    this.records.push(record);
    this.#bytes += bytesOf(record);
  }
}

/** About the size of a value as JSON. */
export function bytesOf(value: unknown): number {
  if (value instanceof Uint8Array || typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 8;
  let bytes = 0;
  for (const name in value) bytes += name.length + bytesOf((value as Readonly<Record<string, unknown>>)[name]);
  return bytes;
}

/**
 * Visits records with a prefix in the order of their keys. A page may be older than the newest entry, so visitors read each record again
 * before they show it. Returns a cursor if it stopped before the end.
 */
export async function scan(
  store: Pick<Store, "range">,
  root: string,
  query: { prefix: string; cursor?: string; limit: number },
  visit: (value: unknown, key: string) => { id: string; full: boolean },
): Promise<string | undefined> {
  let gte = root + query.prefix;
  // A cursor before the prefix must not widen the range.
  const after = query.cursor === undefined ? gte : `${root}${query.cursor}\0`;
  if (compareKeys(after, gte) > 0) gte = after;
  const lt = successor(root + query.prefix);
  let limit = Math.min(firstMax, query.limit);
  let scanned = 0;
  let bytes = 0;
  for (;;) {
    const page = await store.range({ gte, lt, limit });
    for (const [key, value] of page) {
      const { id, full } = visit(value, key);
      gte = `${key}\0`;
      bytes += bytesOf(value);
      if (full || ++scanned >= scanMax || bytes >= scanBytesMax) return id;
    }
    if (page.length < limit) return undefined;
    // The second read is usually enough. Reads grow if few records match, but not if the records are large.
    limit = Math.min(readMax, Math.max(query.limit, limit * 4), Math.ceil((readBytesMax * scanned) / bytes));
  }
}

/** The least string after all that start with `prefix`, in the order of code points. */
export function successor(prefix: string): string {
  const points = [...prefix];
  while (points.at(-1) === lastPoint) points.pop();
  const last = points.pop()?.codePointAt(0) ?? 0;
  // There are no code points between these two.
  return points.join("") + String.fromCodePoint(last === 0xd7ff ? 0xe000 : last + 1);
}

export interface NameQuery {
  readonly prefix: string;
  readonly cursor?: string | undefined;
  readonly limit: number;
}

/** Names have no control characters, so `\u0001` is behind all keys of the cursor, and before the next name. */
export function rangeOfNames(root: string, { prefix, cursor }: NameQuery): { gte: string; lt: string } {
  const after = cursor === undefined ? prefix : `${cursor}\u0001`;
  return { gte: root + (compareKeys(after, prefix) > 0 ? after : prefix), lt: successor(root + prefix) };
}
