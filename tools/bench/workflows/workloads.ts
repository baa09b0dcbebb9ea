/** The workloads of workflows. Each computes the result that a run must have, and compares it. */
import { isDeepStrictEqual } from "node:util";
import { sum } from "../load/statistics.ts";
import { expectResponse, freshPrefix } from "../load/workload.ts";
import {
  advance,
  cartAfter,
  childPageLength,
  fleets,
  orderResult,
  pageAfter,
  pagedResult,
  stepPageLength,
  type Programs,
} from "./engine.ts";

/** One run, from its start to its result. @throws WrongResponse */
export type Run = (programs: Programs) => Promise<void>;

export interface WorkflowLoad {
  readonly label: string;
  readonly name: string;
  /** What rates and costs are counted in. */
  readonly unit: "run" | "step" | "child" | "order";
  readonly unitsPerRun: number;
  /** So many runs are active at a time, whatever `--connections` says. */
  readonly atATime?: number;
  /** An engine without this is not measured. */
  readonly needs?: "queue" | "dispatch";
  /** The target, as a multiple of the speed of the faster peer. */
  readonly aim: number;
  readonly run: Run;
  /** A tenth of a run that is too long for the warm-up. */
  readonly warmup?: Run;
}

const callsAtOnce = 64;

export const oneStep: WorkflowLoad = { label: "W1", name: "one step", aim: 4, ...steps(1), unit: "run" };
export const tenSteps: WorkflowLoad = { label: "W2", name: "ten steps", aim: 3, ...steps(10) };

export const orders: WorkflowLoad = {
  label: "W11",
  name: "orders",
  aim: 2,
  atATime: 500,
  unit: "run",
  unitsPerRun: 1,
  run: order,
};

export const workflowLoads: readonly WorkflowLoad[] = [
  oneStep,
  tenSteps,
  { label: "W3", name: "single run", aim: 2, atATime: 1, ...steps(10) },
  { label: "W4", name: "signal", aim: 3, unit: "run", unitsPerRun: 1, run: signalled },
  { label: "W5", name: "children", aim: 2.5, atATime: 1, unit: "child", unitsPerRun: 100, run: fanOut(100) },
  { label: "W6", name: "long run", aim: 1.6, atATime: 1, ...steps(2000), warmup: chain(200) },
  {
    ...{ label: "W7", name: "children in turn", aim: 2.5, atATime: 1, unit: "child", unitsPerRun: 200 },
    run: inPages("inTurn", 200, childPageLength),
  },
  {
    label: "W8",
    name: "steps at once",
    aim: 5,
    atATime: 1,
    unit: "step",
    unitsPerRun: 1000,
    run: fanOut(1000, "atOnce"),
  },
  {
    ...{ label: "W9", name: "queue", aim: 1, atATime: 1, needs: "queue", unit: "run", unitsPerRun: 5000 },
    ...{ run: queue(5000), warmup: queue(500) },
  },
  {
    label: "W10",
    name: "large steps",
    aim: 2,
    unit: "step",
    unitsPerRun: 10,
    run: inPages("paged", 10, stepPageLength),
  },
  orders,
  {
    label: "W12",
    name: "poll",
    aim: 1.2,
    atATime: 1,
    unit: "step",
    unitsPerRun: 200,
    run: chain(200, "poll"),
    warmup: chain(20, "poll"),
  },
  {
    ...{ label: "W13", name: "dispatch", aim: 2, atATime: 1, needs: "dispatch", unit: "order", unitsPerRun: 200 },
    run: dispatch({ couriers: 20, trips: 10 }),
  },
];

/** Runs of one step, with a journal, with a signal, and with three children. */
export const mixedRuns: readonly Run[] = [chain(1), chain(10), signalled, fanOut(3)];

/** The name of a figure: `W1 one step, c=64, 3 nodes`. */
export function figureName(load: WorkflowLoad, connections: number, where: string): string {
  return `${load.label} ${load.name}, c=${load.atATime ?? connections}, ${where}`;
}

export function nodesText(nodes: number): string {
  return nodes === 1 ? "1 node" : `${nodes} nodes`;
}

function steps(count: number) {
  return { unit: "step", unitsPerRun: count, run: chain(count) } as const;
}

/** Each run has another seed, so that the result of another run is noticed. */
let seeds = 0;

function chain(count: number, program: "chain" | "poll" = "chain"): Run {
  return (programs) => {
    const seed = ++seeds;
    const wanted = Array.from({ length: count }).reduce<number>(advance, seed);
    return check(wanted, (id) => programs[program](id, { seed, count }));
  };
}

function fanOut(count: number, program: "fanOut" | "atOnce" = "fanOut"): Run {
  return (programs) => {
    const seed = ++seeds;
    const wanted = Array.from({ length: count }, (_, n) => advance(seed + n));
    return check(wanted, (id) => programs[program](id, { seed, count }));
  };
}

function inPages(program: "inTurn" | "paged", count: number, length: number): Run {
  return async (programs) => {
    const input = { seed: ++seeds, count };
    const wanted = await pagedResult(input, (value) => Promise.resolve(pageAfter(value, length)));
    return check(wanted, (id) => programs[program](id, input));
  };
}

/** Starts all runs, and then reads all results, each with {@link callsAtOnce} calls at a time. */
function queue(count: number): Run {
  return async ({ queue }) => {
    if (queue === undefined) throw new Error("this engine has no queue");
    const prefix = freshPrefix("run");
    const runs = Array.from({ length: count }, (_, n) => ({ id: `${prefix}q${n}`, seed: ++seeds }));
    await forAll(runs, ({ id, seed }) => queue.add(id, seed));
    await forAll(runs, async ({ id, seed }) => {
      const result = await queue.result(id);
      expectResponse(result === advance(seed), id, JSON.stringify(result));
    });
  };
}

/** Starts all couriers, and then the orders, {@link callsAtOnce} at a time. Each parcel must be delivered once. */
function dispatch({ couriers, trips }: { readonly couriers: number; readonly trips: number }): Run {
  return async ({ dispatch }) => {
    if (dispatch === undefined) throw new Error("this engine has no dispatch");
    const city = freshPrefix("run");
    const parcels = Array.from({ length: couriers * trips }, () => ++seeds);
    const shifts = Array.from({ length: couriers }, (_, n) =>
      dispatch.courier(`${city}c${n}`, { city, fleet: fleets[n % fleets.length] as string, count: trips }),
    );
    const ordering = forAll(parcels, (seed) => dispatch.parcel(`${city}p${seed}`, { city, seed }));
    const [sums] = await Promise.all([Promise.all(shifts), ordering]);
    expectResponse(sum(sums as number[]) === sum(parcels.map(advance)), city, JSON.stringify(sums));
  };
}

async function forAll<T>(items: readonly T[], call: (item: T) => Promise<unknown>): Promise<void> {
  const left = items.values();
  const loop = async () => {
    for (const item of left) await call(item);
  };
  await Promise.all(Array.from({ length: callsAtOnce }, loop));
}

function signalled(programs: Programs): Promise<void> {
  const seed = ++seeds;
  const signal = advance(seed);
  return check(seed + signal, (id) => programs.signalled(id, { seed, signal }));
}

async function order(programs: Programs): Promise<void> {
  const seed = ++seeds;
  const wanted = await orderResult(seed, {
    step: (_, value) => Promise.resolve(cartAfter(value)),
    sleep: () => Promise.resolve(),
  });
  return check(wanted, (id) => programs.order(id, seed));
}

async function check(wanted: unknown, run: (id: string) => Promise<unknown>): Promise<void> {
  const id = freshPrefix("run");
  const result = await run(id);
  expectResponse(isDeepStrictEqual(result, wanted), id, JSON.stringify(result));
}
