/** Measures every workload with each number of connections, in a closed loop or at a fixed rate. */
import type { Found } from "../figures.ts";
import { measure } from "../measure.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import type { SlctCluster } from "../slct.ts";
import { workloads } from "../load/workloads.ts";

export async function suite(cluster: SlctCluster, options: BenchOptions, found: Found): Promise<void> {
  for (const connections of options.connections) {
    for (const workload of workloads(connections)) {
      const name = `${workload.name}, c=${connections}`;
      if (!isChosen(name, options.only)) continue;
      if (options.mode === "load") found(name, await measure(cluster, workload, options));
      else if (workload.independent) {
        const rate = options.count;
        found(`${workload.name}, ${rate}/s, c=${connections}`, await measure(cluster, workload, { ...options, rate }));
      }
    }
  }
}
