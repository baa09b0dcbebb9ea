/**
 * A worker: polls for its processes, runs them, and puts them back.
 *
 * A put-back waits a short time for the next result, so that a process that goes on soon needs no new poll. This file
 * decides when and how many processes run; activation.ts runs one.
 */
import type { StateOut } from "../../protocol/answers.js";
import type { Client } from "../client.js";
import { isSlctError, type SlctError } from "../values/errors.js";
import { sleep, systemClock } from "../client/clock.js";
import type { CallOptions } from "../client/request.js";
import type { PollOptions } from "../client/states.js";
import { prefixOf } from "../../protocol/names.js";
import { activate } from "./activation.js";
import { clientOf, uniqueName } from "./connection.js";
import { Contact } from "./contact.js";
import { giveBack, Returns } from "./give-back.js";
import { Lease, type PutBack } from "./lease.js";
import { subjectOf } from "./logger.js";
import { limitsOf, type Limits, type WorkerOptions } from "./options.js";
import { startPulse, type Pulse } from "./pulse.js";
import { Runtime } from "./runtime.js";
import { Slots } from "./slots.js";
import { giveBackStrays } from "./strays.js";
import { mustWait } from "./trial.js";
import { unlessRefused } from "./waits.js";

/** A running worker. Made by {@link worker}. */
export interface Worker {
  /** Number of processes that run now, without those whose put-back waits for the next result. */
  readonly running: number;
  /** Takes no new work, and waits until running processes are put back or given back. */
  stop(): Promise<void>;
  /** Resolves when the worker has stopped. */
  readonly stopped: Promise<void>;
}

const pollWaitMs = 30_000;
const pollMax = 100;
/** How long a worker that stops still takes what arrives. */
const drainMs = 200;
/** Pause after a poll that has failed, or that was not allowed to wait and found nothing. */
const pollPauseMs = 1000;
/** Patience with a request about strays: between two polls, and at the stop. */
const straysMs = 5000;
const lastStrays = { timeoutMs: 2000, retry: false } as const;

/**
 * Starts a worker, which polls for its processes and runs them until it is stopped.
 * @throws TypeError without endpoints or a client
 * @throws SlctError `bad_request` if a process is given twice in the same version
 * @throws Error if an activity is given twice
 */
export function worker(options: WorkerOptions): Worker {
  return new PollingWorker(options);
}

class PollingWorker implements Worker {
  readonly stopped: Promise<void>;
  readonly #options: Limits;
  readonly #client: Client;
  readonly #runtime: Runtime;
  readonly #returns: Returns;
  readonly #contact: Contact;
  readonly #slots: Slots;
  readonly #name: string | undefined;
  readonly #pulse: Pulse | undefined;
  /** All that this worker holds or waits for. */
  readonly #leases = new Set<Lease>();
  readonly #tasks = new Set<Promise<void>>();
  readonly #stop = new AbortController();
  /** Requests that wait for work, which a stop ends. Each has its own, because Node warns of many listeners. */
  readonly #waits = new Set<AbortController>();
  /** Those whose put-backs wait for the next result. */
  readonly #lingering = new Set<Lease>();
  #cancelBeat: (() => void) | undefined;
  #onStopped: () => void = () => undefined;

  constructor(options: WorkerOptions) {
    const client = clientOf(options);
    this.#options = limitsOf(options);
    if (client === undefined) throw new TypeError("a worker needs endpoints or a client");
    this.#client = client;
    this.#runtime = new Runtime({ onLate: (id, error) => void this.#returns.pause(subjectOf(id), error), ...options });
    const { reports, clock: time } = this.#runtime;
    this.#returns = new Returns({ client: this.#client, reports });
    reports.begin(this);
    this.#contact = new Contact({ client: this.#client, clock: time, reports, signal: this.#stop.signal });
    this.#slots = new Slots(this.#options.concurrency);
    this.stopped = new Promise((resolve) => (this.#onStopped = resolve));
    const name = uniqueName(options);
    const hasPulse = options.lease === undefined && time === systemClock;
    this.#pulse = hasPulse ? startPulse(client, name, (message) => this.#runtime.warn(message)) : undefined;
    this.#name = this.#pulse ? name : options.name;
    // The first request leaves when the caller has the worker, and when the service would notice a crash.
    void Promise.resolve(this.#pulse?.begun).then(() => {
      for (const name of this.#runtime.registry.names) void this.#poll(name);
    });
    for (const signal of options.stopOn ?? []) onSignal(signal, () => void this.stop());
  }

  get running(): number {
    return this.#leases.size - this.#lingering.size;
  }

  get #held(): readonly Lease[] {
    return [...this.#leases].filter((lease) => !this.#lingering.has(lease));
  }

  get slots(): number {
    return this.#options.concurrency;
  }

  async stop(): Promise<void> {
    if (this.#stop.signal.aborted) return this.stopped;
    this.#stop.abort();
    const reason = new Error("the worker stops");
    const { clock } = this.#runtime;
    const { graceMs } = this.#options;
    const endAll = () => {
      for (const lease of this.#leases) lease.end(reason);
    };
    const cancel = graceMs === Infinity ? undefined : clock.after(graceMs, endAll);
    // Work may be on its way here. If nobody reads it, it waits for the end of its lease.
    if (clock === systemClock) await sleep(clock, Math.min(drainMs, graceMs));
    for (const wait of this.#waits) wait.abort(reason);
    await Promise.all([...this.#runtime.registry.names].map((name) => this.#giveBackStrays(name, lastStrays)));
    while (this.#tasks.size > 0) await Promise.all(this.#tasks);
    cancel?.();
    this.#cancelBeat?.();
    this.#pulse?.stop();
    this.#runtime.reports.end(this);
    this.#onStopped();
  }

  /**
   * Polls for one state at a time. When there are more, for up to as many as there are free slots.
   *
   * A poll that waits holds no slots, so the worker waits for all names at once. What comes when the slots are taken is
   * given back. Then this name queues for a slot, and asks without a wait: names that have work take turns.
   */
  async #poll(name: string): Promise<void> {
    const { leaseMs, firstLeaseMs } = this.#options;
    for (let found = 0, wanted = 1; !this.#stop.signal.aborted;) {
      const isBusy = found > 0 && (wanted > 2 || this.#slots.free === 0);
      if (isBusy) await this.#slots.acquire();
      let slots = isBusy ? 1 + this.#slots.take(Math.min(wanted, pollMax) - 1) : 0;
      const max = slots || Math.min(wanted, this.#slots.free || 1);
      const rest = isBusy ? { wait: 0, lease: leaseMs } : { wait: pollWaitMs, lease: firstLeaseMs };
      let isAnswerLost = false;
      const states = await this.#ask(name, { max, ...rest, onUnknown: () => (isAnswerLost = true) });
      found = states.length;
      wanted = found === max ? wanted * 2 : 1;
      slots += this.#slots.take(found - slots);
      this.#slots.release(slots - found);
      states.forEach((state, n) => this.#begin(state, n < slots));
      // Other polls have short leases.
      if (isAnswerLost && isBusy && !this.#stop.signal.aborted)
        await this.#untilStop((signal) => this.#giveBackStrays(name, { timeoutMs: straysMs, signal }));
    }
  }

  /** Only a worker with a pulse has a name of its own. */
  async #giveBackStrays(name: string, call: CallOptions & { readonly timeoutMs: number }): Promise<void> {
    const worker = this.#pulse && this.#name;
    const isKnown = (id: string) => [...this.#leases].some((lease) => lease.id === id);
    if (worker) await giveBackStrays(this.#client, { ...call, worker, prefix: prefixOf(name), isKnown });
  }

  #ask(
    name: string,
    options: Required<Pick<PollOptions, "max" | "wait" | "lease" | "onUnknown">>,
  ): Promise<readonly StateOut[]> {
    const { reports, clock } = this.#runtime;
    return this.#untilStop(async (signal) => {
      if (this.#stop.signal.aborted) return [];
      try {
        const poll = (wait: typeof options.wait, giveUp?: (error: SlctError) => void) => {
          const onRetry = (error: SlctError) => {
            giveUp?.(error);
            void this.#contact.ask();
          };
          return this.#client.poll({ ...options, prefix: prefixOf(name), worker: this.#name, wait, signal, onRetry });
        };
        const wait = this.#contact.isTroubled ? 0 : options.wait;
        const first = await (wait === 0 ? poll(0) : unlessRefused(reports, (giveUp) => poll(wait, giveUp)));
        const states = first ?? (await poll(0));
        this.#contact.answered();
        reports.polled(states.length === 0 ? "none" : "work");
        if (first === undefined && states.length === 0) await sleep(clock, pollPauseMs, signal);
        return states;
      } catch (error) {
        signal.throwIfAborted();
        this.#contact.refused(error);
        reports.polled("failed");
        await sleep(clock, pollPauseMs, signal);
        return [];
      }
    }).catch(() => []);
  }

  /** Runs a request that the end of the worker ends early. */
  async #untilStop<T>(request: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const wait = new AbortController();
    this.#waits.add(wait);
    try {
      return await request(wait.signal);
    } finally {
      this.#waits.delete(wait);
    }
  }

  #begin(state: StateOut, hasSlot: boolean): void {
    const leave = () => hasSlot && this.#slots.release();
    // This program was blocked for longer than the lease, and has got its own process again.
    if ([...this.#leases].some((lease) => lease.id === state.ID && lease.adopt(state))) return void leave();
    const task = this.#take(state, hasSlot).finally(() => {
      leave();
      this.#tasks.delete(task);
    });
    this.#tasks.add(task);
  }

  #take(state: StateOut, hasSlot: boolean): Promise<void> {
    const lease = this.#leaseOf(state);
    if (!hasSlot) return giveBack(lease);
    return mustWait(lease, this.#held, this.#options.concurrency) ? this.#returns.untilTried(lease) : this.#run(state);
  }

  #leaseOf(state: StateOut): Lease {
    const { leaseMs, newsAfterMs } = this.#options;
    const { clock, reports } = this.#runtime;
    return new Lease(state, {
      ...{ client: this.#client, worker: this.#name, clock, reports, leaseMs, newsAfterMs },
      linger: (lease, putBack) => this.#linger(lease, putBack),
    });
  }

  /** Runs a process as long as each put-back returns it with a new result. Never rejects. */
  async #run(state: StateOut): Promise<void> {
    for (let next: StateOut | undefined = state; next;) {
      const lease: Lease = this.#leaseOf(next);
      this.#leases.add(lease);
      this.#cancelBeat ??= this.#beat();
      try {
        // While the worker stops, a process that is returned by its put-back goes to another worker.
        const isOver: boolean = this.#stop.signal.aborted && next !== state;
        // The last lock may have ended because the code itself blocks its program for longer.
        if (!isOver && (lease.attempt > 1 || lease.isLate)) await lease.secure();
        next = isOver ? void (await giveBack(lease)) : await activate(next, lease, this.#runtime);
      } catch (error) {
        next = undefined;
        // After the end of its wait, the state may have been put back and be with another worker already.
        const isElsewhere = this.#stop.signal.aborted && isSlctError(error, "lock_error");
        if (!isElsewhere) await this.#returns.after(lease, error);
      } finally {
        this.#leases.delete(lease);
      }
    }
  }

  /** Puts a process back and waits for its next result. Its slot is free during the wait. */
  async #linger<T>(lease: Lease, putBack: PutBack<T>): Promise<T> {
    const { lingerMs, concurrency } = this.#options;
    if (lingerMs === 0 || this.#stop.signal.aborted || this.#lingering.size >= concurrency) return putBack();
    this.#lingering.add(lease);
    this.#slots.release();
    try {
      return await this.#untilStop((signal) =>
        putBack({ waitMs: lingerMs, signal }).catch((error: unknown) => {
          if (!signal.aborted || lease.signal.aborted) throw error;
          // The repetition gets what the first request was handed, or ends its wait. Virtual time may stand still.
          return putBack({ waitMs: this.#runtime.clock === systemClock ? 1 : 0 });
        }),
      );
    } finally {
      await this.#slots.acquire(true);
      this.#lingering.delete(lease);
      this.#cancelBeat ??= this.#beat();
    }
  }

  /** Extends the locks as long as there are any. */
  #beat(): () => void {
    const { leaseMs, firstLeaseMs } = this.#options;
    return this.#runtime.clock.after(Math.max(Math.min(leaseMs / 6, firstLeaseMs / 3), 1), () => {
      for (const lease of this.#held) void lease.keepAlive();
      this.#cancelBeat = this.running > 0 ? this.#beat() : undefined;
    });
  }
}

function onSignal(signal: string, run: () => void): void {
  const { process } = globalThis as { process?: { once?: (signal: string, run: () => void) => void } };
  process?.once?.(signal, run);
}
