/**
 * Reads pages of LevelDB in key order: merges them with changes that are not in LevelDB yet, and limits the time that a
 * full scan takes.
 */
import { setTimeout as pause } from "node:timers/promises";
import { compareKeys } from "../../select/keys.ts";
import type { DbIterator } from "./level/level.ts";

export type Page = readonly (readonly [key: string, value: unknown])[];

/** An iterator returns a page of at most `pageMax` records, and ends it when it has `pageBytes`. */
export const pageMax = 1000;
export const pageBytes = 128 * 1024;

/** Merges two pages in key order. For a key that is in both, `newer` counts. */
export function mergePages(newer: Page, older: Page): Page {
  if (older.length === 0) return newer;
  const merged: (readonly [string, unknown])[] = [];
  let at = 0;
  for (const entry of newer) {
    for (let next = older[at]; next !== undefined && compareKeys(next[0], entry[0]) < 0; next = older[++at])
      merged.push(next);
    if (older[at]?.[0] === entry[0]) at++;
    merged.push(entry);
  }
  return [...merged, ...older.slice(at)];
}

/** A record of a page: its value from memory, or the bytes from LevelDB. */
export type Picked = readonly [key: string, one: { readonly value: unknown } | { readonly held: Buffer }];

/**
 * The first `limit` records of `iterator` with the changes in `dirty`, where undefined means deleted. `dirty` must
 * contain `limit` records that are not deleted, or all changes of the range.
 */
export async function pickPage(iterator: Pick<DbIterator, "nextv">, dirty: Page, limit: number): Promise<Picked[]> {
  const page: Picked[] = [];
  const add = (key: string, value: unknown) => {
    if (value !== undefined && page.length < limit) page.push([key, { value }]);
  };
  let at = 0;
  while (page.length < limit) {
    const held = await iterator.nextv(Math.min(pageMax, limit - page.length));
    if (held.length === 0) break;
    for (const [key, stored] of held) {
      let next = dirty[at];
      for (; next !== undefined && compareKeys(next[0], key) < 0; next = dirty[++at]) add(next[0], next[1]);
      if (next?.[0] === key) {
        add(key, next[1]);
        at++;
      } else if (page.length < limit) {
        page.push([key, { held: stored }]);
      }
    }
  }
  for (let next = dirty[at]; next !== undefined && page.length < limit; next = dirty[++at]) add(next[0], next[1]);
  return page;
}

export interface ScanOptions {
  /** The part of the time that the scan may take, in (0, 1]. */
  readonly share: number;
  /** Stops the scan at once, also while it pauses. */
  readonly signal: AbortSignal;
}

/** Pauses after work of `busyMs`, so that the work takes no more than its share of the time. */
export async function restFor(busyMs: number, { share, signal }: ScanOptions): Promise<void> {
  if (share >= 1 || signal.aborted) return;
  const ms = (busyMs * (1 - share)) / share;
  // `ref: false`: the pause does not keep the process alive.
  await pause(ms, undefined, { ref: false, signal }).catch(() => undefined);
}
