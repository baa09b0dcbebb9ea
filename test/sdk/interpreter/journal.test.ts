import { expect, test } from "vitest";
import { writeRun } from "../../../runs/format/format.ts";
import type { JournalEntry, RunningData } from "../../../runs/format/run.ts";
import { Journal } from "../../../sdk/interpreter/replay/journal.ts";
import { heldLengthMax, Shelved, shelvedIn } from "../../../sdk/values/stored/shelf.ts";

const date = { $slct: "date", value: "2030-01-01T00:00:00.000Z" };
const stepEntry = (op: string, value: unknown, notes = {}) => ({ op, is: "step s", value, ...notes }) as JournalEntry;

/** The layout that the next commit stores. Only a guarded one keeps away the workers that know no forms. */
function layoutOf(journal: Journal): number {
  const data: RunningData = { slct: 8, process: "w", version: "1", seed: "", input: null, turn: 1, journal: [] };
  return writeRun({ ...data, journal: journal.entries }, journal.plainCount).slct;
}
const guarded = 11;

test("a run stays guarded when it replaces an entry before a shelved result with a form", () => {
  const journal = new Journal([], true);
  const large = "x".repeat(heldLengthMax);
  for (const entry of [stepEntry("1", 1), stepEntry("2", [date, large]), stepEntry("3", large)]) journal.add(entry);
  expect(layoutOf(journal)).toBe(guarded);
  journal.stored({ keep: 0, add: journal.entries });
  expect(journal.entries.filter(shelvedIn).map(({ op }) => op)).toEqual(["2"]);

  journal.replace(stepEntry("1", 2));
  expect(layoutOf(journal)).toBe(guarded);
});

test("a run is guarded if an entry has a form beside its shelved result", () => {
  const seenVars = { changes: [{ path: ["since"], value: date }] };
  expect(layoutOf(new Journal([stepEntry("1", new Shelved("1", 1000), { seenVars })], true))).toBe(guarded);
});
