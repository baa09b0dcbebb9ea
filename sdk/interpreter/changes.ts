/**
 * The only file that sets the flags for crash safety. Each function says what has changed in the run.
 *
 * A step may begin without a commit only if another worker would reach the same step from what the service has stored
 * (invariant I1). After each change below that is no longer true, so `unstored.mustCommit` holds the steps back until
 * the next commit. The flags are read-only for all other files.
 */
import type { JournalEntry } from "../../runs/format/run.ts";
import type { Run } from "./run.ts";

/** This worker has decided something that another worker could decide differently, such as the verdict of a schema. */
export function noteDecision(run: Run): void {
  commitBeforeSteps(run);
}

/** Adds a decision to an entry of the journal, for example that its value was refused. */
export function amendEntry(run: Run, entry: JournalEntry): void {
  run.journal.replace(entry);
  commitBeforeSteps(run);
}

/** An attempt has failed or was lost. If that were not stored, a crash would let the step exceed its attempts. */
export function noteFailedAttempt(run: Run): void {
  commitBeforeSteps(run);
}

/** The compensations begin. If that were not stored, a repair after a crash would keep work that they have reversed. */
export function noteCompensation(run: Run): void {
  commitBeforeSteps(run);
}

/** The code has freed a place at a limit. Other runs must not wait for it until the next step has ended. */
export function noteFreedPlace(run: Run): void {
  commitBeforeSteps(run);
}

function commitBeforeSteps(run: Run): void {
  writable(run.unstored).mustCommit = true;
}

function writable<T>(group: T): { -readonly [K in keyof T]: T[K] } {
  return group;
}
