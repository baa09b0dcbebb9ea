/**
 * Judges the memory and the disk of the processes that a soak test never kills.
 */
import { median } from "../bench/load/statistics.ts";

/**
 * What is measured, and by how many MiB it may grow besides the factor. A store frees its disk in files of 64 MiB, and has
 * several of them. So a small leak shows only in the size of the records.
 */
const slackMiB = {
  "memory of a node": 16,
  "memory of a TypeScript worker": 8,
  "memory of a Python worker": 4,
  "records of a node": 1,
  "disk of a node": 128,
};

/** From the middle third to the last. In the first, caches and the log fill. */
const growthMax = 1.2;

type Name = keyof typeof slackMiB;
/** In MiB. A measurement can fail while a node is killed. */
export type Sample = { readonly [N in Name]?: number | undefined };

/** The medians of the three thirds of the samples. */
export function thirdsOf(samples: readonly Sample[]): Record<string, number[]> {
  const medianOf = (name: Name, third: number) => {
    const part = samples.filter((_, at) => Math.floor((3 * at) / samples.length) === third);
    return Math.round(median(part.flatMap((one) => one[name] ?? [])));
  };
  return Object.fromEntries(
    (Object.keys(slackMiB) as Name[]).map((name) => [name, [0, 1, 2].map((n) => medianOf(name, n))]),
  );
}

export function checkGrowth(samples: readonly Sample[]): string[] {
  return Object.entries(thirdsOf(samples)).flatMap(([name, [, middle = 0, last = 0]]) =>
    last > middle * growthMax + slackMiB[name as Name] ? `${name} grew from ${middle} to ${last} MiB` : [],
  );
}
