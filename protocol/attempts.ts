/**
 * The rules for the attempts of a step. A worker of the SDK and a node that serves a task over HTTP take turns at the same
 * step, so both must come to the same key and the same pauses.
 */
import { inRound, keySeed, Random } from "./random.js";
import type { JournalEntry, RunningData, StepRetry, WrittenError } from "./run.js";

/** How often a step is tried, and with which pauses. */
export interface Backoff {
  readonly attempts?: number | undefined;
  readonly firstMs?: number | undefined;
  readonly maxMs?: number | undefined;
  readonly factor?: number | undefined;
}

const defaults = { attempts: 10, firstMs: 1000, maxMs: 60_000, factor: 2 } as const;
/** For a policy without a longest pause. The service takes no timer of more than a thousand years. */
const pauseMaxMs = 365 * 86_400_000;
/** Random part of a pause, so that steps that failed together do not all come back together. */
const jitter = 0.2;

/** The same for every attempt of a step, and different for all other steps of all runs. */
export function idempotencyKey({ seed, retried }: Pick<RunningData, "seed" | "retried">, op: string): string {
  return new Random(keySeed(seed), `step ${inRound(op, retried?.keys)}`).uuid();
}

/** The attempts of a step that have ended, with those whose worker died. */
export function attemptsMade(retry: StepRetry | undefined): number {
  return (retry?.attempts ?? 0) + (retry?.lost ?? 0);
}

/** @param failures attempts that have failed, without those whose worker died */
export function hasAttemptLeft(failures: number, { attempts = defaults.attempts }: Pick<Backoff, "attempts">): boolean {
  return failures < attempts;
}

/** The pause after so many failures. A replay gets the same one. */
export function pauseMs(
  step: { readonly seed: string; readonly op: string },
  failures: number,
  backoff: Backoff,
): number {
  const { firstMs = defaults.firstMs, maxMs = defaults.maxMs, factor = defaults.factor } = backoff;
  const chance = new Random(step.seed, `retry ${step.op} ${failures}`).next();
  return Math.round(Math.min(firstMs * factor ** (failures - 1), maxMs, pauseMaxMs) * (1 - jitter * chance));
}

export function died(is: string, attempt: number): WrittenError {
  return { message: `the worker died during attempt ${attempt} of ${is}`, code: "worker_died" };
}

/** @param why undefined if nobody knows more than that the lease has run out */
export function lostAttempt(is: string, attempt: number, why: string | undefined): WrittenError {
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
