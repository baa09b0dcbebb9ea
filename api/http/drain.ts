/**
 * Connection draining: before a server stops, balancers and clients learn of it.
 *
 * From then on `/readyz` responds with 503, so a balancer sends no more requests. Every response has `Connection:
 * close`, so a client opens its next connection elsewhere. Requests are still served.
 */
export class Drain {
  #begun = false;
  /** When `/readyz` last said that the node is ready, and the time before. */
  #asked: readonly [number, number] = [-Infinity, -Infinity];

  get begun(): boolean {
    return this.#begun;
  }

  /** Notes that `/readyz` has said that the node is ready. */
  onReady(): void {
    this.#asked = [performance.now(), this.#asked[0]];
  }

  /** Begins to drain. @returns whether a balancer watches this server, which shows in repeated requests to `/readyz` */
  begin(): boolean {
    this.#begun = true;
    return performance.now() - this.#asked[1] < watchedMs;
  }
}

/** Twice the longest usual interval of health checks. */
const watchedMs = 60_000;
