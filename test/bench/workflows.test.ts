import { setImmediate } from "node:timers/promises";
import { expect, test } from "vitest";
import { sum } from "../../tools/bench/load/statistics.ts";
import { WrongResponse } from "../../tools/bench/load/workload.ts";
import { parseOptions } from "../../tools/bench/options.ts";
import { growth } from "../../tools/bench/runs/kept-runs.ts";
import { ratios } from "../../tools/bench/runs/workflows.ts";
import {
  advance,
  cartAfter,
  childPageLength,
  orderResult,
  stepPageLength,
  type Engine,
  type Input,
} from "../../tools/bench/workflows/engine.ts";
import { measureRound } from "../../tools/bench/workflows/round.ts";
import { workflowLoads } from "../../tools/bench/workflows/workloads.ts";

/** An engine in memory that applies each step and each signal `times` times. */
function engine(times: number): Engine {
  const after = (seed: number, steps: number) => Array.from({ length: steps * times }).reduce<number>(advance, seed);
  const each = (_: string, { seed, count }: Input) =>
    Promise.resolve(Array.from({ length: count }, (_, n) => after(seed + n, 1)));
  const inPages =
    (length: number) =>
    (_: string, { seed, count }: Input) =>
      Promise.resolve(after(seed, count) + count * times * length);
  const queued = new Map<string, number>();
  const parcels: number[] = [];
  return {
    nodePids: [],
    workerPid: process.pid,
    failed: new Promise(() => undefined),
    stop: () => Promise.resolve(),
    chain: (_, { seed, count }) => Promise.resolve(after(seed, count)),
    poll: (_, { seed, count }) => Promise.resolve(after(seed, count)),
    order: (_, seed) =>
      orderResult(seed, {
        step: (_, value) => Promise.resolve({ ...cartAfter(value), value: after(value, 1) }),
        sleep: () => Promise.resolve(),
      }),
    fanOut: each,
    atOnce: each,
    inTurn: inPages(childPageLength),
    paged: inPages(stepPageLength),
    queue: {
      add: (id, seed) => Promise.resolve(queued.set(id, after(seed, 1))),
      result: (id) => Promise.resolve(queued.get(id)),
    },
    dispatch: {
      parcel: (_, { seed }) => Promise.resolve(parcels.push(after(seed, 1))),
      courier: async (_, { count }) => {
        // The orders need only microtasks, so they have all come by then.
        await setImmediate();
        return sum(parcels.splice(0, count));
      },
    },
    signalled: (_, { seed, signal }) => Promise.resolve(seed + signal * times),
  };
}

test.each(workflowLoads)("$name fails if work is lost or done twice", async (load) => {
  const measure = (times: number) => measureRound(engine(times), load, { seconds: 0, connections: 2 });
  expect((await measure(1)).perSecond).toBeGreaterThan(0);
  await expect(measure(0)).rejects.toThrow(WrongResponse);
  await expect(measure(2)).rejects.toThrow(WrongResponse);
});

test("the growth of memory leaves out the first half, in which caches fill", () => {
  const samples = [1, 2, 3, 4].map((n) => ({ runs: n * 1024, heapMiB: n === 1 ? 5 : 50, ownMiB: n }));
  expect(growth(samples)).toEqual({ heapBytes: 0, heapRatio: 1, ownBytes: 1024, ownRatio: 2 });
});

test("engines are compared round by round, so that a change of the machine's speed cancels out", () => {
  const rounds = (...rates: number[]) => rates.map((perSecond) => ({ perSecond }));
  expect(ratios(rounds(100, 300, 400), rounds(50, 300, 100))).toMatchObject({ ratio: 2, range: [1, 4] });
});

test.each([
  ["--workflows --peer restate", { mode: "workflows", nodes: [1, 3] }],
  ["--peer restate --peer dbos", { mode: "workflows", peers: ["restate", "dbos"] }],
  ["--only W1,children", { mode: "workflows" }],
])("%s means %j", (flags, options) => {
  expect(parseOptions(flags.split(" "))).toMatchObject(options);
});

test.each(["--workflows --peer etcd", "--guard --peer dbos", "--only W1,timers", "--workflows --nodes 0", "--nodes 1"])(
  "%s is refused",
  (flags) => {
    expect(() => parseOptions(flags.split(" "))).toThrow(/^--\w+ /);
  },
);
