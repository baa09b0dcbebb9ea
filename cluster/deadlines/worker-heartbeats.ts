/**
 * Ends the leases of a worker that has stopped sending heartbeats (docs/decisions/036-heartbeats.md).
 *
 * The node that got the last heartbeat watches the worker. It tells the others, which stop watching when they are told
 * a second time.
 * Nothing is stored: if a node forgets a worker, its leases last for their whole time.
 */
import { SlctError } from "../../protocol/errors.ts";
import { covers, senderOf, type WorkerHeartbeat } from "../../protocol/http/worker-heartbeat.ts";
import type { Command } from "../../select/command.ts";
import { BySender } from "../inspect/senders.ts";
import type { Time } from "../environment.ts";
import { search, type Readable } from "../reading/search.ts";

export interface WorkerHeartbeatsOptions {
  readonly store: Readable;
  readonly time: Pick<Time, "nowMs">;
  /** Tells the other members that this node has heard these workers. */
  readonly tell: (workerHeartbeats: readonly WorkerHeartbeat[]) => void;
  /** A linearizable read. */
  readonly fresh: () => Promise<void>;
  readonly submit: (command: Command) => Promise<unknown>;
  readonly onError: (message: string, error: unknown) => void;
}

interface Watch {
  readonly heartbeat: WorkerHeartbeat;
  /**
   * The heartbeats of the same name with other prefixes since this worker's last one, by sender. The leases that they
   * cover may be theirs.
   */
  readonly namesakes: Map<string, WorkerHeartbeat>;
  /** The rounds since the worker's last heartbeat. Unlike a clock, they stand still while this node is stalled. */
  rounds: number;
  /**
   * Another node has got one heartbeat since. That node may have read it late, and have given up its own watch for this
   * one.
   */
  readonly isShared?: true;
  /** The connection of the worker's last heartbeat was closed. */
  hasHungUp?: true;
}

const roundMs = 250;
const silentRounds = 3500 / roundMs;
/**
 * A worker that is alive may have lost its connection to a proxy. Its next heartbeat can be late by almost a second.
 */
const hungUpRounds = 2000 / roundMs;
/** If a read takes longer, this node may be cut off, and the worker may send its heartbeats to another one. */
const freshMsMax = 1000;
/** Workers that one node watches. */
export const watchedMax = 10_000;
/** Leases that are ended at the same time. */
const endedMax = 100;

export class WorkerHeartbeats {
  readonly #options: WorkerHeartbeatsOptions;
  readonly #watches = new BySender<Watch>();
  readonly #untold = new Map<string, WorkerHeartbeat>();
  #roundAtMs = 0;
  #isEnding = false;
  #isClosed = false;

  constructor(options: WorkerHeartbeatsOptions) {
    this.#options = options;
  }

  /** @throws SlctError `overloaded` */
  hear(workerHeartbeat: WorkerHeartbeat): void {
    if (this.#watches.size >= watchedMax && !this.#watches.get(workerHeartbeat))
      throw new SlctError("overloaded", `this node watches ${watchedMax} workers already`);
    this.#untold.set(senderOf(workerHeartbeat), workerHeartbeat);
    this.#noteAtNamesakes(workerHeartbeat);
    if (!this.#isClosed) this.#watches.set({ heartbeat: workerHeartbeat, namesakes: new Map(), rounds: 0 });
  }

  onHangUp(workerHeartbeat: WorkerHeartbeat): void {
    const watch = this.#watches.get(workerHeartbeat);
    if (watch && !watch.isShared) watch.hasHungUp = true;
  }

  onHeardElsewhere(workerHeartbeats: readonly WorkerHeartbeat[]): void {
    for (const workerHeartbeat of workerHeartbeats) {
      this.#noteAtNamesakes(workerHeartbeat);
      const watch = this.#watches.get(workerHeartbeat);
      if (watch?.isShared) this.#watches.delete(watch);
      else if (watch)
        this.#watches.set({ heartbeat: workerHeartbeat, namesakes: new Map(), rounds: 0, isShared: true });
    }
  }

  /** Called with every tick. */
  sweep(): void {
    const { time, tell, onError } = this.#options;
    const nowMs = time.nowMs();
    if (nowMs < this.#roundAtMs) return;
    this.#roundAtMs = nowMs - (nowMs % roundMs) + roundMs;
    if (this.#untold.size > 0) tell([...this.#untold.values()]);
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

  #noteAtNamesakes(workerHeartbeat: WorkerHeartbeat): void {
    const own = this.#watches.get(workerHeartbeat);
    for (const watch of this.#watches.named(workerHeartbeat.worker))
      if (watch !== own) watch.namesakes.set(senderOf(workerHeartbeat), workerHeartbeat);
  }

  async #endLeases(silent: ReadonlySet<Watch>): Promise<void> {
    const { store, time, fresh, submit } = this.#options;
    const askedMs = time.nowMs();
    await fresh();
    if (time.nowMs() - askedMs > freshMsMax) throw new SlctError("timeout", "the leader responded late");
    // A frozen worker still has a poll, which may get the state again. So it is watched until it holds nothing.
    const idle = new Set(silent);
    let cursor: string | undefined;
    do {
      const ends: Command[] = [];
      const query = { prefix: "", status: "running", limit: endedMax, ...(cursor && { cursor }) } as const;
      cursor = await search(store, query, ({ id, lock }) => {
        const watch = this.#watches.named(lock?.worker ?? "").find((one) => silent.has(one) && isSoleHolder(one, id));
        if (!lock || !watch) return false;
        idle.delete(watch);
        return ends.push({ kind: "lock", id, lock: lock.token, forMs: 0 }) >= endedMax;
      });
      await Promise.all(ends.map((command) => submit(command)));
    } while (cursor !== undefined);
    for (const watch of idle) this.#watches.delete(watch);
  }
}

/** Whether a lease of this state with the name of the watched worker can belong to no other worker that is alive. */
function isSoleHolder({ heartbeat: workerHeartbeat, namesakes }: Watch, id: string): boolean {
  return covers(workerHeartbeat, id) && ![...namesakes.values()].some((other) => covers(other, id));
}
