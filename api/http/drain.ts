/**
 * Connection draining: before a server stops, balancers and clients learn of it.
 *
 * From then on `/readyz` answers 503, so a balancer sends no more requests, and every answer has `Connection: close`, so a client opens
 * its next connection elsewhere. Requests are served as before.
 */
export class Drain {
  #begun = false;
  /** When `/readyz` last said that the node is ready, and the time before. */
  #asked: readonly [number, number] = [-Infinity, -Infinity];

  get begun(): boolean {
    return this.#begun;
  }

  /** `/readyz` said that the node is ready. */
  onReady(): void {
    this.#asked = [performance.now(), this.#asked[0]];
  }

  /** Returns whether a balancer watches this server: something that asks again and again whether it is ready. */
  begin(): boolean {
    this.#begun = true;
    return performance.now() - this.#asked[1] < watchedMs;
  }
}

/** Twice the longest usual interval of health checks. */
const watchedMs = 60_000;
