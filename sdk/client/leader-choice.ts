/**
 * Moves a busy client to the leader while that has time to spare, and back when it has not. A change that a follower takes needs one
 * more round trip, but the leader alone could not read the requests of all clients (docs/decisions/047-clients-and-the-leader.md).
 */
import type { Clock } from "./clock.js";
import type { Endpoints } from "./endpoints.js";
import type { Head } from "./exchange.js";
import type { Ask } from "./liveness.js";

/** A client asks the nodes at most this often, and only if it has sent so many changes in that time. */
const everyMs = 5000;
const changesMin = 100;
const answerMsMax = 1000;

export class LeaderChoice {
  readonly #endpoints: Endpoints;
  readonly #ask: Ask;
  readonly #clock: Clock;
  /** The endpoint that the client has left for the leader. */
  #home: string | undefined;
  #sinceMs: number;
  #changes = 0;

  constructor(endpoints: Endpoints, ask: Ask, clock: Clock) {
    this.#endpoints = endpoints;
    this.#ask = ask;
    this.#clock = clock;
    this.#sinceMs = clock.now();
  }

  /** To be called for each change that the client sends. No call waits for the questions. */
  onChange(): void {
    const nowMs = this.#clock.now();
    this.#changes += 1;
    if (nowMs - this.#sinceMs < everyMs) return;
    const isBusy = this.#changes / (nowMs - this.#sinceMs) >= changesMin / everyMs;
    [this.#sinceMs, this.#changes] = [nowMs, 0];
    if (isBusy) void this.#choose();
  }

  async #choose(): Promise<void> {
    const { inOrder } = this.#endpoints;
    const heads = await Promise.all(inOrder.map((endpoint) => this.#headOf(endpoint)));
    // A call has failed meanwhile, and knows better.
    if (this.#endpoints.inOrder !== inOrder) return;
    const ready = (_: string, at: number) => heads[at]?.headers.get("slct-ready") === "true";
    const leader = inOrder.find((one, at) => ready(one, at) && heads[at]?.headers.get("slct-leader") === "free");
    const next = leader ?? inOrder.filter(ready).find((one) => one === this.#home);
    if (next === undefined) return;
    this.#home = leader === undefined ? undefined : (this.#home ?? inOrder[0]);
    this.#endpoints.prefer(next);
  }

  async #headOf(endpoint: string): Promise<Head | undefined> {
    const question = new AbortController();
    const cancel = this.#clock.after(answerMsMax, () => question.abort());
    try {
      return await this.#ask(endpoint, question.signal);
    } catch {
      return undefined;
    } finally {
      cancel();
    }
  }
}
