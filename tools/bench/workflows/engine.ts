/** What the benchmark needs of a workflow engine, and the body of a step, which is the same on all engines. */

export interface Input {
  readonly seed: number;
  /** Of steps or of children. */
  readonly count: number;
}

/** Each function starts a run with a new `id` and resolves with its result. */
export interface Programs {
  /** Applies {@link advance} to the seed `count` times, each time in a durable step. */
  chain(id: string, input: Input): Promise<unknown>;
  /** Child `n` is a chain of one step from `seed + n`. All run at once, and the result lists theirs. */
  fanOut(id: string, input: Input): Promise<unknown>;
  /** Sends `signal` once the start is acknowledged. The run waits for it, and returns its sum with the seed. */
  signalled(id: string, input: { readonly seed: number; readonly signal: number }): Promise<unknown>;
}

export interface Engine extends Programs {
  readonly nodePids: readonly number[];
  readonly workerPid: number;
  /** Totals since the start, if the engine has them. */
  counters?(): Promise<Readonly<Record<string, number>>>;
  /** Rejects when the worker has ended. Its runs would otherwise wait forever. */
  readonly failed: Promise<never>;
  stop(): Promise<void>;
}

/** Park and Miller's generator. Its period is long, so a missing or doubled step gives another result. */
export function advance(value: number): number {
  return (value * 16_807) % 2_147_483_647;
}
