import { describe, expect, test } from "vitest";
import { rowsOf } from "../../console/timeline/rows.ts";
import { placeOf, scaleOf, ticksOf } from "../../console/timeline/scale.ts";
import type { RecordOut } from "../../protocol/http/runs.ts";
import { slicesOf, type Piece } from "../../runs/views/time-spent.ts";

const nowMs = 1000;
const dayMs = 86_400_000;
const record = (more: Partial<RecordOut>): RecordOut => ({ Op: "1", Kind: "step", Status: "completed", ...more });
const piece = (kind: Piece["kind"], from: number, to: number): Piece => ({ kind, from, to });

describe("the scale", () => {
  const around = (waitMs: number) =>
    scaleOf(slicesOf([piece("work", 0, 10), piece("wait", 10, 10 + waitMs), piece("work", 10 + waitMs, 40 + waitMs)]));

  test("is linear if no wait is long", () => {
    const scale = around(60);
    expect([0, 10, 70, 100].map((at) => placeOf(scale, at))).toEqual([0, 0.1, 0.7, 1]);
    expect(ticksOf(scale[0]!).map(({ ms }) => ms)).toEqual([0, 20, 40, 60, 80]);
  });

  test("leaves room for milliseconds beside a wait of days", () => {
    const scale = around(3 * dayMs);
    expect(scale.map(({ isShortened, width }) => [isShortened, Math.round(1000 * width)])).toEqual([
      [false, 215],
      [true, 140],
      [false, 645],
    ]);
  });

  test("is linear without work, and empty without a length", () => {
    expect(placeOf(scaleOf(slicesOf([piece("wait", 0, dayMs)])), dayMs / 2)).toBe(0.5);
    expect(placeOf(scaleOf(slicesOf([piece("event", 5, 5)])), 5)).toBe(0);
  });
});

describe("the rows", () => {
  function outline(runs: Record<string, Partial<RecordOut>[]>): string[] {
    const parts = new Map(Object.entries(runs).map(([id, some]) => [id, { ID: id, Records: some.map(record) }]));
    const rows = rowsOf("a", parts, nowMs);
    return rows.map(
      (row) => "-".repeat(row.depth) + (row.is === "record" ? `${row.key} ${row.fold ?? ""}`.trim() : row.text),
    );
  }

  test("gather branches and iterations", () => {
    const a = ["start", "1.1", "2.1", "1.2", "3", "3@0.1", "3@1.1", "unread.1"].map((Op) => ({ Op }));
    expect(outline({ a })).toEqual([
      ...["a start", "branch 1", "-a 1.1", "-a 1.2", "a 2.1"],
      ...["a 3", "-iteration 0", "--a 3@0.1", "-iteration 1", "--a 3@1.1", "a unread.1"],
    ]);
  });

  test("unfold a child once, also in a cycle", () => {
    const call = (Op: string, Child: string) => ({ Op, Kind: "call" as const, Child });
    const runs = { a: [call("1", "b"), call("2", "b"), call("3", "c")], b: [call("1", "a")] };
    expect(outline(runs)).toEqual(["a 1 open", "-b 1", "a 2", "a 3 closed"]);
  });
});
