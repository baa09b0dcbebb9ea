/**
 * The clocks of one node: a monotonic one that runs a little fast or slow, and a wall clock that drifts, swings or
 * jumps.
 */

/** The errors of the clocks, without the jumps that faults cause. Source: TigerBeetle's testing/time.zig. */
export interface ClockConfig {
  /** Speed of the monotonic clock, around 1. */
  readonly rate: number;
  readonly offsetMs: number;
  /** Drift of the wall clock against true time. */
  readonly drift: number;
  /** Height of a triangle wave in the wall clock. */
  readonly swingMs: number;
  readonly swingPeriodMs: number;
}

/** The wall clock at the beginning of each run. */
export const wallStartMs = 1_700_000_000_000;

export class NodeClock {
  readonly #config: ClockConfig;
  #steppedMs = 0;

  constructor(config: ClockConfig) {
    this.#config = config;
  }

  monotonicMs(trueMs: number): number {
    return trueMs * this.#config.rate;
  }

  /** The true time that passes while this clock advances by `ms`. */
  trueDelay(ms: number): number {
    return Math.max(0, ms) / this.#config.rate;
  }

  wallMs(trueMs: number): number {
    const { offsetMs, drift, swingMs, swingPeriodMs } = this.#config;
    const phase = (trueMs % swingPeriodMs) / swingPeriodMs;
    const swing = swingMs * (phase < 0.5 ? 4 * phase - 1 : 3 - 4 * phase);
    return Math.floor(wallStartMs + trueMs * (1 + drift) + offsetMs + swing + this.#steppedMs);
  }

  /** Sets the wall clock. */
  step(byMs: number): void {
    this.#steppedMs += byMs;
  }
}
