/**
 * The only way to add an entry to the journal of a run. It also marks the change, so that no caller can forget that.
 */
import type { JournalEntry } from "../../../runs/format/run.ts";
import { noteDecision } from "../changes.ts";
import type { Journal } from "./journal.ts";
import { countInCommit, makeRoom } from "../commit/parts.ts";
import { ensureOutside, type Effect } from "../commit/unstored.ts";
import type { Run } from "../run.ts";

/** Where an entry comes from. That decides whether a step may begin before the entry is stored. */
export type EntrySource =
  /** This worker has chosen a value. Steps wait for the commit. Use this one if you are in doubt: it is always safe. */
  | "decision"
  /** The service has refused an effect. Steps wait for the commit, because after a crash it could accept the effect. */
  | "refusal"
  /** A step has ended. Further steps wait for the commit, because they may depend on its result. */
  | "step"
  /** A select has fired. Steps need not wait, because the state keeps that result until the run is committed. */
  | "result"
  /** The entry follows from earlier ones, as the end of a loop does. Steps need not wait: a replay adds it again. */
  | "derived"
  /** The code has asked for this effect. The commit performs it and stores the entry. Steps wait for that. */
  | Effect;

/** @param before the new entry goes before this one. Default: at the end */
export function appendEntry(run: Run, entry: JournalEntry, source: EntrySource, before?: JournalEntry): void {
  // The agenda makes room before it takes a result or the end of a step.
  if (source !== "result" && source !== "step" && source !== "derived") makeRoom(run);
  (run.journal as Journal).add(entry, before);
  switch (source) {
    case "decision":
      countInCommit(run, entry);
      return noteDecision(run);
    case "refusal":
      return noteDecision(run);
    case "step":
      run.unstored.ended.set(entry.op, entry);
      return countInCommit(run, entry);
    case "result":
      return countInCommit(run, entry);
    case "derived":
      return;
    default: {
      ensureOutside(run.unstored).effects.set(entry.op, source);
      // A message to an object creates two states, and its select repeats the input. So it counts twice.
      const isMessage = source.kind === "spawn" && source.spawn.to;
      return countInCommit(run, isMessage ? [entry, source, source] : [entry, source], true);
    }
  }
}
