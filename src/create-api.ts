/**
 * The server of the API as it is configured. Its certificate can change while it runs.
 */
import type { Server } from "node:http";
import { createSecureContext, type Server as TlsServer } from "node:tls";
import { fileURLToPath } from "node:url";
import type { Node } from "../cluster/node.js";
import type { Certificate } from "../api/http.js";
import { createServer, type ApiOptions } from "../api/server.js";
import type { ApiConfig } from "./config.js";
import { followFiles } from "./follow-files.js";

const consoleDir = fileURLToPath(new URL("../console", import.meta.url));

/** @throws StartError if the certificate cannot be read or does not fit its key */
export function createApi(node: Node, { allowHosts, tls }: ApiConfig, options: ApiOptions): Server {
  if (tls === undefined) return createServer(node, { ...options, allowHosts, consoleDir });
  let certificate: Certificate | undefined;
  let renew = (next: Certificate): void => void (certificate = next);
  const use = (cert = "", key = "") => {
    createSecureContext({ cert, key });
    renew({ cert, key });
  };
  followFiles("tls-cert", tls, use, options.logger);
  const server = createServer(node, { ...options, allowHosts, consoleDir, certificate });
  renew = (next) => (server as unknown as TlsServer).setSecureContext(next);
  return server;
}
