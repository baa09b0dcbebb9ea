/**
 * Requests as many callback jobs from the log as this node has free slots.
 *
 * The node proposes one poll at a time. Slots that become free in the meantime go into the next poll.
 */
import type { Command } from "../../select/command.js";
import type { StateDelivery } from "../../select/outcome.js";
import type { Demand, Ref } from "../../select/types.js";
import { pause, systemTime, type Time } from "../environment.js";
import type { Committed } from "../node.js";

export interface CallbackSlotsOptions {
  /** A poll for `caller` gets no states, but shows that this node makes callbacks. */
  readonly for: "callback" | "caller";
  readonly slots: number;
  readonly leaseMs: number;
  readonly newRef: () => Ref;
  readonly submit: (command: Command) => Promise<Committed>;
  /** Makes the calls, and reports free slots to {@link CallbackSlots.freed}. */
  readonly take: (deliveries: readonly StateDelivery[]) => void;
  readonly time?: Time;
}

interface Poll {
  readonly ref: Ref;
  /** Slots that have no state yet. */
  left: number;
  /** Index of the entry that parked the poll, once it is known. */
  parkedIndex: number | undefined;
}

const retryMs = 500;

export class CallbackSlots {
  readonly #options: CallbackSlotsOptions;
  /** Slots without a poll or a call. */
  #free: number;
  /** The polls, by the `seq` of their refs. */
  readonly #polls = new Map<number, Poll>();
  #polling = false;
  /** Index of the last entry that ended everything that this node had parked. */
  #forgottenIndex = 0;
  #stopped = false;

  constructor(options: CallbackSlotsOptions) {
    this.#options = options;
    this.#free = options.slots;
  }

  /** Polls with all free slots. */
  poll(): void {
    if (!this.#polling) void this.#pollWhileFree();
  }

  freed(slots: number): void {
    this.#free += slots;
    this.poll();
  }

  /** @returns false if these states do not belong to a poll of this node */
  onGranted(demand: Demand, ref: Ref, deliveries: readonly StateDelivery[]): boolean {
    const poll = this.#polls.get(ref.seq);
    if (poll === undefined || demand.kind !== "callback" || this.#stopped) return false;
    poll.left -= deliveries.length;
    if (poll.left === 0) this.#polls.delete(ref.seq);
    this.#options.take(deliveries);
    return true;
  }

  /** The entry at `index` ended everything that this node had parked: those slots are free again. */
  onForgotten(index: number): void {
    this.#forgottenIndex = index;
    for (const poll of this.#polls.values()) if (poll.parkedIndex !== undefined) this.#release(poll);
    this.poll();
  }

  /** Takes no more states. Withdraws its polls, so that other nodes get the states at once. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    const refs = [...this.#polls.values()].map(({ ref }) => ref);
    if (refs.length > 0) this.#withdraw(refs);
  }

  /** Without a leader this fails. Then the polls end as those of a node that crashed. */
  #withdraw(refs: readonly Ref[]): void {
    this.#options.submit({ kind: "withdraw", refs }).catch(() => undefined);
  }

  async #pollWhileFree(): Promise<void> {
    this.#polling = true;
    while (this.#free > 0 && !this.#stopped) await this.#pollOnce();
    this.#polling = false;
  }

  async #pollOnce(): Promise<void> {
    const poll: Poll = { ref: this.#options.newRef(), left: this.#free, parkedIndex: undefined };
    this.#free = 0;
    this.#polls.set(poll.ref.seq, poll);
    let command = this.#commandOf(poll);
    while (!this.#stopped) {
      try {
        const { index, outcome } = await this.#options.submit(command);
        // The poll may have been parked after the withdrawal of `stop`, so it is withdrawn again.
        if (this.#stopped) return this.#withdraw([poll.ref]);
        if (outcome.ok && command.kind === "demand") {
          poll.parkedIndex = index;
          // The entry that ended the poll may have been applied in the same batch, before this code could run.
          if (index <= this.#forgottenIndex) this.#release(poll);
          return;
        }
        // The poll was refused, because the cluster has no settings yet, or it was withdrawn.
        this.#release(poll);
        if (!outcome.ok) await this.#pause();
        return;
      } catch {
        // The poll may or may not be parked, so it is withdrawn before the next poll.
        command = { kind: "withdraw", refs: [poll.ref] };
        await this.#pause();
      }
    }
  }

  #release(poll: Poll): void {
    if (!this.#polls.delete(poll.ref.seq)) return;
    this.#free += poll.left;
  }

  #pause(): Promise<void> {
    return pause(this.#options.time ?? systemTime, retryMs);
  }

  #commandOf({ ref, left }: Poll): Command {
    const { leaseMs } = this.#options;
    return { kind: "demand", for: this.#options.for, prefix: "", max: left, leaseMs, park: true, ref };
  }
}
