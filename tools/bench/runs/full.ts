/** Nodes that keep many runs and remove one for each start, in turns with empty ones. The methods are in ../README.md. */
import { randomUUID } from "node:crypto";
import { mkdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { storeName } from "../../../cluster/snapshots/install.ts";
import { poll } from "../../../src/cli/local/cluster-status.ts";
import type { Found } from "../figures.ts";
import { Clock } from "../full/clock.ts";
import { copyToNode } from "../full/copy.ts";
import { fillStore, type Filled } from "../full/fill.ts";
import { Paced } from "../full/paced.ts";
import { recordTape } from "../full/tape.ts";
import { freeze, thaw, whileThawed } from "../load/freeze.ts";
import { median, rangeOf } from "../load/statistics.ts";
import { diskBytes } from "../load/usage.ts";
import { isChosen, type BenchOptions } from "../options.ts";
import { SlctCluster } from "../slct.ts";
import type { Engine } from "../workflows/engine.ts";
import { openSlct } from "../workflows/slct-engine.ts";
import { mixedRuns, nodesText, oneStep, type Run } from "../workflows/workloads.ts";

/** For a restart, and for a new member. */
const readyMsMax = 3_600_000;

interface Setup {
  readonly dir: string;
  readonly options: BenchOptions;
  readonly filled: Filled;
  readonly nodes: number;
  readonly run: Run;
  readonly found: Found;
}

interface Nodes {
  readonly cluster: SlctCluster;
  readonly clock: Clock;
}

export async function full(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const { count, only } = options;
  const run = withRandomIds(options.mixed ? mixedRuns : [oneStep.run]);
  const tape = await recordTape(run);
  const kind = `${options.mixed ? "mixed" : "one-step"}-v${tape.settings.version}`;
  const filled = await fillStore(join(options.data ?? dir, `full-${kind}`), tape, (runs) => runs >= count);
  found(`${kind}, ${filled.runs} runs`, { diskMb: diskBytes(filled.dir) / 1e6 });
  for (const nodes of options.nodes) {
    const named: Found = (text, values) => found(`${kind}, ${filled.runs} runs, ${nodesText(nodes)}, ${text}`, values);
    const setup = { dir, options, filled, nodes, run, found: named };
    if (isChosen("rate", only)) await onNodes(setup, filled.dueMs, (one) => compare(setup, one, "rate"));
    if (isChosen("restart", only) || isChosen("check", only))
      await onNodes(setup, filled.dueMs, (one) => restart(setup, one));
    if (nodes === 1 && (isChosen("join", only) || isChosen("member", only)))
      await onNodes(setup, filled.endedMs, (one) => newMember(setup, one));
  }
}

/** Takes the kinds of runs in turn. Random IDs are the hard case for the store: each new key falls between old ones. */
function withRandomIds(kinds: readonly Run[]): Run {
  let started = 0;
  return (programs) =>
    (kinds[started++ % kinds.length] as Run)({
      ...programs,
      chain: (_, input) => programs.chain(randomUUID(), input),
      fanOut: (_, input) => programs.fanOut(randomUUID(), input),
      signalled: (_, input) => programs.signalled(randomUUID(), input),
    });
}

/** @param clockMs the first time of nodes that get a copy of the filled store. Undefined: the nodes are empty */
async function onNodes(
  { dir: parent, options, filled, nodes }: Setup,
  clockMs: number | undefined,
  use: (nodes: Nodes) => Promise<void>,
): Promise<void> {
  const dir = join(parent, clockMs === undefined ? "empty" : "full");
  mkdirSync(dir);
  const clock = new Clock(join(dir, "clock"), clockMs ?? filled.dueMs);
  // Runs that became due during the start would be removed in the first rounds. Members need a clock that moves.
  if (nodes === 1 && clockMs === filled.dueMs) clock.set(0, clockMs);
  const cluster = await SlctCluster.open({
    dir,
    nodes,
    preload: clock.launch(nodes),
    ...(options.cpuProf && clockMs !== undefined && { profileDir: options.out }),
    ...(clockMs !== undefined && { prepare: (file, node) => copyToNode(filled, file, node) }),
  });
  await use({ cluster, clock }).finally(() => cluster.stop());
  rmSync(dir, { recursive: true });
}

async function underLoad(
  { options, run }: Setup,
  nodes: Nodes,
  use: (paced: Paced, engine: Engine) => Promise<void>,
): Promise<void> {
  const engine = await openSlct(nodes.cluster);
  try {
    const paced = new Paced({ ...nodes, engine, run, connections: options.connections[0] ?? 64 });
    await paced.round(options.warmupSeconds);
    await use(paced, engine);
  } finally {
    thaw(engine);
    await engine.stop();
  }
}

/** The filled store must not run out of old runs. */
function runsToMeasure({ options, filled }: Setup): number {
  return Math.min(options.runs, filled.runs / 2);
}

/** Each round of the empty nodes lies between two of the full ones, which cancels a steady drift of the machine. */
function compare(setup: Setup, nodes: Nodes, name: string): Promise<void> {
  const { options, found } = setup;
  return underLoad(setup, nodes, async (full, fullEngine) => {
    const fullFigures = await full.watch();
    freeze(fullEngine);
    await onNodes(setup, undefined, (emptyNodes) =>
      underLoad(setup, emptyNodes, async (empty, emptyEngine) => {
        const emptyFigures = await empty.watch();
        freeze(emptyEngine);
        const ratios: number[] = [];
        while (full.runs < runsToMeasure(setup)) {
          const before = await whileThawed(fullEngine, () => full.round(options.seconds));
          const emptyRate = await whileThawed(emptyEngine, () => empty.round(options.seconds));
          const after = await whileThawed(fullEngine, () => full.round(options.seconds));
          ratios.push((before + after) / 2 / emptyRate);
        }
        const totalRatio = full.runs / full.seconds / (empty.runs / empty.seconds);
        found(name, { ratio: median(ratios), range: rangeOf(ratios), totalRatio, rounds: ratios.length });
        found(`${name}, full`, await whileThawed(fullEngine, fullFigures));
        found(`${name}, empty`, await whileThawed(emptyEngine, emptyFigures));
      }),
    );
  });
}

/** Kills the nodes after a load. They then check all records in the background, and write a mark at the end. */
async function restart(setup: Setup, nodes: Nodes): Promise<void> {
  const { cluster, clock } = nodes;
  await underLoad(setup, nodes, () => Promise.resolve());
  if (setup.nodes > 1) clock.set(1);
  setup.found("restart", { seconds: await secondsOf(() => cluster.restartAll(readyMsMax)) });
  if (!isChosen("check", setup.options.only)) return;
  const readyMs = Date.now();
  const checkedMs = () =>
    Math.min(...cluster.ids.map((id) => statSync(join(cluster.dataDir(id), storeName, "unchecked")).mtimeMs));
  await underLoad(setup, nodes, async (paced) => {
    const figures = await paced.watch();
    do await paced.round(setup.options.seconds);
    while (checkedMs() < readyMs && paced.runs < runsToMeasure(setup));
    const checkSeconds = checkedMs() < readyMs ? NaN : (checkedMs() - readyMs) / 1000;
    setup.found("check", { checkSeconds, ...(await figures()) });
  });
}

/** No run is due while the member joins. It then leads alone, as the old node did. */
async function newMember(setup: Setup, nodes: Nodes): Promise<void> {
  const { cluster, clock } = nodes;
  const seconds = await secondsOf(() => cluster.addMember(readyMsMax));
  // A list in the order of IDs would scan the records while the index is being built.
  const canSearch = async () =>
    (await fetch(`${cluster.apis.at(-1)}/state?limit=1&order=newest`)).status !== 503 || undefined;
  setup.found("join", { seconds, searchSeconds: await secondsOf(() => poll(canSearch, readyMsMax)) });
  if (!isChosen("member", setup.options.only)) return;
  const isVoter = async () => Math.min(...(await cluster.metrics("slct_raft_voters"))) === 2 || undefined;
  await poll(isVoter, readyMsMax);
  await cluster.removeMember(cluster.ids[0] ?? "");
  clock.set(0, setup.filled.dueMs);
  await compare(setup, nodes, "member");
}

async function secondsOf(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}
