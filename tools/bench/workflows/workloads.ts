/** The workloads of workflows. Each computes the result that a run must have, and compares it. */
import { isDeepStrictEqual } from "node:util";
import { expectAnswer, freshPrefix } from "../load/workload.js";
import { advance, type Programs } from "./engine.js";

/** One run, from its start to its result. @throws WrongAnswer */
export type Run = (programs: Programs) => Promise<void>;

export interface WorkflowLoad {
  readonly label: string;
  readonly name: string;
  /** What rates and costs are counted in. */
  readonly unit: "run" | "step" | "child";
  readonly unitsPerRun: number;
  /** Only one run is active at a time. */
  readonly isAlone?: true;
  /** The target, as a multiple of the speed of the faster peer. */
  readonly aim: number;
  readonly run: Run;
  /** Replaces a run that is too long for the warm-up. */
  readonly warmup?: Run;
}

export const tenSteps: WorkflowLoad = { label: "W2", name: "ten steps", aim: 2, ...steps(10) };

export const workflowLoads: readonly WorkflowLoad[] = [
  { label: "W1", name: "one step", aim: 2.5, ...steps(1), unit: "run" },
  tenSteps,
  { label: "W3", name: "single run", aim: 1, isAlone: true, ...steps(10) },
  { label: "W4", name: "signal", aim: 2, unit: "run", unitsPerRun: 1, run: signalled },
  { label: "W5", name: "children", aim: 1, isAlone: true, unit: "child", unitsPerRun: 100, run: fanOut(100) },
  { label: "W6", name: "long run", aim: 1, isAlone: true, ...steps(2000), warmup: chain(200) },
];

/** The name of a figure: `W1 one step, c=64, 3 nodes`. */
export function figureName(load: WorkflowLoad, connections: number, where: string): string {
  return `${load.label} ${load.name}, c=${load.isAlone ? 1 : connections}, ${where}`;
}

export function nodesText(nodes: number): string {
  return nodes === 1 ? "1 node" : `${nodes} nodes`;
}

function steps(count: number) {
  return { unit: "step", unitsPerRun: count, run: chain(count) } as const;
}

/** Each run has another seed, so that the result of another run is noticed. */
let seeds = 0;

function chain(count: number): Run {
  return (programs) => {
    const seed = ++seeds;
    const wanted = Array.from({ length: count }).reduce<number>(advance, seed);
    return check(wanted, (id) => programs.chain(id, { seed, count }));
  };
}

function fanOut(count: number): Run {
  return (programs) => {
    const seed = ++seeds;
    const wanted = Array.from({ length: count }, (_, n) => advance(seed + n));
    return check(wanted, (id) => programs.fanOut(id, { seed, count }));
  };
}

function signalled(programs: Programs): Promise<void> {
  const seed = ++seeds;
  const signal = advance(seed);
  return check(seed + signal, (id) => programs.signalled(id, { seed, signal }));
}

async function check(wanted: unknown, run: (id: string) => Promise<unknown>): Promise<void> {
  const id = freshPrefix("run");
  const result = await run(id);
  expectAnswer(isDeepStrictEqual(result, wanted), id, JSON.stringify(result));
}
