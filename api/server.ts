/**
 * The HTTP server of a node: puts its parts together. serve.ts responds to each request.
 *
 * Timeouts and refusals before a request has a handler: http/http-server.ts.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Logger } from "pino";
import type { Registry } from "prom-client";
import type { Node, ValueStore } from "../cluster/node.ts";
import { Access } from "./access/access.ts";
import { PageGuard } from "./access/page-guard.ts";
import { TokenList } from "./access/token-list.ts";
import type { Api } from "./exchange.ts";
import { backupIdleMsDefault } from "./handlers/backup.ts";
import { consoleFiles } from "./handlers/console.ts";
import { Drain } from "./http/drain.ts";
import { HttpOutlet } from "./http/http-outlet.ts";
import { defaultHttpOptions, hardenedServer, type Certificate, type HttpOptions } from "./http/http-server.ts";
import { Isolation } from "./http/isolation.ts";
import { Load } from "./http/load.ts";
import { defaultTransferLimits, Transfers, type TransferLimits } from "./http/transfers.ts";
import { Upgraded, type UpgradeOptions } from "./http/upgraded.ts";
import { defaultMemoryLimits, Memory, type MemoryLimits } from "./memory/memory.ts";
import { createApiMetrics } from "./metrics.ts";
import { routeFinder } from "./router.ts";
import type { ApiLimits } from "./rules.ts";
import { admitUpgrade, serve } from "./serve.ts";
import { Relay } from "./sessions/relay.ts";
import type { Sessions } from "./sessions/sessions.ts";

export interface ApiOptions {
  readonly clusterId?: string | undefined;
  readonly limits: ApiLimits;
  readonly logger: Logger;
  readonly registry: Registry;
  /** @throws SlctError `callback_blocked` */
  readonly checkCallback: (uri: string) => void;
  /** Names under which browsers reach the API, besides those of the members. */
  readonly allowHosts?: readonly string[];
  /** Default: everybody may do everything. */
  readonly tokens?: TokenList;
  /** Whether each change with a token gets a log line. Default: true. */
  readonly audits?: boolean | undefined;
  /** Default: plain HTTP. */
  readonly certificate?: Certificate | undefined;
  /** The built files of the web console. Default: there is none. */
  readonly consoleDir?: string;
  readonly http?: Partial<HttpOptions>;
  readonly memory?: Partial<MemoryLimits>;
  /** A silent event stream sends a comment this often. Default 15 s. */
  readonly heartbeatMs?: number;
  /** A backup ends when its client has read nothing for this long. Default 60 s. */
  readonly backupIdleMs?: number;
  /** A node that is not ready for this long sends its clients away. Default 3 s. */
  readonly unreadyMsMax?: number;
  /** Tells clients that the server will stop. */
  readonly drain?: Drain;
  /** The sessions of workers in other languages. Default: this node runs no host. */
  readonly sessions?: Sessions | undefined;
  /** The URL of a member, for requests to its sessions. Default: none is passed on. */
  readonly memberUrl?: (id: string) => string | undefined;
  /** Default: there is no store for large values. */
  readonly values?: ValueStore | undefined;
  /** Default: the routes of the settings respond with 404. */
  readonly settings?: Api["settings"];
  readonly transfers?: Partial<TransferLimits>;
}

/** Creates the server, which does not listen yet. */
export function createServer(node: Node, options: ApiOptions): Server {
  const { limits, logger, registry, checkCallback } = options;
  const { heartbeatMs = 15_000, backupIdleMs = backupIdleMsDefault, drain = new Drain() } = options;
  const pages = new PageGuard(options.allowHosts ?? [], node);
  const metrics = createApiMetrics(registry);
  const rules = { limits, checkCallback };
  const { tokens = new TokenList(), consoleDir } = options;
  const access = new Access(node, tokens);
  const memory = new Memory({ ...defaultMemoryLimits(), ...options.memory });
  const api: Api = {
    node,
    findRoute: routeFinder(consoleDir === undefined ? undefined : consoleFiles(consoleDir, tokens)),
    rules,
    pages,
    access,
    metrics,
    drain,
    isolation: new Isolation(node, options.unreadyMsMax),
    memory,
    logger,
    heartbeatMs,
    backupIdleMs,
    load: new Load(),
    clusterId: options.clusterId,
    sessions: options.sessions,
    audits: options.audits,
    values: options.values,
    settings: options.settings,
    transfers: new Transfers({ ...defaultTransferLimits, ...options.transfers }, { logger, metrics }),
    relay: new Relay({ self: node.id, memberUrl: options.memberUrl ?? (() => undefined), limits, logger }),
  };
  const onRequest = (req: IncomingMessage, res: ServerResponse) => void serve(api, req, new HttpOutlet(api, res));
  const upgrade = async (req: IncomingMessage, given: UpgradeOptions) => {
    await admitUpgrade(api, req);
    return new Upgraded(api, req, { ...given, serve: (asked, outlet) => serve(api, asked, outlet) });
  };
  const { http, certificate } = options;
  const server = hardenedServer(onRequest, { ...defaultHttpOptions, ...http, limits, certificate, node, upgrade });
  api.isolation.guard(server);
  return server;
}
