/** Fills a cluster with waiting runs. How long does a query over all of them take, and how long do commits wait meanwhile? */
import { setTimeout as pause } from "node:timers/promises";
import { ownChannels } from "../../../protocol/names.ts";
import type { SpawnBody } from "../../../protocol/http/requests.ts";
import type { Client } from "slct/client";
import type { Found } from "../figures.ts";
import { machineClock, openLoop, Samples } from "../load/loops.ts";
import { sum, summarize } from "../load/statistics.ts";
import { usageOf } from "../load/usage.ts";
import { expectResponse } from "../load/workload.ts";
import { create } from "../load/workloads.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import type { SlctCluster } from "../slct.ts";
import { delivery } from "../workflows/definitions.ts";
import { openSlct } from "../workflows/slct-engine.ts";

const cities = ["Berlin", "Hamburg", "Lisbon", "Osaka"];
const type = delivery.name;
/** The copies of a run in one log entry. */
const copiesMax = 200;
const commitsPerSecond = 100;
const committers = 16;
const measuredMsMax = 600_000;
/** The store merges its files for a while after the fill. */
const settleMs = 10_000;

/** Each returns how many runs it has found. A count finds all, and a list none, so that both read every run. */
const questions: Readonly<Record<string, (client: Client) => Promise<number>>> = {
  "no query": () => pause(2000, 0),
  "list by variables": (client) =>
    listed(client, 'vars.city == "Berlin" && vars.total > 1000 && waiting > duration("1s")'),
  "list by a missing variable": (client) => listed(client, "vars.missing != 1"),
  "list by problem": (client) => listed(client, 'problem == "stuck"'),
  "count by city and status": async (client) => (await client.countRuns({ type, by: ["vars.city", "status"] })).Count,
  "count by version": async (client) => (await client.countRuns({ type, by: ["version"] })).Count,
};

async function listed(client: Client, where: string): Promise<number> {
  let found = 0;
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await client.listRuns({ type, where, order: "newest", ...(cursor && { cursor }) });
    found += page.Runs.length;
    cursor = page.Cursor;
  }
  return found;
}

export async function queries(cluster: SlctCluster, options: BenchOptions, found: Found): Promise<void> {
  const engine = await openSlct(cluster);
  try {
    await Promise.race([fillWithCopies(engine.client, options.count), engine.failed]);
    await pause(settleMs);
    for (const [name, ask] of Object.entries(questions).filter(([name]) => isChosen(name, options.only))) {
      const { runs, ...values } = await withCommits(cluster, name, () => ask(engine.client));
      expectResponse(runs === (name.startsWith("count") ? options.count : 0), name, runs);
      found(`${name}, ${options.count} runs`, values);
    }
  } finally {
    await engine.stop();
  }
}

/** A worker brings one run to its wait. The others are copies of its state with other variables, which is much faster. */
async function fillWithCopies(client: Client, count: number): Promise<void> {
  const run = await client.start(delivery, { city: "Berlin", total: 0 }, { id: crypto.randomUUID() });
  await run.get({ until: "waiting", wait: "1 minute" });
  const { ID, Data, Selects, Vars } = await client.getState(run.id);
  const copy = (n: number) => {
    const vars = { ...Vars, city: cities[n % cities.length], total: n % 100 };
    const state = JSON.stringify({ ID, Data, Selects, Vars: vars, Own: ownChannels(ID) });
    return JSON.parse(state.replaceAll(ID, `${type}/${crypto.randomUUID()}`)) as SpawnBody;
  };
  for (let from = 1; from < count; from += copiesMax) {
    const Spawn = Array.from({ length: Math.min(copiesMax, count - from) }, (_, n) => copy(from + n));
    await client.putState(`loader-${from}`, { Spawn });
  }
}

/** The latencies are those of the commits. */
async function withCommits(cluster: SlctCluster, name: string, ask: () => Promise<number>) {
  const connections = await Promise.all(Array.from({ length: committers }, (_, n) => cluster.open(n)));
  const cpuUsed = () => sum(cluster.pids.map((pid) => usageOf(pid).cpuSeconds));
  const cpuBefore = cpuUsed();
  const startMs = performance.now();
  const samples = new Samples({ fromMs: startMs, toMs: startMs + measuredMsMax });
  const workload = create(`create during ${name}`, 256, committers);
  const commits = openLoop(
    { connections, workload, samples, clock: machineClock },
    { perSecond: commitsPerSecond, startMs },
  );
  const runs = await ask().finally(() => (samples.toMs = performance.now()));
  await commits;
  for (const connection of connections) connection.close();
  const cpuSeconds = cpuUsed() - cpuBefore;
  return { runs, querySeconds: (samples.toMs - startMs) / 1000, cpuSeconds, ...summarize(samples.latenciesMs) };
}
