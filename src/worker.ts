/**
 * Composition root of an API worker: reads the configuration, connects to the node, and serves the API. The node starts it
 * with the node's own flags and variables (api/workers/pool.ts). The worker ends when this connection closes.
 *
 * Exit codes: 0 after the connection has closed, 70 after an unexpected error.
 */
import cluster from "node:cluster";
import { once } from "node:events";
import { Socket, type AddressInfo } from "node:net";
import { Registry } from "prom-client";
import { Drain } from "../api/drain.js";
import { defaultHttpOptions } from "../api/http.js";
import { createCallbackCheck } from "../cluster/callbacks/guard.js";
import type { NodeCalls, WorkerCalls } from "../api/workers/calls.js";
import { RpcConnection } from "../api/workers/rpc.js";
import { rpcFd } from "../api/workers/pool.js";
import { RemoteNode } from "../api/workers/remote-node.js";
import { createApi } from "./create-api.js";
import { parseConfig } from "./config.js";
import { closeInherited, openLog, stopOn } from "./process.js";
import { Credentials } from "./credentials.js";
import { closeServer } from "./shutdown.js";

const { node, api, logLevel, logFormat } = parseConfig({ argv: process.argv.slice(2), env: process.env });
closeInherited(node.dataDir, rpcFd);
const logger = openLog(logLevel, { nodeId: node.id, worker: cluster.worker?.id }, logFormat);
stopOn(logger, "the worker stops");
// A terminal or supervisor may signal all processes. The worker ignores that, because the node tells it when to stop.
for (const signal of ["SIGTERM", "SIGINT", "SIGHUP", "SIGUSR2"]) process.on(signal, () => undefined);

const registry = new Registry();
const { connectionsMax, spareConnectionsMax } = defaultHttpOptions;
const rpc = new RpcConnection<NodeCalls, WorkerCalls>(new Socket({ fd: rpcFd }), {
  backpressure: false,
  onClose: () => process.exit(0),
  handlers: {
    listen: async (_, port) => {
      server.listen(port, api.host);
      await once(server, "listening");
      return (server.address() as AddressInfo).port;
    },
    metrics: () => registry.getMetricsAsJSON(),
    beginDrain: () => Promise.resolve(drain.begin()),
    drain: () => closeServer(server),
  },
});
const drain = new Drain();
const server = createApi(new RemoteNode(node.id, rpc), api, new Credentials(api, logger), {
  drain,
  limits: api.limits,
  checkCallback: createCallbackCheck(node.callback.allow),
  logger,
  registry,
  http: { connectionsMax: share(connectionsMax), spareConnectionsMax: share(spareConnectionsMax) },
});

/** The part of a limit of the node that each worker gets. */
function share(max: number): number {
  return Math.ceil(max / api.workers);
}
