/**
 * The callback dispatcher of a node: makes the calls for the states that were handed out to it.
 *
 * In cluster version 1 the log hands out any state. Those whose receiver has no room wait in a queue here, or are given
 * back. From version 2 on, claims.ts takes only states that can be called at once.
 */
import type { StateDelivery } from "../../select/outcome.js";
import { Delivery, pause, type DeliveryOptions, type Job } from "./delivery.js";
import { receiverOf, Receivers, type ReceiverSlot, type Receiver } from "./receivers.js";

export interface DispatcherOptions extends DeliveryOptions {
  /** These slots are free again. */
  readonly onFree: (slots: number) => void;
  /** A call has ended, so there may be room for another one. */
  readonly onRoom?: () => void;
  /** A host cannot be reached, or can be reached again (`error` absent). */
  readonly onHost?: (host: string, error?: string) => void;
}

/** With this share of its lease left a state is called in any case, even if the lease is shorter than the timeout. */
const freshShare = 0.9;
/** Length of the queue of states that wait for their host, per slot. */
const queuePerSlot = 4;
/** If the queue is full, a state is given back with this delay. */
const surplusMs = 5000;
/** Pause before the slot of such a state is free again, so that the node does not poll in a tight loop. */
const settleMs = 250;
/** The longest pause before a host that cannot be reached is tried again. */
const blockedMsMax = 30_000;

export class Dispatcher {
  readonly receivers: Receivers;
  readonly #options: DispatcherOptions;
  readonly #delivery: Delivery;
  readonly #queue: (Job & Receiver)[] = [];
  /** States that were taken and whose slots were not reported as free yet. */
  #held = 0;
  #inFlight = 0;
  #givingBack = 0;
  #closing = false;

  /** @throws Error if a secret or an allowed destination of the configuration is not valid */
  constructor(options: DispatcherOptions) {
    const { config, random, onHost } = options;
    this.#options = options;
    this.receivers = new Receivers({
      slots: config.slots,
      ...(config.urlSlots !== undefined && { urlSlots: config.urlSlots }),
      firstMs: config.backoffMs.first,
      maxMs: Math.min(config.backoffMs.max, blockedMsMax),
      factor: config.backoffMs.factor,
      random,
      ...(onHost && { onHost }),
    });
    this.#delivery = new Delivery(options, this.receivers);
  }

  /** Calls the receiver of a state that this node has claimed. */
  call(delivery: StateDelivery, place: ReceiverSlot): void {
    const job = this.#delivery.jobOf(delivery);
    const isFresh = job !== undefined && !this.#closing && this.#isFresh(job);
    if (!isFresh) this.receivers.ended(place, "unused", this.#options.now());
    if (job === undefined) return;
    const ended = isFresh ? this.#delivery.call(job, place) : this.#delivery.giveBack(job, 0);
    void ended.then(() => this.#options.onRoom?.());
  }

  /** Calls the URIs of these states. Gives back those that it cannot call in time. */
  take(deliveries: readonly StateDelivery[]): void {
    this.#held += deliveries.length;
    for (const delivery of deliveries) {
      const job = this.#delivery.jobOf(delivery);
      if (job === undefined) continue;
      if (this.#isFresh(job)) this.#place({ ...job, ...receiverOf(delivery.state) });
      else this.#giveBack(job, 0);
    }
    this.#release();
  }

  /** Resolves when all calls have ended, after 1.4 s at the latest. */
  close(): Promise<void> {
    this.#closing = true;
    for (const job of this.#queue.splice(0)) this.#giveBack(job, 0);
    return this.#delivery.close();
  }

  /** Whether enough of the lease is left for a call. */
  #isFresh({ leaseEndsMs, delivery }: Job): boolean {
    const leftMs = leaseEndsMs - this.#options.now();
    return leftMs >= this.#options.config.timeoutMs || leftMs >= (delivery.state.lock?.leaseMs ?? 0) * freshShare;
  }

  #place(job: Job & Receiver): void {
    const { config, now } = this.#options;
    const blockedMs = Math.max(this.receivers.blockedMs(job.host, now()), this.receivers.pausedMs(job, now()));
    if (this.#closing) this.#giveBack(job, 0);
    else if (blockedMs > 0) this.#giveBack(job, blockedMs);
    else if (this.receivers.hasRoom(job)) this.#run(job);
    else if (this.#queue.length < queuePerSlot * config.slots) this.#queue.push(job);
    else this.#giveBack(job, surplusMs);
  }

  #run(job: Job & Receiver): void {
    this.#inFlight++;
    void this.#delivery.call(job, this.receivers.started(job)).then(() => {
      this.#inFlight--;
      this.#pump();
    });
  }

  #giveBack(job: Job, delayMs: number): void {
    this.#givingBack++;
    const work = async () => {
      await this.#delivery.giveBack(job, delayMs);
      if (!this.#closing) await pause(settleMs);
      this.#givingBack--;
      this.#pump();
    };
    void work();
  }

  /** A call has ended: others that wait for its host, or for a slot, can start. */
  #pump(): void {
    const { config, now } = this.#options;
    const waiting = this.#queue.splice(0);
    for (const job of waiting) {
      if (job.leaseEndsMs - now() < config.timeoutMs) this.#giveBack(job, surplusMs);
      else this.#place(job);
    }
    this.#release();
    this.#options.onRoom?.();
  }

  /** Reports free slots. A state in the queue needs none: it waits for its host, and others can be called. */
  #release(): void {
    const free = this.#held - this.#inFlight - this.#givingBack;
    if (free <= 0) return;
    this.#held -= free;
    if (!this.#closing) this.#options.onFree(free);
  }
}
