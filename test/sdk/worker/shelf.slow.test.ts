/** A worker keeps only the newest results of a run in memory, and nothing else notices that. */
import { expect, test } from "vitest";
import { Journal } from "../../../sdk/interpreter/replay/journal.ts";
import { encrypted, Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { heldLengthMax, shelvedIn } from "../../../sdk/values/stored/shelf.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ largeValues: true });

const items = Array.from({ length: 60 }, (_, n) => n);
const textOf = (n: number, length = 100_000) => `${n}:`.padEnd(length, "x");
const numberIn = (text: string) => (text === textOf(Number.parseInt(text), text.length) ? Number.parseInt(text) : NaN);
const child = workflow("child", { version: 1 }, (_, n: number) => Promise.resolve(textOf(n)));

test("a journal holds a bounded length of stored results, and all that are not stored", () => {
  const journal = new Journal([], true);
  const heldCount = () => journal.entries.filter((entry) => !shelvedIn(entry)).length;
  for (let n = 0; n < 200; n++) journal.add({ op: `1.${n}.1`, is: "step embed", value: textOf(n) });
  expect(heldCount()).toBe(200);
  journal.stored({ keep: 0, add: journal.entries });
  expect(heldCount()).toBe(Math.floor(heldLengthMax / 100_000) + 1);
});

const ways: Record<string, (p: RunContext, n: number, effects: number[]) => PromiseLike<string>> = {
  steps: (p, n, effects) => p.step("embed", () => (effects.push(n), textOf(n))),
  children: (p, n) => p.call(child, n),
  "large values": (p, n, effects) => p.step("embed", () => (effects.push(n), textOf(n, 300_000))),
};

test.for([
  ["steps", undefined],
  ["steps", encrypted(new Uint8Array(16))],
  ["children", undefined],
  ["large values", undefined],
] as const)("a replay and a retry get the shelved results of %s", async ([way, codec]) => {
  const effects: number[] = [];
  let isDown = true;
  const job = workflow("job", { version: 1 }, async (p) => {
    const seen: number[] = [];
    await p.map(items, async (n, p) => void (seen[n] = numberIn((await ways[way]?.(p, n, effects)) ?? "")));
    await p.sleep("1h");
    await p.step("publish", () => (isDown ? Promise.reject(new Failure("down")) : null));
    return seen;
  });
  const client = cluster.newClient(codec && { codec });
  quietWorker({ workflows: [job, child], ...(codec && { codec }) });
  const run = await client.start(job, null);
  await expect(cluster.complete(run.result())).rejects.toThrow("down");
  isDown = false;
  await run.retry();
  expect(await cluster.complete(run.result())).toEqual(items);
  expect(effects.toSorted((a, b) => a - b)).toEqual(way === "children" ? [] : items);
});

test("the end of an iteration writes the shelved results behind its entries again", async () => {
  const job = workflow("job", { version: 1 }, async (p) => {
    const looping = p.go((p) =>
      p.loop(null, async (_, p) => {
        await p.step("early", () => 1);
        await p.sleep("1h");
        return p.done(null);
      }),
    );
    const seen = await p.go(async (p) =>
      p.map(items, async (n, p) => numberIn(await p.step("s", () => textOf(n, 300_000)))),
    );
    await looping;
    await p.sleep("1h");
    return seen;
  });
  quietWorker({ workflows: [job] });
  expect(await cluster.complete((await cluster.client.start(job, null)).result())).toEqual(items);
});
