/**
 * The records of a run whose steps fail or end early, and of one that takes places at limits.
 */
import type { CaseBody } from "../../../protocol/http/requests.ts";
import { unpackRetries } from "../../../runs/format/failed-steps.ts";
import type { AbortedStep, JournalEntry, RunningData, StepRetry } from "../../../runs/format/run.ts";
import type { Effect } from "../commit/unstored.ts";
import type { OpenStep } from "../open.ts";

/** The attempts of steps that have no entry in the journal. Each commit stores them. */
export interface Attempts {
  /** The failed steps that will be tried again, by operation. */
  readonly retries: Map<string, StepRetry>;
  /** The timers of failed steps that the service does not have yet, by the ID of their select. */
  readonly timers: Map<string, Timer>;
  /** The results of steps that the code has not got yet, by operation. */
  readonly ended: Map<string, JournalEntry>;
  /** See {@link RunningData.aborted}. By operation. */
  readonly aborted: Map<string, AbortedStep>;
}

export function storedAttempts(data: RunningData): Attempts | undefined {
  if ((data.retries ?? data.moreRetries ?? data.ended ?? data.aborted) === undefined) return undefined;
  return {
    retries: unpackRetries(data),
    timers: new Map(),
    ended: new Map(data.ended?.map((entry) => [entry.op, entry])),
    aborted: new Map(data.aborted?.map((step) => [step.op, step])),
  };
}

export function ensureAttempts(run: { attempts: Attempts | undefined }): Attempts {
  return (run.attempts ??= { retries: new Map(), timers: new Map(), ended: new Map(), aborted: new Map() });
}

/** The timer for the next attempt of a step, until the service has it. */
export interface Timer {
  readonly time: { readonly After: number } | { readonly At: number };
  /**
   * The number of the run's commits when the timer was made. Only the next commit may use `time`. A later one uses
   * `dueAt`, which is a time of the worker's clock.
   */
  readonly turn: number;
  readonly dueAt: number;
}

export interface Places {
  /** The places that the code holds at limits, by the operation of their take, the oldest first. */
  readonly held: Map<string, HeldPlace>;
  /** The due steps that have not asked for their places yet, by their limits and keys: see step-places.ts. */
  readonly queues: Map<string, Set<OpenStep>>;
  /** Effects that wait for a lost place, by operation: see retakes.ts. */
  readonly postponed: Map<string, { readonly entry: JournalEntry; readonly effect: Effect }>;
}

export function ensurePlaces(run: { places: Places | undefined }): Places {
  return (run.places ??= { held: new Map(), queues: new Map(), postponed: new Map() });
}

/** A place that the code holds at a limit. places.ts explains the phases. */
export interface HeldPlace {
  readonly take: CaseBody;
  phase: "lost" | "new" | "used" | "spent";
  /** The place is for one attempt of the step with its operation: see step-places.ts. */
  readonly isOfStep?: true;
}
