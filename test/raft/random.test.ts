import { expect, test } from "vitest";
import { seedsFrom } from "../seeds.ts";
import { checkStorms, runStorm } from "./storms.ts";

test("E9 E10 random faults break no invariant, and all nodes agree afterwards", () => checkStorms(seedsFrom(1, 10)));

test("the same seed gives the same run", () => {
  expect(runStorm(7).trace).toBe(runStorm(7).trace);
});
