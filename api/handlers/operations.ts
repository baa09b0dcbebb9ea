/**
 * Requests of operators, monitoring and load balancers.
 */
import { SlctError } from "../../protocol/errors.ts";
import { problemsOf, type HealthOut } from "../../protocol/health.ts";
import { json } from "../exchange.ts";
import type { Exchange, Reply } from "../exchange.ts";
import { openapi } from "../contract.ts";
import { clusterOut } from "../wire/responses.ts";

export async function getCluster({ api }: Exchange): Promise<Reply> {
  const { node } = api;
  const cluster = clusterOut(await node.cluster());
  return json(200, { ...cluster, ...(node.holds.length > 0 && { Holds: node.holds }) }, node.appliedIndex);
}

/** Every token may learn that the cluster is unwell, because its runs depend on that. */
export async function getClusterHealth({ api, caller }: Exchange): Promise<Reply> {
  const node = api.unguardedNode ?? api.node;
  const Problems = problemsOf(clusterOut(await node.cluster()), { isBrief: caller?.rights.admin === false });
  return json(200, { Problems } satisfies HealthOut, node.appliedIndex);
}

/**
 * Says that this process is alive. Clients of the SDK read the node's readiness here, because callers that keep asking
 * `/readyz` count as balancers (api/http/drain.ts).
 */
export function getHealth({ api }: Exchange): Reply {
  const { node, drain, load } = api;
  const leader = node.leads() && { "Slct-Leader": drain.begun || load.isBusy() ? "busy" : "free" };
  return json(200, { Alive: true }, node.appliedIndex, { "Slct-Ready": String(node.ready()), ...leader });
}

/** Succeeds if the node knows a leader and is caught up. */
export function getReady({ api }: Exchange): Reply {
  if (api.drain.begun) throw new SlctError("no_leader", "This node is about to stop.");
  if (!api.node.ready()) throw new SlctError("no_leader", "This node knows no leader or is not caught up.");
  api.drain.onReady();
  return json(200, { Ready: true }, api.node.appliedIndex);
}

export async function getMetrics({ api }: Exchange): Promise<Reply> {
  return {
    status: 200,
    body: await api.node.metrics(),
    type: "text/plain; version=0.0.4; charset=utf-8",
    headers: { "Slct-Index": String(api.node.appliedIndex) },
  };
}

const openapiText = Buffer.from(JSON.stringify(openapi));

export function getOpenapi({ api }: Exchange): Reply {
  return { status: 200, body: openapiText, headers: { "Slct-Index": String(api.node.appliedIndex) } };
}
