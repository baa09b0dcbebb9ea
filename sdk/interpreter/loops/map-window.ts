/**
 * The window of a map after a retry.
 *
 * A retry removes the failures of items that had ended, so these items take places in the window again. An item that the
 * journal knows therefore begins even if the window is full. Its steps then wait until the window has room for it.
 */
import type { OpenMap, Maps } from "./records.ts";
import type { Run } from "../run.ts";

/** The open map and the number of the item that contain this operation, if that item has not begun. */
function comingItemOf({ maps }: Run, op: string): { readonly map: OpenMap; readonly item: number } | undefined {
  for (const { index } of maps?.open.size ? op.matchAll(/\./g) : []) {
    const map = maps?.open.get(op.slice(0, index));
    const item = Number.parseInt(op.slice(index + 1));
    if (map && item > map.scope.count) return { map, item };
  }
  return undefined;
}

/** Whether the code may still ask for this operation, when its item gets a place in the window. */
export function isInComingItem(run: Run, op: string): boolean {
  return comingItemOf(run, op) !== undefined;
}

/** The map that must begin further items, up to its `begun`, because the run has a record of this operation. */
export function mapToWiden(run: Run, op: string): OpenMap | undefined {
  const coming = (run.data.retried ?? run.probe) && comingItemOf(run, op);
  if (!coming || coming.item <= (coming.map.begun ?? 0)) return undefined;
  coming.map.begun = coming.item;
  return coming.map;
}

/** Tells whether a step waits for room in the window of its map. Undefined if no step does. */
export function waitsForWindow({ open }: Maps): ((op: string) => boolean) | undefined {
  const full = [...open.values()].filter((map) => map.begun !== undefined && map.running.size > map.concurrency);
  if (full.length === 0) return undefined;
  const waiting = new Set(full.flatMap(({ running, concurrency }) => [...running].slice(concurrency)));
  return (op) => [...op.matchAll(/\./g)].some(({ index }) => waiting.has(op.slice(0, index)));
}
