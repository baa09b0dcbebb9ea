/**
 * Notices a node that is frozen or cut off while a request waits there. Its connections stay open, so the request would wait to
 * its end.
 */
import { sleep, type Clock } from "./clock.js";

/** While requests wait, their node is asked this often. */
const everyMs = 1000;
/** After so long without an answer the other nodes are asked. Once one of them has answered, the node has this time again. */
const doubtMs = 500;
/** If no node answers, this program or its network may be the slow one. */
const silenceMaxMs = 4000;

/** The requests that wait at one endpoint. */
interface Watch {
  readonly onSilent: Set<() => void>;
  readonly controller: AbortController;
  /** Answers to any request. A busy node may answer those long before it accepts a new connection. */
  answers: number;
}

/** Asks an endpoint something cheap. Every answer counts, also one of a balancer. */
export type Ask = (endpoint: string, signal: AbortSignal) => Promise<Response>;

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

  /** Calls `onSilent` if the endpoint gives no answer at all. The returned function ends the watch. */
  watch(endpoint: string, onSilent: () => void): () => void {
    const watch = this.#watches.get(endpoint) ?? this.#begin(endpoint);
    watch.onSilent.add(onSilent);
    return () => {
      watch.onSilent.delete(onSilent);
      if (watch.onSilent.size === 0) this.#end(endpoint, watch);
    };
  }

  /** To be called with every answer. */
  heard(endpoint: string): void {
    const watch = this.#watches.get(endpoint);
    if (watch) watch.answers += 1;
  }

  #begin(endpoint: string): Watch {
    const watch: Watch = { onSilent: new Set(), controller: new AbortController(), answers: 0 };
    this.#watches.set(endpoint, watch);
    this.#untilSilent(endpoint, watch)
      .then(() => [...watch.onSilent].forEach((tell) => tell()))
      // Nobody waits there any longer.
      .catch(() => undefined)
      .finally(() => this.#end(endpoint, watch));
    return watch;
  }

  #end(endpoint: string, watch: Watch): void {
    if (this.#watches.get(endpoint) === watch) this.#watches.delete(endpoint);
    watch.controller.abort();
  }

  /** @throws when the watch ends */
  async #untilSilent(endpoint: string, watch: Watch): Promise<void> {
    const { signal } = watch.controller;
    for (let isAnswered = true; ;) {
      if (isAnswered) await sleep(this.#clock, everyMs, signal);
      const { answers } = watch;
      isAnswered = await this.#answersInTime(endpoint, signal);
      signal.throwIfAborted();
      if (!isAnswered && watch.answers === answers) return;
    }
  }

  async #answersInTime(endpoint: string, watching: AbortSignal): Promise<boolean> {
    const question = new AbortController();
    const { signal } = question;
    const end = () => question.abort();
    const cancel = this.#clock.after(silenceMaxMs, end);
    watching.addEventListener("abort", end);
    this.#untilOvertaken(endpoint, signal).then(end, () => undefined);
    try {
      await this.#probe(endpoint, signal);
      return true;
    } catch {
      return false;
    } finally {
      watching.removeEventListener("abort", end);
      cancel();
      end();
    }
  }

  /** @throws if no other node answers */
  async #untilOvertaken(endpoint: string, signal: AbortSignal): Promise<void> {
    await sleep(this.#clock, doubtMs, signal);
    await Promise.any(this.#endpoints.filter((one) => one !== endpoint).map((one) => this.#probe(one, signal)));
    await sleep(this.#clock, doubtMs, signal);
  }

  async #probe(endpoint: string, signal: AbortSignal): Promise<void> {
    const response = await this.#ask(endpoint, signal);
    await response.body?.cancel();
  }
}
