/** Measures the rate, latency and cost of one workload on one subject. */
import type { Values } from "./figures.ts";
import { sum, summarize } from "./load/statistics.ts";
import { closedLoop, machineClock, openLoop, Samples } from "./load/loops.ts";
import { ownCpuSeconds, usageOf } from "./load/usage.ts";
import { WrongResponse, type Closable, type Subject, type Workload } from "./load/workload.ts";

export interface Duration {
  readonly seconds: number;
  readonly warmupSeconds: number;
  /** Operations per second of an open loop. Undefined: a closed loop. */
  readonly rate?: number;
}

/** Workers that still wait for a partner this long after the end are disconnected. */
const graceMs = 2000;

export async function measure<C extends Closable>(
  subject: Subject<C>,
  workload: Workload<C>,
  duration: Duration,
): Promise<Values> {
  const connections = await Promise.all(Array.from({ length: workload.workers }, (_, worker) => subject.open(worker)));
  try {
    if (connections[0] !== undefined) await workload.setup?.(connections[0]);
    return await underLoad(subject, workload, duration, connections);
  } finally {
    for (const connection of connections) connection.close();
    await workload.finish?.();
  }
}

async function underLoad<C extends Closable>(
  subject: Subject<C>,
  workload: Workload<C>,
  { seconds, warmupSeconds, rate }: Duration,
  connections: readonly C[],
): Promise<Values> {
  const startMs = performance.now();
  const fromMs = startMs + warmupSeconds * 1000;
  const samples = new Samples({ fromMs, toMs: fromMs + seconds * 1000 });
  const loop = { connections, workload, samples, clock: machineClock };
  let isOver = false;
  const work = (rate === undefined ? closedLoop(loop) : openLoop(loop, { perSecond: rate, startMs })).catch(
    (error: unknown) => {
      // Requests that were disconnected at the end are not failures of the subject.
      if (!isOver || error instanceof WrongResponse) throw error;
    },
  );
  const until = (timeMs: number) => Promise.race([work, machineClock.untilMs(timeMs)]);
  await until(fromMs);
  const before = await snapshot(subject);
  await until(samples.toMs);
  const after = await snapshot(subject);
  isOver = true;
  // An open loop has its own time limit.
  if (rate === undefined) await until(samples.toMs + graceMs);
  else await work;
  for (const connection of connections) connection.close();
  // A worker may also wait for something other than its connection, which may never come.
  await until(performance.now() + graceMs);
  const syncs = after.syncs - before.syncs;
  if (workload.readsOnly === undefined && samples.operations > 0 && syncs === 0)
    throw new Error(`${subject.name} acknowledged ${samples.operations} writes without one synced write`);
  return {
    perSecond: samples.operations / seconds,
    ...summarize(samples.latenciesMs),
    ...(rate === undefined ? {} : { unanswered: samples.unanswered }),
    ...spent(before, after, samples.operations),
    ...workload.figures?.(),
  };
}

export interface Snapshot {
  readonly atMs: number;
  readonly cpuSeconds: readonly number[];
  readonly loadCpuSeconds: number;
  readonly rssMiB: readonly number[];
  readonly syncs: number;
}

export async function snapshot(subject: Pick<Subject<Closable>, "pids" | "syncs">): Promise<Snapshot> {
  const usages = subject.pids.map(usageOf);
  return {
    atMs: performance.now(),
    cpuSeconds: usages.map((one) => one.cpuSeconds),
    loadCpuSeconds: ownCpuSeconds(),
    rssMiB: usages.map((one) => one.rssMiB),
    syncs: await subject.syncs(),
  };
}

/** Cores that each node and the load used; CPU of all nodes and synced writes for each operation; memory at the end. */
export function spent(before: Snapshot, after: Snapshot, operations: number): Values {
  const seconds = (after.atMs - before.atMs) / 1000;
  const cpu = after.cpuSeconds.map((one, n) => one - (before.cpuSeconds[n] ?? 0));
  return {
    nodeCores: cpu.map((one) => one / seconds),
    loadCores: (after.loadCpuSeconds - before.loadCpuSeconds) / seconds,
    cpuMicrosPerOp: (sum(cpu) * 1e6) / operations,
    syncsPerOp: (after.syncs - before.syncs) / operations,
    rssMiB: after.rssMiB,
  };
}
