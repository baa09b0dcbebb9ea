/** One process of the SDK with many steps. Do the last ones cost more than the first? */
import { randomBytes } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";
import { createClient } from "../../../sdk/client.js";
import { workflow, worker } from "../../../sdk/sdk.js";
import type { Found } from "../figures.js";
import { sum } from "../load/statistics.js";
import { ownCpuSeconds, usageOf, writtenBytes } from "../load/usage.js";
import { expectResponse, freshPrefix } from "../load/workload.js";
import type { SlctCluster } from "../slct.js";

const stepBytes = 4096;
/** Steps at the beginning and at the end that are compared. */
const window = 100;

/** New nodes fill the files of their logs. Then they write less than `bytes` in `ms`. */
const quiet = { bytes: 1e6, ms: 2000, withinMs: 120_000 };

async function untilQuiet({ pids }: SlctCluster): Promise<void> {
  const all = () => sum(pids.map(writtenBytes));
  const endMs = performance.now() + quiet.withinMs;
  for (let before = -Infinity, now = all(); now - before > quiet.bytes && performance.now() < endMs; now = all()) {
    before = now;
    await pause(quiet.ms);
  }
}

interface Reading {
  /** The CPU time of all nodes, and of the worker, which is this program. */
  readonly cpuSeconds: number;
  /** The bytes that each follower has written. */
  readonly written: readonly number[];
}

export async function longRun(cluster: SlctCluster, steps: number, found: Found): Promise<void> {
  if (steps < 2 * window) throw new Error(`--process must be at least ${2 * window}`);
  await untilQuiet(cluster);
  const leader = cluster.ids.indexOf(await cluster.leader());
  // The others then write only to their files, and short responses to the leader.
  const endpoints = cluster.apis.filter((_, node) => node === leader);
  const read = async (): Promise<Reading> => {
    // A node writes all its records before it responds to this.
    await Promise.all(cluster.apis.map((api) => createClient(api).cluster()));
    return {
      cpuSeconds: ownCpuSeconds() + sum(cluster.pids.map((pid) => usageOf(pid).cpuSeconds)),
      written: cluster.pids.filter((_, node) => node !== leader).map(writtenBytes),
    };
  };
  const marks = new Set([0, window, steps - window, steps]);
  const readings: Reading[] = [];
  const pages = workflow(freshPrefix("pages"), { version: 1 }, async (p) => {
    let length = 0;
    for (let at = 0; at <= steps; at++) {
      const text = await p.step("page", async () => {
        if (marks.has(at)) readings.push(await read());
        // Random base64 compresses less than prose or tables.
        return randomBytes(stepBytes).toString("base64").slice(0, stepBytes);
      });
      length += text.length;
    }
    return length;
  });
  const running = worker({ endpoints, workflows: [pages] });
  const client = createClient({ endpoints });
  const length = await (await client.start(pages)).result();
  await running.stop();
  expectResponse(length === (steps + 1) * stepBytes, "the process", String(length));
  const [begin, early, late, end] = readings as [Reading, Reading, Reading, Reading];
  const micros = (from: Reading, to: Reading) => ((to.cpuSeconds - from.cpuSeconds) * 1e6) / window;
  const written = (from: Reading, to: Reading, count: number) =>
    to.written.map((bytes, node) => (bytes - (from.written[node] ?? 0)) / (count * stepBytes));
  found(`steps of a long process ${steps}`, {
    firstCpuMicros: micros(begin, early),
    lastCpuMicros: micros(late, end),
    costRatio: micros(late, end) / micros(begin, early),
    firstBytesRatio: written(begin, early, window),
    lastBytesRatio: written(late, end, window),
    bytesRatio: written(begin, end, steps),
  });
}
