/** A workload sends requests until it is stopped, then reports what was wrong with the responses. */
import { setTimeout as pause } from "node:timers/promises";

/** The kinds of violation. */
export const kinds = [
  /** Acknowledged, but gone. */
  "lost",
  /** Done or delivered twice. */
  "duplicated",
  /** Present, but never requested. */
  "phantom",
  /** Out of the order that the service promises. */
  "reordered",
  /** A read that does not show what was acknowledged before it began. */
  "stale",
  /** A timer that fired before its time. */
  "early",
  /** Two workers held one state at the same time, or an old lock was accepted. */
  "overlap",
  /** Some work is not done, although all faults are over. */
  "stuck",
  /** A response that the rules do not allow. */
  "wrong",
] as const;
export type Kind = (typeof kinds)[number];

export interface Violation {
  readonly kind: Kind;
  readonly what: string;
}

export interface Workload {
  readonly name: string;
  /** Begins no more operations, and resolves when the open ones have ended. */
  stop(): Promise<void>;
  /** All violations. It may read from the cluster, so all faults must be over. */
  violations(): Promise<Violation[]>;
  /** Numbers for the log and the report. */
  counts(): Readonly<Record<string, number>>;
}

/**
 * Runs `body` in `count` parallel loops until `stop` is called. Rounds of one loop begin at least `paceMs` apart.
 * `stop` rejects with the first error of a loop.
 */
export function loops(
  count: number,
  paceMs: number,
  body: (worker: number, round: number) => Promise<void>,
): { stop(): Promise<void> } {
  let running = true;
  const all = Array.from({ length: count }, async (_, worker) => {
    for (let round = 0; running; round++) {
      const pace = pause(paceMs);
      await body(worker, round);
      await pace;
    }
  });
  const done = Promise.all(all);
  // `stop` reports the error. Without this handler, an error before `stop` would end the process.
  done.catch(() => undefined);
  return {
    async stop() {
      running = false;
      await done;
    },
  };
}

/** The violation for a response that the rules do not allow. */
export function wrong(what: string, reply: { readonly status: number; readonly body: unknown }): Violation {
  return { kind: "wrong", what: `${what}: ${reply.status} ${JSON.stringify(reply.body)}` };
}

export function statePath(id: string, query = ""): string {
  return `/state/${encodeURIComponent(id)}${query}`;
}
