/**
 * Plays fixed seeds of the ledger (tools/ledger/README.md), and the cases of the faults that it has found.
 */
import { expect, test } from "vitest";
import { drawChannelCase } from "../../tools/ledger/draw/channels.ts";
import { drawCase, drawUpgradeCase } from "../../tools/ledger/draw/draw.ts";
import { explain, trialOf } from "../../tools/ledger/ledger.ts";
import { reportOf } from "../../tools/ledger/report.ts";
import { releases } from "../migrations/sdks.ts";
import { seedsFrom } from "../seeds.ts";
import { faults } from "./faults.ts";

/** To shrink a case, the test plays about a hundred smaller ones. */
const timeout = 600_000;

test.for(seedsFrom(1, 180))("seed %i keeps all rules", { timeout }, async (seed) => {
  const played = drawCase(seed);
  const [rule] = (await trialOf(played, releases)).verdict.keys();
  if (rule !== undefined) expect.fail(await explain(played, rule, releases));
});

test.for(seedsFrom(201, 240))("seed %i keeps all rules across an upgrade", { timeout }, async (seed) => {
  const played = drawUpgradeCase(seed);
  const [rule] = (await trialOf(played, releases)).verdict.keys();
  if (rule !== undefined) expect.fail(await explain(played, rule, releases));
});

test.for(seedsFrom(1, 60))("seed %i with channels keeps all rules", { timeout }, async (seed) => {
  const played = seed % 6 === 0 ? drawUpgradeCase(seed, drawChannelCase) : drawChannelCase(seed);
  const [rule] = (await trialOf(played, releases)).verdict.keys();
  if (rule !== undefined) expect.fail(await explain(played, rule, releases));
});

test.for(Object.entries(faults))("it no longer happens that %s", async ([, { program, story }]) => {
  const played = { seed: 1, program, story };
  const { history, verdict } = await trialOf(played, releases);
  expect([...verdict.keys()], reportOf(played, history, verdict)).toEqual([]);
});
