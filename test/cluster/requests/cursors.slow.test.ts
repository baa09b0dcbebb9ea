/**
 * A list by time passes over the rows of other prefixes. Its cursors tell none of their names, and lose no state.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { systemTime } from "../../../cluster/environment.ts";
import { scanMax } from "../../../cluster/reading/scan.ts";
import { MemoryNode } from "../../../src/testing/memory-node.ts";
import { pad } from "../../../select/keys.ts";

const firstMs = 1_700_000_000_000;
let nowMs = firstMs;
const node = new MemoryNode({ time: { ...systemTime, wallMs: () => nowMs } });
const othersPerMs = 297;
const times = Array.from({ length: Math.ceil((1.3 * scanMax) / othersPerMs) }, (_, at) => firstMs + at);

/** At each time, one own state comes before those of the others, and one behind them. */
beforeAll(async () => {
  for (nowMs of times) {
    const others = Array.from({ length: othersPerMs }, (_, at) => `m-secret-${nowMs}-${at}`);
    const spawn = [...others, `z-${nowMs}`].map((id) => ({ id, selects: [] }));
    await node.submit({ kind: "put", id: `a-${nowMs}`, digest: "", selects: [], spawn });
  }
});
afterAll(() => node.close());

test.each([
  ["a-", "oldest"],
  ["a-", "newest"],
  ["z-", "oldest"],
  ["z-", "newest"],
] as const)("prefix %s, %s first", async (prefix, order) => {
  const query = { prefix, order, limit: 100, status: "done" } as const;
  const first = await node.states({ ...query, limit: 500 });
  expect(first.cursor).toMatch(/^\d+(.\.)?$/);
  const second = await node.states({ ...query, cursor: first.cursor ?? "" });
  const ids = times.map((atMs) => `${prefix}${atMs}`);
  const found = [...first.states, ...second.states].map(({ state }) => state.id);
  expect([found, second.cursor]).toEqual([order === "oldest" ? ids : ids.toReversed(), undefined]);
});

test("a cursor that is made up cannot probe for the names of others", async () => {
  const query = { prefix: "a-", order: "oldest", status: "done", limit: 500 } as const;
  const pageAfter = (id: string) => node.states({ ...query, cursor: pad(firstMs) + id });
  expect(await pageAfter("b")).toEqual(await pageAfter("n"));
});
