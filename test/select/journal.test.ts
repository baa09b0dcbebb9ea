/**
 * Journals of states: many entries are removed in pieces, and the limit.
 */
import { expect, test } from "vitest";
import { removedMax } from "../../select/channels/chan.ts";
import { checkJournal, entriesOf, journalMax } from "../../select/states/journal.ts";
import { keys } from "../../select/keys.ts";
import type { State } from "../../select/types.ts";
import { now, put, TestEngine } from "./engine-fixture.ts";

const entries = (count: number, text = "old") =>
  Array.from({ length: count }, () => new Uint8Array(Buffer.from(`"${text}"`)));

function textOf(engine: TestEngine): string {
  const state = engine.view.get(keys.state("a")) as State;
  return entriesOf(engine.view, state, { from: 0, max: Infinity })
    .map((entry) => Buffer.from(entry).toString())
    .join();
}

function expire(engine: TestEngine): void {
  const due = engine.view.entries("t\0").filter(([, one]) => (one as { kind: string }).kind === "journal");
  engine.respond({ kind: "expire", keys: due.map(([key]) => key) });
}

test("many entries go in several entries of the log, and those that come meanwhile stay", () => {
  const engine = new TestEngine();
  const many = 3 * removedMax + 10;
  engine.respond(put("a", [now()], { journal: { add: entries(many) } }));
  const lock = engine.hand();
  const patch = { kind: "patch", id: "a", lock, hold: true } as const;
  engine.respond({ ...patch, digest: "1", journal: { keep: 1, add: entries(1, "new") } });
  expect(engine.census()["j"]).toBe(many - removedMax);
  engine.respond({ ...patch, digest: "2", journal: { add: entries(removedMax + 1, "new") } });
  const expected = ['"old"', ...entries(removedMax + 2, "new").map(() => '"new"')].join();
  while (engine.census()["j"] !== removedMax + 3) expire(engine);
  expect(textOf(engine)).toBe(expected);
  engine.respond({ kind: "delete", id: "a", force: true });
  engine.respond(put("a", [], { journal: { add: entries(2, "next") } }));
  expire(engine);
  expect(engine.census()["j"]).toBe(2);
  expect(textOf(engine)).toBe('"next","next"');
});

test("a journal has a limit", () => {
  expect(checkJournal(journalMax - 1, { add: entries(1) })).toBeUndefined();
  expect(checkJournal(journalMax - 1, { add: entries(2) })?.code).toBe("too_many");
  expect(checkJournal(journalMax, { keep: 1, add: entries(2) })).toBeUndefined();
});
