/**
 * Measures the same workflows on slct and its peers. Only one engine runs at a time, because an idle one also needs CPU,
 * for heartbeats and to merge its files.
 */
import { join } from "node:path";
import type { Found, Values } from "../figures.js";
import { isChosen, type BenchOptions } from "../options.js";
import { openDbos } from "../peers/dbos.js";
import { openRestateEngine } from "../peers/restate-engine.js";
import { SlctCluster } from "../slct.js";
import type { Engine } from "../workflows/engine.js";
import { canRunWorkflows } from "../workflows/python-worker.js";
import { measureRound, type Round } from "../workflows/round.js";
import { openSlct } from "../workflows/slct-engine.js";
import { figureName, nodesText, workflowLoads, type WorkflowLoad } from "../workflows/workloads.js";

interface Row {
  readonly load: WorkflowLoad;
  readonly connections: number;
}

type Report = (row: Row, round: Round) => void;

export async function workflows(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const { peers, peerCache: cache } = options;
  if (rowsOf(options).length === 0) throw new Error("--only names no workflow: see --help");
  const python = pythonOf(options);
  const rates = new Map<string, number>();
  const nameOf = ({ load, connections }: Row, where: string) => figureName(load, connections, where);
  const measurePeer = (engine: Engine, where: string) =>
    measureAndStop(engine, options, (row, round) => {
      rates.set(nameOf(row, where), round.perSecond);
      found(nameOf(row, where), round);
    });
  const dbos = "DBOS, 1 PostgreSQL";
  if (peers.includes("dbos")) await measurePeer(await openDbos({ dir, cache }), dbos);
  for (const nodes of options.nodes) {
    const own = join(dir, `nodes-${nodes}`);
    const restate = `Restate, ${nodesText(nodes)}`;
    if (peers.includes("restate"))
      await measurePeer(await openRestateEngine({ dir: own, cache, size: nodes }), restate);
    const inPython = `Python, ${nodesText(nodes)}`;
    if (python !== undefined)
      await withCluster({ nodes, name: `python-${nodes}` }, async (cluster) =>
        measurePeer(await openSlct(cluster, python), inPython),
      );
    const report: Report = (row, round) => {
      const others = { restate: rates.get(nameOf(row, restate)), dbos: rates.get(nameOf(row, dbos)) };
      const pythonRate = rates.get(nameOf(row, inPython));
      found(nameOf(row, nodesText(nodes)), {
        ...round,
        ...multiples({ slct: round.perSecond, ...others }, nodes),
        ...(pythonRate !== undefined && { pythonPerSecond: pythonRate, pythonShare: pythonRate / round.perSecond }),
      });
    };
    await withCluster({ nodes, name: `nodes-${nodes}` }, async (cluster) =>
      measureAndStop(await openSlct(cluster), options, report),
    );
  }

  async function withCluster(
    { nodes, name }: { readonly nodes: number; readonly name: string },
    use: (cluster: SlctCluster) => Promise<void>,
  ): Promise<void> {
    const profile = options.cpuProf && { profileDir: join(options.out, name) };
    const cluster = await SlctCluster.open({ dir: join(dir, name), nodes, ...profile });
    await use(cluster).finally(() => cluster.stop());
  }
}

/** @throws Error if the interpreter that was asked for is unfit */
function pythonOf({ python }: BenchOptions): string | undefined {
  if (python === "none") return undefined;
  if (canRunWorkflows(python ?? "python3")) return python ?? "python3";
  const lack = `${python ?? "python3"} is not Python 3.11 or newer with httpx`;
  if (python !== undefined) throw new Error(lack);
  process.stderr.write(`The column for Python is left out: ${lack}. Give another one with --python.\n`);
  return undefined;
}

/** `ratio` compares with the faster peer. DBOS has no replica, so it counts there only against one node. */
export function multiples(
  { slct, restate, dbos }: { slct: number; restate: number | undefined; dbos: number | undefined },
  nodes: number,
): Values {
  const peerPerSecond = Math.max(restate ?? 0, nodes === 1 ? (dbos ?? 0) : 0);
  return {
    ...(restate !== undefined && { restateRatio: slct / restate }),
    ...(dbos !== undefined && { dbosRatio: slct / dbos }),
    ...(peerPerSecond > 0 && { peerPerSecond, ratio: slct / peerPerSecond }),
  };
}

export function rowsOf({ connections, only }: BenchOptions): Row[] {
  return workflowLoads
    .flatMap((load) =>
      (load.atATime === undefined ? connections : [load.atATime]).map((connections) => ({ load, connections })),
    )
    .filter(({ load, connections }) => isChosen(figureName(load, connections, ""), only));
}

/** Reports the round with the median rate of each workload. */
async function measureAndStop(engine: Engine, options: BenchOptions, report: Report): Promise<void> {
  const rows = rowsOf(options).filter(({ load }) => engine.queue !== undefined || !load.needsQueue);
  try {
    for (const { load, connections } of rows) {
      const seconds = options.warmupSeconds / rows.length;
      await measureRound(engine, { ...load, run: load.warmup ?? load.run }, { seconds, connections });
    }
    for (const row of rows) {
      const rounds: Round[] = [];
      while (rounds.length < options.rounds)
        rounds.push(await measureRound(engine, row.load, { seconds: options.seconds, connections: row.connections }));
      const middle = rounds.sort((a, b) => a.perSecond - b.perSecond)[rounds.length >> 1];
      if (middle !== undefined) report(row, middle);
    }
  } finally {
    await engine.stop();
  }
}
