/**
 * Serves the API of a node as it is configured, with its host for sessions. Its certificate can change while it runs.
 */
import { once } from "node:events";
import type { Server } from "node:http";
import { findPackageJSON } from "node:module";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Server as TlsServer } from "node:tls";
import { Drain } from "../../api/http/drain.ts";
import { createServer, type ApiOptions } from "../../api/server.ts";
import { Sessions } from "../../api/sessions/sessions.ts";
import type { Node } from "../../cluster/node.ts";
import { listeningHost } from "../../cluster/peers/dialer.ts";
import { Acceptors } from "./acceptors.ts";
import type { ApiConfig } from "./config/config.ts";
import type { Credentials } from "./credentials.ts";
import { Loopback } from "../host/loopback.ts";
import { HostThread } from "../host/thread.ts";
import { closeServer, type Listener } from "./shutdown.ts";

const consoleDir = join(findPackageJSON(import.meta.url) ?? "", "../dist/console");
const stopping = { code: "no_leader", reason: "This node is about to stop. Open a session at another node." };

export async function serveApi(
  node: Node,
  { host, port, allowHosts, hostSessions, hostMemory }: ApiConfig,
  credentials: Credentials,
  options: ApiOptions,
): Promise<Listener & { readonly port: number }> {
  const { tokens, certificate } = credentials;
  const drain = new Drain();
  const { limits, logger, registry } = options;
  const loopback = new Loopback();
  const thread = new HostThread({
    id: node.id,
    logger,
    registry,
    limits: { sessionsMax: hostSessions, memoryBytes: hostMemory, bodyBytesMax: limits.bodyBytesMax },
    endpoints: async () => [await loopback.urlOf(server)],
  });
  const sessions = hostSessions > 0 ? new Sessions(thread, limits) : undefined;
  const server: Server = createServer(node, {
    ...options,
    drain,
    sessions,
    tokens,
    allowHosts,
    consoleDir,
    ...(certificate && { certificate }),
  });
  credentials.on("certificate", ({ cert, key }) => (server as unknown as TlsServer).setSecureContext({ cert, key }));
  const acceptors = new Acceptors(server, (err) =>
    logger.warn({ event: "acceptors", err }, "new connections may wait for long while this node is busy"),
  );
  server.listen(port, listeningHost(host));
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    beginDrain: () => {
      void sessions?.stop(stopping);
      return drain.begin();
    },
    close: async () => {
      // Only SIGTERM has begun the drain by now.
      drain.begin();
      await Promise.all([closeHost(), closeServer(server, acceptors)]);
    },
  };

  async function closeHost(): Promise<void> {
    await sessions?.stop(stopping);
    await thread.stop(stopping);
    loopback.close();
  }
}
