/**
 * Calls the states that a node gets by polling, which it does only in cluster version 1 (0.1.0).
 *
 * There the engine delivers any pending state, even if its receiver has no room. Such a state waits in a queue here, or
 * is released. From version 2 on, claims.ts takes only the states that can be called at once.
 */
import type { StateDelivery } from "../../../select/outcome.js";
import { pause, type Delivery, type DeliveryOptions, type Job } from "../delivery.js";
import { receiverOf, type Receiver, type Receivers } from "../receivers.js";

export interface PolledCallsOptions extends Pick<DeliveryOptions, "config" | "now"> {
  /** Reports slots that are free again, so that the node polls for more states. */
  readonly onFree: (slots: number) => void;
  /** A call has ended, so there may be room for another one. */
  readonly onRoom?: () => void;
}

/** For each slot, this many states may wait in the queue for their host. */
const queuePerSlot = 4;
/** If the queue is full, a state is released with this delay. */
const surplusMs = 5000;
/** The slot of a released state is free again only after this time, so that the node does not poll in a tight loop. */
const settleMs = 250;

export class PolledCalls {
  readonly #options: PolledCallsOptions;
  readonly #delivery: Delivery;
  readonly #receivers: Receivers;
  readonly #queue: (Job & Receiver)[] = [];
  /** The states that were taken and whose slots were not reported as free yet. */
  #held = 0;
  #inFlight = 0;
  #releasing = 0;
  #closing = false;

  constructor(options: PolledCallsOptions, delivery: Delivery, receivers: Receivers) {
    this.#options = options;
    this.#delivery = delivery;
    this.#receivers = receivers;
  }

  /** Calls the URIs of these states, and releases those that it cannot call in time. */
  take(deliveries: readonly StateDelivery[]): void {
    this.#held += deliveries.length;
    for (const delivery of deliveries) {
      const job = this.#delivery.jobOf(delivery);
      if (job === undefined) continue;
      if (this.#delivery.isFresh(job)) this.#assign({ ...job, ...receiverOf(delivery.state) });
      else this.#release(job, 0);
    }
    this.#reportFree();
  }

  /** Releases the states in the queue, and all that come later. */
  close(): void {
    this.#closing = true;
    for (const job of this.#queue.splice(0)) this.#release(job, 0);
  }

  /** Calls the receiver now, queues the job, or releases its state. */
  #assign(job: Job & Receiver): void {
    const { config, now } = this.#options;
    const blockedMs = Math.max(this.#receivers.blockedMs(job.host, now()), this.#receivers.pausedMs(job, now()));
    if (this.#closing) this.#release(job, 0);
    else if (blockedMs > 0) this.#release(job, blockedMs);
    else if (this.#receivers.hasRoom(job)) this.#run(job);
    else if (this.#queue.length < queuePerSlot * config.slots) this.#queue.push(job);
    else this.#release(job, surplusMs);
  }

  #run(job: Job & Receiver): void {
    this.#inFlight++;
    void this.#delivery.call(job, this.#receivers.started(job)).then(() => {
      this.#inFlight--;
      this.#pump();
    });
  }

  #release(job: Job, delayMs: number): void {
    this.#releasing++;
    const work = async () => {
      await this.#delivery.release(job, delayMs);
      if (!this.#closing) await pause(settleMs);
      this.#releasing--;
      this.#pump();
    };
    void work();
  }

  /** A call has ended: others that wait for its host, or for a slot, can start. */
  #pump(): void {
    const { config, now } = this.#options;
    const waiting = this.#queue.splice(0);
    for (const job of waiting) {
      if (job.leaseEndsMs - now() < config.timeoutMs) this.#release(job, surplusMs);
      else this.#assign(job);
    }
    this.#reportFree();
    this.#options.onRoom?.();
  }

  /** Reports free slots. A state in the queue needs none: it waits for its host, and others can be called. */
  #reportFree(): void {
    const free = this.#held - this.#inFlight - this.#releasing;
    if (free <= 0) return;
    this.#held -= free;
    if (!this.#closing) this.#options.onFree(free);
  }
}
