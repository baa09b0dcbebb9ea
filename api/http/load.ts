/**
 * Whether the main thread of this node has time for more clients.
 */
import { performance, type EventLoopUtilization } from "node:perf_hooks";

/** The share of the time that the event loop may work. */
const busyMin = 0.75;
const sampleMsMin = 1000;

export class Load {
  #last: EventLoopUtilization = performance.eventLoopUtilization();
  #isBusy = false;

  /** For the time since an earlier call, which is at least a second. */
  isBusy(): boolean {
    const now = performance.eventLoopUtilization();
    const { idle, active, utilization } = performance.eventLoopUtilization(now, this.#last);
    if (idle + active >= sampleMsMin) [this.#last, this.#isBusy] = [now, utilization >= busyMin];
    return this.#isBusy;
  }
}
