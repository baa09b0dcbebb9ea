/**
 * Runs storms of random faults for a range of seeds.
 */
import { expect } from "vitest";
import { Storm } from "./storm.js";
import type { StormCluster } from "./storm-cluster.js";

const stepsPerSeed = 6000;

export function runStorm(seed: number): StormCluster {
  const storm = new Storm(seed);
  storm.run(stepsPerSeed);
  storm.recover();
  return storm.cluster;
}

export function checkStorms(first: number, last: number): void {
  const seeds = last - first + 1;
  const sums = { committed: 0, leaders: 0, reads: 0, changes: 0, installs: 0, repairs: 0, handOvers: 0 };
  for (let seed = first; seed <= last; seed += 1) {
    try {
      const { counts: some, committed, leaders } = runStorm(seed);
      const counts = { ...some, committed, leaders: leaders.size };
      for (const [name, count] of Object.entries(counts)) sums[name as keyof typeof sums] += count;
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
  }
  // The test is only worth something if the clusters made progress despite the faults.
  expect(sums.committed).toBeGreaterThan(20 * seeds);
  expect(sums.leaders).toBeGreaterThan(2 * seeds);
  expect(sums.reads).toBeGreaterThan(2 * seeds);
  expect(sums.changes).toBeGreaterThan(seeds);
  expect(sums.installs).toBeGreaterThan(seeds);
  expect(sums.handOvers).toBeGreaterThan(seeds);
  expect(sums.repairs).toBeGreaterThan(seeds / 10);
}
