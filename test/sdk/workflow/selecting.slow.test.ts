/**
 * Steps and branches as cases of a select: the first event wins, the others are aborted, and no message is lost.
 */
import { expect, test } from "vitest";
import { Failure, workflow } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test("a step that loses is aborted, and the run does not wait for it", async () => {
  let signal: AbortSignal | undefined;
  const { result } = await start(
    async (p) => {
      const endless = p.step("endless", (step) => new Promise<never>(() => (signal = step.signal)));
      const first = await p.select({ endless, stop: p.recv("stop") });
      return [first.tag, await p.step("next", () => signal?.aborted)];
    },
    { newsAfter: 0 },
  );
  await until(() => signal !== undefined);
  await cluster.client.send("stop", null, { wait: "1s" });
  expect(await result()).toEqual(["stop", true]);
});

test("a branch that loses stops at its wait, with its branches, loops and steps", async () => {
  const charged = new Set<string>();
  const race = workflow("race", { version: 1 }, async (p) => {
    const slow = p.go(async (p) => {
      void p.go(async (p) => {
        await p.sleep("3s");
        await p.step("charge 1", () => void charged.add("1"));
      });
      await p.loop(0, async (n, p) => {
        await p.sleep("1s");
        if (n > 2) await p.step("charge 2", () => void charged.add("2"));
        return n + 1;
      });
    });
    const failing = p.go(async (p) => {
      await p.sleep("2500ms");
      throw new Failure("no", { code: "refused" });
    });
    const first = await p.select({ slow, failing });
    await p.sleep("1 day");
    return first.ok ? "nobody" : [first.tag, first.error.code];
  });
  const scenario = async ({ client }: typeof cluster) =>
    expect(await (await client.start(race, null)).result()).toEqual(["failing", "refused"]);
  await explore(race, { scenario, runs: 20 });
  expect([...charged]).toEqual([]);
});

test("a branch that ends, and then a message, both while no worker is there: the branch wins", async () => {
  const race = workflow("race", { version: 1 }, async (p) => {
    const first = await p.select({ branch: p.go((p) => p.sleep("1s")), message: p.recv("message") });
    await p.sleep("1s");
    return first.tag;
  });
  const worker = cluster.worker({ workflows: [race], cached: 0 });
  const started = await cluster.client.start(race, null);
  await cluster.untilQuiescent();
  await cluster.complete(worker.stop());
  await cluster.advance("2s");
  await cluster.client.makeChannel("message", 1);
  await cluster.client.send("message", "late");
  cluster.worker({ workflows: [race], cached: 0 });
  expect(await cluster.complete(started.result())).toBe("branch");
  expect(await cluster.client.recv("message")).toMatchObject({ value: "late" });
});
