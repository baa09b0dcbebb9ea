import { expect, test } from "vitest";
import { decodeEntry, encodeEntry, entryBytesMax } from "../cluster/codec.ts";

test("an entry that does not fit a frame between nodes is refused before it reaches the log", () => {
  const origin = { node: "n1", epoch: 1, seq: 1 };
  const entryOf = (bytes: number) => encodeEntry(origin, { kind: "delete", id: "x".repeat(bytes), force: true });
  const headBytes = entryOf(entryBytesMax - 1000).length - (entryBytesMax - 1000);
  expect(entryOf(entryBytesMax - headBytes)).toHaveLength(entryBytesMax);
  expect(() => entryOf(entryBytesMax - headBytes + 1)).toThrow(expect.objectContaining({ code: "too_large" }));
});

test("an entry of a newer version is refused with that reason", () => {
  const entry = encodeEntry({ node: "n1", epoch: 1, seq: 1 }, { kind: "delete", id: "a", force: true });
  entry[0] = 2;
  expect(() => decodeEntry(entry)).toThrow(/written by a newer version of slct/);
});

test.each(["a", "한", "a\ud800", "\udc00b", `${"a".repeat(100)}\ud800`])(
  "the node that has proposed the text %j applies the same command as the others",
  (id) => {
    const known = { origin: { node: "n1", epoch: 1, seq: 1 }, command: { kind: "delete", id, force: true } } as const;
    const entry = encodeEntry(known.origin, known.command);
    expect(decodeEntry(entry, known)).toEqual(decodeEntry(entry));
  },
);
