/**
 * Chooses the states that this node calls, and claims them in the log.
 *
 * The node claims only the states that it can call at once. A state that waits for a slow or dead receiver stays
 * pending, and costs no entries in the log.
 */
import type { Command } from "../../select/command.ts";
import type { StateDelivery } from "../../select/outcome.ts";
import type { State, StateId } from "../../select/types.ts";
import { pause, type Cancel, type Time } from "../environment.ts";
import type { Committed } from "../node.ts";
import { Backlog } from "./backlog.ts";
import { receiverOf, type ReceiverSlot, type Receivers } from "./receivers.ts";

export interface ClaimsOptions {
  readonly self: string;
  readonly receivers: Receivers;
  readonly leaseMs: () => number;
  readonly submit: (command: Command) => Promise<Committed>;
  /** Makes the call, and frees the slot afterwards. */
  readonly call: (delivery: StateDelivery, slot: ReceiverSlot) => void;
  /** The clock of leases, unix ms. */
  readonly now: () => number;
  readonly time: Time;
}

/** The most claims under way. States that become pending in the meantime go into the next claim. */
const claimsMax = 4;
/** The most states in one entry. */
const claimMax = 256;
const holdMax = 256;
/** Pause after an entry that could not be proposed, and between two that tell states why they wait. */
const retryMs = 500;

export class Claims {
  readonly #options: ClaimsOptions;
  readonly #backlog: Backlog;
  /** The slots of the states whose claim is under way. */
  readonly #claimed = new Map<StateId, ReceiverSlot>();
  readonly #underWay = new Set<Promise<unknown>>();
  #isPumping = false;
  #isHolding = false;
  #isStopped = false;
  #cancelNext: Cancel = () => undefined;

  constructor(options: ClaimsOptions) {
    this.#options = options;
    this.#backlog = new Backlog(options.self);
  }

  /** Notes the record of a state after an entry. Undefined means that the state was deleted. */
  onState(id: StateId, state: State | undefined): void {
    this.#backlog.set(id, state);
  }

  onCallers(callers: readonly string[]): void {
    this.#backlog.share(callers);
  }

  /** The claim of `ids`, or their commit, was applied. That may happen after this node has given the claim up. */
  onClaimed(ids: readonly StateId[], deliveries: readonly StateDelivery[]): void {
    const { receivers, call, now } = this.#options;
    const taken = new Map(deliveries.map((delivery) => [delivery.state.id, delivery]));
    for (const id of ids) {
      const slot = this.#claimed.get(id);
      this.#claimed.delete(id);
      const delivery = taken.get(id);
      if (delivery !== undefined) call(delivery, slot ?? receivers.started(receiverOf(delivery.state)));
      else {
        if (slot !== undefined) receivers.ended(slot, "unused", now());
        this.#backlog.restore(id);
      }
    }
  }

  /**
   * Decides whether this node may take a state again in the entry that commits it, and reserves a slot if so. It may
   * not if other states wait for the same receiver. {@link onClaimed} ends the reservation.
   */
  reserve(state: State): boolean {
    const receiver = receiverOf(state);
    const { receivers, now } = this.#options;
    if (this.#isStopped || this.#backlog.isAwaited(receiver)) return false;
    if (receivers.pausedMs(receiver, now()) > 0 || !receivers.hasRoom(receiver)) return false;
    this.#keepSlot(state.id, receivers.started(receiver));
    return true;
  }

  /**
   * Schedules one claim for all changes of this turn of the event loop. Call it when states, receivers or callers have
   * changed.
   */
  pump(): void {
    if (this.#isPumping || this.#isStopped) return;
    this.#isPumping = true;
    this.#options.time.soon(() => {
      this.#isPumping = false;
      if (this.#isStopped) return;
      if (this.#underWay.size < claimsMax) void this.#claim();
      if (!this.#isHolding) void this.#hold();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelNext();
  }

  /** Resolves when no claim is under way. */
  settled(): Promise<unknown> {
    return Promise.allSettled([...this.#underWay]);
  }

  async #claim(): Promise<void> {
    const { receivers, leaseMs, submit, now, time } = this.#options;
    const { slots, nextMs } = this.#backlog.take(receivers, now(), claimMax);
    this.#cancelNext();
    if (nextMs !== undefined) this.#cancelNext = time.after(nextMs, () => this.pump());
    if (slots.size === 0) return;
    for (const [id, slot] of slots) this.#keepSlot(id, slot);
    const ids = [...slots.keys()];
    const claim = submit({ kind: "claim", ids, leaseMs: leaseMs() });
    this.#underWay.add(claim);
    try {
      await claim;
    } catch {
      // If the claim is applied later all the same, the states are called then.
      this.onClaimed(ids, []);
      await pause(time, retryMs);
    }
    this.#underWay.delete(claim);
    this.pump();
  }

  /**
   * A state can be chosen again while its claim is under way, as after a change of the callers. Its first slot must then end,
   * because a host that cannot be reached is tried only when it has no slot.
   */
  #keepSlot(id: StateId, slot: ReceiverSlot): void {
    const first = this.#claimed.get(id);
    if (first !== undefined) this.#options.receivers.ended(first, "unused", this.#options.now());
    this.#claimed.set(id, slot);
  }

  /** Tells states of hosts that cannot be reached why they wait: many in one entry, and each once. */
  async #hold(): Promise<void> {
    const { receivers, submit, time } = this.#options;
    const held = this.#backlog.silent(receivers, holdMax);
    if (held === undefined) return;
    this.#isHolding = true;
    await submit({ kind: "hold", ...held }).catch(() => undefined);
    if (held.ids.length < holdMax) await pause(time, retryMs);
    this.#isHolding = false;
    this.pump();
  }
}
