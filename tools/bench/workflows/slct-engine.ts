/** slct as a workflow engine: a client in this process and a worker in another, for a cluster that already runs. */
import { createClient, type Client } from "slct/client";
import type { DefinitionRef } from "../../../sdk/values/reference.ts";
import { sum } from "../load/statistics.ts";
import { metric } from "../load/usage.ts";
import type { SlctCluster } from "../slct.ts";
import {
  atOnce,
  chain,
  courier,
  fanOut,
  inTurn,
  order,
  paged,
  parcel,
  poll,
  queued,
  signalled,
} from "./definitions.ts";
import type { Engine, Programs } from "./engine.ts";
import { startPythonWorker } from "./python-worker.ts";
import { startWorker } from "./worker-process.ts";

export interface SlctEngine extends Engine {
  readonly client: Client;
}

/** @param python the interpreter of a Python worker. Default: the worker is in TypeScript */
export async function openSlct(cluster: SlctCluster, python?: string): Promise<SlctEngine> {
  const program = new URL("slct-worker.ts", import.meta.url);
  const { workerPid, failed, stop } = python
    ? startPythonWorker(python, cluster.apis)
    : await startWorker(program, cluster.apis, { execArgv: cluster.profileFlags("worker") });
  const client = createClient({ endpoints: cluster.apis });
  return {
    client,
    nodePids: cluster.pids,
    workerPid,
    failed,
    stop,
    counters: async () => countersOf(await cluster.metricTexts()),
    ...programsOf(client),
  };
}

export function programsOf(client: Client): Programs {
  const run =
    <I>(workflow: DefinitionRef<I, unknown>) =>
    (id: string, input: I) =>
      client.start(workflow, input, { id }).then((started) => started.result());
  return {
    chain: run(chain),
    fanOut: run(fanOut),
    inTurn: run(inTurn),
    atOnce: run(atOnce),
    paged: run(paged),
    order: run(order),
    poll: run(poll),
    dispatch: { parcel: run(parcel), courier: run(courier) },
    queue: {
      add: (id, seed) => client.start(queued, seed, { id }),
      result: (id) => client.run(`queued/${id}`).result(),
    },
    signalled: async (id, { seed, signal }) => {
      const run = await client.start(signalled, seed, { id });
      await client.run(run.id).tell("signal", signal);
      return await run.result();
    },
  };
}

/** HTTP requests to all nodes; log entries and synced writes of one node. */
function countersOf(texts: readonly string[]): Record<string, number> {
  const mean = (name: string) => sum(texts.map((text) => metric(text, name))) / texts.length;
  return {
    requests: sum(texts.map(requestsIn)),
    entries: mean("slct_entries_applied_total"),
    syncs: mean("slct_log_sync_seconds_count"),
  };
}

/** The HTTP requests that a node has served, by the text of its metrics. Those for the metrics do not count. */
export function requestsIn(text: string): number {
  const routes = text.matchAll(/^slct_http_request_seconds_count\{(?!.*"\/metrics").* (\d+)$/gm);
  return sum([...routes].map(([, count]) => Number(count)));
}
