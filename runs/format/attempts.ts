/**
 * The rules for the attempts of a step. A worker of the SDK and a node that serves a task over HTTP take turns at the same
 * step, so both come here for its key, its pauses, and what follows the end of an attempt.
 */
import type { Json } from "../../protocol/responses.js";
import { inRound, keySeed, Random } from "./random.js";
import type { JournalEntry, RunningData, StepRetry, Try, WrittenError } from "./run.js";
import { shortError } from "./shorten.js";

/** How often a step is tried, and with which pauses. */
export interface Backoff {
  readonly attempts?: number | undefined;
  readonly firstMs?: number | undefined;
  readonly maxMs?: number | undefined;
  readonly factor?: number | undefined;
  /** With `pause`, the attempts come in rounds, and the run is paused after each round. */
  readonly exhausted?: "fail" | "pause" | undefined;
}

const defaults = { attempts: 10, firstMs: 1000, maxMs: 60_000, factor: 2 } as const;
/** For a policy without a longest pause. The service takes no timer of more than a thousand years. */
const pauseMaxMs = 365 * 86_400_000;
/** Random part of a pause, so that steps that failed together do not all come back together. */
const jitter = 0.2;

/** The same for every attempt of a step, and different for all other steps of all runs. */
export function idempotencyKey(data: Keyed, { op, is }: Pick<JournalEntry, "op" | "is">): string {
  return new Random(keySeed(data.seed), `step ${inRound(keyName(data, { op, is }), data.retried?.keys)}`).uuid();
}

type Keyed = Pick<RunningData, "seed" | "retried" | "keyOwners">;

/** The name from which the keys of a step or a child follow: its operation, unless other work has used the keys of that. */
export function keyName({ keyOwners }: Keyed, { op, is }: Pick<JournalEntry, "op" | "is">): string {
  return (keyOwners?.[op] ?? is) === is ? op : `${op} ${is}`;
}

/** The attempts of a step that have ended, with those whose worker died. */
export function attemptsMade(retry: StepRetry | undefined): number {
  return (retry?.attempts ?? 0) + (retry?.lost ?? 0);
}

/** @param failures attempts that have failed, without those whose worker died */
export function hasAttemptLeft(failures: number, backoff: Pick<Backoff, "attempts" | "exhausted">): boolean {
  return backoff.exhausted === "pause" || failures < (backoff.attempts ?? defaults.attempts);
}

/** An attempt that has failed. */
export interface FailedAttempt {
  readonly error: WrittenError;
  /** Its code says that it has done nothing, and that another attempt is of no use. */
  readonly isRefusal: boolean;
  /** The policy never retries this error. */
  readonly isNeverRetried: boolean;
  /** Its run was cancelled, or its time is over. */
  readonly isInterrupted: boolean;
  /** Its last heartbeat. */
  readonly details?: Json | undefined;
  /** For the timeline. Undefined if the run keeps none. */
  readonly notes?: TryNotes | undefined;
}

/** When and where an attempt ran. */
export type TryNotes = Omit<Try, "error">;

export type AfterAttempt =
  | { readonly kind: "failed"; readonly error: WrittenError }
  | { readonly kind: "retry"; readonly retry: StepRetry; readonly pauseMs: number }
  /** The run is paused, and the next attempt is due when it is resumed. */
  | { readonly kind: "exhausted"; readonly retry: StepRetry };

/** @param before the record of its earlier attempts */
export function afterAttempt(
  step: { readonly seed: string; readonly op: string; readonly is: string; readonly backoff: Backoff },
  before: StepRetry | undefined,
  { error, isRefusal, isNeverRetried, isInterrupted, details, notes }: FailedAttempt,
): AfterAttempt {
  const failures = (before?.attempts ?? 0) + 1;
  if (isRefusal || isNeverRetried || isInterrupted || !hasAttemptLeft(failures, step.backoff)) {
    // A refusal speaks only for its own attempt.
    const hasDoneNothing = isRefusal && !isInterrupted && attemptsMade(before) === 0;
    return { kind: "failed", error: hasDoneNothing ? error : { ...error, maybeDone: true } };
  }
  const { attempts = defaults.attempts } = step.backoff;
  const ofRound = failures % attempts;
  const attemptsMax = failures - ofRound + attempts;
  const retry: StepRetry = {
    is: step.is,
    attempts: failures,
    ...(attemptsMax < Number.MAX_SAFE_INTEGER && { attemptsMax }),
    error,
    ...(before?.lost !== undefined && { lost: before.lost }),
    ...(details !== undefined && { details }),
    ...(notes && { tries: withTry(before?.tries, { ...notes, error: shortError(error) }) }),
  };
  if (ofRound === 0) return { kind: "exhausted", retry };
  return { kind: "retry", retry, pauseMs: pauseMs(step, ofRound, step.backoff) };
}

/** The record of a step whose attempts up to this one have begun. A lost attempt uses up none of the policy's. */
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

/** The pause after so many failures. A replay gets the same one. */
function pauseMs(step: { readonly seed: string; readonly op: string }, failures: number, backoff: Backoff): number {
  const { firstMs = defaults.firstMs, maxMs = defaults.maxMs, factor = defaults.factor } = backoff;
  const chance = new Random(step.seed, `retry ${step.op} ${failures}`).next();
  // After many failures the growth is Infinity, which must not meet a first pause of 0.
  const growth = Math.min(factor ** (failures - 1), Number.MAX_VALUE);
  return Math.round(Math.min(firstMs * growth, maxMs, pauseMaxMs) * (1 - jitter * chance));
}

export function died(is: string, attempt: number): WrittenError {
  return { message: `the worker died during attempt ${attempt} of ${is}`, code: "worker_died" };
}

/** @param why undefined if nobody knows more than that the lease has run out */
function lostAttempt(is: string, attempt: number, why: string | undefined): WrittenError {
  if (why === undefined) return died(is, attempt);
  return { message: `attempt ${attempt} of ${is} was lost: ${why}`, code: "attempt_lost" };
}

/** How a step that runs at most once ends if its result is never stored. Programs know that by one code, whatever the cause. */
export function lostEntry({ op, is }: { readonly op: string; readonly is: string }, why?: string): JournalEntry {
  return { op, is, error: { ...lostAttempt(is, 1, why), code: "worker_died", maybeDone: true } };
}

/** The most failed attempts that a step keeps: the first, and the last ones. */
const triesMax = 5;

export function withTry<T>(tries: readonly T[] = [], next: T): readonly T[] {
  return [...tries, next].filter((_, at, { length }) => at === 0 || at > length - triesMax);
}
