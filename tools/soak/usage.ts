/**
 * Judges the memory and the disk of the processes that a soak test never kills.
 */
import { median } from "../bench/load/statistics.js";

/** MiB, by the name of what was measured. */
export type Sample = Readonly<Record<string, number>>;

/** The last third may exceed the middle one by this factor, plus this much. In the first, caches and the log fill. */
const growthMax = { factor: 1.2, mib: 16 };

/** The medians of the three thirds of the samples. */
export function thirdsOf(samples: readonly Sample[]): Record<string, number[]> {
  const medianOf = (name: string, third: number) => {
    const part = samples.filter((_, at) => Math.floor((3 * at) / samples.length) === third);
    return Math.round(median(part.map((one) => one[name] ?? NaN)));
  };
  return Object.fromEntries(
    Object.keys(samples[0] ?? {}).map((name) => [name, [0, 1, 2].map((n) => medianOf(name, n))]),
  );
}

export function checkGrowth(samples: readonly Sample[]): string[] {
  return Object.entries(thirdsOf(samples)).flatMap(([name, [, middle = 0, last = 0]]) =>
    last > middle * growthMax.factor + growthMax.mib ? `${name} has grown from ${middle} to ${last} MiB` : [],
  );
}
