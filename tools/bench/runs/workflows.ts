/**
 * Measures the same workflows on slct and its peers. A machine changes its speed within minutes, so the engines take turns in
 * short rounds. With one node, all others are frozen meanwhile. Clusters only stay idle, because the members of a frozen
 * cluster of Restate take each other for dead, and need seconds to recover.
 */
import { join } from "node:path";
import type { Found, Values } from "../figures.ts";
import { freeze, thaw, whileThawed } from "../load/freeze.ts";
import { median, rangeOf } from "../load/statistics.ts";
import { deviceWrittenBytes } from "../load/usage.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import { openDbos } from "../peers/dbos.ts";
import { openRestateEngine } from "../peers/restate-engine.ts";
import { SlctCluster, type SlctOptions } from "../slct.ts";
import { openCheckout } from "../workflows/checkout.ts";
import type { Engine } from "../workflows/engine.ts";
import { canRunWorkflows } from "../workflows/python-worker.ts";
import { measureRound, type Round } from "../workflows/round.ts";
import { openSlct } from "../workflows/slct-engine.ts";
import { figureName, nodesText, workflowLoads, type WorkflowLoad } from "../workflows/workloads.ts";

interface Row {
  readonly load: WorkflowLoad;
  readonly connections: number;
}

/** The first workload is warmed up this many times as long, because it finds new processes. */
const newProcessFactor = 3;

export async function workflows(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const rows = rowsOf(options);
  if (rows.length === 0) throw new Error("--only names no workflow: see --help");
  for (const nodes of options.nodes) {
    const engines = new Map<string, Engine>();
    try {
      for (const [name, open] of openersOf(dir, nodes, options)) {
        const engine = await open();
        engines.set(name, engine);
        if (nodes === 1) freeze(engine);
      }
      for (const row of rows) {
        await warmUp(engines, row, options.warmupSeconds * (row === rows[0] ? newProcessFactor : 1));
        const rounds = await inTurns(engines, row, { ...options, dir });
        const named: Found = (text, values) =>
          found(figureName(row.load, row.connections, nodesText(nodes) + text), values);
        report(rounds, named);
      }
    } finally {
      for (const engine of engines.values()) {
        thaw(engine);
        await engine.stop();
      }
    }
  }
}

/** DBOS has no replica, so it is compared only with one node. */
function openersOf(dir: string, nodes: number, options: BenchOptions): Map<string, () => Promise<Engine>> {
  const { peers, peerCache: cache, against: checkout } = options;
  const onCluster = async (
    name: string,
    open: (cluster: SlctCluster) => Promise<Engine>,
    more: Partial<SlctOptions> = {},
  ) => {
    const profile = options.cpuProf && { profileDir: join(options.out, `${name}-${nodes}`) };
    const cluster = await SlctCluster.open({ dir: join(dir, `${name}-${nodes}`), nodes, ...profile, ...more });
    const engine = await open(cluster);
    return { ...engine, stop: () => engine.stop().finally(() => cluster.stop()) };
  };
  const python = pythonOf(options);
  const openers = new Map<string, () => Promise<Engine>>([["slct", () => onCluster("nodes", openSlct)]]);
  if (peers.includes("restate"))
    openers.set("Restate", () => openRestateEngine({ dir: join(dir, `restate-${nodes}`), cache, size: nodes }));
  if (peers.includes("dbos") && nodes === 1) openers.set("DBOS", () => openDbos({ dir, cache }));
  if (python !== undefined) openers.set("Python", () => onCluster("python", (cluster) => openSlct(cluster, python)));
  if (checkout !== undefined) {
    const open = (cluster: SlctCluster) => openCheckout(cluster, { checkout, dir: join(dir, `against-${nodes}`) });
    openers.set("other checkout", () => onCluster("against", open, { checkout }));
  }
  return openers;
}

function canRun(engine: Engine, { load }: Row): boolean {
  return load.needs === undefined || engine[load.needs] !== undefined;
}

/** For some seconds after a change of the workload, V8 compiles its functions again. A round in that time would measure V8. */
async function warmUp(engines: ReadonlyMap<string, Engine>, row: Row, seconds: number): Promise<void> {
  for (const engine of engines.values())
    if (canRun(engine, row)) await whileThawed(engine, () => rehearse(engine, row, seconds));
}

async function rehearse(engine: Engine, { load, connections }: Row, seconds: number): Promise<void> {
  await measureRound(engine, { ...load, run: load.warmup ?? load.run }, { seconds, connections });
}

/** Each round begins with another engine. @returns the rounds of each engine */
async function inTurns(
  engines: ReadonlyMap<string, Engine>,
  row: Row,
  { rounds, seconds, dir }: BenchOptions & { readonly dir: string },
): Promise<Map<string, Round[]>> {
  const { load, connections } = row;
  const order = [...engines].filter(([, engine]) => canRun(engine, row));
  const measured = new Map(order.map(([name]): [string, Round[]] => [name, []]));
  for (let round = 0; round < rounds; round++) {
    for (const [name, engine] of order) {
      await whileThawed(engine, async () => {
        // These runs open the connections that have timed out meanwhile.
        await rehearse(engine, row, seconds / 10);
        const counters = async () => ({ ...(await engine.counters?.()), diskKb: deviceWrittenBytes(dir) / 1000 });
        measured.get(name)?.push(await measureRound({ ...engine, counters }, load, { seconds, connections }));
      });
    }
    order.push(...order.splice(0, 1));
  }
  return measured;
}

/** The figure of slct has its ratio to the faster peer. That of each other engine has the ratios of slct to it. */
function report(rounds: ReadonlyMap<string, readonly Round[]>, found: Found): void {
  const ours = rounds.get("slct") ?? [];
  const rateOf = (one: readonly Round[]) => median(one.map(({ perSecond }) => perSecond));
  const peers = [rounds.get("Restate"), rounds.get("DBOS")].filter((one) => one !== undefined);
  const [faster] = peers.sort((a, b) => rateOf(b) - rateOf(a));
  found("", { ...medians(ours), ...(faster && { peerPerSecond: rateOf(faster), ...ratios(ours, faster) }) });
  for (const [name, theirs] of rounds)
    if (name !== "slct") found(`, ${name}`, { ...medians(theirs), ...ratios(ours, theirs) });
}

export function medians(rounds: readonly Round[]): Values {
  const names = Object.keys(rounds[0] ?? {});
  return Object.fromEntries(names.map((name) => [name, median(rounds.map((round) => round[name] ?? NaN))]));
}

/** Divides each of our rounds by the same round of the other engine. */
export function ratios(ours: readonly Round[], theirs: readonly Round[]): Values {
  const of = (...names: string[]) => {
    const total = (round: Round | undefined) => names.reduce((all, name) => all + (round?.[name] ?? NaN), 0);
    return ours.map((round, at) => total(round) / total(theirs[at]));
  };
  const cpu = of("nodesCpuMs", "workerCpuMs", "clientCpuMs");
  return {
    ratio: median(of("perSecond")),
    range: rangeOf(of("perSecond")),
    cpuRatio: median(cpu),
    cpuRange: rangeOf(cpu),
    nodesCpuRatio: median(of("nodesCpuMs")),
    workerCpuRatio: median(of("workerCpuMs")),
    clientCpuRatio: median(of("clientCpuMs")),
  };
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

export function rowsOf({ connections, only }: BenchOptions): Row[] {
  return workflowLoads
    .flatMap((load) =>
      (load.atATime === undefined ? connections : [load.atATime]).map((connections) => ({ load, connections })),
    )
    .filter(({ load, connections }) => isChosen(figureName(load, connections, ""), only));
}
