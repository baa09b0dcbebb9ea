/** A replay skips the finished iterations of a loop, and must still give their variables the right types and objects. */
import { expect, test } from "vitest";
import { workflow } from "../../../sdk/sdk.ts";
import { cluster, start, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

test("a Map that a loop changes stays the one that the code has, and one that it replaces stays untouched", async () => {
  const { result } = await start(async (p) => {
    const [totals, first] = [new Map<string, bigint>(), new Set([0])];
    Object.assign(p.vars, { totals, seen: first });
    await p.loop(1, async (n, inner) => {
      totals.set(`day ${n}`, BigInt(n));
      p.vars["seen"] = new Set([n]);
      await inner.sleep("1s");
      return n === 3 ? inner.done() : n + 1;
    });
    await p.sleep("1s");
    return [[...totals.values()], totals === p.vars["totals"], first, p.vars["seen"] as unknown];
  });
  expect(await cluster.complete(result())).toEqual([[1n, 2n, 3n], true, new Set([0]), new Set([3])]);
});

test("a label has the plain view of its variable", async () => {
  const due = workflow("due", { version: 1, labels: ["at"] }, async (p) => {
    p.vars["at"] = new Date(0);
    await p.sleep("1h");
  });
  cluster.worker({ workflows: [due] });
  const run = await cluster.client.start(due);
  await cluster.untilQuiescent();
  const text = new Date(0).toISOString();
  expect(await run.get()).toMatchObject({ Labels: { at: text }, Vars: { at: text } });
});
