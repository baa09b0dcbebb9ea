/**
 * Plays fixed seeds of the random chats (tools/chats/README.md).
 */
import { expect, test } from "vitest";
import { drawCase } from "../../../tools/chats/case.ts";
import { play } from "../../../tools/chats/play.ts";
import { reportOf, shrink } from "../../../tools/chats/report.ts";
import { judge } from "../../../tools/chats/rules.ts";
import { seedsFrom } from "../../seeds.ts";

/** To shrink a case, the test plays up to ten shorter ones. */
const timeout = 120_000;

test.for(seedsFrom(1, 20))("seed %i keeps all rules", { timeout }, async (seed) => {
  const outcome = await play(drawCase(seed));
  const [rule] = judge(outcome).keys();
  if (rule !== undefined) expect.fail(reportOf(await shrink(outcome, rule), rule));
});

test("a seed tells the same story each time", { timeout }, async () => {
  const first = await play(drawCase(5));
  const second = await play(drawCase(5));
  expect(second.history.story).toEqual(first.history.story);
});
