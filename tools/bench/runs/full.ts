/**
 * A cluster that keeps many runs, while retention deletes old ones: its rate beside that of an empty one, its
 * memory and its disk, and the times for a restart and for a new member.
 *
 * Real runs would need hours to fill it. So only the oldest runs are real, and have a retention time that ends when the
 * measurement begins. They expire at the pace at which they were started. Until then the cluster gets copies of a
 * finished run, which have the same records and stay.
 */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { resultChannel } from "../../../protocol/frozen/names.js";
import { ownChannels } from "../../../protocol/names.js";
import type { Found } from "../figures.js";
import type { Connection } from "../load/connection.js";
import { sum } from "../load/statistics.js";
import { usageOf } from "../load/usage.js";
import { expectAnswer } from "../load/workload.js";
import type { BenchOptions } from "../options.js";
import { SlctCluster } from "../slct.js";
import { measureRound, type Round } from "../workflows/round.js";
import { openSlct, type SlctEngine } from "../workflows/slct-engine.js";
import { nodesText, oneStep, type WorkflowLoad } from "../workflows/workloads.js";

/** For a restart, and for a new member. */
const readyMsMax = 3_600_000;
const copiesPerBatch = 100;
const copiers = 8;
/** A node that has refused copies gets this time to write. */
const restMs = 100;
/** Memory is read so often while the cluster is filled. */
const samples = 5;
/** Runs expire at this share of the empty cluster's rate, which is about the rate at which the full one starts them. */
const deletedShare = 0.5;

/** Random IDs are the hard case for the store: each new key falls between old ones. */
const load: WorkflowLoad = {
  ...oneStep,
  run: (programs) => oneStep.run({ ...programs, chain: (_, input) => programs.chain(randomUUID(), input) }),
};

/** The empty cluster is measured before and after, because the speed of the machine drifts. */
export async function full(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const retention = String(options.count * 60_000);
  const flags = ["--retention-ms", retention, "--request-memory-ms", retention];
  for (const nodes of options.nodes) {
    const open = (name: string, flags: readonly string[] = []) =>
      SlctCluster.open({ dir: join(dir, `${name}-${nodes}`), nodes, flags });
    const ofEmpty = async (name: string) => using(await open(name), (cluster) => measure(cluster, options, load));
    const before = await ofEmpty("before");
    const oldest = paced(options, deletedShare * before.perSecond);
    const { round, ...figures } = await using(await open("full", flags), (one) => fillAndMeasure(one, options, oldest));
    const after = await ofEmpty("after");
    const emptyPerSecond = [before.perSecond, after.perSecond];
    found(`filled for ${options.count} minutes, ${nodesText(nodes)}`, {
      perSecond: round.perSecond,
      ratio: round.perSecond / (sum(emptyPerSecond) / 2),
      emptyPerSecond,
      p99Ms: round["p99Ms"] ?? NaN,
      emptyP99Ms: [before, after].map((one) => one["p99Ms"] ?? NaN),
      ...figures,
    });
  }
}

function paced(options: BenchOptions, perSecond: number): WorkflowLoad {
  const runMs = (1000 * connectionsOf(options)) / perSecond;
  return { ...load, run: async (programs) => void (await Promise.all([load.run(programs), pause(runMs)])) };
}

function connectionsOf({ connections }: BenchOptions): number {
  return connections[0] ?? 64;
}

async function fillAndMeasure(cluster: SlctCluster, options: BenchOptions, oldest: WorkflowLoad) {
  const endMs = Date.now() + options.count * 60_000;
  const { perSecond: deletedPerSecond } = await measure(cluster, options, oldest);
  const data = await withWorker(cluster, finishedData);
  await cluster.stop();
  await cluster.restartAll([], readyMsMax);
  const ownMiBWhileFilled: number[] = [];
  for (let left = samples; left > 0; left--) {
    await copyUntil(cluster, data, Date.now() + (endMs - Date.now()) / left);
    ownMiBWhileFilled.push(Math.max(...cluster.pids.map((pid) => usageOf(pid).ownMiB)));
  }
  const keptRuns = await doneIn(cluster);
  const round = await measure(cluster, options, load);
  return {
    round,
    deletedPerSecond,
    keptRuns,
    growth: (await doneIn(cluster)) - keptRuns,
    ownMiBWhileFilled,
    ownMiB: cluster.pids.map((pid) => usageOf(pid).ownMiB),
    diskMb: cluster.disk().map((bytes) => bytes / 1e6),
    restartMs: await timeOf(() => cluster.restartAll([], readyMsMax)),
    catchUpMs: await timeOf(() => cluster.addMember(readyMsMax)),
  };
}

async function doneIn(cluster: SlctCluster): Promise<number> {
  return Math.min(...(await cluster.metrics('slct_states{status="done"}')));
}

/** The `Data` of a run that has ended. */
async function finishedData(engine: SlctEngine): Promise<unknown> {
  await engine.chain("original", { seed: 1, count: 1 });
  return (await engine.client.getState("chain/original")).Data;
}

async function copyUntil(cluster: SlctCluster, data: unknown, endMs: number): Promise<void> {
  const copier = async (_: unknown, n: number) => {
    const connection = await cluster.open(n);
    while (Date.now() < endMs) await copy(connection, data);
    connection.close();
  };
  await Promise.all(Array.from({ length: copiers }, copier));
}

async function copy(connection: Connection, Data: unknown): Promise<void> {
  const Requests = Array.from({ length: copiesPerBatch }, () => {
    const id = `chain/${randomUUID()}`;
    const Body = { Data, Own: ownChannels(id), Close: [{ Chan: resultChannel(id), Value: { value: 1 } }] };
    return { Method: "PUT", Path: `/state/${encodeURIComponent(id)}`, RequestId: randomUUID(), Body };
  });
  const { body } = await connection.request("POST", "/batch", JSON.stringify({ ShareIndex: true, Requests }));
  const { Answers } = JSON.parse(body.toString()) as { Answers?: readonly { readonly Status: number }[] };
  const refused = Answers?.filter(({ Status }) => Status !== 201);
  expectAnswer(refused?.every(({ Status }) => Status === 503) === true, "copies", body);
  if (refused?.length) await pause(restMs);
}

function measure(cluster: SlctCluster, options: BenchOptions, workload: WorkflowLoad): Promise<Round> {
  return withWorker(cluster, async (engine) => {
    const round = (seconds: number) => measureRound(engine, workload, { seconds, connections: connectionsOf(options) });
    await round(options.warmupSeconds);
    return round(options.seconds);
  });
}

async function withWorker<T>(cluster: SlctCluster, use: (engine: SlctEngine) => Promise<T>): Promise<T> {
  return using(await openSlct(cluster), use);
}

function using<S extends { stop(): Promise<void> }, T>(subject: S, use: (subject: S) => Promise<T>): Promise<T> {
  return use(subject).finally(() => subject.stop());
}

async function timeOf(work: () => Promise<void>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return performance.now() - beganMs;
}
