/** Sends large requests, with small ones at the same time, to measure how long a large request blocks a node. */
import { setTimeout as pause } from "node:timers/promises";
import type { Found, Values } from "../figures.ts";
import type { BenchResponse, Connection } from "../load/connection.ts";
import { fill } from "../load/fill.ts";
import { machineClock, openLoop, Samples } from "../load/loops.ts";
import { median, summarize } from "../load/statistics.ts";
import { expectResponse, freshPrefix } from "../load/workload.ts";
import { create, lockIn } from "../load/workloads.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import type { SlctCluster } from "../slct.ts";

interface Large {
  readonly name: string;
  /** Runs before the measurement. */
  readonly prepare?: (connection: Connection, id: string, cluster: SlctCluster) => Promise<unknown>;
  readonly send: (connection: Connection, id: string) => Promise<BenchResponse>;
  /** Default: the value of `--rounds`. */
  readonly rounds?: number;
}

const waiters = 100_000;
/** The limit of 50,000 values in a body allows no more cases. */
const [selects, cases] = [1024, 15];
const smallPerSecond = 100;
const smallConnections = 16;
/**
 * Time for the background work after a request, such as writing records to the disk. It counts as part of the request.
 */
const restMs = 1000;
const roundMsMax = 60_000;

const listed = (count: number, item: (n: number) => string) => Array.from({ length: count }, (_, n) => item(n)).join();
const receives = (count: number, chan: string) => listed(count, (n) => `{"Op":1,"Chan":"${chan}-${n}"}`);
const oneSelect = (id: string) => `"Selects":[{"ID":"1","Cases":[${receives(1024, id)}]}]`;
const manySelects = (id: string) =>
  `"Selects":[${listed(selects, (n) => `{"ID":"${n}","Cases":[${receives(cases, `${id}-${n}`)}]}`)}]`;
const spawned = (id: string) =>
  `"Spawn":[${listed(1024, (n) => `{"ID":"${id}-${n}","Selects":[{"ID":"1","Cases":[${receives(1, `${id}-${n}`)}]}]}`)}]`;

const put = (connection: Connection, id: string, members: string) =>
  connection.request("PUT", `/state/${id}`, `{${members}}`);
const putLarge = (connection: Connection, id: string) => put(connection, id, manySelects(id));
const lock = (connection: Connection, id: string) => connection.request("POST", `/state/${id}/lock`, "{}");

const requests: readonly Large[] = [
  { name: "PUT, a select of 1,024 cases", send: (connection, id) => put(connection, id, oneSelect(id)) },
  { name: "PUT, 1,024 selects of 15 cases", send: putLarge },
  { name: "PUT, 1,024 states spawned", send: (connection, id) => put(connection, id, spawned(id)) },
  { name: "GET of 1,024 selects", prepare: putLarge, send: (one, id) => one.request("GET", `/state/${id}`) },
  { name: "lease of 1,024 selects", prepare: putLarge, send: lock },
  { name: "commit of 1,024 selects", prepare: putLarge, send: commit },
  {
    name: "DELETE of 1,024 selects",
    prepare: putLarge,
    send: (one, id) => one.request("DELETE", `/state/${id}?force=true`),
  },
  { name: "GET, a page of such states", prepare: putLarge, send: (one) => one.request("GET", "/state?limit=100") },
  {
    name: "close, 100,000 waiters",
    prepare: (_, id, cluster) => fill(cluster, { from: 0, to: waiters, body: (from, to) => waiting(id, from, to) }),
    send: (one, id) => one.request("POST", `/channel/${id}/close`, "{}"),
    rounds: 1,
  },
];

async function commit(connection: Connection, id: string): Promise<BenchResponse> {
  const token = lockIn((await lock(connection, id)).body);
  return put(connection, id, `"Lock":"${token}",${manySelects(id)}`);
}

function waiting(id: string, from: number, to: number): string {
  const state = (n: number) => `{"ID":"${id}-${from + n}","Selects":[{"ID":"1","Cases":[{"Op":1,"Chan":"${id}"}]}]}`;
  return `{"Spawn":[${listed(to - from, state)}]}`;
}

/** @param cluster must be opened with `watchSteps` */
export async function steps(cluster: SlctCluster, options: BenchOptions, found: Found): Promise<void> {
  const all: Values[] = [];
  for (const large of requests.filter(({ name }) => isChosen(name, options.only))) {
    const values = await ofRequest(cluster, large, options);
    found(large.name, values);
    all.push(values);
  }
  const worst = (name: string) => Math.max(...all.flatMap((values) => values[name] ?? NaN));
  if (all.length === requests.length)
    found("the worst of all", { stepCpuMaxMs: worst("stepCpuMaxMs"), smallP99Ms: worst("smallP99Ms") });
}

async function prepared(cluster: SlctCluster, id: string, prepare: Large["prepare"]): Promise<void> {
  const connection = await cluster.open(0);
  await prepare?.(connection, id, cluster);
  connection.close();
}

async function ofRequest(cluster: SlctCluster, large: Large, options: BenchOptions): Promise<Values> {
  const { prepare, send, rounds = options.rounds } = large;
  const ids = Array.from({ length: rounds }, () => freshPrefix("steps"));
  for (const id of ids) await prepared(cluster, id, prepare);
  await pause(restMs);
  const connection = await cluster.open(0);
  const small = await Promise.all(Array.from({ length: smallConnections }, (_, n) => cluster.open(n)));
  const startMs = performance.now();
  const fromMs = Date.now();
  const samples = new Samples({ fromMs: startMs, toMs: startMs + roundMsMax * rounds });
  const loop = { connections: small, workload: create("small", 256, smallConnections), samples, clock: machineClock };
  const tookMs: number[] = [];
  const work = async () => {
    try {
      for (const id of ids) {
        const beganMs = performance.now();
        const { status, body } = await send(connection, id);
        expectResponse(status < 300, large.name, body);
        tookMs.push(performance.now() - beganMs);
        await pause(restMs);
      }
    } finally {
      samples.toMs = performance.now();
    }
  };
  await Promise.all([work(), openLoop(loop, { perSecond: smallPerSecond, startMs })]);
  for (const one of [connection, ...small]) one.close();
  const { p99Ms: smallP99Ms, maxMs: smallMaxMs } = summarize(samples.latenciesMs);
  const stepCpuMaxMs = cluster.longestStepsMs({ fromMs, toMs: Date.now() });
  return { tookMs: median(tookMs), stepCpuMaxMs, smallP99Ms, smallMaxMs };
}
