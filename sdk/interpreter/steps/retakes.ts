/**
 * A retry or a fork takes the places of a run away, so the run must take them again. All that the code does after a
 * take, in the same branch, waits for that place. Other branches continue. So the run waits in the same order as its
 * code did, and cannot block itself.
 *
 * Steps and selects stay open until then. The start of a child and a close take effect without a wait, so they are
 * postponed: they have no entry in the journal yet, and a replay makes them again.
 */
import { resultChannel } from "../../../protocol/frozen/names.ts";
import type { SelectBody } from "../../../protocol/http/requests.ts";
import { retakeSelect } from "../../../runs/format/run.ts";
import { hasPlace, isLost, retakesOf, withPlaceName } from "./places.ts";
import type { HeldPlace } from "./records.ts";
import type { Run } from "../run.ts";

/** For each branch, the number of its first operation that waits for a lost place. */
type Barriers = Map<string, number>;

/** Tells whether an operation waits for a lost place. Undefined if the run has lost none. */
export function waitsForPlace(run: Run): ((op: string) => boolean) | undefined {
  if (!hasPlace(run, isLost)) return undefined;
  const barriers: Barriers = new Map();
  const busy = busyBranches(run);
  for (const [op, place] of run.places?.held ?? []) if (isLost(place)) addBarrier(barriers, op, busy);
  return (op) => isBehind(barriers, op);
}

/**
 * The result channels of the children whose starts are postponed. Nothing may wait there yet, because the service would
 * report that the children are gone.
 */
export function postponedResults(run: Run): Set<string> {
  const effects = Array.from(run.places?.postponed.values() ?? [], ({ effect }) => effect);
  return new Set(effects.flatMap((effect) => (effect.kind === "spawn" ? resultChannel(effect.spawn.id) : [])));
}

/**
 * The selects that take the lost places again. A place waits for the older ones of its branch, because another order
 * than that of the code could deadlock with other runs.
 */
export function selectsForLost(run: Run): SelectBody[] {
  if (!hasPlace(run, isLost)) return [];
  const barriers: Barriers = new Map();
  const busy = busyBranches(run);
  const asked = new Set(retakesOf(run).values());
  const selects: SelectBody[] = [];
  for (const [op, place] of run.places?.held ?? []) {
    if (!isLost(place)) continue;
    if (!isBehind(barriers, op) && !asked.has(op))
      selects.push({ ID: retakeSelect(op, run.commits.turns), Cases: withPlaceName(op, [place.take]) });
    addBarrier(barriers, op, busy);
  }
  return selects;
}

/** The places that the code has taken before this operation, in its branch or around it. */
export function placesAround(run: Run, op: string): HeldPlace[] {
  if (run.places === undefined) return [];
  const busy = busyBranches(run);
  return [...run.places.held].flatMap(([take, place]) => {
    if (place.isOfStep) return [];
    const barriers: Barriers = new Map();
    addBarrier(barriers, take, busy);
    return isBehind(barriers, op) ? place : [];
  });
}

/**
 * Puts the barrier into the innermost branch around the take that still waits for something. A branch that has ended
 * may have returned its place to the code around it.
 */
function addBarrier(barriers: Barriers, take: string, busy: ReadonlySet<string>): void {
  for (const { branch, number } of levelsOf(take)) {
    if (branch !== "" && !busy.has(branch)) continue;
    barriers.set(branch, Math.min(number, barriers.get(branch) ?? Infinity));
    return;
  }
}

function isBehind(barriers: Barriers, op: string): boolean {
  return levelsOf(op).some(({ branch, number }) => number >= (barriers.get(branch) ?? Infinity));
}

/** The paths of the branches that have an open operation. */
function busyBranches({ open }: Run): Set<string> {
  const busy = new Set<string>();
  for (const { op } of open.values()) for (const { branch } of levelsOf(op)) busy.add(branch);
  return busy;
}

/** The branches around an operation, the innermost first, each with the number that leads to the operation there. */
function levelsOf(op: string): { readonly branch: string; readonly number: number }[] {
  const parts = op.split(".");
  return parts.map((part, at) => ({ branch: parts.slice(0, at).join("."), number: Number.parseInt(part) })).reverse();
}
