/** The labels of operations are stored, so their text is fixed. */
import { expect, test } from "vitest";
import { labelOf, parseLabel, type Operation } from "../../../runs/format/operation.ts";

const receive = (Chan: string | null) => ({ Op: 1 as const, Chan });

test.each<[string, Operation]>([
  ["step charge the card", { kind: "step", name: "charge the card" }],
  ["step a | recv b", { kind: "step", name: "a | recv b" }],
  ["spawn order", { kind: "spawn", name: "order" }],
  ["make jobs", { kind: "make", chan: "jobs" }],
  ["close order/1/cancel", { kind: "close", chan: "order/1/cancel" }],
  ["loop", { kind: "loop" }],
  ["", { kind: "select", cases: [] }],
  [
    "recv nil | send b | time | default",
    { kind: "select", cases: [receive(null), { Op: 2, Chan: "b" }, { Op: 3 }, { Op: 4 }] },
  ],
  ["recv child/x | y/result | time", { kind: "select", cases: [receive("child/x | y/result"), { Op: 3 }] }],
  ["recv a | timetable | recv recv b", { kind: "select", cases: [receive("a | timetable"), receive("recv b")] }],
])("%j", (label, operation) => {
  expect(labelOf(operation)).toBe(label);
  expect(parseLabel(label)).toEqual(operation);
});

test.each(["start", "cancel", "failed", "undo"])("%s is no operation", (label) => {
  expect(parseLabel(label)).toBeUndefined();
});
