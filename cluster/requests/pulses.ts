/**
 * Ends the leases of a worker that has stopped sending pulses (docs/decisions/036-pulses.md).
 *
 * The node that got the last pulse watches the worker. It tells the others, which stop watching when they are told a second time.
 * Nothing is stored: if a node forgets a worker, its leases last for their whole time.
 */
import { SlctError } from "../../protocol/errors.js";
import { has } from "../../protocol/features.js";
import type { Command } from "../../select/command.js";
import { versionIn } from "../../select/version.js";
import type { Time } from "../environment.js";
import { search, type Readable } from "./search.js";

export interface PulsesOptions {
  readonly store: Readable;
  readonly time: Pick<Time, "nowMs">;
  /** Tells the other members that this node has heard these workers. */
  readonly tell: (workers: readonly string[]) => void;
  /** A linearizable read. */
  readonly fresh: () => Promise<void>;
  readonly submit: (command: Command) => Promise<unknown>;
  readonly onError: (message: string, error: unknown) => void;
}

interface Watch {
  /** Its token may write states that begin with one of these. */
  readonly prefixes: readonly string[];
  /** Rounds since its last pulse. Unlike a clock, they stand still while this node is stalled. */
  rounds: number;
  /** Another node has got one pulse since. That node may have read it late, and have given up its own watch for this one. */
  readonly isShared?: true;
  /** The connection of its last pulse was closed. */
  hasHungUp?: true;
}

const roundMs = 250;
const silentRounds = 3500 / roundMs;
/** One that is alive may have lost its connection to a proxy. Its next pulse can be late by almost a second. */
const hungUpRounds = 2000 / roundMs;
/** If a read takes longer, this node may be cut off, and the worker may send its pulses to another one. */
const freshMsMax = 1000;
/** Workers that one node watches. */
export const watchedMax = 10_000;
/** Leases that are ended at the same time. */
const endedMax = 100;

export class Pulses {
  readonly #options: PulsesOptions;
  readonly #watches = new Map<string, Watch>();
  readonly #untold = new Set<string>();
  #roundAtMs = 0;
  #isEnding = false;
  #isClosed = false;

  constructor(options: PulsesOptions) {
    this.#options = options;
  }

  /** @throws SlctError `overloaded` */
  hear(worker: string, prefixes: readonly string[]): void {
    // Without the feature, leases have no names of workers, and other members may not know the frame.
    if (!has(versionIn(this.#options.store), "pulses")) return;
    if (this.#watches.size >= watchedMax && !this.#watches.has(worker))
      throw new SlctError("overloaded", `this node watches ${watchedMax} workers already`);
    this.#untold.add(worker);
    if (!this.#isClosed) this.#watches.set(worker, { prefixes, rounds: 0 });
  }

  onHangUp(worker: string): void {
    const watch = this.#watches.get(worker);
    if (watch && !watch.isShared) watch.hasHungUp = true;
  }

  onHeardElsewhere(workers: readonly string[]): void {
    for (const worker of workers) {
      const watch = this.#watches.get(worker);
      if (watch?.isShared) this.#watches.delete(worker);
      else if (watch) this.#watches.set(worker, { prefixes: watch.prefixes, rounds: 0, isShared: true });
    }
  }

  /** Called with every tick. */
  sweep(): void {
    const { time, tell, onError } = this.#options;
    const nowMs = time.nowMs();
    if (nowMs < this.#roundAtMs) return;
    this.#roundAtMs = nowMs - (nowMs % roundMs) + roundMs;
    if (this.#untold.size > 0) tell([...this.#untold]);
    this.#untold.clear();
    const silent = new Set<Watch>();
    for (const watch of this.#watches.values())
      if (++watch.rounds >= (watch.hasHungUp ? hungUpRounds : silentRounds)) silent.add(watch);
    if (silent.size === 0 || this.#isEnding) return;
    this.#isEnding = true;
    void this.#endLeases(silent)
      .catch((error: unknown) => {
        for (const watch of this.#watches.values()) watch.rounds = 0;
        if (!this.#isClosed) onError("the leases of silent workers were not ended yet", error);
      })
      .finally(() => (this.#isEnding = false));
  }

  /** Workers cannot reach a node that stops, so their silence means nothing. */
  close(): void {
    this.#isClosed = true;
    this.#watches.clear();
  }

  async #endLeases(silent: ReadonlySet<Watch>): Promise<void> {
    const { store, time, fresh, submit } = this.#options;
    const askedMs = time.nowMs();
    await fresh();
    if (time.nowMs() - askedMs > freshMsMax) throw new SlctError("timeout", "the leader answered late");
    // A frozen worker still has a poll, which may get the state again. So it is watched until it holds nothing.
    const idle = new Set(silent);
    let cursor: string | undefined;
    do {
      const ends: Command[] = [];
      const query = { prefix: "", status: "running", limit: endedMax, ...(cursor && { cursor }) } as const;
      cursor = await search(store, query, ({ id, lock }) => {
        const watch = this.#watches.get(lock?.worker ?? "");
        if (!lock || !watch || !silent.has(watch) || !watch.prefixes.some((one) => id.startsWith(one))) return false;
        idle.delete(watch);
        return ends.push({ kind: "lock", id, lock: lock.token, forMs: 0 }) >= endedMax;
      });
      await Promise.all(ends.map((command) => submit(command)));
    } while (cursor !== undefined);
    for (const [worker, watch] of this.#watches) if (idle.has(watch)) this.#watches.delete(worker);
  }
}
