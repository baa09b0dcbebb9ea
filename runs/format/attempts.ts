/**
 * The rules for the attempts of a step. An SDK worker and a node that serves a task over HTTP can take turns at the
 * same step. So both use this file for its idempotency key, its backoff, and what follows the end of an attempt.
 */
import { present } from "../../protocol/frozen/present.ts";
import type { Json } from "../../protocol/http/responses.ts";
import { keyName, type Work } from "./repairs/key-owners.ts";
import { inRound, keySeed, Random } from "./random.ts";
import type { JournalEntry, RunningData, StepRetry, Try, WrittenError } from "./run.ts";
import { shortError } from "./values/shorten.ts";

/** How often a step is tried, and with which pauses. */
export interface Backoff {
  readonly attempts?: number | undefined;
  readonly firstMs?: number | undefined;
  readonly maxMs?: number | undefined;
  readonly factor?: number | undefined;
  /** With `pause`, the attempts come in rounds, and the run is paused after each round. That is the default without `attempts`. */
  readonly exhausted?: "fail" | "pause" | undefined;
}

const defaults = { firstMs: 1000, maxMs: 60_000, factor: 2 } as const;
/** A step without `attempts` gets as many as its backoff fits into this time, within these bounds. */
const defaultRound = { ms: 3_600_000, attemptsMin: 10, attemptsMax: 36_000 } as const;
/** A step that has set its own next attempt this often pauses its run, because those attempts have no other limit. */
const askedMax = 10_000;
/** A step that is at this attempt or a later one is a finding. */
export const findingAttempt = 10;
/** The longest pause of any policy. The service refuses a timer of more than a thousand years. */
const pauseMaxMs = 365 * 86_400_000;
/** The random part of a pause, so that steps that failed together do not all come back together. */
const jitter = 0.2;

/** The key is the same for every attempt of a step, and differs from the keys of all other steps of all runs. */
export function idempotencyKey(data: Keyed, work: Work): string {
  return new Random(keySeed(data.seed), `step ${inRound(keyName(data, work), data.retried?.keys)}`).uuid();
}

type Keyed = Pick<RunningData, "seed" | "retried" | "keyOwners">;

/** The number of attempts of a step that have ended, including those whose worker died. */
export function attemptsMade(retry: StepRetry | undefined): number {
  return (retry?.attempts ?? 0) + (retry?.lost ?? 0);
}

/** An attempt that has failed. */
export interface FailedAttempt {
  readonly error: WrittenError;
  /** The code of the step says that it has done nothing, and that another attempt is of no use. */
  readonly isRefusal: boolean;
  /** The policy never retries this error. */
  readonly isNeverRetried: boolean;
  /** If the policy has no further attempt, the run pauses. */
  readonly isBug?: boolean;
  /** The run was cancelled, or has timed out. */
  readonly isInterrupted: boolean;
  /** The attempt has set the time of the next one, as a provider had asked. It does not count against the policy. */
  readonly hasAskedToWait: boolean;
  /** A provider has asked for this pause, but the attempt counts. */
  readonly leastPauseMs?: number | undefined;
  /** The details of the attempt's last heartbeat. */
  readonly details?: Json | undefined;
  /** The notes for the timeline. Undefined if the run keeps no timeline. */
  readonly notes?: TryNotes | undefined;
}

/** When and where an attempt ran. */
export type TryNotes = Omit<Try, "error">;

export type AfterAttempt =
  | { readonly kind: "failed"; readonly error: WrittenError }
  | { readonly kind: "retry"; readonly retry: StepRetry; readonly pauseMs: number }
  /** The run is paused, and the next attempt is due when it is resumed. */
  | { readonly kind: "exhausted"; readonly retry: StepRetry };

/**
 * Decides whether a step fails, is tried again, or pauses its run after a failed attempt.
 *
 * @param before the record of the step's earlier attempts
 */
export function afterAttempt(
  step: { readonly seed: string; readonly op: string; readonly is: string; readonly backoff: Backoff },
  before: StepRetry | undefined,
  failed: FailedAttempt,
): AfterAttempt {
  const { error, isRefusal, isNeverRetried, isBug, isInterrupted, hasAskedToWait, details, notes } = failed;
  const { leastPauseMs = 0 } = failed;
  const { attempts = defaultAttempts(step.backoff), exhausted = step.backoff.attempts ? "fail" : "pause" } =
    step.backoff;
  // A step with one attempt runs at most once, whatever it asks for.
  const isSpared = hasAskedToWait && attempts > 1;
  const asked = (before?.asked ?? 0) + (isSpared ? 1 : 0);
  const failures = (before?.attempts ?? 0) + 1;
  const counted = failures - asked;
  // The default attempts stand for an hour, which long pauses use up sooner.
  const waitedMs = (before?.waitedMs ?? 0) + leastPauseMs;
  const isLate = step.backoff.attempts === undefined && waitedMs > defaultRound.ms;
  const isUsedUp = !isSpared && exhausted === "fail" && (counted >= attempts || isLate);
  const isLast = isNeverRetried || isUsedUp;
  if (isRefusal || isInterrupted || (isLast && !isBug)) {
    // A refusal only says that its own attempt has done nothing. An earlier attempt may have had an effect.
    const hasDoneNothing = isRefusal && !isInterrupted && attemptsMade(before) === 0;
    return { kind: "failed", error: hasDoneNothing ? error : { ...error, maybeDone: true } };
  }
  const ofRound = counted % attempts;
  const attemptsMax = failures - ofRound + attempts;
  const isExhausted = isLast || isLate || (isSpared ? asked % askedMax : ofRound) === 0;
  const retry: StepRetry = present({
    is: step.is,
    attempts: failures,
    attemptsMax: attemptsMax < Number.MAX_SAFE_INTEGER ? attemptsMax : undefined,
    asked: asked || undefined,
    waitedMs: isExhausted || waitedMs === 0 ? undefined : waitedMs,
    error,
    lost: before?.lost,
    details,
    tries: notes && withTry(before?.tries, { ...notes, error: shortError(error) }),
  });
  if (isExhausted) return { kind: "exhausted", retry };
  return { kind: "retry", retry, pauseMs: Math.max(leastPauseMs, pauseMs(step, ofRound, step.backoff)) };
}

function defaultAttempts(backoff: Backoff): number {
  const { ms, attemptsMin, attemptsMax } = defaultRound;
  let attempts = 1;
  for (let waitedMs = 0; waitedMs < ms && attempts < attemptsMax; attempts++) waitedMs += backoffMs(attempts, backoff);
  return Math.max(attempts, attemptsMin);
}

/** The record of a step after an attempt was lost. A lost attempt does not count against the retry policy. */
export function afterLostAttempt(
  is: string,
  before: StepRetry | undefined,
  lost: { readonly attempt: number; readonly why?: string | undefined; readonly notes?: TryNotes | undefined },
): StepRetry {
  const { attempt, why, notes } = lost;
  const attempts = before?.attempts ?? 0;
  const error = lostAttempt(is, attempt, why);
  return {
    ...before,
    is,
    attempts,
    lost: attempt - attempts,
    error,
    ...(notes && { tries: withTry(before?.tries, { ...notes, n: attempt, error }) }),
  };
}

/** The pause after this number of failures. Its jitter comes from the seed, so a replay computes the same pause. */
function pauseMs(step: { readonly seed: string; readonly op: string }, failures: number, backoff: Backoff): number {
  const chance = new Random(step.seed, `retry ${step.op} ${failures}`).next();
  return Math.round(backoffMs(failures, backoff) * (1 - jitter * chance));
}

function backoffMs(failures: number, backoff: Backoff): number {
  const { firstMs = defaults.firstMs, maxMs = defaults.maxMs, factor = defaults.factor } = backoff;
  // After many failures the growth would be Infinity, and Infinity times a first pause of 0 is NaN.
  const growth = Math.min(factor ** (failures - 1), Number.MAX_VALUE);
  return Math.min(firstMs * growth, maxMs, pauseMaxMs);
}

export function died(is: string, attempt: number): WrittenError {
  return { message: `the worker died during attempt ${attempt} of ${is}`, code: "worker_died" };
}

/** @param why undefined if all that is known is that the lease has expired */
function lostAttempt(is: string, attempt: number, why: string | undefined): WrittenError {
  if (why === undefined) return died(is, attempt);
  return { message: `attempt ${attempt} of ${is} was lost: ${why}`, code: "attempt_lost" };
}

/**
 * The entry of an at-most-once step whose result was never stored. Its code is always `worker_died`, whatever the
 * cause, so that programs need to check only one code.
 */
export function lostEntry({ op, is }: { readonly op: string; readonly is: string }, why?: string): JournalEntry {
  return { op, is, error: { ...lostAttempt(is, 1, why), code: "worker_died", maybeDone: true } };
}

/** A step keeps at most this many failed attempts: the first one, and the last ones. */
const triesMax = 5;

export function withTry<T>(tries: readonly T[] = [], next: T): readonly T[] {
  return [...tries, next].filter((_, at, { length }) => at === 0 || at > length - triesMax);
}
