/**
 * What the continuous backup costs the workflows, with encryption.
 *
 * A cluster with a backup and one without run at the same time, because the machine varies more from second to second
 * than they differ.
 */
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Found } from "../figures.ts";
import { median } from "../load/statistics.ts";
import type { BenchOptions } from "../options.ts";
import { SlctCluster, type SlctOptions } from "../slct.ts";
import { measureRound, type Round } from "../workflows/round.ts";
import { openSlct, type SlctEngine } from "../workflows/slct-engine.ts";
import { figureName, nodesText } from "../workflows/workloads.ts";
import { rowsOf } from "./workflows.ts";

/** A backup that is further behind does not do all its work, so its cost would look too low. */
const lagMsMax = 5000;

export async function backup(dir: string, options: BenchOptions, found: Found): Promise<void> {
  const keyFile = join(dir, "backup-keys");
  writeFileSync(keyFile, randomBytes(32).toString("hex"), { mode: 0o600 });
  for (const nodes of options.nodes) {
    const flags = ["--backup-to", options.backupUrl, "--backup-key-file", keyFile];
    await withEngine({ dir: join(dir, `with-${nodes}`), nodes, flags }, (saved) =>
      withEngine({ dir: join(dir, `without-${nodes}`), nodes }, (plain) =>
        compare({ saved, plain, nodes }, options, found),
      ),
    );
  }
}

async function withEngine(options: SlctOptions, use: (engine: SlctEngine) => Promise<void>): Promise<void> {
  const cluster = await SlctCluster.open(options);
  try {
    const engine = await openSlct(cluster);
    await use(engine).finally(() => engine.stop());
  } finally {
    await cluster.stop();
  }
}

interface Pair {
  readonly saved: SlctEngine;
  readonly plain: SlctEngine;
  readonly nodes: number;
}

async function compare({ saved, plain, nodes }: Pair, options: BenchOptions, found: Found): Promise<void> {
  const rows = rowsOf(options);
  for (const { load, connections } of rows) {
    const onBoth = (seconds: number) =>
      Promise.all([saved, plain].map((engine) => measureRound(engine, load, { seconds, connections })));
    await onBoth(options.warmupSeconds / rows.length);
    const rounds: Round[][] = [];
    while (rounds.length < options.rounds) rounds.push(await onBoth(options.seconds));
    await assertCurrent(saved);
    const ratios = (value: string) => rounds.map(([one, other]) => Number(one?.[value]) / Number(other?.[value]));
    const [rates, cpus] = [ratios("perSecond"), ratios("nodesCpuMs")];
    found(figureName(load, connections, nodesText(nodes)), {
      ratio: median(rates),
      cpuRatio: median(cpus),
      rates,
      cpus,
    });
  }
}

async function assertCurrent({ client }: SlctEngine): Promise<void> {
  const { Index = 0, LagMs = 0, Problem = "it is too slow" } = (await client.cluster()).Backup ?? {};
  if (Index === 0 || LagMs > lagMsMax) throw new Error(`the backup does not keep up: ${Problem}`);
}
