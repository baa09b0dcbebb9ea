/** What one unit of each workload may cost. A commit that raises a budget says why. Lower one when a change allows it. */
import type { Counts } from "./counts.ts";
import type { WorkloadName } from "./workloads.ts";

// prettier-ignore
export const budgets: Readonly<Record<WorkloadName, Counts>> = {
  run:      { nodeKb: 120, nodeCalls:  4800, workerKb:  73, workerCalls: 1570, records:   19, requests:  3.3 },
  steps:    { nodeKb:  30, nodeCalls:  1450, workerKb:  35, workerCalls:  800, records:  6.5, requests: 1.35 },
  alone:    { nodeKb:  43, nodeCalls:  1800, workerKb:  33, workerCalls:  830, records:  3.5, requests:  1.1 },
  order:    { nodeKb: 275, nodeCalls: 13300, workerKb: 235, workerCalls: 4850, records:   46, requests:  5.6 },
  signal:   { nodeKb: 220, nodeCalls:  8700, workerKb: 110, workerCalls: 2150, records:   35, requests:  5.5 },
  children: { nodeKb: 103, nodeCalls:  5200, workerKb: 113, workerCalls: 2400, records:   19, requests:  1.2 },
  state:    { nodeKb: 115, nodeCalls:  7500,                                   records: 13.5, requests:  3.1 },
};

/**
 * The workloads of the benchmark, which test/bench/counts.slow.test.ts plays on a cluster in memory: the requests of client and
 * worker, the entries of the log, and the bytes of the requests.
 */
export const benchBudgets: Readonly<Record<string, readonly [requests: number, entries: number, bytes: number]>> = {
  W1: [4, 3, 800],
  W2: [1.3, 1.2, 980],
  W3: [1.3, 1.2, 980],
  W4: [7, 6, 1440],
  W5: [1.2, 1.2, 1830],
  W6: [1.05, 1.05, 600],
  W7: [3.1, 3.1, 6250],
  W8: [0.004, 0.003, 120],
  W9: [4.7, 3.7, 880],
  W10: [1.3, 1.2, 17_000],
  W11: [7, 6, 8700],
  W12: [1.25, 2.15, 1420],
  W13: [6.4, 5.2, 4300],
};
