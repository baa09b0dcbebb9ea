/**
 * Counts the seeds until the simulator finds a planted bug.
 */
import { runBatch } from "../batch.ts";
import type { Bug } from "./bug.ts";
import { buildMutant } from "./mutant.ts";

export interface Hunt {
  /** For each start, the number of seeds up to the first that fails; undefined if none does. */
  readonly seeds: readonly (number | undefined)[];
  /** Names of the checks that found it, the most frequent first. */
  readonly caughtBy: readonly string[];
  /** The first violation that was found. */
  readonly message: string;
}

export interface HuntOptions {
  /** Root of the repository. */
  readonly root: string;
  readonly starts: number;
  /** At most this many seeds are tried from each start. */
  readonly seedsMax: number;
  /** The first seed of the first start. */
  readonly firstSeed: number;
}

const startDistance = 100_000;

export async function hunt(bug: Bug, { root, starts, seedsMax, firstSeed }: HuntOptions): Promise<Hunt> {
  const mutant = buildMutant(root, bug);
  const seeds: (number | undefined)[] = [];
  const caught = new Map<string, number>();
  let message = "";
  try {
    for (let start = 0; start < starts; start += 1) {
      const first = firstSeed + start * startDistance;
      const options = { first, count: seedsMax, jobs: 1, store: bug.store, stopAtFirst: true, worker: mutant.worker };
      const failed = (await runBatch(options)).find(({ violation }) => violation !== undefined);
      seeds.push(failed && failed.seed - first + 1);
      if (failed?.violation === undefined) continue;
      const { invariant } = failed.violation;
      message ||= failed.violation.message;
      caught.set(invariant, (caught.get(invariant) ?? 0) + 1);
    }
  } finally {
    mutant.remove();
  }
  const caughtBy = [...caught].sort(([, a], [, b]) => b - a).map(([name]) => name);
  return { seeds, caughtBy, message };
}
