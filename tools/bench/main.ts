/**
 * `npm run bench`: measures a cluster under load, checks every response, prints tables, and writes the figures
 * as JSON. See docs/internals/benchmarks.md.
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { endWithParent } from "../../src/cli/local/parent.ts";
import { mergeFigures, readFigures, tables, writeFigures, type Figure, type Found } from "./figures.ts";
import { parseOptions, usage, type BenchOptions } from "./options.ts";
import { failover } from "./runs/failover.ts";
import { full } from "./runs/full.ts";
import { guard } from "./runs/guard.ts";
import { keptRuns } from "./runs/kept-runs.ts";
import { profileText } from "./runs/profile.ts";
import { queries } from "./runs/queries.ts";
import { suite } from "./runs/suite.ts";
import { workflows } from "./runs/workflows.ts";
import { SlctCluster, type SlctOptions } from "./slct.ts";

const hottestCount = 12;

async function main(options: BenchOptions): Promise<void> {
  const { mode, command, out } = options;
  const file = join(out, "figures.json");
  mkdirSync(out, { recursive: true });
  const figures: Figure[] = [];
  const found: Found = (name, values) => {
    const figure = { kind: mode, name, at: new Date().toISOString(), command, values };
    figures.push(figure);
    writeFigures(file, mergeFigures(readFigures(file), [figure]));
    process.stderr.write(`${tables([figure])}\n`);
  };
  await measureAll(options, found);
  process.stdout.write(`${tables(figures)}\n`);
  if (options.cpuProf) process.stdout.write(`\n${profileText(out, hottestCount)}\n`);
}

async function measureAll(options: BenchOptions, found: Found): Promise<void> {
  const connections = options.connections[0] ?? 64;
  switch (options.mode) {
    case "load":
    case "open":
      return onCluster(options, (cluster) => suite(cluster, options, found));
    case "workflows":
      return inDirectory(options, (dir) => workflows(dir, options, found));
    case "failover":
      return onCluster(options, (cluster) => failover(cluster, options.count, connections, found));
    case "kept":
      return keptRuns((use, nodes = 1) => onCluster(options, use, { nodes, watchHeap: true }), options, found);
    case "queries":
      return onCluster(options, (cluster) => queries(cluster, options, found), { nodes: options.nodes[0] ?? 1 });
    case "full":
      return inDirectory(options, (dir) => full(dir, options, found));
    case "guard":
      return onCluster(options, (cluster, dir) => guard(cluster, dir, options, found));
  }
}

/** Runs `use` with a new directory, which is removed when the process ends, also after a signal. */
async function inDirectory(options: BenchOptions, use: (dir: string) => Promise<void>): Promise<void> {
  if (options.data !== undefined) mkdirSync(options.data, { recursive: true });
  const dir = mkdtempSync(join(options.data ?? tmpdir(), "slct-bench-"));
  process.once("exit", () => rmSync(dir, { recursive: true, force: true }));
  process.once("SIGINT", () => process.exit(130));
  process.once("SIGTERM", () => process.exit(143));
  await use(dir);
}

async function onCluster(
  options: BenchOptions,
  use: (cluster: SlctCluster, dir: string) => Promise<void>,
  more: Pick<SlctOptions, "nodes" | "watchHeap"> = {},
): Promise<void> {
  await inDirectory(options, async (dir) => {
    const cluster = await SlctCluster.open({
      dir,
      ...more,
      ...(options.cpuProf && { profileDir: options.out }),
    });
    try {
      await use(cluster, dir);
    } finally {
      await cluster.stop();
    }
  });
}

endWithParent();
try {
  const options = parseOptions(process.argv.slice(2));
  if (options === undefined) process.stdout.write(usage);
  else await main(options);
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  // Clients may still retry their requests to nodes that have ended.
  process.exit(1);
}
