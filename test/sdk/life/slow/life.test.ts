/**
 * The model test of runs (docs/internals/simulation.md). `LIFE_SEED` sets the first seed, and `LIFE_SEEDS` how many run.
 */
import { expect, test } from "vitest";
import { seedsFrom } from "../../../seeds.js";
import { drawActions, drawSetting } from "../draw.js";
import { pinned } from "../pinned.js";
import { play, replay } from "../play.js";
import { reportOf } from "../report.js";
import { shrink } from "../shrink.js";

const { LIFE_SEED = "1", LIFE_SEEDS = "5" } = process.env;
const seeds = seedsFrom(Number(LIFE_SEED), Number(LIFE_SEED) + Number(LIFE_SEEDS) - 1);
const actionsMax = 150;
/** To shrink a story, the test plays it about a hundred times. */
const timeout = 1_800_000;

test.for(seeds)("seed %i keeps all invariants", { timeout }, async (seed) => {
  const outcome = await play(drawSetting(seed), drawActions(seed, actionsMax));
  if (outcome.violation) expect.fail(reportOf(await shrink(outcome)));
});

test.for(Object.entries(pinned))("it no longer happens that %s", async ([, story]) => {
  const outcome = await replay(story);
  expect(outcome.violation?.rule, reportOf(outcome)).toBeUndefined();
});
