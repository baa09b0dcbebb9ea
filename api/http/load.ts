/**
 * Whether the main thread of this node has time for more clients.
 */
import { performance, type EventLoopUtilization } from "node:perf_hooks";

/** The node counts as busy if its event loop works for at least this share of the time. */
const busyMin = 0.75;
const sampleMsMin = 1000;

export class Load {
  #last: EventLoopUtilization = performance.eventLoopUtilization();
  #isBusy = false;

  /** The result describes the last complete sample, which lasts at least a second. */
  isBusy(): boolean {
    const now = performance.eventLoopUtilization();
    const { idle, active, utilization } = performance.eventLoopUtilization(now, this.#last);
    if (idle + active >= sampleMsMin) {
      this.#last = now;
      this.#isBusy = utilization >= busyMin;
    }
    return this.#isBusy;
  }
}
