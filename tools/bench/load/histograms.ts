/** The longest time to apply entries and the longest silence of the leader, from the histograms of the nodes. */
import type { Values } from "../figures.ts";
import type { SlctCluster } from "../slct.ts";

/** For each upper bound, the number of observations that were not longer. */
type Buckets = ReadonlyMap<number, number>;

/** @returns a function to call at the end of the watched time; nodes must not have restarted in between */
export async function watchLongest(cluster: SlctCluster): Promise<() => Promise<Values>> {
  const before = await cluster.metricTexts();
  return async () => {
    const after = await cluster.metricTexts();
    const boundMs = (name: string) => {
      const ofNode = (text: string, n: number) => longest(bucketsOf(before[n] ?? "", name), bucketsOf(text, name));
      return Math.max(...after.map(ofNode)) * 1000;
    };
    return {
      applyMaxMs: boundMs("slct_apply_seconds"),
      applyCpuMaxMs: boundMs("slct_apply_cpu_seconds"),
      silenceMaxMs: boundMs("slct_leader_silence_seconds"),
    };
  };
}

export function bucketsOf(text: string, name: string): Buckets {
  const lines = text.matchAll(new RegExp(`^${name}_bucket\\{le="([^"]+)"\\} (\\d+)$`, "gm"));
  return new Map(
    [...lines].map(([, bound = "", count]) => [bound === "+Inf" ? Infinity : Number(bound), Number(count)]),
  );
}

/**
 * The smallest bound that no observation between `before` and `after` exceeded; 0 when there was none.
 * @throws Error when an observation exceeded the last bound
 */
export function longest(before: Buckets, after: Buckets): number {
  const grown = [...after].map(([bound, count]) => ({ bound, count: count - (before.get(bound) ?? 0) }));
  const all = grown.at(-1)?.count ?? 0;
  if (all === 0) return 0;
  const bound = grown.find(({ count }) => count === all)?.bound ?? Infinity;
  if (!Number.isFinite(bound)) throw new Error("something took longer than the last bucket of its histogram");
  return bound;
}
