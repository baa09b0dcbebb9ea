/**
 * Delivers states to their receivers: makes one call for each delivery, and proposes its result as a command.
 *
 * The command has the lock of the delivery, so the engine refuses it if it comes too late. If no result can be
 * proposed, the lease ends, and the state is delivered again.
 */
import { setMaxListeners } from "node:events";
import { SlctError } from "../../protocol/errors.ts";
import { InvariantError } from "../../protocol/frozen/invariant.ts";
import type { Command } from "../../select/command.ts";
import type { StateDelivery, Outcome } from "../../select/outcome.ts";
import type { State } from "../../select/types.ts";
import type { CallbackConfig } from "../config.ts";
import { failpoint } from "../failpoint.ts";
import type { Committed } from "../node.ts";
import { Caller, type CallResult } from "./call.ts";
import { createResolve, type Resolve } from "./dns.ts";
import { sanitise } from "./failure.ts";
import { parseAllow } from "./guard.ts";
import type { ReceiverSlot, SlotEnd, Receivers } from "./receivers.ts";
import { parseSecret, webhookHeaders, webhookId, type WebhookSecret } from "./webhook.ts";

/**
 * How a delivery ended, as the metrics label it. `lost`: its lease ended first, or the cluster did not take the result.
 */
export type CallbackEnd = "put" | "accepted" | "gone" | "failed" | "lost" | "givenBack";

export interface DeliveryOptions {
  readonly config: CallbackConfig;
  /** The ID of this node, which each call has in its header `slct-node`. */
  readonly nodeId: string;
  /** @throws SlctError `no_leader`, `overloaded`, `timeout` */
  readonly propose: (command: Command) => Promise<Committed>;
  /** Renders a delivery as the JSON of the API. @throws SlctError if the receiver may not get it */
  readonly render: (delivery: StateDelivery) => Buffer;
  /** Turns the response to a callback into a command. @throws SlctError if it is not a valid state */
  readonly parse: (sent: State, body: Buffer) => Command | Promise<Command>;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** The clock of leases, unix ms. */
  readonly now: () => number;
  readonly onEnd: (end: CallbackEnd) => void;
  /** Whether the entry that commits the state may deliver it to this node again. */
  readonly reserve?: (state: State) => boolean;
  /** Ends that reservation, in case the entry has not delivered the state. */
  readonly release?: (id: string) => void;
  readonly resolve?: Resolve;
}

/** A state that was delivered to this node. */
export interface Job {
  readonly delivery: StateDelivery;
  readonly id: string;
  readonly lock: string;
  readonly uri: string;
  readonly leaseEndsMs: number;
}

const retryMs = { first: 50, max: 1000 };
/**
 * When the node stops, calls have this long to end. Then they are aborted, and have as long again to release their
 * states.
 */
const closeMs = 700;
/** A state whose receiver cannot be reached waits no longer than this, so that it continues soon after a repair. */
const unreachableMsMax = 60_000;
/** With this share of its lease left, a state is called in any case, even if the lease is shorter than the timeout. */
const freshShare = 0.9;

export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #receivers: Receivers;
  readonly #secrets: readonly WebhookSecret[];
  readonly #caller: Caller;
  readonly #running = new Set<Promise<void>>();
  readonly #stop = new AbortController();
  #closing = false;

  /** @throws Error if a secret or an allowed destination of the configuration is not valid */
  constructor(options: DeliveryOptions, receivers: Receivers) {
    const { config, now, resolve = createResolve() } = options;
    this.#options = options;
    this.#receivers = receivers;
    setMaxListeners(config.slots + 1, this.#stop.signal); // every call listens
    this.#secrets = config.secrets.map(parseSecret);
    this.#caller = new Caller({
      allow: parseAllow(config.allow),
      resolve,
      timeoutMs: config.timeoutMs,
      responseBytesMax: config.responseBytesMax,
      socketsPerHost: Math.max(1, config.slots),
      now,
    });
  }

  /** Undefined if the lease is over. */
  jobOf(delivery: StateDelivery): Job | undefined {
    const { id, lock, callback } = delivery.state;
    if (lock !== undefined && callback !== undefined && lock.untilMs > this.#options.now())
      return { delivery, id, lock: lock.token, uri: callback.uri, leaseEndsMs: lock.untilMs };
    this.#options.onEnd("lost");
    return undefined;
  }

  /** Resolves when the result is in the log. The slot is free as soon as the call has ended. */
  call(job: Job, slot: ReceiverSlot): Promise<void> {
    return this.#track(this.#callAndSettle(job, slot));
  }

  /** Whether enough of the lease is left for a call. */
  isFresh({ leaseEndsMs, delivery }: Job): boolean {
    const leftMs = leaseEndsMs - this.#options.now();
    return leftMs >= this.#options.config.timeoutMs || leftMs >= (delivery.state.lock?.leaseMs ?? 0) * freshShare;
  }

  /** Releases the lease without a call. */
  release(job: Job, delayMs: number): Promise<void> {
    const jittered = Math.round(delayMs * (1 + this.#options.random() / 2));
    return this.#track(this.#unlock(job, jittered));
  }

  /** Resolves when all calls have ended, after twice {@link closeMs} at the latest. */
  async close(): Promise<void> {
    this.#closing = true;
    await this.#idle(closeMs);
    this.#stop.abort();
    await this.#idle(closeMs);
    this.#caller.close();
  }

  #track(work: Promise<void>): Promise<void> {
    this.#running.add(work);
    return work.finally(() => this.#running.delete(work));
  }

  async #callAndSettle(job: Job, slot: ReceiverSlot): Promise<void> {
    const { now, onEnd } = this.#options;
    const result = await this.#send(job);
    this.#receivers.ended(slot, this.#endOf(result), now());
    onEnd(await this.#settle(job, result));
  }

  async #send(job: Job): Promise<CallResult> {
    const { render, now, nodeId } = this.#options;
    let body: Buffer;
    try {
      body = render(job.delivery);
    } catch (error) {
      if (!(error instanceof SlctError)) throw error;
      return { kind: "failed", error: `not called: ${error.code}: ${error.message}`, unreachable: false };
    }
    const id = webhookId(job.id, job.delivery.state.version);
    const signed = webhookHeaders({ id, atMs: now(), body, secrets: this.#secrets });
    const headers = { ...signed, "slct-node": encodeURIComponent(nodeId) };
    failpoint("callbacks.before-call");
    const result = await this.#caller.call({ uri: job.uri, headers, body, signal: this.#stop.signal });
    failpoint("callbacks.after-call");
    return result;
  }

  #endOf(result: CallResult): SlotEnd {
    if (result.kind !== "failed") return "reached";
    if (result.unreachable) return { error: result.error };
    return { pauseMs: Math.min(result.retryAfterMs ?? 0, this.#options.config.backoffMs.max) };
  }

  async #settle(job: Job, result: CallResult): Promise<CallbackEnd> {
    switch (result.kind) {
      case "state":
        return this.#commit(job, result.body);
      case "accepted":
        return "accepted";
      case "gone":
        await this.#propose(job, this.#failed(job, "answered 410", { delayMs: 0, pause: true }));
        return "gone";
      case "failed":
        if (this.#stop.signal.aborted) {
          await this.#propose(job, { kind: "unlock", id: job.id, lock: job.lock, delayMs: 0 });
          return "givenBack";
        }
        return this.#fail(job, result.error, this.#delayMs(job, result));
    }
  }

  async #commit(job: Job, body: Buffer): Promise<CallbackEnd> {
    let command: Command;
    try {
      command = await this.#options.parse(job.delivery.state, body);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      const why = error instanceof SlctError ? `${error.code}: ${error.message}` : "internal";
      return this.#fail(job, `the returned state is invalid: ${why}`);
    }
    const { state } = job.delivery;
    const again = { leaseMs: state.lock?.leaseMs ?? 0 };
    const repeated = command.kind === "put" && this.#options.reserve?.(state) ? { ...command, again } : undefined;
    const outcome = await this.#propose(job, repeated ?? command);
    if (repeated) this.#options.release?.(job.id);
    if (outcome === undefined) return "lost";
    if (outcome.ok) return "put";
    // The lease is over or the state was deleted, so no failure can be stored with it.
    if (outcome.code === "lock_error" || outcome.code === "not_found") return "lost";
    return this.#fail(job, `the returned state was refused: ${outcome.code}: ${outcome.message}`);
  }

  async #unlock(job: Job, delayMs: number): Promise<void> {
    await this.#propose(job, { kind: "unlock", id: job.id, lock: job.lock, delayMs });
    this.#options.onEnd("givenBack");
  }

  async #fail(job: Job, error: string, delayMs = this.#backoffMs(job)): Promise<CallbackEnd> {
    const outcome = await this.#propose(job, this.#failed(job, error, { delayMs, pause: false }));
    return outcome === undefined ? "lost" : "failed";
  }

  #failed(job: Job, error: string, then: { delayMs: number; pause: boolean }): Command {
    return { kind: "callbackFailed", id: job.id, lock: job.lock, error: sanitise(error), ...then };
  }

  #delayMs(job: Job, { unreachable, retryAfterMs = 0, isStale }: Extract<CallResult, { kind: "failed" }>): number {
    if (isStale === true && job.delivery.state.attempt === 1) return 0;
    const backoffMs = this.#backoffMs(job);
    if (unreachable) return Math.min(backoffMs, unreachableMsMax);
    return Math.max(backoffMs, Math.min(retryAfterMs, this.#options.config.backoffMs.max));
  }

  #backoffMs({ delivery }: Job): number {
    const { first, max, factor, jitter } = this.#options.config.backoffMs;
    const exact = Math.min(max, first * factor ** Math.min(Math.max(0, delivery.state.attempt - 1), 64));
    return Math.round(exact * (1 - jitter + 2 * jitter * this.#options.random()));
  }

  /**
   * Proposes the command, and tries again until the lease ends. That is safe, because these commands may be applied
   * twice.
   * @returns undefined if it gave up
   */
  async #propose(job: Job, command: Command): Promise<Outcome | undefined> {
    const { propose, now, random } = this.#options;
    for (let delayMs = retryMs.first; ; delayMs = Math.min(retryMs.max, delayMs * 2)) {
      try {
        const { outcome } = await propose(command);
        failpoint("callbacks.after-propose");
        return outcome;
      } catch (error) {
        if (!(error instanceof SlctError)) throw error;
        if (error.code === "too_large") return { ok: false, code: error.code, message: error.message };
        if (this.#closing || now() >= job.leaseEndsMs) return undefined;
        await pause(delayMs * (0.5 + random() / 2));
      }
    }
  }

  /** Waits until nothing runs, at most `boundMs`. */
  async #idle(boundMs: number): Promise<void> {
    if (this.#running.size === 0) return;
    let timer: NodeJS.Timeout | undefined;
    const bound = new Promise<void>((resolve) => (timer = setTimeout(resolve, boundMs)));
    await Promise.race([Promise.allSettled([...this.#running]), bound]);
    clearTimeout(timer);
  }
}

export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms).unref());
}
