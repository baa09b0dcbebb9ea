/**
 * The tests of the engine with random commands, for a range of seeds.
 */
import { expect, test } from "vitest";
import { seedsFrom } from "../seeds.ts";
import { checkFuzzed } from "./fuzz.ts";
import { checkGroups } from "./groups.ts";
import { describe as describeFailure, runSteps, shrink, stepsOf } from "./run.ts";

const commandsPerSequence = 60;

export type Seeds = readonly [first: number, last: number];

export function testProperties(seeds: { readonly model: Seeds; readonly fuzz: Seeds; readonly groups: Seeds }): void {
  testSeeds("the engine agrees with the model, and keeps its invariants after every entry", seeds.model, checkModel);
  testSeeds("commands with any numbers, names and references never throw", seeds.fuzz, checkFuzzed);
  testSeeds("commands in a group do what they would do one after the other", seeds.groups, checkGroups);
}

function testSeeds(rule: string, [first, last]: Seeds, check: (seed: number) => void): void {
  const seeds = seedsFrom(first, last);
  test(`${rule}, seeds ${seeds[0]} to ${seeds.at(-1)}`, { timeout: 3_600_000 }, () => {
    for (const seed of seeds) check(seed);
  });
}

function checkModel(seed: number): void {
  const steps = stepsOf(seed, commandsPerSequence);
  if (!runSteps(steps)) return;
  const small = shrink(steps);
  expect.fail(
    `seed ${seed}, ${small.steps.length} of ${steps.length} steps are enough:\n${describeFailure(small.failure)}`,
  );
}
