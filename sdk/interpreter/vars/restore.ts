/**
 * Gives a replay the changes that finished iterations have made to `p.vars`. The stored frame of each loop has them.
 *
 * A replay begins the stored iteration as soon as the code reaches its loop. That is too early for parallel code, which
 * has still to repeat its own changes. So a loop next to such code restores only its own parts of the variables. It
 * restores them again where its iteration really began, in case the other code changes them too.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { Json } from "../../../protocol/http/responses.ts";
import { readAs } from "../../../runs/format/format.ts";
import type { JournalEntry, LoopFrame, ReplacedVars, VarChange } from "../../../runs/format/run.ts";
import { bare, fromStored, passing } from "../../values/stored/json.ts";
import { varsAfterFirstTurn } from "./loops.ts";
import { ensureWatch, type FirstTurns } from "./records.ts";
import type { Run } from "../run.ts";
import { ensureLoops } from "../loops/records.ts";
import { passSeenVars } from "./seen.ts";
import { hasMembers, memberOf, namesIn, setMember, valueAt, withChanges, type Members } from "./changes.ts";
import { joinReplaced, replacedDepthOf, replaceWithCopy, turnedInto } from "./identity.ts";
import { changedParts, copiedParts, isWithin, missingParts } from "./parts.ts";
import { sharingOf } from "./sharing.ts";
import { lastCopyOf } from "./watch.ts";

/** Gives the variables of the loop the values with which its stored iteration began. */
export function resumeLoop(run: Run, loop: string): void {
  const frame = run.loops?.frames.get(loop);
  if (frame?.vars === undefined) return;
  const { vars, replacedVars, copiedVars = [] } = frame;
  const { ownVars, hasMovedVars } = parallelFrameOf(run, loop) ?? {};
  const isAhead = run.isReplay && firstTurnsOf(run).size > 0;
  if (isAhead && ownVars) ensureLoops(run).vars.skipped.set(loop, { paths: ownVars, replaced: replacedVars ?? {} });
  const share = sharingOf(run.vars, frame.sharedVars);
  // Without `replacedVars`, the copies of the loop are unknown.
  const copied = replacedVars ? copiedVars : Object.keys(vars).map((name) => [name]);
  for (const path of copied) replaceWithCopy(run.vars, path, Infinity);
  // The replay has not moved the items of the list yet, so a position would name another object. The variables are
  // restored later, at the entry where the iteration really began.
  if (hasMovedVars && isAhead) return;
  const wanted = ownVars ? vars : withChanges(vars, addedByChangedCode(run, frame));
  const paths = ownVars ?? namesIn(run.vars, vars).map((name) => [name]);
  restore(run, copiedParts(run.vars, wanted, paths), hasMovedVars ? undefined : replacedVars);
  share();
}

/** The variables and members that the code has now set before the loop, and that the loop has never seen. */
function addedByChangedCode(run: Run, { vars = {}, replacedVars, deletedVars = [] }: LoopFrame): VarChange[] {
  // Without `replacedVars`, it is unknown what the loop has deleted.
  if (replacedVars === undefined) return [];
  const copy = lastCopyOf(run);
  return missingParts(copy, vars, replacedVars)
    .filter((path) => !deletedVars.some((deleted) => isWithin(path, deleted)))
    .map((path) => ({ path, ...present({ value: valueAt(copy, path) }) }));
}

/** Calls the body of a resumed loop. Up to its first `await`, it sees the parts of other code as they were then. */
export function withVarsOfIteration<T>(run: Run, loop: string, body: () => T): T {
  const { vars } = run.loops?.frames.get(loop) ?? {};
  if (vars === undefined || parallelFrameOf(run, loop) === undefined) return body();
  const before = Object.fromEntries(Object.entries(vars).map(([name, value]) => [name, revived(run, value)]));
  const swaps = changedParts(run.vars, before).map(({ path }) => ({
    holder: valueAt(run.vars, path.slice(0, -1)) as Members,
    place: path.slice(0, -1),
    name: path.at(-1) ?? "",
    now: valueAt(run.vars, path),
    earlier: valueAt(before, path),
  }));
  for (const { holder, name, earlier } of swaps) setMember(holder, name, earlier);
  try {
    return body();
  } finally {
    for (const { holder, place, name, now, earlier } of swaps) {
      setMember(holder, name, now);
      // The body may have put a copy in the place of the holder, as with `{ ...holder, tries }`.
      const copy = valueAt(run.vars, place);
      if (hasMembers(copy) && memberOf(copy, name) === earlier) setMember(copy, name, now);
    }
  }
}

/**
 * The frame of this loop, or of the nearest one around it, that has run next to other code. The replay may reach an inner
 * loop as early as the outer one.
 */
function parallelFrameOf(run: Run, loop: string): LoopFrame | undefined {
  const frame = run.loops?.frames.get(loop);
  if (frame?.ownVars) return frame;
  return loop.includes("@") ? parallelFrameOf(run, loop.slice(0, loop.lastIndexOf("@"))) : undefined;
}

/** Gives a function that repeats the changes of a loop that has ended. Call it when a replay reaches that loop. */
export function changesOfLoop(run: Run, loop: string): () => void {
  const { changedVars, replacedVars = {}, copiedVars = [], sharedVars } = readAs(run.journal.get(loop), "loop") ?? {};
  const originals = copiedVars.map((path) => ({ path, original: valueAt(run.vars, path) }));
  // The end of the loop must overwrite each value in between, which the change of a list by position may not do.
  const paths = (changedVars ?? []).flatMap(({ path, added }) => (added ? [] : [path]));
  ensureLoops(run).vars.skipped.set(loop, { paths, replaced: replacedVars });
  return () => {
    ensureLoops(run).vars.skipped.delete(loop);
    const share = sharingOf(run.vars, sharedVars);
    // If parallel code has replaced the original meanwhile, that code may refer to the new object.
    for (const { path, original } of originals)
      if (valueAt(run.vars, path) === original) replaceWithCopy(run.vars, path, 1);
    if (changedVars) restore(run, changedVars, replacedVars);
    share();
  };
}

/**
 * Restores the variables of the loops whose stored iteration began right after this entry. Call it when the turn of the
 * entry is over. A loop whose iteration has begun earlier keeps its parts, because its code has built them.
 */
export function passEntry(run: Run, op: string): void {
  const { before, skipped } = ensureLoops(run).vars;
  const begun = (firstTurnsOf(run).get(op) ?? []).filter(([loop]) => before.has(loop));
  for (const turn of Map.groupBy(begun, ([, { firstTurn }]) => firstTurn?.order).values()) {
    const [, frame] = turn[0] as (typeof turn)[number];
    restoreSkipped(run, varsAfterFirstTurn(frame));
    for (const [loop] of turn) skipped.delete(loop);
  }
}

/**
 * Gives the variables of running loops the values that they had when the code first got this entry. Call it before the
 * replay does so.
 */
export function restoreSeenVars(run: Run, entry: JournalEntry): void {
  if (entry.seenVars) restoreSkipped(run, passSeenVars(run, entry), entry.seenVars.omitted);
}

/** Gives these values to the parts of the loops whose end or stored iteration is still ahead. */
function restoreSkipped(run: Run, values: Members, omitted: readonly string[] = []): void {
  const loops = [...ensureLoops(run).vars.skipped.values()];
  const paths = loops.flatMap((loop) => loop.paths).filter(([name = ""]) => !omitted.includes(name));
  if (paths.length > 0)
    restore(run, copiedParts(run.vars, values, paths), joinReplaced(loops.map(({ replaced }) => replaced)));
}

function firstTurnsOf(run: Run): FirstTurns {
  return (ensureLoops(run).vars.firstTurns ??= findFirstTurns(run));
}

function findFirstTurns({ origin: { data } }: Run): FirstTurns {
  const frames = Object.entries(data.loops ?? {}).filter(([, { vars, firstTurn }]) => vars ?? firstTurn);
  const byEntry = new Map<string, [string, LoopFrame][]>();
  // If the first turn of a loop is unknown, those of the other loops would set it back.
  if (!frames.some(([, { ownVars }]) => ownVars?.length) || frames.some(([, { firstTurn }]) => !firstTurn))
    return byEntry;
  const orderOf = ([, { firstTurn }]: [string, LoopFrame]) => firstTurn?.order ?? 0;
  const positions = new Map(data.journal.map(({ op }, at) => [op, at]));
  // If a rewind has dropped the entry, the iteration began after all that stay, but before each later first turn.
  let at = data.journal.length - 1;
  for (const one of frames.toSorted((a, b) => orderOf(a) - orderOf(b)).reverse()) {
    at = positionAfter(one[1].firstTurn?.after ?? "", positions, at);
    const after = data.journal[at]?.op ?? "";
    byEntry.set(after, [one, ...(byEntry.get(after) ?? [])]);
  }
  return byEntry;
}

/** The entry may have left the journal with its iteration, after the loop of the frame had failed. */
function positionAfter(op: string, positions: ReadonlyMap<string, number>, latest: number): number {
  const loopsAround = Array.from(op.matchAll(/@/g), ({ index }) => op.slice(0, index));
  const ends = loopsAround.flatMap((loop) => positions.get(loop) ?? []);
  return positions.get(op) ?? Math.min(latest, ...ends.map((end) => end - 1));
}

/** @param replaced undefined if each variable may have been replaced */
export function restore(run: Run, changes: readonly VarChange[], replaced: ReplacedVars | undefined): void {
  const { vars } = run;
  const { removed } = ensureWatch(run);
  const wanted = withChanges(vars, changes, (stored) => revived(run, stored));
  for (const name of new Set(changes.map(({ path: [first = ""] }) => first))) {
    const depth = replaced === undefined ? 0 : replacedDepthOf(replaced, name);
    setMember(vars, name, turnedInto(memberOf(vars, name), memberOf(wanted, name), { depth, place: name, removed }));
  }
}

/** A variable as the code gets it. */
function revived({ origin }: Run, stored: Json): Json {
  return fromStored(stored, origin.workflow.isHosted ? passing : bare);
}
