/** An interruption does not cut a scope that ignores it, even if a bug has paused the run. */
import { expect, test } from "vitest";
import { cluster } from "../cluster-fixture.ts";
import { bug, correctBug, ran, start, step, useBrokenRuns, type Code } from "./broken-fixture.ts";

useBrokenRuns();

const ignoring =
  (body: Code): Code =>
  (p) =>
    p.scope(body, { cancel: "ignore" });
const paying = (between: Code): Code =>
  ignoring(async (p) => {
    await step(p, "capture");
    await between(p);
    await step(p, "book");
  });
const bugAfter =
  (delay: "1s" | "2m"): Code =>
  (p) =>
    p.sleep(delay).then(bug);

const cases: [string, Code][] = [
  ["between its steps", paying(() => Promise.resolve(bug()))],
  ["after its timer", paying(bugAfter("1s"))],
  ["after the interruption", paying(bugAfter("2m"))],
  ["beside it", (p) => Promise.all([paying((p) => p.sleep("2m"))(p), p.go(bugAfter("1s"))])],
  [
    "in the scope around it",
    (p) => p.scope((p) => Promise.all([paying((p) => p.sleep("2m"))(p), p.go(bugAfter("1s"))])),
  ],
];

test.for(cases.flatMap(([where, code]) => (["cancel", "timeout"] as const).map((how) => [where, how, code] as const)))(
  "a resume finishes the scope after a bug %s and a %s",
  async ([, how, code]) => {
    const run = await start((p) => code(p).then(() => step(p, "ship")), { timeout: "1m" });
    if (how === "cancel") await run.cancel();
    await cluster.advance("1h");
    expect([(await run.get()).Status, ran]).toEqual(["paused", ["capture"]]);
    correctBug();
    expect(await run.resume()).toBe(true);
    await cluster.advance("1h");
    const { Status, Problem } = await run.get();
    expect([Status, Problem, ran]).toEqual([how === "cancel" ? "cancelled" : "failed", undefined, ["capture", "book"]]);
  },
);

test.for<[string, Code]>([
  ["has finished", paying(() => Promise.resolve())],
  ["has lost a select", (p) => p.select({ paid: p.go(paying((p) => p.sleep("1h"))), late: p.after("1s") })],
])("a scope that %s does not keep a cancellation from ending the pause", async ([, code]) => {
  const run = await start((p) => code(p).then(() => bugAfter("1s")(p)));
  await run.cancel();
  await cluster.advance("1m");
  expect((await run.get()).Status).toBe("cancelled");
});
