/** A dry run counts all work that gets a new key, however large the tree is. */
import { expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.ts";
import { begin, client, effect, fragile, id, useStage, type Code } from "./stage.ts";

useStage();

test("a dry run names the steps of dropped children at any depth", async () => {
  const pay = workflow("pay", { version: 1 }, (p) => effect(p, "charge"));
  const order = workflow("order", { version: 1 }, (p) => p.call(pay, null).then(() => effect(p, "ship")));
  await begin((p) => p.call(order, null), { workflows: [order, pay] });
  for (const { Again, Complete } of [
    await client.previewFork(id),
    await client.run(id).reset("start", { dryRun: true }),
  ])
    expect([Again.map(({ Name, Keys }) => `${Name} ${Keys}`), Complete]).toEqual([
      ["order new", "ship new", "charge new"],
      true,
    ]);
});

test("the totals count the steps that the outline of a long journal hides, also in a child", async () => {
  const book: Code = async (p) => {
    await p.step("pad", () => "x".repeat(1_100_000));
    for (let row = 0; row < 1100; row++) await effect(p, "book");
    await effect(p, "charge");
  };
  const child = workflow("child", { version: 1 }, book);
  await begin(async (p) => void [await book(p), await p.call(child, null)], { workflows: [child] });
  const { Totals } = await client.run(id).reset("start", { dryRun: true });
  const counts = Totals.filter(({ Name }) => Name === "book" || Name === "charge");
  expect(counts.map(({ Type, Name, Count }) => `${Type} ${Name} ${Count}`).sort()).toEqual([
    "child book 1100",
    "child charge 1",
    "main book 1100",
    "main charge 1",
  ]);
});

test.for(["running", "failed", "completed"])("the totals count the steps of a %s loop once", async (status) => {
  const end = { running: (p: RunContext) => p.sleep("1d"), failed: fragile, completed: () => null }[status];
  await begin((p) =>
    p.loop(0, async (n, p) => {
      await effect(p, "book");
      return n < 49 ? n + 1 : p.done(await end?.(p));
    }),
  );
  const { Again, Totals } = await client.run(id).reset("start", { dryRun: true });
  expect(Totals).toContainEqual({ Type: "main", Kind: "step", Name: "book", Keys: "new", Count: 50 });
  expect(Again.filter((row) => "Count" in row)).toEqual([]);
});
