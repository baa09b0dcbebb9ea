/**
 * What a fork and its originals store about each other, and the reasons with which a worker holds one of them back.
 *
 * Each record is a value in a buffered channel, which the run that needs it owns. So writers never overwrite each other,
 * and a fork keeps its records when its original is repaired, restarted or deleted. The records have no data of the
 * code, so no codec covers them. Their IDs have no namespace.
 */
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { pauseReason } from "../pauses.ts";

/** A value in the channel `~forks` of an original. */
export interface ForkRecord {
  readonly fork: string;
}

/** A value in the channel `~reversals`: a run of the same family has begun its compensations. */
export interface Reversal {
  readonly by: string;
  readonly t: number;
  /** The fingerprint of that run's seed. Two runs share their copied work only while they have the same seed. */
  readonly seed: string;
  /** The epochs in which the code of that run has registered its compensations. */
  readonly epochs: readonly number[];
  /** The children next to which it has registered one. */
  readonly children: readonly string[];
}

/** The other value in `~reversals`: an operator has resumed the run, although it was paused with this cause. */
export interface Acceptance {
  readonly accepted: string;
}

/** The size of the buffer of each of the two channels. */
export const forkRecordsMax = 1000;

/** The seed is secret, so a record has only its fingerprint. */
export function seedMark(seed: string): string {
  return longFingerprint(`fork ${seed}`);
}

/** Why a worker pauses a run. Both members are whole sentences. */
export interface Hold {
  readonly cause: string;
  readonly advice: string;
}

const reversedEnd = " has compensated work on which this fork relies.";
const sharedStart = "This run would compensate ";
const reversedAdvice =
  "To give the fork up, cancel it, which executes its own compensations, or terminate it, which executes none. " +
  'To do all work again, reset the fork to "start", which does not compensate its own steps. ' +
  "If the work is not reversed, resume the fork by its ID.";
const sharedAdvice =
  "If a compensation reverses the work of that child, it does so twice, or although the other run relies on it. " +
  "To compensate nothing more, terminate this run. To execute all its compensations, resume it by its ID.";

export function reversedHold(by: string): Hold {
  return { cause: `The run ${by}${reversedEnd}`, advice: reversedAdvice };
}

export function sharedHold(ids: { readonly child: string; readonly other: string }): Hold {
  return { cause: `${sharedStart}${ids.child}, which it shares with ${ids.other}.`, advice: sharedAdvice };
}

export function holdText({ cause, advice }: Hold): string {
  return `${cause} ${advice}`;
}

/** The cause of the hold that has paused a run. Returns undefined for the other reasons of a pause. */
export function holdCauseIn(pausedReason = ""): string | undefined {
  const start = pauseReason("refused", "");
  const end = Math.max(pausedReason.indexOf(` ${reversedAdvice}`), pausedReason.indexOf(` ${sharedAdvice}`));
  return pausedReason.startsWith(start) && end > 0 ? pausedReason.slice(start.length, end) : undefined;
}

/** The form in which an {@link Acceptance} names a cause. The reason of a pause has no repeated white space. */
export function causeMark(cause: string): string {
  return longFingerprint(cause.replace(/\s+/g, " "));
}
