/**
 * What the operator of the soak test does with the command `slct`: exports, sweeps, checks of a deployment, and the restore.
 */
import { execFile } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import { mainFile, membersOf } from "../../src/cli/local/node-process.ts";
import { SlctCluster } from "../bench/slct.ts";

export interface Backup {
  readonly url: string;
  readonly keyFile: string;
  readonly clusterId: string;
}

const pythonWorkflows = ["claim", "audit", "double"];

/** @throws Error with the output of the command, unless its exit code is 0 */
async function slct(...args: readonly string[]): Promise<void> {
  await promisify(execFile)(process.execPath, [mainFile, ...args]).catch((error: Error & { stdout?: string }) => {
    throw new Error(`${error.message} ${error.stdout ?? ""}`);
  });
}

export function exportRuns({ apis }: SlctCluster, archive: string, retentionMs: number): Promise<void> {
  return slct("-e", apis.join(), "run", "export", "--to", archive, "--until", "now", "--retention", `${retentionMs}ms`);
}

/** The IDs of the runs in an archive. */
export function exportedRuns(archive: string): Set<string> {
  const files = readdirSync(archive, { recursive: true, encoding: "utf8" }).filter((one) => one.endsWith(".jsonl.gz"));
  const linesOf = (file: string) =>
    gunzipSync(readFileSync(join(archive, file)))
      .toString()
      .trimEnd()
      .split("\n");
  return new Set(files.flatMap((file) => linesOf(file).map((line) => (JSON.parse(line) as { ID: string }).ID)));
}

export function sweepValues({ apis }: SlctCluster): Promise<void> {
  return slct("-e", apis.join(), "value", "sweep");
}

/** The newer code fits all open runs, so the check must not object. */
export function checkDeployment({ apis }: SlctCluster): Promise<void> {
  const ignored = pythonWorkflows.flatMap((name) => ["--ignore", name]);
  return slct(
    "-e",
    apis.join(),
    "run",
    "check",
    join(import.meta.dirname, "deployment.ts"),
    "--samples",
    "5",
    ...ignored,
  );
}

/** Verifies a backup, and starts three new nodes from it, as docs/backup.md describes. */
export async function restore(
  { url, keyFile, clusterId }: Backup,
  dir: string,
  flags: readonly string[],
): Promise<SlctCluster> {
  const [source, file] = [["--backup-key-file", keyFile, "--from-cluster", clusterId], `${dir}.slctarc`];
  await slct("backup", "verify", url, ...source);
  await slct("restore", "--from", url, ...source, "--to", file);
  return SlctCluster.open({
    dir,
    flags,
    prepare(cluster, { id, dataDir }) {
      const members = membersOf(cluster).map(({ id, peer, api }) => `${id}=${peer}=${api}`);
      const node = ["--id", id, "--data-dir", dataDir, "--cluster-id", cluster.clusterId, "--members", members.join()];
      return slct("restore", "--from", file, ...node);
    },
  });
}
