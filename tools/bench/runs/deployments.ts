/** Mixed processes of the SDK while workers of two versions are replaced and a node freezes. Are results right, and how late? */
import { fork, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { createClient, type Client } from "../../../sdk/client.js";
import { flows, type Failure, type Definition } from "../../../sdk/sdk.js";
import { Outside } from "../../outside.js";
import * as storm from "../../chaos/storm-workflows.js";
import type { Found } from "../figures.js";
import { median, summarize } from "../load/statistics.js";
import { expectResponse } from "../load/workload.js";
import type { BenchOptions } from "../options.js";
import type { SlctCluster } from "../slct.js";

const clients = 200;
const warmupMs = 30_000;
const undisturbedMs = 60_000;
const replaceMs = 10_000;
const frozenMs = 30_000;
const wait = "2m";

/** Runs a process, and tells whether its result is right. */
type Kind = (order: storm.Order) => Promise<boolean>;

function kindsOf(client: Client): readonly Kind[] {
  const codeOf = ({ code }: Failure) => code;
  const run = async <R>(process: Definition<storm.Order, R>, order: storm.Order) =>
    (await client.start(process, order)).result({ wait }).catch(codeOf);
  const gives =
    <R>(process: Definition<storm.Order, R>, expected: (n: number) => unknown): Kind =>
    async (order) =>
      (await run(process, order)) === expected(order.n);
  const race = gives(storm.race, (n) => ["given", "late", "done"][n % 3]);
  const counts = new Map<number, number>();
  return [
    gives(storm.sequence, (n) => 4 * n),
    gives(storm.threads, (n) => 6 * n),
    gives(storm.family, (n) => 4 * n + 1),
    gives(storm.door, (n) => n),
    gives(storm.rendering, (n) => 3 * n),
    gives(storm.saga, () => "in_vain"),
    gives(storm.sleeper, (n) => n),
    gives(storm.versioned(1), (n) => n),
    gives(storm.versioned(2), (n) => 2 * n),
    async (order) =>
      (await Promise.all([race(order), order.n % 3 === 0 && client.send(storm.givenTo(order.n), 1, { wait })]))[0],
    async (order) => {
      const key = order.n % clients;
      counts.set(key, (counts.get(key) ?? 0) + 1);
      return (await (await client.start(storm.counter.of(`${key}`).add, order)).result({ wait })) === counts.get(key);
    },
    async (order) => {
      const id = await flows(client).execute(storm.trip, order);
      const result = JSON.stringify(await client.run(id).result({ wait }).catch(codeOf));
      return result.includes(order.n % 2 === 1 ? '"step_failed"' : `"mail ${order.n}"`);
    },
  ];
}

export async function deployments(cluster: SlctCluster, options: BenchOptions, found: Found): Promise<void> {
  const { count, seconds, stepMs } = options;
  // The client and every worker begin with the node that will freeze. By chance, some runs would have none of them there.
  const leader = cluster.ids.indexOf(await cluster.leader());
  const endpoints = [...cluster.apis.slice(leader), ...cluster.apis.slice(0, leader)];
  const client = createClient({ endpoints, random: () => 0 });
  const outside = await Outside.open(stepMs);
  const kinds = kindsOf(client);
  const workers = [1, 2, 2].map((version) => startWorker(endpoints, version));
  let phase: "warmup" | "undisturbed" | "disturbed" | "over" = "warmup";
  /** Times of undisturbed processes that take the same path through their code. */
  const usual = new Map<string, number[]>();
  const delays: number[] = [];
  const load = async (own: number) => {
    await pause((own * seconds * 1000) / clients);
    for (let n = own; phase !== "over"; n += clients) {
      const [beganMs, kind, path] = [performance.now(), own % kinds.length, `${own % kinds.length} ${n % 6}`];
      expectResponse((await kinds[kind]?.({ url: outside.url, n })) === true, `process ${n}`, `wrong for kind ${kind}`);
      const tookMs = performance.now() - beganMs;
      if (phase === "undisturbed") usual.set(path, [...(usual.get(path) ?? []), tookMs]);
      else if (phase !== "warmup") delays.push(tookMs - median(usual.get(path) ?? [0]));
      await pause(Math.max(0, seconds * 1000 - tookMs));
    }
  };
  const direct = async () => {
    phase = await pause(warmupMs, "undisturbed" as const);
    phase = await pause(undisturbedMs, "disturbed" as const);
    return disturb({ endpoints, workers, leaderPid: cluster.pids[leader] as number }, count).finally(
      () => (phase = "over"),
    );
  };
  try {
    const [heapMiB] = await Promise.all([direct(), ...Array.from({ length: clients }, (_, own) => load(own))]);
    const paused = (await client.listStates({ status: "paused" })).States.length;
    const repeatedEffects = outside.effects.size - new Set(outside.effects.values()).size;
    // Undisturbed processes differ from their median too.
    const spread = [...usual.values()].flatMap((times) => times.map((ms) => ms - median(times)));
    const late = { ...summarize(delays), undisturbedP99Ms: summarize(spread).p99Ms };
    found(`${count} minutes, every ${seconds} s, steps of ${stepMs} ms`, {
      workflows: delays.length,
      paused,
      repeatedEffects,
      ...late,
      heapMiB,
    });
  } finally {
    for (const one of workers.splice(0)) one.kill("SIGKILL");
    await outside.close();
  }
}

function startWorker(endpoints: readonly string[], version: number): ChildProcess {
  return fork(new URL("deployed-worker.js", import.meta.url), [endpoints.join(), `${version}`], {
    execArgv: ["--expose-gc"],
  });
}

interface Deployment {
  readonly endpoints: readonly string[];
  readonly workers: ChildProcess[];
  readonly leaderPid: number;
}

/** Replaces the first two workers in turn, gently and by force. Returns the heap of the third after each minute. */
async function disturb({ endpoints, workers, leaderPid }: Deployment, minutes: number): Promise<number[]> {
  const heaps: number[] = [];
  for (let turn = 1; turn * replaceMs <= minutes * 60_000; turn++) {
    await pause(replaceMs);
    const [, , lasting] = workers;
    if (lasting === undefined) break;
    workers[turn % 2]?.kill(turn % 4 < 2 ? "SIGKILL" : "SIGTERM");
    workers[turn % 2] = startWorker(endpoints, 1 + (turn % 2));
    if (turn === 2) {
      process.kill(leaderPid, "SIGSTOP");
      void pause(frozenMs).then(() => process.kill(leaderPid, "SIGCONT"));
    }
    if ((turn * replaceMs) % 60_000 !== 0) continue;
    lasting.send("heap");
    heaps.push((await once(lasting, "message"))[0] as number);
  }
  return heaps;
}
