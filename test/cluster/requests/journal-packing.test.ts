import { expect, test } from "vitest";
import { readJournal } from "../../../cluster/requests/queries.ts";
import type { Raw } from "../../../select/types.ts";
import { Engine } from "../engine.ts";

const rawOf = (text: string) => Buffer.from(JSON.stringify(text));

/** The first page that a reader gets. */
function read(add: readonly Raw[]) {
  const engine = new Engine();
  void engine.submit({ kind: "put", id: "a", digest: "", selects: [], journal: { add } });
  const store = { get: (key: string) => engine.get(key), range: () => Promise.resolve([]) };
  return readJournal(store, "a", { from: 0, max: 1000 })?.entries.map((entry) => Buffer.from(entry).toString());
}

test("an entry as records of format 3 have it is read, and counts for a page with its whole size", () => {
  const entry = Buffer.from("00537ab16ed1d3dea9a3e428394a8e92a3e428394a8e92a3e428394a0e66520900", "hex");
  const text = rawOf("订单".repeat(500));
  expect(read(Array(1000).fill(entry))).toEqual(Array(Math.ceil(2 ** 20 / text.length)).fill(String(text)));
});
