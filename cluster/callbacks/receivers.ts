/**
 * The receivers of this node's callbacks: how many calls run for each, and which hosts cannot be reached.
 *
 * A host may use as many slots as are still free, and a URL as many as its host has left. So a slow or silent receiver
 * always leaves slots for others, however many states wait for it.
 *
 * A URL that asks for a pause, with 429 or `Retry-After`, gets one for all its states, and then slowly more calls again.
 *
 * After several calls in a row that could not connect, a host is not called for a while. Then one call tries it. Only if
 * that one fails, the next pause is longer: calls that run at the same time fail for the same reason.
 */
import type { State } from "../../select/types.ts";

export interface ReceiversOptions {
  /** The most calls at the same time. */
  readonly slots: number;
  /** The most calls to one URL. Default: as many as leave room for others. */
  readonly urlSlots?: number;
  /** The first pause of a host; each further one is `factor` times as long. */
  readonly firstMs: number;
  /** The longest pause. */
  readonly maxMs: number;
  readonly factor: number;
  readonly random: () => number;
  /** A host cannot be reached, or can be reached again (`error` absent). */
  readonly onHost?: (host: string, error?: string) => void;
}

export interface Receiver {
  /** The host with its port. Empty if the URI is not valid. */
  readonly host: string;
  readonly uri: string;
}

export function receiverOf({ callback }: Pick<State, "callback">): Receiver {
  const uri = callback?.uri ?? "";
  return { host: URL.canParse(uri) ? new URL(uri).host : "", uri };
}

/** The slot of one call, with the number of pauses that its host had when the call started. */
export interface ReceiverSlot extends Receiver {
  readonly pauses: number;
}

/** `unused`: there was no call. An error: no connection could be made. `pauseMs`: the receiver asked to wait. */
export type SlotEnd = "reached" | "unused" | { readonly error: string } | { readonly pauseMs: number };

/** A URL that has asked to wait. After its pause it gets one call at a time, and one more with each response. */
interface Busy {
  untilMs: number;
  slots: number;
}

interface Host {
  inFlight: number;
  /** Calls that run, by URL. */
  readonly urls: Map<string, number>;
  /** Failed calls in a row, before the first pause. */
  failures: number;
  /** Pauses in a row. */
  pauses: number;
  blockedUntilMs: number;
  error: string;
}

/** The first pause comes after this many failures in a row. Before that, the backoff of each state is enough. */
const failuresMax = 5;
const hostsMax = 10_000;
const busyMax = 10_000;

export class Receivers {
  readonly #options: ReceiversOptions;
  readonly #hosts = new Map<string, Host>();
  /** The URLs that have asked to wait. The one that asked last is at the end. */
  readonly #busy = new Map<string, Busy>();
  #inFlight = 0;

  constructor(options: ReceiversOptions) {
    this.#options = options;
  }

  get hostsDown(): number {
    return [...this.#hosts.values()].filter(({ pauses }) => pauses > 0).length;
  }

  get isFull(): boolean {
    return this.#inFlight >= this.#options.slots;
  }

  /** How long the host must not be called; 0 if it may. */
  blockedMs(host: string, nowMs: number): number {
    return Math.max(0, (this.#hosts.get(host)?.blockedUntilMs ?? 0) - nowMs);
  }

  /** How long the URL has asked not to be called; 0 if it may. */
  pausedMs({ uri }: Receiver, nowMs: number): number {
    return Math.max(0, (this.#busy.get(uri)?.untilMs ?? 0) - nowMs);
  }

  /** Why the host is not called, or only to try it; undefined if it can be reached. */
  errorOf(host: string): string | undefined {
    const known = this.#hosts.get(host);
    return known === undefined || known.pauses === 0 ? undefined : known.error;
  }

  hostHasRoom(host: string): boolean {
    if (this.isFull) return false;
    const known = this.#hosts.get(host);
    if (known === undefined) return true;
    return known.inFlight < (known.pauses > 0 ? 1 : this.#options.slots - this.#inFlight);
  }

  hasRoom({ host, uri }: Receiver): boolean {
    if (!this.hostHasRoom(host)) return false;
    const known = this.#hosts.get(host);
    if (known === undefined || known.inFlight === 0) return true;
    const { slots, urlSlots = slots } = this.#options;
    const fairSlots = Math.ceil(slots / 2) - known.inFlight;
    return (known.urls.get(uri) ?? 0) < Math.min(fairSlots, urlSlots, this.#busy.get(uri)?.slots ?? slots);
  }

  started({ host, uri }: Receiver): ReceiverSlot {
    let known = this.#hosts.get(host);
    if (known === undefined) {
      known = { inFlight: 0, urls: new Map(), failures: 0, pauses: 0, blockedUntilMs: 0, error: "" };
      this.#hosts.set(host, known);
    }
    this.#inFlight++;
    known.inFlight++;
    known.urls.set(uri, (known.urls.get(uri) ?? 0) + 1);
    return { host, uri, pauses: known.pauses };
  }

  ended({ host, uri, pauses }: ReceiverSlot, end: SlotEnd, nowMs: number): void {
    const known = this.#hosts.get(host);
    if (known === undefined) return;
    this.#inFlight--;
    known.inFlight--;
    const others = (known.urls.get(uri) ?? 1) - 1;
    if (others > 0) known.urls.set(uri, others);
    else known.urls.delete(uri);
    if (typeof end === "object" && "error" in end) {
      if (pauses === known.pauses) this.#failed(host, known, { error: end.error, nowMs });
    } else if (end !== "unused") {
      this.#reached(host, known);
      this.#responded(uri, end === "reached" ? 0 : end.pauseMs, nowMs);
    }
    const isIdle = known.inFlight === 0 && known.failures === 0;
    if (isIdle || (known.inFlight === 0 && this.#hosts.size > hostsMax)) this.#hosts.delete(host);
  }

  /** @param pauseMs for which the URL must not be called; 0 if it did not ask for a pause */
  #responded(uri: string, pauseMs: number, nowMs: number): void {
    const busy = this.#busy.get(uri);
    if (pauseMs > 0) {
      this.#busy.delete(uri);
      this.#busy.set(uri, { untilMs: Math.max(busy?.untilMs ?? 0, nowMs + pauseMs), slots: 1 });
      const [oldest] = this.#busy.keys();
      if (this.#busy.size > busyMax && oldest !== undefined) this.#busy.delete(oldest);
    } else if (busy !== undefined && busy.untilMs <= nowMs) {
      busy.slots++;
      if (busy.slots >= this.#options.slots) this.#busy.delete(uri);
    }
  }

  #reached(name: string, host: Host): void {
    if (host.pauses > 0) this.#options.onHost?.(name);
    Object.assign(host, { failures: 0, pauses: 0, blockedUntilMs: 0 });
  }

  #failed(name: string, host: Host, { error, nowMs }: { readonly error: string; readonly nowMs: number }): void {
    host.failures++;
    if (host.pauses === 0 && host.failures < failuresMax) return;
    const { firstMs, maxMs, factor, random } = this.#options;
    host.blockedUntilMs = nowMs + Math.min(maxMs, firstMs * factor ** host.pauses) * (0.5 + random() / 2);
    host.error = error;
    host.pauses++;
    if (host.pauses === 1) this.#options.onHost?.(name, error);
  }
}
