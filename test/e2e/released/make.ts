/**
 * Makes `data.tar.gz` and `backup.gz` of a released version again, with the node in its folder:
 *
 *     npm run build && node dist/test/e2e/released/make.js 0.1.0
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { openCluster } from "../../../src/cli/local/cluster-file.js";
import { freeRun } from "../../../src/cli/local/free-ports.js";
import { projectDir } from "../../../src/cli/local/project.js";
import { copyAsCrashed } from "../../../tools/sim/crash-copy.js";
import { ProcessCluster } from "../harness.js";
import { hasLimits, spendRate, writeLimits, writeOthers, writeStates } from "./contents.js";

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

async function make(version: string): Promise<void> {
  const folder = join(projectDir, "test/released", version);
  const cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-released-")), await freeRun(1), 1);
  const copy = mkdtempSync(join(tmpdir(), "slct-released-"));
  try {
    await openCluster(cluster.dir, { nodes: 1, port: cluster.port });
    const program = join(folder, "build/src/main.js");
    await start(cluster, program);
    await writeStates(cluster, 0);
    if (hasLimits(version)) await writeLimits(cluster);
    // This moves the first half to a table of LevelDB. What follows is only in the log.
    await cluster.kill("n1", "SIGTERM");
    await start(cluster, program);
    await writeStates(cluster, 1);
    await writeOthers(cluster);
    if (hasLimits(version)) await spendRate(cluster);
    copyAsCrashed(cluster.dir, copy);
    const names = ["cluster.json", "n1"];
    execFileSync("tar", ["-czf", join(folder, "data.tar.gz"), "--exclude=node.log", "-C", copy, ...names]);
    writeFileSync(join(folder, "backup.gz"), gzipSync(await backUp(cluster), { level: 9 }));
  } finally {
    await cluster.close();
    rmSync(copy, { recursive: true, force: true });
  }
}

await make(process.argv[2] ?? "0.1.0");
