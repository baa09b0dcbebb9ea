/** Scopes, branches and sends behave as the promises and cases next to them do. */
import { expect, test } from "vitest";
import { Failure } from "../../../sdk/sdk.ts";
import { cluster, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test("a scope, a branch and a map have catch and finally", async () => {
  const fail = () => Promise.reject(new Failure("no", { code: "declined" }));
  const run = await start(async (p) => {
    const seen: string[] = [];
    const note = ({ code }: Failure) => void seen.push(code);
    await p.scope((p) => p.sleep("1h"), { timeout: "1s" }).catch(note);
    await p.map([1], fail).catch(note);
    await p
      .go(fail)
      .finally(() => seen.push("finally"))
      .catch(note);
    const value: Promise<number> = p.scope((p) => p.step("one", () => 1)).finally(() => seen.push("finally"));
    return [await value, seen];
  });
  expect(await cluster.complete(run.result())).toEqual([1, ["timeout", "declined", "finally", "declined", "finally"]]);
});

test("sends that are collected may be awaited after another wait", async () => {
  await cluster.client.makeChannel("jobs", 10);
  const run = await start(async (p) => {
    const sends = [1, 2, 3].map((n) => p.send("jobs", n));
    await p.sleep("1s");
    for (const send of sends) await send;
  });
  await cluster.complete(run.result());
  expect((await cluster.client.getChannel("jobs")).Values).toBe(3);
});
