/**
 * What a worker notes when it releases a run because of an error. The note goes into the details of the lease, so that
 * nodes can show it at once, even with a codec, and the next worker gets it. The next final commit removes it.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { Returned } from "../../runs/format/run.ts";
import { shortened } from "../../runs/format/values/shorten.ts";
import { isSlctError, SlctError, writeError } from "../values/errors.ts";
import { wellFormed } from "../values/excerpt.ts";

export interface Leaving {
  readonly error: unknown;
  readonly nowMs: number;
  /** How often the run was delivered since its last final commit. */
  readonly attempt: number;
  /** False if attempts have begun that the data of the run does not have. */
  readonly isRecorded: boolean;
  /** Identifies the commit, if the error is its refusal. */
  readonly commit: string | undefined;
}

const messageLengthMax = 1000;
/** A commit that is refused `count` times, and for `ms`, pauses its run. */
const refusalsMax = { count: 3, ms: 5 * 60_000 } as const;

/** Builds the note. It returns `before` itself if there is nothing new to store. */
export function noteOf(before: Returned | undefined, leaving: Leaving): Returned {
  const { error, nowMs, isRecorded, commit } = leaving;
  const message = wellFormed(shortened(firstLineOf(error), messageLengthMax));
  const isSame = commit === undefined ? before?.message === message : before?.commit === commit;
  const { Op: op, Version: lacking } = isSlctError(error, "unknown_process") ? error.details : {};
  const refusalsBefore = isSame ? (before?.refusals ?? 0) : 0;
  const codeWithoutOp = lacking === undefined ? "given_back" : "no_version";
  const note: Returned = present({
    code: typeof op === "string" ? "code_changed" : codeWithoutOp,
    message,
    since: before && isSame ? before.since : Math.floor(nowMs),
    op: typeof op === "string" ? op : undefined,
    commit,
    refusals: commit === undefined ? undefined : refusalsBefore + 1,
    lostAttempts: !isRecorded || before?.lostAttempts,
    workerDied: leaving.attempt > 1 || before?.workerDied,
  });
  return before && JSON.stringify(before) === JSON.stringify(note) ? before : note;
}

/**
 * The error with which the run is paused, if its commit is refused every time although the service takes other
 * requests.
 */
export function lastingRefusal(note: Returned, { nowMs }: Leaving): SlctError | undefined {
  const { refusals = 0, since, message } = note;
  if (refusals < refusalsMax.count || nowMs - since < refusalsMax.ms) return undefined;
  return new SlctError("forbidden", `${message} That has happened ${refusals} times.`);
}

/** The first line of an error's message. The message of a bug has its stack in the further lines. */
export function firstLineOf(error: unknown): string {
  const [line = ""] = writeError(error).message.split(/\n\s/);
  return line || "an error without a message";
}
