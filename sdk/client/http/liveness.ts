/**
 * Notices that a node at which requests wait is of no use. A frozen node keeps its connections open, and a node that is
 * cut off from the others learns nothing new. Without this check, a wait there would last until its end.
 */
import { offAbort, onAbort } from "./abort.ts";
import { sleep, type Clock } from "../clock.ts";
import type { Head } from "./exchange.ts";

/** While requests wait, their node is asked this often. */
const everyMs = 1000;
/**
 * After this time without a response, the other nodes are asked. Once one of them has responded, the node gets this
 * time again.
 */
const doubtMs = 500;
/**
 * A question ends after this time. It is long, because if no node responds, this program or its network may be the slow
 * one.
 */
const silenceMaxMs = 4000;

/** The requests that wait at one endpoint. */
interface Watch {
  readonly onSilent: Set<() => void>;
  /** Cancels the timer of the first question, or the questions. */
  stop: () => void;
  /**
   * How many requests the node has served. A busy node may serve requests long before it accepts a new connection, or
   * while it is a little behind.
   */
  servedCount: number;
}

/** Asks an endpoint something cheap. Every response counts, even one from a load balancer. */
export type Ask = (endpoint: string, signal: AbortSignal) => Promise<Head>;

export class Liveness {
  readonly #endpoints: readonly string[];
  readonly #ask: Ask;
  readonly #clock: Clock;
  readonly #watches = new Map<string, Watch>();

  constructor(endpoints: readonly string[], ask: Ask, clock: Clock) {
    this.#endpoints = endpoints;
    this.#ask = ask;
    this.#clock = clock;
  }

  /** Calls `onSilent` if the endpoint does not respond at all. The returned function ends the watch. */
  watch(endpoint: string, onSilent: () => void): () => void {
    const watch = this.#watches.get(endpoint) ?? this.#begin(endpoint);
    watch.onSilent.add(onSilent);
    return () => {
      watch.onSilent.delete(onSilent);
      if (watch.onSilent.size === 0) this.#end(endpoint, watch);
    };
  }

  /** Call this for every response that is not retried. */
  served(endpoint: string): void {
    const watch = this.#watches.get(endpoint);
    if (watch) watch.servedCount += 1;
  }

  #begin(endpoint: string): Watch {
    // Most watches end before their first question, and cost only this timer.
    const stop = this.#clock.after(everyMs, () => this.#question(endpoint, watch));
    const watch: Watch = { onSilent: new Set(), stop, servedCount: 0 };
    this.#watches.set(endpoint, watch);
    return watch;
  }

  #question(endpoint: string, watch: Watch): void {
    const controller = new AbortController();
    watch.stop = () => controller.abort();
    this.#untilSilent(endpoint, watch, controller.signal)
      .then(() => [...watch.onSilent].forEach((tell) => tell()))
      // The watch has ended, because no request waits there any longer.
      .catch(() => undefined)
      .finally(() => this.#end(endpoint, watch));
  }

  #end(endpoint: string, watch: Watch): void {
    if (this.#watches.get(endpoint) === watch) this.#watches.delete(endpoint);
    watch.stop();
  }

  /** @throws when the watch ends */
  async #untilSilent(endpoint: string, watch: Watch, signal: AbortSignal): Promise<void> {
    for (;;) {
      const servedBefore = watch.servedCount;
      const isFit = await this.#isFit(endpoint, signal);
      signal.throwIfAborted();
      if (isFit) await sleep(this.#clock, everyMs, signal);
      else if (watch.servedCount === servedBefore) return;
    }
  }

  /**
   * False if the node does not respond, or stays unready while another one is ready. The node is asked twice, because
   * the nodes learn the end of an election at slightly different times.
   */
  async #isFit(endpoint: string, watching: AbortSignal): Promise<boolean> {
    const isReady = await this.#askInTime(endpoint, watching);
    if (isReady !== false) return isReady === true;
    const ready = async (other: string, signal: AbortSignal) => {
      if (!(await this.#probe(other, signal))) throw new Error(`${other} is not ready`);
      return true;
    };
    const others = this.#othersOf(endpoint);
    if (!(await this.#limited(watching, (signal) => Promise.any(others.map((one) => ready(one, signal)))))) return true;
    await sleep(this.#clock, doubtMs, watching);
    return (await this.#askInTime(endpoint, watching)) === true;
  }

  /** Whether the node is ready. Undefined if it does not respond, or responds much later than another node. */
  #askInTime(endpoint: string, watching: AbortSignal): Promise<boolean | undefined> {
    return this.#limited(watching, (signal, end) => {
      this.#untilOvertaken(endpoint, signal).then(end, () => undefined);
      return this.#probe(endpoint, signal);
    });
  }

  /** Undefined if the question fails or takes too long. */
  async #limited<T>(
    watching: AbortSignal,
    ask: (signal: AbortSignal, end: () => void) => Promise<T>,
  ): Promise<T | undefined> {
    const question = new AbortController();
    const end = () => question.abort();
    const cancel = this.#clock.after(silenceMaxMs, end);
    onAbort(watching, end);
    try {
      return await ask(question.signal, end);
    } catch {
      return undefined;
    } finally {
      offAbort(watching, end);
      cancel();
      end();
    }
  }

  /**
   * Resolves a while after another node has responded.
   *
   * @throws if no other node responds
   */
  async #untilOvertaken(endpoint: string, signal: AbortSignal): Promise<void> {
    await sleep(this.#clock, doubtMs, signal);
    await Promise.any(this.#othersOf(endpoint).map((one) => this.#probe(one, signal)));
    await sleep(this.#clock, doubtMs, signal);
  }

  #othersOf(endpoint: string): readonly string[] {
    return this.#endpoints.filter((one) => one !== endpoint);
  }

  /** Whether the node is ready. A load balancer that responds by itself does not say so, and counts as ready. */
  async #probe(endpoint: string, signal: AbortSignal): Promise<boolean> {
    const { headers } = await this.#ask(endpoint, signal);
    return headers.get("slct-ready") !== "false";
  }
}
