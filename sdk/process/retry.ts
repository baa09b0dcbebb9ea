/**
 * Whether a step is tried again, and when.
 */
import { durationMs, limitMs } from "../values/duration.js";
import { codeOf, Failure, writeError } from "../values/errors.js";
import type { WrittenError, JournalEntry, StepRetry } from "../../protocol/run.js";
import type { RetryPolicy } from "./context.js";
import { Random } from "./random.js";
import type { Records } from "./records.js";
import type { DueStep, OpenStep, StepResult } from "./step.js";

const defaults = { attempts: 10, first: "1s", max: "1m", factor: 2 } as const;
/** For a policy without a longest pause. The service takes no timer of more than a thousand years. */
const pauseMaxMs = 365 * 86_400_000;
/** Random part of a pause, so that steps that failed together do not all come back together. */
const jitter = 0.2;

/**
 * Decides what follows an attempt of a step.
 * @returns the journal entry of the step, or undefined if the step will be tried again
 */
export function endAttempt(
  step: OpenStep,
  result: StepResult,
  { records, seed }: { readonly records: Records; readonly seed: string },
): JournalEntry | undefined {
  const { op, label: is, options } = step;
  if ("value" in result) return { op, is, ...result };
  const { thrown, details, next } = result;
  const error = writeError(thrown);
  const { attempts: before = 0, lost } = records.retries.get(op) ?? {};
  const attempts = before + 1;
  if (step.aborted || !mayRetry(thrown, attempts, options.retry)) {
    // Only a Failure says that nothing was done, and only for its own attempt.
    const isRefusal = thrown instanceof Failure && !step.aborted && before === 0 && lost === undefined;
    return { op, is, error: isRefusal ? error : { ...error, maybeDone: true } };
  }
  step.state = "sleeping";
  // A replay gets the same pause.
  const chance = new Random(seed, `retry ${op} ${attempts}`).next();
  const failed = {
    is,
    attempts,
    error,
    ...(lost !== undefined && { lost }),
    ...(details !== undefined && { details }),
  };
  records.retry(op, failed, next ?? { After: delayMs(attempts, chance, options.retry) });
  return undefined;
}

/**
 * Counts an attempt whose worker died. It does not use up the attempts of the policy, unless there is only one: such a
 * step runs at most once.
 * @returns the journal entry of the step if it may not be tried again
 */
export function loseAttempt(step: OpenStep, records: Records): JournalEntry | undefined {
  const { op, label: is } = step;
  if (isAtMostOnce(step)) return lostEntry(step);
  const before = records.retries.get(op);
  records.lose(op, lostRetry({ is, attempt: (before?.attempts ?? 0) + (before?.lost ?? 0) + 1 }, before));
  return undefined;
}

export function isAtMostOnce({ options }: OpenStep): boolean {
  return options.retry?.attempts === 1;
}

/** How a step that runs at most once ends if its result is never stored. */
export function lostEntry({ op, label: is }: OpenStep): JournalEntry {
  return { op, is, error: { ...died({ is, attempt: 1 }), maybeDone: true } };
}

export interface Begun {
  readonly is: string;
  readonly attempt: number;
}

/** The record of a step whose attempts up to this one have begun. */
export function lostRetry(begun: Begun, before: StepRetry | undefined): StepRetry {
  const attempts = before?.attempts ?? 0;
  return { ...before, is: begun.is, attempts, lost: begun.attempt - attempts, error: died(begun) };
}

function died({ is, attempt }: Begun): WrittenError {
  return { message: `the worker died during attempt ${attempt} of ${is}`, code: "worker_died" };
}

/** The next attempt of a step. */
export function dueStep(step: OpenStep, { retries, ended }: Records): DueStep {
  const { attempts = 0, lost = 0, details } = retries.get(step.op) ?? {};
  const known = ended.get(step.op);
  // Mended code may ask for another step there.
  const isSame = known?.is === step.label;
  return { step, attempt: attempts + lost + 1, known: isSame ? known : undefined, lastDetails: details };
}

function mayRetry(error: unknown, attempts: number, policy: RetryPolicy = {}): boolean {
  if (error instanceof Failure || attempts >= (policy.attempts ?? defaults.attempts)) return false;
  const { never } = policy;
  if (never === undefined) return true;
  if (typeof never === "function") return !never(error);
  const code = codeOf(error);
  return code === undefined || !never.includes(code);
}

/**
 * The pause after the attempt number `attempts`.
 * @param chance in [0, 1)
 */
function delayMs(attempts: number, chance: number, policy: RetryPolicy = {}): number {
  const { first = defaults.first, max = defaults.max, factor = defaults.factor } = policy;
  const pause = Math.min(durationMs(first) * factor ** (attempts - 1), limitMs(max), pauseMaxMs);
  return Math.round(pause * (1 - jitter * chance));
}
