/**
 * Watches the deadlines of the log on the leader, and proposes the keys of those that are due. The engine checks each
 * again.
 *
 * There are two kinds. Somebody waits for the end of a timer, a lease or a delay. The removal of records that are no longer needed can wait:
 * after an outage there may be hundreds of thousands of them, and the others must not stand behind them.
 */
import type { Command } from "../../select/command.ts";
import { readHolds } from "../../select/leases/holds.ts";
import { latestMs } from "../../select/timers/expire.ts";
import { dueOf, keys } from "../../select/keys.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import type { Meta } from "../../select/types.ts";
import { systemTime, type Time } from "../environment.ts";
import type { Committed } from "../node.ts";
import { sparingDebts } from "../old-records.ts";
import type { Store } from "../storage.ts";
import type { DeadlinesOptions } from "./deadlines.ts";
import { expireMax, Expiry } from "./expiry.ts";

export interface TimersOptions {
  readonly store: Pick<Store, "range" | "get">;
  /** Proposes under the term in which the deadline was found, and no other. */
  readonly submit: (command: Command) => Promise<Committed>;
  /** The clock that stamps the entries, in ms. It never goes back, so what is due here is due in the log. */
  readonly clock: () => number;
  /** Reports how late the deadlines are that somebody waits for. */
  readonly observeLateness: (seconds: number) => void;
  readonly onError: (error: unknown) => void;
  readonly time?: Time;
}

/** Whether somebody waits for this kind of deadline. The other kinds remove records. */
const isUrgent = {
  time: true,
  notBefore: true,
  lease: true,
  delay: true,
  wake: true,
  pool: true,
  limit: true,
  spend: true,
  retain: false,
  request: false,
  owned: false,
  closed: false,
  values: false,
  journal: false,
} as const satisfies Record<Deadline["kind"], boolean>;

/** Deadlines proposed and not yet applied. Client requests wait behind them, so there are few. */
const flyingMax = 2 * expireMax;
/**
 * The pauses of {@link Timers.hasten}, which may have to look at all timers of the cluster: between pages, and after a
 * refusal.
 */
const hastenMs = { rest: 10, retry: 1000 };

export class Timers {
  readonly #options: TimersOptions & { readonly time: Time };
  readonly #urgent: Expiry;
  readonly #removals: Expiry;
  /** Removals that have keys among the timers: the rare kinds, and any that the store has there. */
  readonly #removalsAmongTimers: Expiry;
  /** Counts starts and stops. */
  #reign = 0;
  #isClosed = false;

  constructor({ time = systemTime, observeLateness, ...given }: TimersOptions) {
    const { clock, store } = given;
    const options = { ...given, submit: (command: Command) => given.submit(sparingDebts(store, command)) };
    this.#options = { ...options, observeLateness, time };
    this.#urgent = new Expiry({
      ...options,
      time,
      keyOf: keys.deadline,
      isWanted: ({ kind }) => isUrgent[kind],
      takesTurns: true,
      flyingMax: () => flyingMax,
      onPropose: (key) => observeLateness((clock() - dueOf(key)) / 1000),
    });
    const removals = {
      ...options,
      time,
      isWanted: ({ kind }: Deadline) => !isUrgent[kind],
      // Removals get what the timers leave, but always one entry, because records must not pile up under constant load.
      flyingMax: () => Math.max(flyingMax - this.#urgent.flying, expireMax),
    };
    // A restored cluster begins held, and must not delete the runs for which it was restored before anybody has read them.
    const isHeld = () => readHolds(store).some(({ scope }) => scope === "");
    this.#removals = new Expiry({
      ...removals,
      keyOf: keys.removal,
      flyingMax: () => (isHeld() ? 0 : removals.flyingMax()),
    });
    this.#removalsAmongTimers = new Expiry({ ...removals, keyOf: keys.deadline });
  }

  /** This node leads, and has applied all entries of earlier terms. */
  start(): void {
    if (this.#isClosed) return;
    this.stop();
    const reign = this.#reign;
    // The timers come first, and have the disk for themselves.
    void this.#urgent.start().then(() => {
      if (reign !== this.#reign) return;
      void this.#removals.start();
      void this.#removalsAmongTimers.start();
    });
  }

  stop(): void {
    this.#reign++;
    this.#urgent.stop();
    this.#removals.stop();
    this.#removalsAmongTimers.stop();
  }

  /** Stops for good. A node that is closing can still win an election, and must then not read its closed store. */
  close(): void {
    this.#isClosed = true;
    this.stop();
  }

  /**
   * Call this when the settings of this leader are in force. If the retention time became shorter, some removals are
   * too late. They are proposed at once, and the engine moves them. All other removals are due before the range that
   * this reads.
   */
  async hasten(): Promise<void> {
    await Promise.all([this.#hasten(keys.removal), this.#hasten(keys.deadline)]);
  }

  async #hasten(keyOf: DeadlinesOptions["keyOf"]): Promise<void> {
    const { store, submit, clock, time, onError } = this.#options;
    const reign = this.#reign;
    const meta = store.get(keys.meta) as Meta | undefined;
    if (meta === undefined) return;
    const isLate = (key: string, deadline: unknown) =>
      dueOf(key) > latestMs(deadline as Deadline, clock(), meta.settings);
    const lt = keyOf(Number.MAX_SAFE_INTEGER, 0);
    try {
      for (let gte = keyOf(clock() + meta.settings.retentionMs, 0); ;) {
        const page = await store.range({ gte, lt, limit: expireMax });
        if (reign !== this.#reign) return;
        const late = page.filter((one) => isLate(...one)).map(([key]) => key);
        const submitted = late.length === 0 ? undefined : submit({ kind: "expire", keys: late });
        const isAccepted = await Promise.resolve(submitted).then(
          () => true,
          () => false,
        );
        if (isAccepted && page.length < expireMax) return;
        if (isAccepted) gte = `${page.at(-1)?.[0]}\0`;
        await new Promise<void>((resolve) => time.after(isAccepted ? hastenMs.rest : hastenMs.retry, resolve));
      }
    } catch (error) {
      // The store may be closed while it is read.
      if (reign === this.#reign) onError(error);
    }
  }

  /** The store has the record of this deadline, unless it was disarmed by the same entry. */
  onArmed(key: string): void {
    const isRemoval = this.#removals.deadlines.covers(key);
    if (!isRemoval && !this.#urgent.deadlines.covers(key) && !this.#removalsAmongTimers.deadlines.covers(key)) return;
    const deadline = this.#options.store.get(key) as Deadline | undefined;
    if (deadline === undefined) return;
    if (isRemoval) this.#removals.onArmed(key, deadline);
    else (isUrgent[deadline.kind] ? this.#urgent : this.#removalsAmongTimers).onArmed(key, deadline);
  }
}
