/**
 * The HTTP server of a node: finds the handler of a request, and turns errors into responses. Start reading here.
 *
 * Timeouts and refusals before a request has a handler: http/http-server.ts.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import express from "express";
import type { NextFunction, Request, Response } from "express";
import type { Logger } from "pino";
import type { Registry } from "prom-client";
import type { Node, ValueStore } from "../cluster/node.js";
import { SlctError } from "../protocol/errors.js";
import { Access, type Right } from "./access/access.js";
import { TokenList } from "./access/token-list.js";
import { backupIdleMsDefault } from "./handlers/backup.js";
import { errorPage, errorPageRoute, errorPageType } from "./error-page.js";
import { consoleFiles } from "./handlers/console.js";
import { Drain } from "./http/drain.js";
import { apiFor, sendReply, warnIgnored, withBuffer } from "./exchange.js";
import type { Api, Handler, Reply } from "./exchange.js";
import { defaultHttpOptions, hardenedServer, sendError } from "./http/http-server.js";
import { Load } from "./http/load.js";
import type { Certificate, HttpOptions } from "./http/http-server.js";
import { audit, report } from "./log.js";
import { defaultMemoryLimits, Memory, type MemoryLimits } from "./memory/memory.js";
import { createApiMetrics } from "./metrics.js";
import { PageGuard } from "./access/page-guard.js";
import { HttpRefusal } from "./problem.js";
import { parseQuery } from "./wire/query.js";
import { routes, whenUpgraded } from "./routes.js";
import { queryNamesOf } from "./routes/route.js";
import type { ApiLimits } from "./rules.js";
import { Relay } from "./sessions/relay.js";
import type { Sessions } from "./sessions/sessions.js";
import { defaultTransferLimits, Transfers, type TransferLimits } from "./http/transfers.js";
import { Upgraded, type UpgradeOptions } from "./http/upgraded.js";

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
  /** Tells clients that the server will stop. */
  readonly drain?: Drain;
  /** The sessions of workers in other languages. Default: this node runs no host. */
  readonly sessions?: Sessions | undefined;
  /** The URL of a member, for requests to its sessions. Default: none is passed on. */
  readonly memberUrl?: (id: string) => string | undefined;
  /** Default: there is no store for large values. */
  readonly values?: ValueStore | undefined;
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
    rules,
    pages,
    access,
    metrics,
    drain,
    memory,
    logger,
    heartbeatMs,
    backupIdleMs,
    load: new Load(),
    clusterId: options.clusterId,
    sessions: options.sessions,
    audits: options.audits,
    values: options.values,
    transfers: new Transfers({ ...defaultTransferLimits, ...options.transfers }, { logger, metrics }),
    relay: new Relay({ self: node.id, memberUrl: options.memberUrl ?? (() => undefined), limits, logger }),
  };
  const app = express();
  app.disable("x-powered-by");
  app.disable("etag");
  app.enable("case sensitive routing");
  app.enable("strict routing");
  for (const path of new Set(routes.map((route) => route.path))) {
    const here = routes.filter((route) => route.path === path);
    const services = new Map<string, ServedRoute>();
    for (const route of here) {
      const { method, right, handler, unsafeGet: changes = false } = route;
      const service = { api, route: path, right, changes, handler, parameters: queryNamesOf(route) };
      services.set(method, service);
      // HEAD is a GET without a body in its response.
      if (method === "GET" && !changes) services.set("HEAD", service);
    }
    const left = new Set<string>(here.flatMap((route) => route.leftToNextRoute ?? []));
    const other = { ...openTo(api), route: path, handler: notAllowed([...services.keys()]) };
    app.route(path).all((req, res, next) => {
      if (left.has(req.method)) next();
      else void serve(services.get(req.method) ?? other, req, res);
    });
  }
  if (consoleDir !== undefined) {
    const files = { ...openTo(api), route: "/console", handler: consoleFiles(consoleDir, tokens) };
    app.get(["/console", "/console/{:file}"], (req, res) => void serve(files, req, res));
  }
  app.get(errorPageRoute, (req, res) => void serve(errorPages(api), req, res));
  const unknown = { ...openTo(api), route: "unknown" };
  app.use((req: Request, res: Response) => {
    void serve({ ...unknown, handler: () => Promise.reject(noRoute(req)) }, req, res);
  });
  // Express recognises an error handler by its four parameters. The only error it can have is a path that it cannot
  // decode.
  app.use((error: unknown, req: Request, res: Response, next: NextFunction) => {
    if (res.headersSent) return next(error);
    const badPath = new SlctError("bad_id", "The path is not valid percent-encoded UTF-8.");
    void serve({ ...unknown, handler: () => Promise.reject(badPath) }, req, res);
  });
  const { http, certificate } = options;
  const upgrade = (req: IncomingMessage, given: UpgradeOptions) => new Upgraded(api, whenUpgraded, req, given);
  return hardenedServer(app, { ...defaultHttpOptions, ...http, limits, certificate, node, upgrade });
}

interface ServedRoute {
  readonly api: Api;
  readonly route: string;
  readonly right: Right;
  readonly handler: Handler;
  /** Names that its query may have. */
  readonly parameters: ReadonlySet<string>;
  /** The route changes something even in a GET. */
  readonly changes: boolean;
}

/** What a route needs that checks no token, such as one that only refuses. */
function openTo(api: Api): Omit<ServedRoute, "route" | "handler"> {
  return { api, right: "open", changes: false, parameters: new Set() };
}

function errorPages(api: Api): ServedRoute {
  const handler: Handler = ({ params }) => ({
    status: 200,
    body: errorPage(params["code"] ?? ""),
    type: errorPageType,
  });
  return { ...openTo(api), route: errorPageRoute, handler };
}

/** Responds to one request and counts it. An error becomes the response, so the promise never rejects. */
async function serve(service: ServedRoute, req: Request, res: Response): Promise<void> {
  const { api, route, right, changes, handler, parameters } = service;
  const startedMs = performance.now();
  let code = "ok";
  try {
    const stranger = api.pages.check(req, changes);
    const isChange = changes || !readers.has(req.method);
    const caller = api.access.callerOf(req, right, isChange);
    // The page of another site has no token, and learns nothing from a probe.
    if (stranger !== undefined && caller === undefined && !probes.has(route)) await api.pages.checkName(stranger);
    const { query, ignored } = parseQuery(req.url, parameters);
    warnIgnored(res, ignored);
    const params = req.params as Readonly<Record<string, string>>;
    const exchange = { api: apiFor(api, caller), caller, req, res, params, query };
    let reply;
    try {
      reply = await handler(exchange);
    } finally {
      if (api.drain.begun) res.shouldKeepAlive = false;
    }
    if (reply && isChange) audit(exchange, reply);
    if (reply) send(api, res, withBuffer(reply), isChange);
  } catch (error) {
    code = report(api, error, { route, method: req.method });
    respondWithError(api, error, req, res);
  }
  const method = knownMethods.has(req.method) ? req.method : "other";
  api.metrics.observe({ route, method, code }, (performance.now() - startedMs) / 1000);
}

/** @throws SlctError `overloaded`, unless the request may have changed something */
function send({ memory, node }: Api, res: ServerResponse, reply: Reply, isChange: boolean): void {
  if (!isChange) memory.unsent.check(reply.body);
  if (typeof reply.body !== "string") memory.unsent.add(res, reply.body, "finish");
  sendReply(res, reply, node);
}

const probes: ReadonlySet<string> = new Set(["/healthz", "/readyz"]);

const readers: ReadonlySet<string> = new Set(["GET", "HEAD"]);

const knownMethods: ReadonlySet<string> = new Set(["GET", "PUT", "POST", "PATCH", "DELETE", "HEAD", "OPTIONS"]);

function respondWithError(api: Api, error: unknown, req: IncomingMessage, res: ServerResponse): void {
  // Part of the response may be sent already. Then only a broken connection can report the error.
  if (res.headersSent) return void res.destroy();
  sendError({ req, res, error, node: api.node });
}

function notAllowed(methods: readonly string[]): Handler {
  const Allow = [...knownMethods].filter((method) => methods.includes(method)).join(", ");
  return ({ req }) =>
    Promise.reject(
      new HttpRefusal(405, "bad_request", `${req.method ?? ""} is not possible here, only ${Allow}.`, { Allow }),
    );
}

function noRoute(req: IncomingMessage): SlctError {
  const path = req.url?.split("?", 1)[0] ?? "";
  if (emptyName.test(path)) return new SlctError("bad_id", `The path ${path} has an empty name.`);
  const [, kind, name = ""] = namedPath.exec(path) ?? [];
  const [end = ""] = (kind === "run" && runEnd.exec(name)) || [];
  const encoded = name.slice(0, name.length - end.length).replaceAll("/", "%2F") + end;
  const isEncoded = kind === undefined || (kind === "run" && /%2F/i.test(name));
  const hint = isEncoded ? "" : ` A / in a name is %2F: /${kind}/${encoded}`;
  return new SlctError("not_found", `There is no route ${path}.${hint}`);
}

/** Matches a path with more parts than any route has, which usually means that a slash in a name was not encoded. */
const namedPath = /^\/(state|channel|run)\/(.+\/.+)$/;
const runEnd = /\/(timeline|tell|cancel|terminate|retry|fork|fork\/preview|stream\/[^/]+)$/;
const emptyName = /^\/(state|channel|run)\/(\/|$)/;
