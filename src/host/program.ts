/**
 * `slct host`: a host in a process of its own, which takes that load off the nodes. It logs to stderr as a node does.
 */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import type { Server as TlsServer } from "node:tls";
import { Router } from "express";
import { Registry } from "prom-client";
import { bearerOf } from "../../api/access/access.ts";
import { sessionRefusal } from "../../api/access/rights.ts";
import { unauthorized } from "../../api/problem.ts";
import { defaultLimits } from "../../api/rules.ts";
import { Sessions } from "../../api/sessions/sessions.ts";
import { urlHost } from "../../api/wire/addresses.ts";
import { createClient, isSlctError } from "../../sdk/client.ts";
import type { Values } from "../node/config/options.ts";
import { Credentials } from "../node/credentials.ts";
import { measureProcess } from "../node/process-metrics.ts";
import { openLog } from "../node/process.ts";
import { closeServer } from "../node/shutdown.ts";
import { idleSignals, onSignal } from "../node/signals.ts";
import { createHostServer } from "./server.ts";
import { HostThread } from "./thread.ts";

export interface HostConfig extends Pick<
  Values,
  "host" | "port" | "allowHost" | "hostSessions" | "hostMemory" | "bodyBytesMax" | "logFormat"
> {
  readonly endpoints: readonly string[];
  /** Files of the certificate and its key. Absent: plain HTTP. */
  readonly tls?: readonly [cert: string, key: string];
}

const stopping = { code: "no_leader", reason: "This host is about to stop. Open a session at another one." };

/** Resolves after SIGTERM or SIGINT, when all sessions have ended. */
export async function runHost(config: HostConfig): Promise<void> {
  const { endpoints, bodyBytesMax } = config;
  const signalled = new Promise<string>((resolve) => onSignal(resolve));
  for (const signal of idleSignals) process.on(signal, () => undefined);
  const id = `host-${randomBytes(4).toString("hex")}`;
  const logger = openLog("info", { hostId: id }, config.logFormat);
  const registry = new Registry();
  measureProcess(registry);
  const thread = new HostThread({
    id,
    logger,
    registry,
    limits: { sessionsMax: config.hostSessions, memoryBytes: config.hostMemory, bodyBytesMax },
    endpoints: () => Promise.resolve(endpoints),
  });
  const limits = { ...defaultLimits, bodyBytesMax };
  const sessions = new Sessions(thread, limits);
  const credentials = new Credentials(config, logger);
  const routes = Router().get("/metrics", async (_req, res) => {
    res.type(registry.contentType).send(await registry.metrics());
  });
  const { certificate } = credentials;
  const server = createHostServer({
    sessions,
    limits,
    logger,
    allowHosts: config.allowHost,
    certificate,
    routes,
    checkOpener: (req) => checkOpener(endpoints, req),
  });
  credentials.on("certificate", ({ cert, key }) => (server as unknown as TlsServer).setSecureContext({ cert, key }));
  const host = config.host.replace(/^\[(.*)\]$/, "$1");
  await once(server.listen(config.port, host), "listening");
  const api = `http${certificate ? "s" : ""}://${urlHost(host)}:${(server.address() as AddressInfo).port}`;
  logger.info({ event: "serving", api, endpoints, pid: process.pid }, "serving");

  logger.info({ event: "stopping", reason: await signalled }, "stopping");
  await Promise.all([sessions.stop(stopping).then(() => thread.stop(stopping)), closeServer(server)]);
  logger.info({ event: "stopped" }, "stopped");
}

/** If the cluster does not respond in this time, the session itself reports that. */
const responseMsMax = 2000;

/**
 * Refuses the session of a token that may read nothing, as a node does. All tokens share the sessions of a host, and one
 * without workflows would otherwise never meet a check of the cluster.
 *
 * @throws SlctError `forbidden`; HttpRefusal 401
 */
async function checkOpener(endpoints: readonly string[], req: IncomingMessage): Promise<void> {
  // Without a token, a client would take that of the environment.
  const client = createClient({ endpoints, token: bearerOf(req) ?? "" });
  const token = await client.getToken({ timeoutMs: responseMsMax }).catch((error: unknown) => {
    if (isSlctError(error, "unauthorized")) throw unauthorized(error.message);
  });
  if (token?.Read.length === 0) throw sessionRefusal(token.Name ?? "");
}
