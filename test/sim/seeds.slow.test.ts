/**
 * The seeds that run.test.ts leaves break no invariant, and each run can be repeated exactly.
 */
import { expect, test } from "vitest";
import { drawConfig } from "../../tools/sim/config.ts";
import { simulate } from "../../tools/sim/simulation.ts";
import { seedsFrom } from "../seeds.ts";

/**
 * In 8 and 12, a value is sent again, and the count of the buffers must leave it out. In 244, an heir owns a result
 * twice. In 200,150, a request reaches a node that has closed its store.
 */
const pinned = [8, 12, 244, 200_150];

test.for([...new Set([...seedsFrom(3, 12), ...pinned])])("seed %i breaks no invariant", async (seed) => {
  const { violation } = await simulate(drawConfig(seed));
  expect(violation, `npm run sim -- --seed ${seed}`).toBeUndefined();
});

test("the same seed gives the same run", async () => {
  // The second one has real stores.
  for (const seed of [1_001, 1_030]) {
    // `disks` counts what LevelDB does in the background, which differs.
    const first = { ...(await simulate(drawConfig(seed))), disks: undefined };
    const second = { ...(await simulate(drawConfig(seed))), disks: undefined };
    expect(second).toEqual(first);
  }
});

test("a run with real stores opens them, merges tables and reads snapshots", async () => {
  // Many crashes, and a log so short that nodes need snapshots afterwards.
  const often = { crash: { everyMs: 500, forMs: 500 }, logTailBytes: 0, safetyMs: 20_000 };
  const { violation, disks } = await simulate({ ...drawConfig(839, "real"), ...often });
  expect(violation).toBeUndefined();
  expect(disks?.openings).toBeGreaterThan(10);
  expect(disks?.merges).toBeGreaterThan(0);
  expect(disks?.views).toBeGreaterThan(0);
});
