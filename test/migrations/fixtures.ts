/** Finds and unpacks the stored data of the releases. */
import { execFile } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { openCluster } from "../../src/cli/local/cluster-file.ts";
import { freePorts } from "../../src/node/free-ports.ts";
import { projectDir } from "../../src/cli/local/project.ts";
import type { Recorded } from "./contents/orders.ts";

const folder = join(projectDir, "test/migrations/fixtures");
const firstWith = {
  gates: "0.2.0",
  limits: "0.4.0",
  debts: "0.4.0",
  embedded: "0.4.0",
  valuesInBackups: "0.5.0",
  version4: "0.5.0",
};

export function has(release: string, feature: keyof typeof firstWith): boolean {
  return release.localeCompare(firstWith[feature], "en", { numeric: true }) >= 0;
}

/** Only this release writes the large values of a backup into a second file, and only below cluster version 4. */
export function hasValuesFile(release: string): boolean {
  return release === "0.5.0";
}

export const releases = readdirSync(folder).filter((name) => existsSync(fixtureOf(name, "node.tar.gz")));

export function fixtureOf(release: string, name: string): string {
  return join(folder, release, name);
}

export function recordedBy(release: string): Recorded {
  return JSON.parse(readFileSync(fixtureOf(release, "cluster.json"), "utf8")) as Recorded;
}

export async function unpack(release: string, name: string, dir: string): Promise<void> {
  await promisify(execFile)("tar", ["-xzf", fixtureOf(release, name), "--no-same-owner", "-C", dir]);
}

/** Gives the nodes of an unpacked cluster ports that are free here. */
export async function moveToFreePorts(dir: string): Promise<void> {
  const file = await openCluster(dir, {});
  const ports = await freePorts(2 * file.members.length, new Set());
  const members = file.members.map(({ id }) => ({ id, apiPort: ports.pop(), peerPort: ports.pop() }));
  writeFileSync(join(dir, "cluster.json"), JSON.stringify({ ...file, members }));
}
