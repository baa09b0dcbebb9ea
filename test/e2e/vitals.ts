/** Reads the metrics, the memory and the log of a node. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterFile } from "../../src/cli/local/cluster-file.ts";
import type { ProcessCluster } from "./harness.ts";

/** The value of a metric. @param name may have labels: `name{label="value"}`. @throws Error when the node lacks it */
export async function gauge(cluster: ProcessCluster, node: string, name: string): Promise<number> {
  const { body } = await cluster.call<string>("/metrics", { node, once: true });
  const value = body
    .split("\n")
    .find((line) => line.startsWith(`${name} `))
    ?.slice(name.length + 1);
  if (value === undefined) throw new Error(`${node} has no metric ${name}`);
  return Number(value);
}

/** Resident memory of the node's process. @throws Error when the process has ended */
export function residentMiB(cluster: ProcessCluster, node: string): number {
  const status = readFileSync(`/proc/${cluster.member(node).pid}/status`, "utf8");
  const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1];
  if (kibibytes === undefined) throw new Error(`${node} is a zombie`);
  return Number(kibibytes) / 1024;
}

/** The file with the members, which the cluster script has written. */
export function clusterFile(cluster: ProcessCluster): ClusterFile {
  return JSON.parse(readFileSync(join(cluster.dir, "cluster.json"), "utf8")) as ClusterFile;
}

/** Lines of a node's log with at least this level: 40 for warnings, 50 for errors, 60 for fatal errors. */
export function logged(cluster: ProcessCluster, node: string, levelMin: number): unknown[] {
  return readFileSync(join(cluster.dir, node, "node.log"), "utf8")
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as { level: number })
    .filter(({ level }) => level >= levelMin);
}
