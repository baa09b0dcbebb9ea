/**
 * Work that is repeated in the background: at most one attempt at a time, and a growing pause after failures.
 */
import type { Logger } from "pino";
import { StoreError } from "../object-store/store.js";
import type { Time } from "../environment.js";
import { BackupError } from "./errors.js";

export interface JobOptions {
  /** What the job is a part of, in the log. */
  readonly name: "backup" | "sweep";
  /** Completes "cannot …". */
  readonly what: string;
  readonly run: () => Promise<void>;
  /** From the beginning of one attempt to that of the next. */
  readonly intervalMs: number;
  readonly retryMsMax: number;
  readonly time: Pick<Time, "nowMs">;
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly signal: AbortSignal;
}

export interface Problem {
  readonly text: string;
  /** It will not end without a person, as wrong credentials will not. */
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

  /** Resolves when no attempt is under way. It never rejects. */
  get idle(): Promise<void> {
    return this.#attempt ?? Promise.resolve();
  }

  /** Begins an attempt if it is time. @param isUrgent it does not wait for the interval, only after a failure */
  tick(isUrgent = false): void {
    const isDue = this.#options.time.nowMs() >= this.#dueMs || (isUrgent && this.#problem === undefined);
    if (isDue) this.#attempt ??= this.#try().finally(() => (this.#attempt = undefined));
  }

  /** Makes one more attempt, behind the one that is under way. It never rejects. */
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
      [this.#failures, this.#problem] = [0, undefined];
    } catch (error) {
      if (!signal.aborted) this.#onFailure(error);
    }
  }

  #onFailure(error: unknown): void {
    const { name, what, retryMsMax, time, logger } = this.#options;
    this.#dueMs = time.nowMs() + Math.min(retryMsFirst * 2 ** this.#failures++, retryMsMax);
    const text = `cannot ${what}: ${error instanceof Error ? error.message : String(error)}`;
    const isLasting = error instanceof BackupError || (error instanceof StoreError && error.kind !== "unreachable");
    // Each attempt may have another text, such as the name of another object. One line is enough for them.
    if (isLasting !== this.#problem?.isLasting) logger.warn({ event: `${name}.failed` }, `the ${name} ${text}`);
    this.#problem = { text, isLasting };
  }
}
