/**
 * Changes of the members, as an operator makes them. Requests bypass the proxies, and are repeated until they succeed.
 */
import { performance } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import { apiOf } from "../../src/cli/local/node-process.ts";
import { loopback } from "../../src/node/free-ports.ts";
import type { ChaosCluster } from "./cluster.ts";

const stepMs = 100;
const requestMs = 15_000;
/** Time limit for one change, while other faults happen. */
const changeMsMax = 240_000;
const transferMsMax = 20_000;

/** A node that was added. `outcome` is in words for the report. */
export interface Added {
  readonly id: string;
  readonly outcome: "votes" | "was taken out again";
}

/** Adds a node and waits until it votes, or until another change removes it. */
export async function addNode(cluster: ChaosCluster): Promise<Added> {
  const member = await cluster.addJoining();
  const { id, host = loopback, peerPort } = member;
  const isGone = () => !cluster.ids.includes(id);
  cluster.launch(id);
  const body = { ID: id, Peer: `${host}:${peerPort}`, API: apiOf(member) };
  await repeated(`${id} to be let in`, async () => isGone() || ask(cluster, "POST", "/cluster/members", body));
  // Another fault may end the node.
  await repeated(`${id} to vote`, async () => {
    cluster.launch(id);
    return isGone() || (await cluster.status(id))?.Voter === true;
  });
  if (!isGone()) return { id, outcome: "votes" };
  // The request that adds it may have taken effect after its removal.
  await removeMember(cluster, id);
  return { id, outcome: "was taken out again" };
}

/** Removes the node from the cluster and stops it. */
export async function removeNode(cluster: ChaosCluster, id: string): Promise<void> {
  await removeMember(cluster, id);
  await cluster.retire(id);
}

async function removeMember(cluster: ChaosCluster, id: string): Promise<void> {
  const path = `/cluster/members/${id}`;
  await repeated(`DELETE ${path}`, () => ask(cluster, "DELETE", path));
}

/** @returns whether `to` became leader within 20 seconds: it may be down, or behind */
export async function handOver(cluster: ChaosCluster, to: string): Promise<boolean> {
  const endMs = performance.now() + transferMsMax;
  while (performance.now() < endMs) {
    for (const api of cluster.directApis()) {
      const status = await request(`${api}/cluster/transfer`, "POST", { To: to });
      if (status === 200) return true;
    }
    await pause(stepMs);
  }
  return false;
}

/** Asks one node after the other. A change that is already made succeeds again. @returns whether one confirmed it */
async function ask(cluster: ChaosCluster, method: string, path: string, body?: object): Promise<boolean> {
  for (const api of cluster.directApis()) {
    const status = await request(`${api}${path}`, method, body);
    if (status !== undefined && (status < 300 || (method === "DELETE" && status === 404))) return true;
  }
  return false;
}

/** @throws Error when it is not done in four minutes */
async function repeated(what: string, attempt: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + changeMsMax;
  while (!(await attempt())) {
    if (performance.now() > endMs) throw new Error(`${what}: not done in ${changeMsMax / 1000} s`);
    await pause(stepMs);
  }
}

/** The status; undefined when there was no response. */
async function request(url: string, method: string, body?: object): Promise<number | undefined> {
  try {
    const init = { method, signal: AbortSignal.timeout(requestMs) };
    const json = { body: JSON.stringify(body), headers: { "content-type": "application/json" } };
    const response = await fetch(url, body === undefined ? init : { ...init, ...json });
    await response.arrayBuffer();
    return response.status;
  } catch {
    return undefined;
  }
}
