import { describe, expect, test } from "vitest";
import { mergeFigures, tables, type Figure } from "../../tools/bench/figures.ts";
import { judgedRows } from "../../tools/bench/targets.ts";

const of = (kind: Figure["kind"], name: string, values: Figure["values"]): Figure => ({
  kind,
  name,
  values,
  at: "2026-01-02T03:04:05.000Z",
  command: "npm run bench",
});

describe("targets", () => {
  const row = (id: string, figures: readonly Figure[]) =>
    judgedRows(figures)
      .map((line) => line.slice(2, -2).split(" | "))
      .find(([first]) => first === id) ?? [];

  test.each([
    [4.004, "met"],
    [2.8, "missed by 30 %"],
  ])("with a ratio: %d is %s", (ratio, verdict) => {
    const figure = of("workflows", "W1 one step, c=64, 3 nodes", { ratio, peerPerSecond: 1043.4 });
    expect(row("W1, 3 nodes", [figure]).slice(3)).toEqual([
      `× the faster peer ${ratio.toFixed(2)}`,
      "peer 1043/s",
      verdict,
      "`npm run bench`",
      "2026-01-02",
    ]);
  });

  test.each([
    [{ p50Ms: 1.5, p99Ms: 6 }, "met"],
    [{ p50Ms: 3, p99Ms: 5 }, "missed by 100 %"],
    [{ p50Ms: 1.6, p99Ms: 9 }, "missed by 50 %"],
    [{ p50Ms: 1 }, undefined],
  ])("with several bounds are judged by the worst one: %j is %s", (values, verdict) => {
    expect(row("V6", [of("load", "create 256 B, c=1", values)])[5]).toBe(verdict);
  });

  test("with a value for each node are judged by the highest one", () => {
    const values = { costRatio: 1, rssMiB: [900, 1100, 800], diskGb: 1 };
    expect(row("V8", [of("scale", "parked selects 10000000", values)])[3]).toContain("RSS 1100 MiB");
  });

  test("with the bound 0 are missed by a single loss", () => {
    expect(row("V10", [of("failover", "leader killed, c=64", { p99Ms: 900, lost: 1 })])[5]).toBe("missed by 100 %");
    expect(row("V10", [of("failover", "leader killed, c=64", { p99Ms: 900, lost: 0 })])[5]).toBe("met");
  });

  test("of workflows are judged only with a peer", () => {
    const rows = (values: Figure["values"]) => judgedRows([of("workflows", "W1 one step, c=64, 3 nodes", values)]);
    expect(rows({ perSecond: 200 })).toEqual([]);
    expect(rows({ ratio: 3.2, peerPerSecond: 100 })).toEqual([expect.stringMatching(/W1, 3 nodes.*missed by 20 %/)]);
  });
});

describe("figures", () => {
  test("replace older ones with the same kind and name", () => {
    const older = [of("load", "a", { x: 1 }), of("load", "b", { x: 1 }), of("scale", "a", { x: 1 })];
    const merged = mergeFigures(older, [of("load", "a", { x: 2 }), of("open", "c", { x: 3 })]);
    expect(merged.map(({ kind, name, values }) => `${kind} ${name} ${String(values.x)}`)).toEqual([
      "load a 2",
      "load b 1",
      "scale a 1",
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
