/** The arithmetic of the meter: from the counts of a span to those of one unit of work, and their verdict. */
import { sum } from "../bench/load/statistics.ts";
import type { Reading } from "./probe.ts";

/** What a node and a worker have done in a span of time. */
export interface Span {
  readonly ms: number;
  readonly node: Reading;
  readonly worker: Reading;
  readonly records: number;
  readonly requests: number;
}

export const columns = {
  nodeKb: "node, kB",
  nodeCalls: "node, calls",
  workerKb: "worker, kB",
  workerCalls: "worker, calls",
  records: "records",
  requests: "requests",
} as const;

export type Column = keyof typeof columns;

/** A column is missing if it was not measured, or has no budget. */
export type Counts = Readonly<Partial<Record<Column, number>>>;

/**
 * What one unit of work has added to the idle processes. Ticks and heartbeats follow the clock, so a slow machine has more of
 * them for the same work. They are subtracted at the rate that they have in `idle`.
 */
export function perUnit(
  span: Span,
  { idle, units }: { readonly idle: Span; readonly units: number },
): Required<Counts> {
  const net = (of: (span: Span) => number) => Math.max(0, of(span) - (of(idle) * span.ms) / idle.ms) / units;
  return {
    nodeKb: net(({ node }) => node.bytes / 1000),
    nodeCalls: net(({ node }) => sum(Object.values(node.functions))),
    workerKb: net(({ worker }) => worker.bytes / 1000),
    workerCalls: net(({ worker }) => sum(Object.values(worker.functions))),
    records: net(({ records }) => records),
    requests: net(({ requests }) => requests),
  };
}

/** One sentence for each count that is above its budget. */
export function excesses(workload: string, counts: Counts, budget: Counts): string[] {
  return (Object.keys(columns) as Column[]).flatMap((column) => {
    const [count, allowed] = [counts[column], budget[column]];
    if (count === undefined || allowed === undefined || count <= allowed) return [];
    return `The workload ${workload} exceeds its budget for "${columns[column]}": ${shown(count)} instead of at most ${allowed}.`;
  });
}

export function shown(count: number): string {
  return count.toFixed(count >= 400 ? 0 : count >= 20 ? 1 : 2);
}
