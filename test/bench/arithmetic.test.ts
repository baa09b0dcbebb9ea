import { describe, expect, test } from "vitest";
import { longestGap, median, percentile, summarize } from "../../tools/bench/load/statistics.ts";
import { spent } from "../../tools/bench/measure.ts";
import { parseOptions } from "../../tools/bench/options.ts";
import { deviations } from "../../tools/bench/slct.ts";
import { metric } from "../../tools/bench/load/usage.ts";
import { compare } from "../../tools/bench/turns.ts";
import { contains } from "../../tools/bench/load/workload.ts";

describe("times", () => {
  const hundred = Array.from({ length: 100 }, (_, n) => 100 - n);

  test.each([
    [[3], 0.5, 3],
    [[4, 1], 0.5, 1],
    [[3, 1, 2], 0.5, 2],
    [hundred, 0.99, 99],
    [hundred, 1, 100],
    [hundred, 0, 1],
    [[], 0.5, NaN],
  ])("percentile of %j at %d", (values, share, wanted) => expect(percentile(values, share)).toBe(wanted));

  test("summary", () => expect(summarize(hundred)).toEqual({ p50Ms: 50, p99Ms: 99, maxMs: 100 }));

  test("median", () => {
    expect(median([5, 1, 3])).toBe(3);
    expect(median([5, 1, 3, 4])).toBe(3.5);
    expect(median([])).toBeNaN();
  });

  test("longest gap", () => {
    expect(longestGap([10, 12, 40, 41])).toBe(28);
    expect(longestGap([10])).toBe(0);
  });
});

test("two subjects are compared by the ratio of their medians", () => {
  const of = (perSecond: number) => ({ perSecond, nodeCores: [1, 1] });
  const values = compare([of(100), of(900), of(110)], [of(50), of(10), of(55)]);
  expect(values).toMatchObject({ ratio: 2.2, perSecond: 110, peerPerSecond: 50 });
});

test("costs are given per second or per operation", () => {
  const at = (atMs: number, n: number) => ({
    atMs,
    cpuSeconds: [n, 2 * n],
    loadCpuSeconds: n / 2,
    rssMiB: [100, 200],
    syncs: 10 * n,
  });
  expect(spent(at(0, 1), at(2000, 2), 1000)).toEqual({
    nodeCores: [0.5, 1],
    loadCores: 0.25,
    cpuMicrosPerOp: 3000,
    syncsPerOp: 0.01,
    rssMiB: [100, 200],
  });
});

test("a metric is found by its whole name, labels included", () => {
  const text = '# HELP a b\na_count 3\na 5\na{b="c"} 7\n';
  expect([metric(text, "a"), metric(text, "a_count"), metric(text, 'a{b="c"}'), metric(text, "b")]).toEqual([
    5,
    3,
    7,
    NaN,
  ]);
});

test("deviations from the defaults are found, except names, addresses and profiles", () => {
  const named = ["node", "main.js", "--id", "n1", "--data-dir=/x", "--port", "1", "--cpu-prof"];
  expect(deviations(named, ["PATH", "SLCT_CALLBACK_SECRETS", "SLCT_CALLBACK_ALLOW"])).toEqual([]);
  const changed = [...named, "--log-segment-bytes=1", "--heartbeat-ms", "9"];
  expect(deviations(changed, ["SLCT_OVERLAY_BYTES_MAX"])).toEqual([
    "--log-segment-bytes",
    "--heartbeat-ms",
    "SLCT_OVERLAY_BYTES_MAX",
  ]);
});

describe("the command line", () => {
  test("has defaults for each kind of measurement", () => {
    expect(parseOptions([])).toMatchObject({ mode: "load", connections: [1, 16, 64, 256], command: "npm run bench" });
    expect(parseOptions(["--peer", "restate"])).toMatchObject({
      mode: "workflows",
      peers: ["restate"],
      connections: [64],
      rounds: 3,
    });
    expect(parseOptions(["--rate=500"])).toMatchObject({ mode: "open", count: 500 });
    expect(parseOptions(["--only", "create 10 KB, c=64,get"])?.only).toEqual(["create 10 KB, c=64", "get"]);
    expect(parseOptions(["--only", "create 256 B,get"])).toMatchObject({
      command: "npm run bench -- --only 'create 256 B,get'",
    });
    expect(parseOptions(["--help"])).toBeUndefined();
  });

  test.each([["--rate", "0"], ["--seconds", "x"], ["--workflows", "--guard"], ["--what"]])(
    "refuses %s %s",
    (...argv) => {
      expect(() => parseOptions(argv)).toThrow();
    },
  );
});

test.each([
  ['{"ID":"a","Data":"xxxxxxxxxxxxxxxxxxxx"}', true],
  ['{"ID":"a","Data":"xxxxxxxxxxxxxxxxxxxy"}', false],
  ['{"ID":"a","Data":"xxxxxxxxxxxxxxxxxxx"}', false],
  ['{"ID":"a","Data":"xxxxxxxxxxxxxxxxxxxx', false],
  ['"Data":"xxxxxxxxxxxxxxxxxxxx"', true],
  ["", false],
])("%s contains the written data: %s", (whole, wanted) => {
  expect(contains(Buffer.from(whole), Buffer.from('"Data":"xxxxxxxxxxxxxxxxxxxx"'))).toBe(wanted);
});
