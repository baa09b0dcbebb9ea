/**
 * The callback dispatcher of a node: makes the calls for the states that were delivered to it.
 */
import type { StateDelivery } from "../../select/outcome.ts";
import { Delivery, type DeliveryOptions } from "./delivery.ts";
import { Receivers, type ReceiverSlot } from "./receivers.ts";

export interface DispatcherOptions extends DeliveryOptions {
  /** A call has ended, so there may be room for another one. */
  readonly onRoom?: () => void;
  /** A host cannot be reached, or can be reached again (`error` absent). */
  readonly onHost?: (host: string, error?: string) => void;
}

/** The longest pause before a host that cannot be reached is tried again. */
const blockedMsMax = 30_000;

export class Dispatcher {
  readonly receivers: Receivers;
  readonly #options: DispatcherOptions;
  readonly #delivery: Delivery;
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
  call(delivery: StateDelivery, slot: ReceiverSlot): void {
    const job = this.#delivery.jobOf(delivery);
    const isFresh = job !== undefined && !this.#closing && this.#delivery.isFresh(job);
    if (!isFresh) this.receivers.ended(slot, "unused", this.#options.now());
    if (job === undefined) return;
    const ended = isFresh ? this.#delivery.call(job, slot) : this.#delivery.release(job, 0);
    void ended.then(() => this.#options.onRoom?.());
  }

  /** Resolves when all calls have ended, after 1.4 s at the latest. */
  close(): Promise<void> {
    this.#closing = true;
    return this.#delivery.close();
  }
}
