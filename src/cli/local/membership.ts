/**
 * Adds a node to a running local cluster, or removes one, both in `cluster.json` and in the cluster itself.
 */
import { addMember, dropMember, type ClusterFile, type ClusterMember } from "./cluster-file.ts";
import { poll, tokenHeader } from "./cluster-status.ts";
import { loopback } from "../../node/free-ports.ts";
import { apiOf } from "./node-process.ts";

const requestMs = 15_000;
const withinMs = 30_000;

/** Adds the member to `cluster.json`, so that its node can be started. The cluster itself does not know it yet. */
export async function prepareMember(dir: string, cluster: ClusterFile, id: string): Promise<ClusterMember> {
  const found = cluster.members.find((one) => one.id === id);
  if (found !== undefined && found.joined === undefined)
    throw new Error(`node ${id} is one of those the cluster began with`);
  return found ?? addMember(dir, cluster, id);
}

/** Adds the node to the cluster. @throws Error when no node accepts it */
export async function addToCluster(cluster: ClusterFile, member: ClusterMember): Promise<void> {
  const body = { ID: member.id, Peer: `${member.host ?? loopback}:${member.peerPort}`, API: apiOf(member) };
  await ask(others(cluster, member.id), "POST", "/cluster/members", body);
}

/**
 * Removes the node permanently, from the cluster and then from `cluster.json`.
 * @throws Error when the cluster refuses it
 */
export async function removeFromCluster(dir: string, cluster: ClusterFile, id: string): Promise<void> {
  await ask(others(cluster, id), "DELETE", `/cluster/members/${id}`);
  dropMember(dir, cluster, id);
}

function others(cluster: ClusterFile, id: string): string[] {
  return cluster.members.filter((one) => one.id !== id).map(apiOf);
}

/** Sends the request to one node after the other until it succeeds or is refused. These requests are idempotent. */
async function ask(apis: readonly string[], method: string, path: string, body?: object): Promise<void> {
  let last = "no node responds";
  const done = await poll(async () => {
    for (const api of apis) {
      const response = await request(`${api}${path}`, method, body);
      if (response === undefined) continue;
      if (response.status < 300 || (method === "DELETE" && response.status === 404)) return true;
      last = response.text;
      if (response.status < 500) throw new Error(`${method} ${path}: ${response.status} ${last}`);
    }
    return undefined;
  }, withinMs);
  if (done === undefined) throw new Error(`${method} ${path}: ${last}`);
}

async function request(
  url: string,
  method: string,
  body: object | undefined,
): Promise<{ status: number; text: string } | undefined> {
  try {
    const response = await fetch(url, {
      method,
      signal: AbortSignal.timeout(requestMs),
      headers: { ...tokenHeader(), ...(body && { "content-type": "application/json" }) },
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: response.status, text: await response.text() };
  } catch {
    // The node is down. The caller tries the next one.
    return undefined;
  }
}
