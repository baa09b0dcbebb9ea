import { describe, expect, test } from "vitest";
import { mergeFigures, tables, type Figure } from "../../tools/bench/figures.ts";

const of = (kind: Figure["kind"], name: string, values: Figure["values"]): Figure => ({
  kind,
  name,
  values,
  at: "2026-01-02T03:04:05.000Z",
  command: "npm run bench",
});

describe("figures", () => {
  test("replace older ones with the same kind and name", () => {
    const older = [of("load", "a", { x: 1 }), of("load", "b", { x: 1 }), of("kept", "a", { x: 1 })];
    const merged = mergeFigures(older, [of("load", "a", { x: 2 }), of("open", "c", { x: 3 })]);
    expect(merged.map(({ kind, name, values }) => `${kind} ${name} ${String(values.x)}`)).toEqual([
      "load a 2",
      "load b 1",
      "kept a 1",
      "open c 3",
    ]);
  });

  test("are printed in one table per kind", () => {
    const figures = [
      of("failover", "x", { kills: 2, p50Ms: 800.4 }),
      of("failover", "longer", { kills: 10, p50Ms: 90, lost: 0 }),
      of("load", "y", { perSecond: 12_345.6, rssMiB: [1.239, 200] }),
    ];
    expect(tables(figures)).toBe(
      [
        "Closed loop",
        "   perSecond    rssMiB",
        "y      12346  1.24 200",
        "",
        "The leader killed under load",
        "        kills  p50Ms  lost",
        "x           2    800",
        "longer     10     90     0",
      ].join("\n"),
    );
  });
});
