/**
 * Moves the time of a test cluster for the requests of a test. Several may wait at once, so they take turns.
 */
import { SlctError } from "../../../protocol/errors.ts";
import type { TestCluster } from "../test-cluster.ts";

/** A wait without a limit gives up beyond these. A schedule alone would keep it going for ever. */
const unlimited = { ms: 3650 * 86_400_000, timersMax: 1000 } as const;

export class Timekeeper {
  readonly cluster: TestCluster;
  #last: Promise<unknown> = Promise.resolve();

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  /** @returns the time after it */
  advance(ms: number): Promise<number> {
    return this.#inTurn(() => this.cluster.advance(ms).then(() => this.cluster.time.now()));
  }

  settle(): Promise<void> {
    return this.#inTurn(() => this.cluster.untilQuiescent());
  }

  /**
   * Moves from one timer to the next until `isOver`, and resolves when the cluster is quiet.
   * @param waitMs after this time, the waits of requests end
   * @throws SlctError `not_ready` if a wait without a limit cannot end
   */
  async moveUntil(isOver: () => boolean, waitMs: number): Promise<void> {
    const { cluster } = this;
    const { time } = cluster;
    let isLimited = waitMs > 0 && waitMs < Infinity;
    let endMs = time.now() + (isLimited ? waitMs : unlimited.ms);
    let timers = 0;
    const move = async () => {
      await cluster.untilQuiescent();
      if (isOver()) return false;
      const next = time.nextMs ?? Infinity;
      if (!isLimited && next > endMs) throw await this.#stuck("Nothing more can happen");
      if (!isLimited && ++timers > unlimited.timersMax)
        throw await this.#stuck(`The wait has no time limit, and goes on after ${unlimited.timersMax} timers`);
      if (next <= endMs) {
        time.step(next);
        return true;
      }
      await cluster.advance(Math.max(0, endMs - time.now()));
      isLimited = false;
      endMs += unlimited.ms;
      return true;
    };
    while (await this.#inTurn(move));
  }

  async #stuck(why: string): Promise<SlctError> {
    return new SlctError("not_ready", `${why}: ${await this.cluster.waits()}`, { reason: "stuck" });
  }

  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#last.then(run);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
