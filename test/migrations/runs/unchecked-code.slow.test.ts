/** What a worker of 0.5.0 has recorded replays as it was. The checks of workflow code begin behind it. */
import { expect, test } from "vitest";
import { check, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, useTestCluster } from "../../sdk/cluster-fixture.ts";
import { logger, useLeftRuns, type Code } from "./left-runs.ts";

useTestCluster();
const leftRun = useLeftRuns("unchecked-code", "30m");

/** A worker of 0.5.0 executes the run for half an hour. Today's worker checks it, and continues. */
async function begun(code: Code, effects?: unknown[]) {
  const run = await leftRun(code, effects);
  const workflows = [workflow("order", { version: 1 }, code)];
  const { findings } = await check({ client: cluster.client, workflows });
  cluster.worker({ workflows, logger, cached: 0 });
  await cluster.advance("5h");
  return { findings, status: (await run.get()).Status };
}

const uses: [string, Code][] = [
  ["a wrong option", (p) => p.step("charge", () => 1, { maxAttempts: 1 } as object)],
  ["a race of a function", (p) => Promise.race([p.sleep("1m").then(String), p.step("charge", () => 1)])],
  ["random bytes", (p) => p.step("charge", String.bind(null, crypto.getRandomValues(new Uint8Array(1))))],
];

test.for(uses)("%s passes in recorded work, and the check names the run", async ([, use]) => {
  const { findings, status } = await begun(async (p) => void [await use(p), await p.sleep("1h"), await p.sleep("1h")]);
  expect(status).toBe("completed");
  expect(findings).toMatchObject([{ verdict: "warn", code: "not_repeatable", runs: ["order/1"] }]);
});

test.for(uses)("%s pauses the run in new work", async ([, use]) => {
  const { status } = await begun(async (p) => void [await use(p), await p.sleep("1h"), await use(p)]);
  expect(status).toBe("paused");
});

test("a scope drops an unawaited step in recorded work, and waits for it in new work, in each replay", async () => {
  const mails: string[] = [];
  const forget = (p: RunContext, to: string) =>
    p.scope((p) => Promise.resolve(void p.step("mail", () => mails.push(to))));
  const { status } = await begun(async (p) => {
    for (const to of ["ada", "bob", "eve"]) await forget(p, to).then(() => p.sleep("1h"));
  }, mails);
  expect([status, mails]).toEqual(["completed", ["bob", "eve"]]);
});
