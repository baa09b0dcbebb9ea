/**
 * Reads the status of running nodes over HTTP, for scripts that wait for a condition.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { ClusterOut, NodeOut } from "../../../protocol/http/responses.ts";

const requestMs = 2000;
const stepMs = 50;

/** Whether the node is ready. This asks `/healthz`, because a node takes each caller of `/readyz` for a balancer. */
export async function isReady(api: string): Promise<boolean> {
  const health = await get(`${api}/healthz`);
  return health?.status === 200 && health.ready === "true";
}

/** All members, as the node at `api` reports them; undefined if it does not respond. */
export async function readCluster(api: string): Promise<readonly NodeOut[] | undefined> {
  const response = await get(`${api}/cluster`);
  if (response?.status !== 200) return undefined;
  return (JSON.parse(response.body) as ClusterOut).Nodes;
}

export async function leaderAt(api: string): Promise<string | undefined> {
  const nodes = await readCluster(api);
  return nodes?.find(({ Role }) => Role === "leader")?.ID;
}

/**
 * Calls `ask` every 50 ms until it returns a value.
 * @returns undefined if there is no value within `withinMs`
 */
export async function poll<T>(ask: () => Promise<T | undefined>, withinMs: number): Promise<T | undefined> {
  const end = performance.now() + withinMs;
  for (;;) {
    const response = await ask();
    if (response !== undefined || performance.now() > end) return response;
    await pause(stepMs);
  }
}

/** A cluster with tokens asks for one that may see and change its members. */
export function tokenHeader(): Record<string, string> {
  const { SLCT_TOKEN: token } = process.env;
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

async function get(url: string): Promise<{ status: number; ready: string | null; body: string } | undefined> {
  try {
    const response = await fetch(url, { headers: tokenHeader(), signal: AbortSignal.timeout(requestMs) });
    return { status: response.status, ready: response.headers.get("slct-ready"), body: await response.text() };
  } catch {
    // The node is down. The caller tries again.
    return undefined;
  }
}
