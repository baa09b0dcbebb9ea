/**
 * Sends load to a subject. In a closed loop, each worker sends its next request when the last one is served. In an
 * open loop, requests begin at a fixed rate.
 *
 * In the open loop, latency counts from the time when the request should have begun. So a stall of the service delays
 * all requests that were due during it, not only one for each connection (coordinated omission).
 */
import type { Workload } from "./workload.ts";

export interface Clock {
  nowMs(): number;
  /** Resolves once `nowMs()` is at least `timeMs`. */
  untilMs(timeMs: number): Promise<void>;
}

export const machineClock: Clock = {
  nowMs: () => performance.now(),
  // Timers have a resolution of 1 ms: requests that are due in the same millisecond begin together.
  untilMs: (timeMs) => new Promise((resolve) => setTimeout(resolve, Math.max(0, timeMs - performance.now()))),
};

/** The operations in the measured window of time. */
export class Samples {
  readonly fromMs: number;
  /** Set it to an earlier time to end a running loop. */
  toMs: number;
  /** Latencies of operations that began in the window. */
  readonly latenciesMs: number[] = [];
  /** Operations that ended in the window. */
  operations = 0;
  /** Requests of an open loop that should have begun in the window and never got a response. */
  unanswered = 0;

  constructor(window: { readonly fromMs: number; readonly toMs: number }) {
    this.fromMs = window.fromMs;
    this.toMs = window.toMs;
  }

  add(beganMs: number, endedMs: number, done: number): void {
    if (done === 0) return;
    if (this.#isInside(endedMs)) this.operations += done;
    if (this.#isInside(beganMs)) this.latenciesMs.push(endedMs - beganMs);
  }

  /**
   * A request without a response counts with the time that it has waited. Without it, the latencies would look too good.
   */
  giveUp(beganMs: number, nowMs: number): void {
    if (!this.#isInside(beganMs)) return;
    this.unanswered++;
    this.latenciesMs.push(nowMs - beganMs);
  }

  #isInside(timeMs: number): boolean {
    return timeMs >= this.fromMs && timeMs < this.toMs;
  }
}

export interface Loop<C> {
  readonly connections: readonly C[];
  readonly workload: Pick<Workload<C>, "step">;
  readonly samples: Samples;
  readonly clock: Clock;
}

export async function closedLoop<C>({ connections, workload, samples, clock }: Loop<C>): Promise<void> {
  const workers = connections.map(async (connection, worker) => {
    for (let round = 0; clock.nowMs() < samples.toMs; round++) {
      const beganMs = clock.nowMs();
      const done = await workload.step(connection, worker, round);
      samples.add(beganMs, clock.nowMs(), done);
    }
  });
  await Promise.all(workers);
}

/** How long an open loop waits for missing responses when its time is over. */
export const drainMs = 10_000;

export interface Rate {
  readonly perSecond: number;
  readonly startMs: number;
}

export async function openLoop<C>(loop: Loop<C>, { perSecond, startMs }: Rate): Promise<void> {
  const { connections, workload, samples, clock } = loop;
  const idle = connections.map((_, worker) => worker);
  const inFlight = new Map<number, number>();
  const running = new Set<Promise<void>>();
  let due: number[] = [];
  let failure: unknown;
  let round = 0;
  const serve = async (worker: number, connection: C): Promise<void> => {
    for (let beganMs = due.shift(); beganMs !== undefined; beganMs = due.shift()) {
      inFlight.set(worker, beganMs);
      const done = await workload.step(connection, worker, round++);
      samples.add(beganMs, clock.nowMs(), done);
      inFlight.delete(worker);
    }
    idle.push(worker);
  };
  const begin = (beganMs: number): void => {
    due.push(beganMs);
    // Use the connections in turn, because the server closes one that is idle for long.
    const worker = idle.shift();
    const connection = worker === undefined ? undefined : connections[worker];
    if (worker === undefined || connection === undefined) return;
    const served = serve(worker, connection).catch((error: unknown) => void (failure ??= error));
    running.add(served);
    void served.then(() => running.delete(served));
  };
  for (let n = 0; ; n++) {
    const beganMs = startMs + (n * 1000) / perSecond;
    if (beganMs >= samples.toMs) break;
    if (beganMs > clock.nowMs()) await clock.untilMs(beganMs);
    if (failure !== undefined) break;
    begin(beganMs);
  }
  await Promise.race([Promise.all(running), clock.untilMs(samples.toMs + drainMs)]);
  for (const beganMs of [...due, ...inFlight.values()]) samples.giveUp(beganMs, clock.nowMs());
  due = [];
  if (failure !== undefined) throw failure as Error;
}
