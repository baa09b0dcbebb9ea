/**
 * Reads and writes `cluster.json` in a data directory, with the name, members and signing key of a local cluster.
 */
import { randomBytes, randomUUID } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { defaultLimits } from "../../../api/rules.ts";
import { compactJson } from "../../../api/wire/json/reader.ts";
import { readIfThere, replaceFile } from "../../../cluster/disk/directory.ts";
import { isEmbedded } from "../../embedded/folder.ts";
import { freePorts } from "../../node/free-ports.ts";

export interface ClusterMember {
  readonly id: string;
  /** Default: the loopback address. */
  readonly host?: string;
  readonly apiPort: number;
  /** The scheme of the API's address. It is set for a node that gets a certificate. */
  readonly scheme?: "https";
  readonly peerPort: number;
  /** Set if the node was added later. It then learns the members from the other nodes. */
  readonly joined?: true;
}

export interface ClusterFile {
  readonly clusterId: string;
  readonly members: readonly ClusterMember[];
  /** The key with which all nodes sign callbacks. */
  readonly webhookSecret: string;
}

/** Values from the command line. By default those of the file, or 3 nodes from port 8081 for a new cluster. */
export interface Wanted {
  readonly nodes?: number;
  readonly port?: number;
}

const defaults = { nodes: 3, port: 8081 };

/**
 * The cluster of `dir`, or a new one.
 * @throws Error if the file is damaged or contradicts the command line
 */
export async function openCluster(dir: string, wanted: Wanted): Promise<ClusterFile> {
  const file = join(dir, "cluster.json");
  const found = read(file);
  if (found === undefined && isEmbedded(dir))
    throw new Error(`${dir} is the folder of an embedded node, which its program starts. Use another --data.`);
  if (found === undefined) return createCluster(dir, wanted);
  const nodes = found.members.length;
  const port = found.members[0]?.apiPort;
  const rest = "leave the flag out or use another --data";
  if ((wanted.nodes ?? nodes) !== nodes) throw new Error(`${file} is of ${nodes} nodes, not ${wanted.nodes}: ${rest}`);
  if ((wanted.port ?? port) !== port)
    throw new Error(`${file} has its API at port ${port}, not ${wanted.port}: ${rest}`);
  return found;
}

function read(file: string): ClusterFile | undefined {
  const text = readIfThere(file);
  if (text === undefined) return undefined;
  try {
    return parseClusterFile(text);
  } catch (error) {
    throw new Error(
      `${file} cannot be used. ${(error as Error).message} Correct or restore it, or use another --data.`,
    );
  }
}

/** @throws Error that names the place of the mistake, because people edit this file */
export function parseClusterFile(text: string): ClusterFile {
  const json = compactJson(Buffer.from(text), defaultLimits);
  const { clusterId, members, webhookSecret } = JSON.parse(Buffer.from(json).toString()) as Partial<ClusterFile>;
  if (typeof clusterId !== "string") throw new Error("clusterId must be a text.");
  if (typeof webhookSecret !== "string") throw new Error("webhookSecret must be a text.");
  if (!Array.isArray(members) || members.length === 0) throw new Error("members must be a list with a node.");
  for (const [i, member] of (members as Partial<ClusterMember>[]).entries()) {
    if (typeof member.id !== "string") throw new Error(`members[${i}].id must be a text.`);
    for (const port of ["apiPort", "peerPort"] as const)
      if (!Number.isInteger(member[port])) throw new Error(`members[${i}].${port} must be a number without quotes.`);
  }
  return { clusterId, members, webhookSecret };
}

/** Writes a new `cluster.json`, and replaces an existing one. */
export async function createCluster(dir: string, wanted: Wanted): Promise<ClusterFile> {
  const { nodes, port } = { ...defaults, ...wanted };
  const numbers = Array.from({ length: nodes }, (_, n) => n);
  const apiPorts = numbers.map((n) => port + n);
  const peerPorts = await freePorts(nodes, new Set(apiPorts));
  const cluster: ClusterFile = {
    clusterId: `local-${randomUUID()}`,
    members: numbers.map((n) => ({ id: `n${n + 1}`, apiPort: port + n, peerPort: peerPorts[n] ?? 0 })),
    webhookSecret: `whsec_${randomBytes(32).toString("base64")}`,
  };
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  write(dir, cluster);
  return cluster;
}

/** Adds a member on free ports. */
export async function addMember(dir: string, cluster: ClusterFile, id: string): Promise<ClusterMember> {
  const taken = new Set(cluster.members.flatMap(({ apiPort, peerPort }) => [apiPort, peerPort]));
  const [apiPort = 0, peerPort = 0] = await freePorts(2, taken);
  const member: ClusterMember = { id, apiPort, peerPort, joined: true };
  write(dir, { ...cluster, members: [...cluster.members, member] });
  return member;
}

export function dropMember(dir: string, cluster: ClusterFile, id: string): void {
  write(dir, { ...cluster, members: cluster.members.filter((member) => member.id !== id) });
}

function write(dir: string, cluster: ClusterFile): void {
  replaceFile(join(dir, "cluster.json"), `${JSON.stringify(cluster, null, 2)}\n`);
}
