/**
 * The process that runs seeds, or shrinks one. batch.ts starts it, also from the directory of a mutant.
 */
import { drawConfig, type StoreKind } from "./config.ts";
import { shrinkRun } from "./shrink.ts";
import { simulate } from "./simulation.ts";
import { summarise } from "./summary.ts";

export type Task =
  /** Runs the seeds `first`, `first + step`, … below `end`. The worker sends a Summary for each. */
  | {
      readonly kind: "seeds";
      readonly first: number;
      readonly end: number;
      readonly step: number;
      readonly stopAtFirst: boolean;
      /** By default, each seed decides it. */
      readonly store?: StoreKind;
      /** Null means no limit, because JSON has no Infinity. */
      readonly endMs: number | null;
    }
  /** Shrinks one seed. The worker sends a Case if the seed fails. */
  | { readonly kind: "shrink"; readonly seed: number; readonly store?: StoreKind };

async function run(task: Task): Promise<void> {
  if (task.kind === "shrink") {
    const found = await shrinkRun(drawConfig(task.seed, task.store));
    process.send?.(found ?? null);
    return;
  }
  const { first, end, step, stopAtFirst, store, endMs } = task;
  for (let seed = first; seed < end; seed += step) {
    if (endMs !== null && Date.now() >= endMs) return;
    const before = process.cpuUsage();
    const result = await simulate(drawConfig(seed, store));
    const { user, system } = process.cpuUsage(before);
    process.send?.(summarise(result, (user + system) / 1e6));
    if (stopAtFirst && result.violation !== undefined) return;
  }
}

// Ends with its parent, which reads the results.
process.once("disconnect", () => process.exit());
await run(JSON.parse(process.argv[2] ?? "") as Task);
process.disconnect?.();
