/**
 * Moves a busy client to the leader while the leader has time to spare, and back when it has none. A change that a
 * follower takes needs one more round trip, but the leader alone could not read the requests of all clients
 * (docs/decisions/047-clients-and-the-leader.md).
 */
import type { Clock } from "../clock.ts";
import type { Endpoints } from "./endpoints.ts";
import type { Head } from "./exchange.ts";
import type { Ask } from "./liveness.ts";

/** A client asks the nodes at most this often, and only if it has sent `changesMin` changes in that time. */
const everyMs = 5000;
const changesMin = 100;
const responseMsMax = 1000;
/**
 * An endpoint that has not responded is not asked for a while, because an attempt to connect can keep a program from
 * ending. The time begins short and doubles, since the node may only have been slow.
 */
const sparedMs = { first: 10_000, max: 300_000 };

export class LeaderChoice {
  readonly #endpoints: Endpoints;
  readonly #ask: Ask;
  readonly #clock: Clock;
  /** The endpoint that the client has left for the leader. */
  #home: string | undefined;
  readonly #spared = new Map<string, { readonly forMs: number; readonly untilMs: number }>();
  #sinceMs: number;
  #changes = 0;

  constructor(endpoints: Endpoints, ask: Ask, clock: Clock) {
    this.#endpoints = endpoints;
    this.#ask = ask;
    this.#clock = clock;
    this.#sinceMs = clock.now();
  }

  /** Call this for each change that the client sends. No call waits while the nodes are asked. */
  onChange(): void {
    const nowMs = this.#clock.now();
    this.#changes += 1;
    if (nowMs - this.#sinceMs < everyMs) return;
    const isBusy = this.#changes / (nowMs - this.#sinceMs) >= changesMin / everyMs;
    this.#sinceMs = nowMs;
    this.#changes = 0;
    if (isBusy || this.#home !== undefined) void this.#choose(isBusy);
  }

  async #choose(isBusy: boolean): Promise<void> {
    const { inOrder } = this.#endpoints;
    const leader = isBusy ? await this.#freeLeaderIn(inOrder) : undefined;
    const next = leader ?? this.#home;
    if (next === undefined || (leader === undefined && !(await this.#readyHeadOf(next)))) return;
    // A call has failed meanwhile and has changed the order. That is newer information, so it stays.
    if (this.#endpoints.inOrder !== inOrder) return;
    this.#home = leader === undefined ? undefined : (this.#home ?? inOrder[0]);
    this.#endpoints.prefer(next);
  }

  /** Asks one endpoint after the other, so a client that is already at the leader needs only one request. */
  async #freeLeaderIn(endpoints: readonly string[]): Promise<string | undefined> {
    for (const endpoint of endpoints) {
      const said = (await this.#readyHeadOf(endpoint))?.headers.get("slct-leader");
      if (said) return said === "free" ? endpoint : undefined;
    }
    return undefined;
  }

  /** Undefined if the node is not ready, or does not respond. */
  async #readyHeadOf(endpoint: string): Promise<Head | undefined> {
    const spared = this.#spared.get(endpoint);
    if (spared && this.#clock.now() < spared.untilMs) return undefined;
    const question = new AbortController();
    const cancel = this.#clock.after(responseMsMax, () => question.abort());
    try {
      const head = await this.#ask(endpoint, question.signal);
      this.#spared.delete(endpoint);
      return head.headers.get("slct-ready") === "true" ? head : undefined;
    } catch {
      const forMs = spared ? Math.min(2 * spared.forMs, sparedMs.max) : sparedMs.first;
      this.#spared.set(endpoint, { forMs, untilMs: this.#clock.now() + forMs });
      return undefined;
    } finally {
      cancel();
    }
  }
}
