/**
 * Serves the API of a node as it is configured. Its certificate can change while it runs.
 */
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import type { Server as TlsServer } from "node:tls";
import { fileURLToPath } from "node:url";
import { Drain } from "../api/drain.js";
import { createServer, type ApiOptions } from "../api/server.js";
import type { Node } from "../cluster/node.js";
import { Acceptors } from "./acceptors.js";
import type { ApiConfig } from "./config.js";
import type { Credentials } from "./credentials.js";
import { closeServer, type Listener } from "./shutdown.js";

const consoleDir = fileURLToPath(new URL("../console", import.meta.url));

export async function serveApi(
  node: Node,
  { host, port, allowHosts }: ApiConfig,
  credentials: Credentials,
  options: ApiOptions,
): Promise<Listener & { readonly port: number }> {
  const { tokens, certificate } = credentials;
  const drain = new Drain();
  const server = createServer(node, {
    ...options,
    drain,
    tokens,
    allowHosts,
    consoleDir,
    ...(certificate && { certificate }),
  });
  credentials.on("certificate", ({ cert, key }) => (server as unknown as TlsServer).setSecureContext({ cert, key }));
  const acceptors = new Acceptors(server, (err) =>
    options.logger.warn({ event: "acceptors", err }, "new connections may wait for long while this node is busy"),
  );
  server.listen(port, host);
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    beginDrain: () => drain.begin(),
    close: () => closeServer(server, acceptors),
  };
}
