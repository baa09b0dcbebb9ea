/**
 * A state that a worker has locked: stores changes, extends the lock, and notices when it is lost.
 */
import type { Json, ResultOut, StateOut } from "../../protocol/answers.js";
import type { Client } from "../client.js";
import { sleep } from "../client/clock.js";
import { isLasting, isSlctError } from "../values/errors.js";
import { eitherOf } from "../client/signals.js";
import { isHandedOut, type PutOptions } from "../client/states.js";
import { journalOf, type JournalAccess } from "./journals.js";
import type { Holder, Patch } from "./holder.js";
import { subjectOf, type Subject } from "./logger.js";
import { News, type NewsOptions } from "./news.js";
import type { Trial } from "./trial.js";
import { unlessRefused } from "./waits.js";

interface Wait {
  readonly waitMs: number;
  readonly signal?: AbortSignal;
}

/** Puts a state back. With `wait`, it waits for the next result; otherwise it must not wait. A second call repeats the first. */
export type PutBack<T> = (wait?: Wait) => Promise<T>;

export interface LeaseOptions extends NewsOptions {
  readonly leaseMs: number;
  /** The name under which states are held. Default: that of the client. */
  readonly worker?: string | undefined;
  /** Runs a put-back that may wait for the next result. */
  readonly linger: <T>(lease: Lease, putBack: PutBack<T>) => Promise<T>;
}

/** Pause between two reports of steps, each of which is an entry of the log. */
const reportEveryMs = 1000;
/** How often a state is asked for whose lock has run out. */
const recoveriesMax = 3;
/** A lock is as good as new while this part of its time is left. */
const freshPart = 0.9;
/** A hand-out that is read later than this may be with another worker: this program was blocked or frozen. */
const lateMs = 2000;

export class Lease implements Holder, Trial {
  readonly id: string;
  readonly attempt: number;
  readonly beganMs: number;
  /** The lock may be lost already. A clock that is ahead of the service has the same effect, which costs a request. */
  readonly isLate: boolean;
  subject: Subject;
  /** Log index of the last result with which the state was handed out. */
  readonly event: number;
  readonly journal: JournalAccess;
  readonly #options: LeaseOptions;
  readonly #controller = new AbortController();
  readonly #createdAt: number;
  /** `Data` as it was stored last. */
  #data: unknown;
  #lock: string;
  #recovery: Promise<boolean> | undefined;
  readonly #news: News;
  /** Selects whose results the code of the process has. A put-back under a new lock would remove the others unseen. */
  readonly #delivered: Set<string>;
  /** When the lock ends, by the clock of this program. */
  #endsAt: number;
  /** Unless the state is `held`, a refused extension is normal, and no reason to take it again. */
  #phase: "held" | "putBack" | "released" = "held";
  #isRenewing = false;
  #mustExpire = false;
  #details: Json | undefined;
  #isUnsent = false;
  #reportedAt = -Infinity;

  constructor(state: StateOut, options: LeaseOptions) {
    this.id = state.ID;
    this.attempt = state.Attempt ?? 1;
    this.beganMs = options.clock.now();
    this.subject = subjectOf(state.ID);
    this.event = state.Results.at(-1)?.Index ?? 0;
    this.#options = options;
    this.journal = journalOf(state, options, this.signal);
    this.#createdAt = state.CreatedAt;
    this.#data = state.Data;
    this.#lock = state.Lock ?? "";
    this.#news = new News(state, options);
    this.#delivered = new Set(state.Results.map(({ Select }) => Select));
    this.isLate = this.beganMs - state.UpdatedAt > lateMs;
    this.#endsAt = this.isLate ? this.beganMs : this.#endOf(state);
  }

  get client(): Client {
    return this.#options.client;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Stops the work on the state, without a request. */
  end(reason: Error): void {
    this.#controller.abort(reason);
  }

  /**
   * Goes on with a new lock, after the old one has run out because this program was blocked or cut off. Returns false if
   * somebody else has stored anything meanwhile, or the process has new results.
   */
  adopt(state: StateOut): boolean {
    const { CreatedAt, Data, Lock = "", Results, Attempt = 1 } = state;
    // Only a lock that runs out costs an attempt. A state that was given back or put back needs a new run.
    if (this.#phase === "released" || Attempt <= this.attempt) return false;
    const isSame = CreatedAt === this.#createdAt && JSON.stringify(Data) === JSON.stringify(this.#data);
    if (!isSame || this.signal.aborted || Results.some(({ Select }) => !this.#delivered.has(Select))) return false;
    this.#lock = Lock;
    this.#endsAt = this.#endOf(state);
    return true;
  }

  async checkpoint(patch: Patch): Promise<void> {
    const stored = await this.#patch(patch, true);
    this.#data = patch.Data;
    this.#endsAt = this.#endOf(stored);
    this.#news.onCheckpoint(stored.Version);
  }

  async secure(): Promise<void> {
    const { client, clock, leaseMs } = this.#options;
    const now = clock.now();
    if (this.#endsAt - now >= leaseMs * freshPart) return;
    await this.#locked((lock) => client.extendLock(this.id, { lock, for: leaseMs }, { signal: this.signal }));
    this.#endsAt = now + leaseMs;
  }

  async putBack(patch: Patch): Promise<StateOut | undefined> {
    this.#phase = "putBack";
    const requestId = crypto.randomUUID();
    try {
      const answer = await this.#options.linger(this, (wait) => this.#patch(patch, false, { ...wait, requestId }));
      return isHandedOut(answer) ? answer : undefined;
    } catch (error) {
      this.#phase = "held";
      throw error;
    }
  }

  async rescue(patch: Patch | undefined): Promise<void> {
    const body = { ...patch, Lock: this.#lock, Hold: true };
    const stored = patch && (await this.client.patchState(this.id, body, { timeoutMs: 2000 }).catch(() => undefined));
    this.#mustExpire = stored === undefined;
  }

  /** Gives the state back unchanged. */
  async release({ delayMs, timeoutMs }: { readonly delayMs: number; readonly timeoutMs: number }): Promise<void> {
    this.#phase = "released";
    if (this.#mustExpire) return;
    const options = { timeoutMs, ...(delayMs > 0 && { delay: delayMs }) };
    await this.#options.client.unlockState(this.id, this.#lock, options);
  }

  news(signal: AbortSignal, oldest: () => number | undefined): Promise<readonly ResultOut[]> {
    return this.#news.next(signal, oldest);
  }

  delivered(results: readonly ResultOut[]): void {
    for (const { Select } of results) this.#delivered.add(Select);
  }

  /** To be called often. Extends the lock when two thirds of its time are left, and stops the work when it is lost. */
  async keepAlive(): Promise<void> {
    const { clock, leaseMs } = this.#options;
    if (this.#endsAt - clock.now() <= (leaseMs * 2) / 3) await this.#extend();
  }

  /** Sends the first report at once, then the last one of each second. */
  report(details: Json): void {
    this.#details = details;
    if (this.#isUnsent) return;
    this.#isUnsent = true;
    this.#sendReport();
  }

  #sendReport(): void {
    const { clock } = this.#options;
    const pauseMs = this.#reportedAt + reportEveryMs - clock.now();
    const send = () => void (this.#phase === "held" && this.#extend());
    if (pauseMs <= 0) send();
    else sleep(clock, pauseMs, this.signal).then(send, () => undefined);
  }

  async #extend(): Promise<void> {
    const { client, clock, leaseMs } = this.#options;
    if (this.#isRenewing || this.signal.aborted) return;
    this.#isRenewing = true;
    this.#isUnsent = false;
    const now = clock.now();
    this.#reportedAt = now;
    try {
      await this.#locked((lock) => {
        const lease = { lock, for: leaseMs, details: this.#details };
        const options = { signal: this.signal, timeoutMs: leaseMs / 3 };
        return client.extendLock(this.id, lease, options).then(
          () => void (this.#endsAt = now + leaseMs),
          (error: unknown) => {
            if (this.#phase === "held") throw error;
          },
        );
      });
    } catch (error) {
      const isOver = () => clock.now() >= this.#endsAt;
      if (isSlctError(error, "lock_error", "not_found")) this.end(error);
      // The lock must not depend on what a step says of itself.
      else if (isLasting(error)) this.#details = undefined;
      else if (isOver() && !(await this.#recover()) && isOver()) this.end(error as Error);
    } finally {
      this.#isRenewing = false;
      if (this.#isUnsent) this.#sendReport();
    }
  }

  /** The service says how long a lock lasts. Its clock may differ from this one. */
  #endOf({ LockUntil, UpdatedAt }: Pick<StateOut, "LockUntil" | "UpdatedAt">): number {
    const { clock, leaseMs } = this.#options;
    return clock.now() + (LockUntil === undefined ? leaseMs : LockUntil - UpdatedAt);
  }

  #patch(patch: Patch, hold: boolean, { waitMs, signal: own, requestId }: Partial<Wait & { requestId: string }> = {}) {
    const signal = own ? eitherOf(this.signal, own) : this.signal;
    const { client, reports, leaseMs: lease, worker } = this.#options;
    const options = { lease, worker, signal, ...(requestId && { requestId }) };
    return this.#locked(async (Lock) => {
      const body = Object.assign({}, patch, hold ? { Lock, Hold: true } : { Lock });
      const send = (more?: PutOptions) => client.patchState(this.id, body, Object.assign({}, options, more));
      return (waitMs && (await unlessRefused(reports, (onRetry) => send({ wait: waitMs, onRetry })))) || send();
    });
  }

  /** Sends a request with the lock. If that has run out, takes the state again. */
  async #locked<T>(send: (lock: string) => Promise<T>): Promise<T> {
    for (let tries = 0; ; tries++) {
      const lock = this.#lock;
      try {
        return await send(lock);
      } catch (error) {
        if (!isSlctError(error, "lock_error") || tries === recoveriesMax) throw error;
        if (this.#lock === lock && !(await this.#recover())) throw error;
      }
    }
  }

  #recover(): Promise<boolean> {
    return (this.#recovery ??= this.#takeAgain().finally(() => (this.#recovery = undefined)));
  }

  /** The answer of this worker's own poll may already have the state, and is read while this asks. */
  async #takeAgain(): Promise<boolean> {
    const { client, leaseMs, worker } = this.#options;
    const lock = this.#lock;
    for (let tries = 0; tries < recoveriesMax && this.#lock === lock; tries++) {
      try {
        const state = await client.takeLock(this.id, {
          for: leaseMs,
          worker,
          signal: this.signal,
          timeoutMs: leaseMs / 3,
        });
        if (this.adopt(state)) return true;
        await client.unlockState(this.id, state.Lock ?? "");
        return false;
      } catch (error) {
        if (!isSlctError(error, "lock_error")) return false;
      }
    }
    return this.#lock !== lock;
  }
}
