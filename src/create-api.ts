/**
 * The server of the API as it is configured. Its certificate can change while it runs.
 */
import type { Server } from "node:http";
import type { Server as TlsServer } from "node:tls";
import { fileURLToPath } from "node:url";
import type { Node } from "../cluster/node.js";
import { createServer, type ApiOptions } from "../api/server.js";
import type { ApiConfig } from "./config.js";
import type { Credentials } from "./credentials.js";

const consoleDir = fileURLToPath(new URL("../console", import.meta.url));

export function createApi(
  node: Node,
  { allowHosts }: ApiConfig,
  credentials: Credentials,
  options: ApiOptions,
): Server {
  const { tokens, certificate } = credentials;
  const server = createServer(node, {
    ...options,
    tokens,
    allowHosts,
    consoleDir,
    ...(certificate && { certificate }),
  });
  credentials.on("certificate", ({ cert, key }) => (server as unknown as TlsServer).setSecureContext({ cert, key }));
  return server;
}
