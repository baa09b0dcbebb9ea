/**
 * Work that is repeated in the background: at most one attempt at a time, and a growing pause after failures.
 */
import type { Logger } from "pino";
import { StoreError } from "../object-store/store.ts";
import type { Time } from "../environment.ts";
import { BackupError } from "./errors.ts";

export interface JobOptions {
  /** The name under which the node's log reports this job. */
  readonly name: "backup" | "sweep";
  /** What the job does. It completes the phrase "cannot …". */
  readonly what: string;
  readonly run: () => Promise<void>;
  /** The time from the beginning of one attempt to the beginning of the next. */
  readonly intervalMs: number;
  readonly retryMsMax: number;
  readonly time: Pick<Time, "nowMs">;
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly signal: AbortSignal;
}

export interface Problem {
  readonly text: string;
  /** The problem will not end without a person, as with wrong credentials. */
  readonly isLasting: boolean;
}

const retryMsFirst = 500;

export class Job {
  readonly #options: JobOptions;
  #attempt: Promise<void> | undefined;
  #dueMs = -Infinity;
  #failures = 0;
  #problem: Problem | undefined;

  constructor(options: JobOptions) {
    this.#options = options;
  }

  /** Why the last attempt failed. */
  get problem(): Problem | undefined {
    return this.#problem;
  }

  /** Resolves when no attempt is under way, and never rejects. */
  get idle(): Promise<void> {
    return this.#attempt ?? Promise.resolve();
  }

  /**
   * Begins an attempt if it is time. @param isUrgent skips the rest of the interval, unless the last attempt has failed
   */
  tick(isUrgent = false): void {
    const isDue = this.#options.time.nowMs() >= this.#dueMs || (isUrgent && this.#problem === undefined);
    if (isDue) this.#attempt ??= this.#try().finally(() => (this.#attempt = undefined));
  }

  /** Makes one more attempt, after the one that is under way. The promise never rejects. */
  async runNow(): Promise<void> {
    await this.idle;
    this.#dueMs = -Infinity;
    this.tick();
    await this.idle;
  }

  async #try(): Promise<void> {
    const { name, what, run, intervalMs, time, logger, signal } = this.#options;
    this.#dueMs = time.nowMs() + intervalMs;
    try {
      await run();
      if (this.#problem !== undefined) logger.info({ event: `${name}.resumed` }, `the ${name} can ${what} again`);
      this.#failures = 0;
      this.#problem = undefined;
    } catch (error) {
      if (!signal.aborted) this.#onFailure(error);
    }
  }

  #onFailure(error: unknown): void {
    const { name, what, retryMsMax, time, logger } = this.#options;
    this.#dueMs = time.nowMs() + Math.min(retryMsFirst * 2 ** this.#failures++, retryMsMax);
    const text = `cannot ${what}: ${error instanceof Error ? error.message : String(error)}`;
    const isLasting = error instanceof BackupError || (error instanceof StoreError && error.kind !== "unreachable");
    // Each attempt may have another message, such as the name of another object. One log line is enough for all of
    // them.
    if (isLasting !== this.#problem?.isLasting) logger.warn({ event: `${name}.failed` }, `the ${name} ${text}`);
    this.#problem = { text, isLasting };
  }
}
