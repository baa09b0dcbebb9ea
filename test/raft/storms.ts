/**
 * Runs storms of random faults for a list of seeds.
 */
import { expect } from "vitest";
import { Storm } from "./storm.ts";
import type { StormCluster } from "./storm-cluster.ts";

const stepsPerSeed = 6000;

export function runStorm(seed: number): StormCluster {
  const storm = new Storm(seed);
  storm.run(stepsPerSeed);
  storm.recover();
  return storm.cluster;
}

export function checkStorms(seeds: readonly number[]): void {
  const sums = { committed: 0, leaders: 0, reads: 0, changes: 0, installs: 0, repairs: 0, handOvers: 0 };
  for (const seed of seeds) {
    try {
      const { counts: some, committed, leaders } = runStorm(seed);
      const counts = { ...some, committed, leaders: leaders.size };
      for (const [name, count] of Object.entries(counts)) sums[name as keyof typeof sums] += count;
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  // The test is only worth something if the clusters made progress despite the faults.
  expect(sums.committed).toBeGreaterThan(20 * seeds.length);
  expect(sums.leaders).toBeGreaterThan(2 * seeds.length);
  expect(sums.reads).toBeGreaterThan(2 * seeds.length);
  expect(sums.changes).toBeGreaterThan(seeds.length);
  expect(sums.installs).toBeGreaterThan(seeds.length);
  expect(sums.handOvers).toBeGreaterThan(seeds.length);
  expect(sums.repairs).toBeGreaterThan(seeds.length / 10);
}
