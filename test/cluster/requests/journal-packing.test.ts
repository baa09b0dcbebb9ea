import fc from "fast-check";
import { expect, test } from "vitest";
import { packedBytesMax, withPackedJournal } from "../../../cluster/requests/journal-packing.js";
import { readJournal } from "../../../cluster/requests/queries.js";
import type { Raw } from "../../../select/types.js";
import { Engine } from "../engine.js";

const rawOf = (text: string) => Buffer.from(JSON.stringify(text));

/** The sizes of the entries in the log, and the first page that a reader gets. */
function stored(add: readonly Raw[]) {
  const engine = new Engine();
  const command = withPackedJournal({ kind: "put", id: "a", digest: "", selects: [], journal: { add } });
  void engine.submit(command);
  const store = { get: (key: string) => engine.get(key), range: () => Promise.resolve([]) };
  const read = readJournal(store, "a", { from: 0, max: 1000 })?.entries.map((entry) => Buffer.from(entry).toString());
  return { sizes: command.journal.add.map(({ length }) => length), read };
}

test("a reader gets the text that was written", () => {
  const entry = fc.tuple(fc.string({ unit: "binary" }), fc.nat(900)).map(([text, times]) => rawOf(text.repeat(times)));
  fc.assert(
    fc.property(fc.array(entry), (add) => void expect(stored(add).read).toEqual(add.map(String))),
    { seed: 1 },
  );
});

test("short entries, and those beyond the limit of a command, stay as they are", () => {
  const add = [100, packedBytesMax, 100_000, 100_000, 4096].map((length) => rawOf("x".repeat(length)));
  expect(stored(add).sizes.map((size, at) => size === add[at]?.length)).toEqual([true, true, false, true, false]);
});

test("an entry as records of format 3 have it is read, and counts for a page with its whole size", () => {
  const entry = Buffer.from("00537ab16ed1d3dea9a3e428394a8e92a3e428394a8e92a3e428394a0e66520900", "hex");
  const text = rawOf("订单".repeat(500));
  expect(stored(Array(1000).fill(entry)).read).toEqual(Array(Math.ceil(2 ** 20 / text.length)).fill(String(text)));
});
