/** The first seeds of the simulator. seeds.test.ts has more. */
import { expect, test } from "vitest";
import { drawConfig } from "../../tools/sim/config.ts";
import { simulate } from "../../tools/sim/simulation.ts";
import { seedsFrom } from "../seeds.ts";

test.for(seedsFrom(1, 2))("seed %i breaks no invariant", async (seed) => {
  const { violation } = await simulate(drawConfig(seed));
  expect(violation, `npm run sim -- --seed ${seed}`).toBeUndefined();
});
