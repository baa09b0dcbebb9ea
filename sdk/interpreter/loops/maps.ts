/**
 * What a run stores of `p.map`: its concurrency for a replay, and its counts for the timeline.
 *
 * A replay must start each item at the same moment as the first time, whatever concurrency the code gives now. So the
 * journal has the concurrency at the start of the map `5`, and `5.0.40` has a change after 40 items had ended.
 */
import { appendEntry } from "../replay/append.ts";
import type { Named } from "../open.ts";
import { nowNotes } from "../commit/notes.ts";
import { nameOperation } from "../operations.ts";
import { ensureMaps, type OpenMap } from "./records.ts";
import type { Run } from "../run.ts";
import { newScope, type Scope } from "../scope.ts";

/**
 * The most maps whose counts a run notes, because each commit repeats them. Beyond that, the smallest map loses its
 * counts, and the timeline shows a row for each of its items.
 */
const notedMax = 50;

/** @param scope the scope of the map, in which its items are numbered */
export function beginMap(
  run: Run,
  scope: Scope,
  given: { total: number; concurrency: number; fingerprint: string },
): OpenMap {
  const named = { op: scope.path, is: "map", branch: scope.branch };
  const concurrency = recorded(run, named, given.concurrency, given.fingerprint);
  const map: OpenMap = {
    scope,
    concurrency,
    running: new Set(),
    counts: { total: given.total, completed: 0, failed: 0, running: 0 },
  };
  const { open, noted } = ensureMaps(run);
  open.set(scope.path, map);
  // The flag makes the calls of the items end with the map. Spawned runs do not end with it.
  scope.isMap = true;
  if (!isInMap(scope.parent)) noted.set(scope.path, map);
  if (noted.size > notedMax) {
    const smallest = [...noted.values()].reduce((one, other) => (other.counts.total < one.counts.total ? other : one));
    noted.delete(smallest.scope.path);
  }
  return map;
}

function isInMap(scope: Scope | undefined): boolean {
  return scope !== undefined && (scope.isMap ?? isInMap(scope.parent));
}

/**
 * Counts an item that has completed, and applies a new concurrency.
 * @param wanted the concurrency that the code gives now
 */
export function completeItem(run: Run, map: OpenMap, wanted: number): void {
  const { scope, counts } = map;
  counts.running -= 1;
  counts.completed += 1;
  // The last worker may have begun items without a write. So the concurrency changes only after the code has got all
  // delivered results.
  const mayChange = wanted !== map.concurrency && !run.isReplay && run.code.agenda.at(-1)?.kind !== "delivered";
  if (!mayChange && run.journal.get(`${scope.path}.0.${counts.completed}`) === undefined) return;
  const changes = Object.assign(newScope(`${scope.path}.0`, scope.branch, scope), { count: counts.completed - 1 });
  map.concurrency = recorded(run, nameOperation(run, changes, { kind: "map" }), wanted);
}

export function endMap(run: Run, { scope, counts }: OpenMap): void {
  run.maps?.open.delete(scope.path);
  counts.running = 0;
  counts.endedAt ??= (run.isReplay ? run.data.maps?.[scope.path]?.endedAt : undefined) ?? run.worker.clockMs;
}

function recorded(run: Run, { op, is }: Named, concurrency: number, given?: string): number {
  const known = run.journal.get(op);
  if (known) return known.concurrency ?? concurrency;
  const entry = { op, is, did: true as const, concurrency, ...(given !== undefined && { given }), ...nowNotes(run) };
  appendEntry(run, entry, "decision");
  return concurrency;
}
