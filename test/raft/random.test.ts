import { expect, test } from "vitest";
import { checkStorms, runStorm } from "./storms.js";

test("E9 E10 random faults break no invariant, and all nodes agree afterwards", () => checkStorms(1, 50));

test("the same seed gives the same run", () => {
  for (const seed of [7, 77, 777]) expect(runStorm(seed).trace).toBe(runStorm(seed).trace);
});
