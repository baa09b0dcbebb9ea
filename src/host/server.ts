/**
 * The HTTP server of a host outside of a node: the two routes of sessions, `/healthz` and the pages of errors.
 *
 * It checks no tokens. The host sends the token of each worker to the cluster, which does.
 */
import type { IncomingMessage, Server } from "node:http";
import express, { type NextFunction, type Request, type Response, type Router } from "express";
import type { Logger } from "pino";
import { errorPage, errorPageRoute, errorPageType } from "../../api/error-page.ts";
import { linesType, unbufferedHeaders } from "../../api/http/event-stream.ts";
import { defaultHttpOptions, hardenedServer, sendError, type Certificate } from "../../api/http/http-server.ts";
import { report } from "../../api/log.ts";
import { PageGuard } from "../../api/access/page-guard.ts";
import type { ApiLimits } from "../../api/rules.ts";
import type { Sessions } from "../../api/sessions/sessions.ts";
import { SlctError } from "../../protocol/errors.ts";

export interface HostServerOptions {
  /** Over a `HostThread`, or over `directHost` for a host in this thread. */
  readonly sessions: Sessions;
  readonly limits: ApiLimits;
  readonly logger: Logger;
  /** Names under which the server is reached, besides addresses and `localhost`. */
  readonly allowHosts?: readonly string[];
  /** Default: plain HTTP. */
  readonly certificate?: Certificate | undefined;
  /** Throws if this request may not open a session. */
  readonly checkOpener?: (req: IncomingMessage) => Promise<void>;
  /** Gets all other requests, after the page guard. An error that it throws becomes a problem document. */
  readonly routes?: Router;
}

/** The server; it does not listen yet. */
export function createHostServer(options: HostServerOptions): Server {
  const { sessions, limits, logger, certificate, routes } = options;
  const pages = new PageGuard(options.allowHosts ?? []);
  const app = express();
  app.disable("x-powered-by").disable("etag").enable("case sensitive routing").enable("strict routing");
  app.use(async (req, _res, next) => {
    const stranger = pages.check(req, false);
    // A token does not excuse the name, as it does on a node: a page can make one up, and an open cluster takes any.
    if (stranger !== undefined && req.path !== "/healthz") await pages.checkName(stranger);
    next();
  });
  app.get("/healthz", (_req, res) => void res.set("Cache-Control", "no-store").json({ Alive: true }));
  app.get(errorPageRoute, (req, res) => void res.type(errorPageType).send(errorPage(req.params.code)));
  app.post("/session", async (req, res) => {
    await options.checkOpener?.(req);
    await sessions.serve({ req, res, headers: unbufferedHeaders(linesType) });
  });
  app.post("/session/:id", async (req, res) => {
    await sessions.post(req.params.id, req);
    res.status(204).end();
  });
  if (routes) app.use(routes);
  app.use(({ method, path }) => {
    const help = "A host has only POST /session and POST /session/{id}. Send other requests to a node.";
    throw new SlctError("not_found", `There is no route ${method} ${path}. ${help}`);
  });
  app.use((thrown: unknown, req: Request, res: Response, next: NextFunction) => {
    if (res.headersSent) return next(thrown);
    const isBadPath = thrown instanceof URIError;
    const error = isBadPath ? new SlctError("bad_id", "The path is not valid percent-encoded UTF-8.") : thrown;
    report({ logger }, error, { route: req.path.split("/", 2).join("/"), method: req.method });
    sendError({ req, res, error });
  });
  return hardenedServer(app, { ...defaultHttpOptions, limits, certificate });
}
