/** The seeds of idempotency keys, while the group of an ID fills up. */
import { expect, test } from "vitest";
import { keys } from "../../select/keys.ts";
import { restoreKey, type Restore } from "../../select/restore.ts";
import { dataOf } from "../../select/states/data.ts";
import { keyOf } from "../../select/states/generations.ts";
import type { State } from "../../select/types.ts";
import { TestEngine } from "./engine-fixture.ts";

const placeholder = "0".repeat(32);
const neighbours: string[] = [];
for (let n = 0; neighbours.length < 40; n++)
  if (keyOf(`order/${n}`) === keyOf("order/x")) neighbours.push(`order/${n}`);

function start(engine: TestEngine, id: string): string {
  const data = Buffer.from(`"${placeholder}"`);
  engine.respond({ kind: "put", id, digest: id, data, selects: [], keys: { placeholder, input: "" } });
  return Buffer.from(dataOf(engine.view, engine.view.get(keys.state(id)) as State) ?? []).toString();
}

function startAndDelete(engine: TestEngine, id: string): string {
  const seed = start(engine, id);
  engine.respond({ kind: "delete", id, force: true });
  return seed;
}

test("no seed is given twice, although the generation rises", () => {
  const engine = new TestEngine();
  const seeds = [1, 2, 3].flatMap(() => neighbours.map((id) => startAndDelete(engine, id)));
  expect(new Set(seeds).size).toBe(120);
  expect(engine.view.get(keyOf("order/x"))).toMatchObject({ number: 3 });
});

test.each([
  [32, false, true],
  [33, false, false],
  [40, true, true],
])("after %i deletions in its group (restored: %s), that an ID keeps its seed is %s", (count, isRestored, isSame) => {
  const engine = new TestEngine();
  if (isRestored) engine.view.put(restoreKey, { mark: "", index: 0, atMs: engine.nowMs } satisfies Restore);
  for (const id of neighbours.slice(0, count)) startAndDelete(engine, id);
  expect(start(engine, "order/x") === start(new TestEngine(), "order/x")).toBe(isSame);
});

test("the deletion of a run of an earlier generation changes nothing", () => {
  const engine = new TestEngine();
  for (const id of neighbours) start(engine, id);
  for (const id of neighbours) engine.respond({ kind: "delete", id, force: true });
  expect(engine.view.get(keyOf("order/x"))).toEqual({ number: 1, deleted: {} });
});
