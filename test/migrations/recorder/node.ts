/** Writes `node.tar.gz` and `backup.gz`: a single node as a crash leaves it, and a backup with the same contents. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { copyAsCrashed } from "../../../tools/sim/crash-copy.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { spendRate, writeLimits, writeOthers, writeStates } from "../contents/states.ts";
import { fixtureOf, has } from "../fixtures.ts";
import type { Release } from "./release.ts";

/** The options allow at most 11 years. The stored data must not expire earlier. */
const longMs = String(100_000 * 3_600_000);
const flags = ["--request-memory-ms", longMs, "--retention-ms", longMs, "--log-segment-bytes", String(1024 * 1024)];

/** 0.1.0 cuts keys that are longer than those before them. So the first key that it reads is the longest. */
async function start(cluster: ProcessCluster, program: string): Promise<void> {
  await cluster.startBuild("n1", program, [...flags, "--id-bytes-max", "4096"]);
  await cluster.call(`/state/${"x".repeat(4000)}`);
}

async function backUp(cluster: ProcessCluster): Promise<Buffer> {
  const response = await fetch(`${cluster.member("n1").api}/cluster/backup`);
  return Buffer.from(await response.arrayBuffer());
}

export async function recordNode({ version, main, save }: Release, dir: string): Promise<void> {
  const cluster = ProcessCluster.over(join(dir, "running"), await freeRun(1), 1);
  await openCluster(cluster.dir, { nodes: 1, port: cluster.port });
  await start(cluster, main);
  await writeStates(cluster, 0);
  if (has(version, "limits")) await writeLimits(cluster);
  // This moves the first half to a table of LevelDB. What follows is only in the log.
  await cluster.kill("n1", "SIGTERM");
  await start(cluster, main);
  await writeStates(cluster, 1);
  await writeOthers(cluster);
  if (has(version, "limits")) await spendRate(cluster);
  copyAsCrashed(cluster.dir, join(dir, "crashed"));
  save("node.tar.gz", join(dir, "crashed"));
  writeFileSync(fixtureOf(version, "backup.gz"), gzipSync(await backUp(cluster), { level: 9 }));
  await cluster.close();
}
