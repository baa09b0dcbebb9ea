/**
 * Runs many seeds in several processes.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import type { SimConfig, StoreKind } from "./config.ts";
import type { Case } from "./shrink.ts";
import type { Summary } from "./summary.ts";
import type { Task } from "./worker.ts";

export interface BatchOptions {
  readonly first: number;
  readonly count: number;
  readonly jobs: number;
  /** No seed starts after this time, in unix ms. */
  readonly endMs?: number;
  /** Each process ends at its first failing seed. */
  readonly stopAtFirst?: boolean;
  /** By default, each seed decides it. */
  readonly store?: StoreKind | undefined;
  /** The worker to run; by default the one next to this file. */
  readonly worker?: string;
  readonly onSummary?: (summary: Summary) => void;
}

const ownWorker = fileURLToPath(new URL("worker.ts", import.meta.url));

/** @returns the summaries in the order of the seeds */
export async function runBatch(options: BatchOptions): Promise<readonly Summary[]> {
  const { first, count, jobs, stopAtFirst = false, store, endMs = Infinity, worker = ownWorker, onSummary } = options;
  const found: Summary[] = [];
  const shares = Array.from({ length: Math.min(jobs, count) }, (_, job) =>
    perform(
      worker,
      {
        kind: "seeds",
        first: first + job,
        end: first + count,
        step: jobs,
        stopAtFirst,
        ...(store && { store }),
        endMs,
      },
      (response) => {
        found.push(response as Summary);
        onSummary?.(response as Summary);
      },
    ),
  );
  await Promise.all(shares);
  return found.sort((a, b) => a.seed - b.seed);
}

/** Shrinks a failing run in another process. @returns undefined if the seed breaks no invariant */
export async function shrinkApart(
  { seed, store }: Pick<SimConfig, "seed" | "store">,
  worker = ownWorker,
): Promise<Case | undefined> {
  let found: Case | undefined;
  await perform(
    worker,
    { kind: "shrink", seed, store },
    (response) => (found = (response as Case | null) ?? undefined),
  );
  return found;
}

async function perform(worker: string, task: Task, onResponse: (response: unknown) => void): Promise<void> {
  const child = fork(worker, [JSON.stringify(task)]);
  child.on("message", onResponse);
  // The channel closes after the last response has arrived.
  const [[code]] = (await Promise.all([once(child, "exit"), once(child, "disconnect")])) as [[number | null], []];
  if (code !== 0) throw new Error(`a process of the simulation ended with code ${code}`);
}
