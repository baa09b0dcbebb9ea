import { expect, test } from "vitest";
import { excesses, perUnit, type Span } from "../../tools/meter/counts.ts";

/** A span with `units` of work, in which an idle cost comes in each second. */
function span(seconds: number, units: number): Span {
  const use = (idle: number, work: number) => ({
    bytes: 1000 * (idle * seconds + work * units),
    functions: { tick: idle * seconds, step: work * units },
  });
  const [records, requests] = [seconds + 18 * units, 2 * seconds + 3 * units];
  return { ms: 1000 * seconds, node: use(500, 120), worker: use(10, 70), records, requests };
}

test.each([2, 6, 60])("the counts of a unit are the same if the work takes %i s", (seconds) => {
  const counts = { nodeKb: 120, nodeCalls: 120, workerKb: 70, workerCalls: 70, records: 18, requests: 3 };
  expect(perUnit(span(seconds, 100), { idle: span(10, 0), units: 100 })).toEqual(counts);
});

test("only a count above its budget is reported", () => {
  const counts = { nodeKb: 120, workerKb: 80, records: 18.5, requests: 9 };
  expect(excesses("run", counts, { nodeKb: 120, nodeCalls: 1, workerKb: 90, records: 18 })).toEqual([
    'The workload run exceeds its budget for "records": 18.50 instead of at most 18.',
  ]);
});
