/** Fills a cluster with finished or with waiting runs. Does its memory stay flat, and what does one run cost a node? */
import { join } from "node:path";
import type { ClassicLevel } from "classic-level";
import { Level } from "level";
import { storeName } from "../../../cluster/snapshots/install.ts";
import { poll } from "../../../src/cli/local/cluster-status.ts";
import type { Found, Values } from "../figures.ts";
import { diskBytes, usageOf } from "../load/usage.ts";
import { expectResponse } from "../load/workload.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import type { SlctCluster } from "../slct.ts";
import { signalled } from "../workflows/definitions.ts";
import { repeat } from "../workflows/round.ts";
import { openSlct, type SlctEngine } from "../workflows/slct-engine.ts";
import { nodesText, tenSteps } from "../workflows/workloads.ts";

/** Opens a cluster for `use`. */
type OnCluster = (use: (cluster: SlctCluster) => Promise<void>, nodes?: number) => Promise<void>;

const sampleCount = 10;
/** Starts are faster than the worker, so it needs time to bring all runs to their wait. */
const settleMsMax = 1_800_000;

interface Filling {
  readonly name: string;
  /** What the nodes must count these runs as. */
  readonly status: "done" | "waiting";
  readonly add: (engine: SlctEngine, n: number) => Promise<unknown>;
}

const fillings: readonly Filling[] = [
  { name: "finished runs", status: "done", add: tenSteps.run },
  { name: "waiting runs", status: "waiting", add: ({ client }, n) => client.start(signalled, n, { id: `run-${n}` }) },
];

/** Memory is that of the largest node. */
type Sample = Readonly<Record<"runs" | "heapMiB" | "ownMiB", number>>;

export async function keptRuns(onCluster: OnCluster, options: BenchOptions, found: Found): Promise<void> {
  const chosen = fillings.filter(({ name }) => isChosen(name, options.only));
  if (chosen.length === 0) throw new Error("--only must be finished or waiting");
  if (options.count % sampleCount !== 0) throw new Error(`--kept-runs must be a multiple of ${sampleCount}`);
  for (const nodes of options.nodes) {
    for (const filling of chosen) {
      const named: Found = (text, values) => found(`${filling.name}, ${nodesText(nodes)}, ${text}`, values);
      await onCluster(async (cluster) => {
        const samples = await fill(cluster, filling, options, named);
        await cluster.stop();
        const store = join(cluster.dataDir(cluster.ids[0] ?? ""), storeName);
        named(`each of ${options.count}`, { ...growth(samples), ...(await stored(store, options.count)) });
      }, nodes);
    }
  }
}

async function fill(
  cluster: SlctCluster,
  { add, status }: Filling,
  options: BenchOptions,
  found: Found,
): Promise<Sample[]> {
  const engine = await openSlct(cluster);
  const samples: Sample[] = [];
  const portion = options.count / sampleCount;
  let added = 0;
  try {
    for (let runs = portion; runs <= options.count; runs += portion) {
      const beganMs = performance.now();
      await repeat(engine, options.connections[0] ?? 64, async () => {
        if (added < runs) await add(engine, added++);
        return added < runs;
      });
      await Promise.race([untilCounted(cluster, status, runs), engine.failed]);
      const perSecond = (portion * 1000) / (performance.now() - beganMs);
      const ownMiB = Math.max(...cluster.pids.map((pid) => usageOf(pid).ownMiB));
      const heapMiB = Math.max(...(await cluster.liveHeapsMiB()));
      samples.push({ runs, heapMiB, ownMiB });
      const workerMiB = usageOf(engine.workerPid).ownMiB;
      found(`at ${runs}`, { perSecond, heapMiB, ownMiB, workerMiB, diskMb: Math.max(...cluster.disk()) / 1e6 });
    }
  } finally {
    await engine.stop();
  }
  return samples;
}

async function untilCounted(cluster: SlctCluster, status: Filling["status"], runs: number): Promise<void> {
  const count = async () => Math.min(...(await cluster.metrics(`slct_states{status="${status}"}`)));
  const isReached = await poll(async () => (await count()) >= runs || undefined, settleMsMax);
  expectResponse(isReached === true, `the count of ${runs} runs that are ${status}`, await count());
}

/**
 * How memory grows in the second half, when the caches are full. Buffers fill and empty between the samples, so the
 * figures come from a straight line through them (least squares).
 */
export function growth(samples: readonly Sample[]): Values {
  const half = samples.slice((samples.length - 1) >> 1);
  const mean = (of: (sample: Sample) => number) => half.reduce((total, one) => total + of(one), 0) / half.length;
  const middle = mean(({ runs }) => runs);
  const reach = (half.at(-1)?.runs ?? NaN) - middle;
  const line = (name: "heap" | "own") => {
    const level = mean((one) => one[`${name}MiB`]);
    const slope = mean((one) => (one.runs - middle) * one[`${name}MiB`]) / mean(({ runs }) => (runs - middle) ** 2);
    return { [`${name}Bytes`]: slope * 2 ** 20, [`${name}Ratio`]: (level + slope * reach) / (level - slope * reach) };
  };
  return { ...line("heap"), ...line("own") };
}

/** For each run in the store of a stopped node: records, their bytes in LevelDB without value files, and the bytes on disk after a full compaction. */
async function stored(dir: string, runs: number): Promise<Values> {
  const level = new Level<Buffer, Buffer>(dir, {
    keyEncoding: "buffer",
    valueEncoding: "buffer",
    createIfMissing: false,
  });
  let [records, bytes] = [0, 0];
  try {
    for await (const [key, value] of level.iterator()) {
      records++;
      bytes += key.length + value.length;
    }
    await (level as unknown as ClassicLevel<Buffer, Buffer>).compactRange(Buffer.of(0), Buffer.of(0xff));
  } finally {
    await level.close();
  }
  return { records: records / runs, levelBytes: bytes / runs, diskBytes: diskBytes(dir) / runs };
}
