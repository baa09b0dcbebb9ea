/**
 * Instants and durations as clients write them.
 */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { afterMs, instantMs, unixSecondsMs } from "../../../api/wire/times.ts";
import { outcome } from "../outcome.ts";

describe("time", () => {
  test.each([
    ["15600421234", 15_600_421_234_000],
    [15600421234, 15_600_421_234_000],
    ["1560042123.25", 1_560_042_123_250],
    [1560042123.1, 1_560_042_123_100],
    ["1560042123.0001", 1_560_042_123_001],
    ["0", 0],
  ])("Chan of a time case, unix seconds: %j", (value, expected) => {
    expect(outcome(() => unixSecondsMs(value, "Chan"))).toBe(expected);
  });

  test.each([
    [1763683200000, 1763683200000],
    [0, 0],
    ["2025-11-21T00:00:00Z", 1763683200000],
    ["2025-11-21t00:00:00z", 1763683200000],
    ["2025-11-21 01:30:00+01:30", 1763683200000],
    ["2025-11-20T23:00:00.001-01:00", 1763683200001],
    ["2025-11-21T00:00:00.0000001Z", 1763683200001],
    ["2016-12-31T23:59:60Z", 1483228800000],
    ["2024-02-29T00:00:00Z", 1709164800000],
    ["2025-11-21T00:00Z", 1763683200000],
    ["2025-11-21T01:00+01", 1763683200000],
    ["2025-11-21 01:00:00,5 +0100", 1763683200500],
    ["2025-11-21 00:00:00 UTC", 1763683200000],
    ["2025-11-21T01:00+01:00[Europe/Berlin]", 1763683200000],
    ["2025-11-21", "bad_request"],
    ["2025-11-21T00:00", "bad_request"],
  ])("At, NotBefore: %j", (value, expected) => {
    expect(outcome(() => instantMs(value, "At"))).toBe(expected);
  });

  test.each([
    [500, 500],
    [0, 0],
    [1.2, 2],
    ["500ms", 500],
    ["30s", 30_000],
    ["1h30m", 5_400_000],
    ["7d", 604_800_000],
    ["1.5s", 1500],
    ["0.1s0.2s", 300],
    ["1us", 1],
    ["3µs", 1],
    ["5 min", 300_000],
    ["1 day", 86_400_000],
    ["2 Weeks 3 hours", 1_220_400_000],
    ["", "bad_request"],
    ["5", "bad_request"],
    ["-5s", 0],
    [-5, 0],
    ["PT1M30S", 90_000],
    ["P1DT12H", 129_600_000],
    ["P1M", "bad_request"],
    ["1M", "bad_request"],
    ["1 M 2d", "bad_request"],
    ["1H30M", 5_400_000],
    ["5M30S", 330_000],
    ["5MIN", 300_000],
    ["5MS", 5],
    ["PT5M", 300_000],
    ["P", "bad_request"],
    ["PT", "bad_request"],
    ["5 parsecs", "bad_request"],
    ["5 constructor", "bad_request"],
    ["5s, 3ms", "bad_request"],
  ])("After: %j", (value, expected) => {
    expect(outcome(() => afterMs(value, "After"))).toBe(expected);
  });

  test.each([
    ["now in seconds", "At", 1763683200, "Use 1763683200000 for 2025-11-21T00:00:00.000Z."],
    ["now in microseconds", "At", 1763683200000001, "Use 1763683200001 for"],
    ["now in milliseconds", "Chan", 1763683200500, "Use 1763683201 for"],
    ["now in microseconds", "Chan", "1763683200000000", "Use 1763683200 for"],
  ])("%s is refused as %s, with the right value", (_name, member, value, hint) => {
    const read = member === "At" ? instantMs : unixSecondsMs;
    expect(() => read(value, member)).toThrow(hint);
  });

  const [lastYear, lastInstant] = [Date.UTC(9999, 11, 31), 8.64e15];
  test.each([0, 1, 86_400_000, Date.UTC(1970, 3), Date.UTC(1999, 0), Date.UTC(2150, 0), lastYear, lastInstant])(
    "%d ms is an instant, also in seconds",
    (ms) => {
      expect(instantMs(ms, "At")).toBe(ms);
      expect(unixSecondsMs(ms / 1000, "Chan")).toBe(ms);
    },
  );

  test("an instant printed by this runtime is read back", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 253402300799999 }), (ms) => {
        expect(instantMs(new Date(ms).toISOString(), "At")).toBe(ms);
      }),
      { seed: 1 },
    );
  });
});
