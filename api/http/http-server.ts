/**
 * The HTTP server below the routes: timeouts, size limits, and requests that are refused before any handler runs.
 *
 * Every limit is set here, because Node's defaults wait minutes for headers and silently drop headers beyond a
 * number. Requests that proxies and servers may read differently (two Host headers, two lengths) are refused: they
 * are used to smuggle requests. See RFC 9112, section 11.
 */
import { IncomingMessage, ServerResponse, STATUS_CODES, createServer } from "node:http";
import type { RequestListener, Server, ServerOptions } from "node:http";
import { createServer as createSecureServer } from "node:https";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { TlsOptions } from "node:tls";
import type { Express } from "express";
import { connectionPath, connectionProtocol } from "../../protocol/http/connection.ts";
import { Connections, type ConnectionLimits } from "./connections.ts";
import { standingHeaders, type Standing } from "../exchange.ts";
import { checkDeclared } from "../wire/body.ts";
import { errorHeaders, HttpRefusal, problemBody, toProblem } from "../problem.ts";
import type { ApiLimits } from "../rules.ts";
import { Stalls } from "./stalls.ts";
import type { Upgraded, UpgradeOptions } from "./upgraded.ts";

export interface HttpOptions extends Omit<ConnectionLimits, "keepAliveMs"> {
  /** All headers must have arrived within this time. */
  readonly headersTimeoutMs: number;
  /** How often Node checks the timeouts of headers and requests. */
  readonly checkingIntervalMs: number;
  readonly requestsPerSocketMax: number;
  /** A client that is refused while it still sends gets this much time to read the response. */
  readonly lingerMs: number;
}

export const defaultHttpOptions: HttpOptions = {
  headersTimeoutMs: 5_000,
  checkingIntervalMs: 1_000,
  connectionsMax: 10_000,
  spareConnectionsMax: 1_000,
  requestsPerSocketMax: 100_000,
  lingerMs: 1_000,
};

/** A certificate with its chain, and its key, as PEM. */
export interface Certificate {
  readonly cert: string;
  readonly key: string;
}

interface Hardening extends HttpOptions {
  /** The server speaks HTTPS. */
  readonly certificate?: Certificate | undefined;
  readonly limits: ApiLimits;
  /** Absent if the server is not that of a node. */
  readonly node?: Standing;
  /** Takes over the connection of a request for an upgrade, or rejects. Default: there are no upgrades. */
  readonly upgrade?: (req: IncomingMessage, options: UpgradeOptions) => Promise<Upgraded>;
}

export function hardenedServer(app: Express | RequestListener, options: Hardening): Server {
  const { limits, node } = options;
  const headersTimeout = Math.min(options.headersTimeoutMs, limits.receiveTimeoutMs);
  const server = newServer(
    {
      ...presetClasses(app),
      headersTimeout,
      requestTimeout: limits.receiveTimeoutMs,
      connectionsCheckingInterval: options.checkingIntervalMs,
      keepAliveTimeout: limits.keepAliveMs,
      maxHeaderSize: limits.headerBytesMax,
      // `checkForm` refuses such a request with a problem document. The response of Node.js would have no body.
      requireHostHeader: false,
      insecureHTTPParser: false,
    },
    (req, res) => admit(req, res, false),
    options.certificate && { ...options.certificate, handshakeTimeout: headersTimeout },
  );
  // The parser silently drops headers beyond this number. One more than allowed lets checkForm notice them.
  server.maxHeadersCount = limits.headersMax + 1;
  const connections = new Connections(server, { ...options, keepAliveMs: limits.keepAliveMs });
  const stalls = new Stalls(server);
  server.maxRequestsPerSocket = options.requestsPerSocketMax;
  server.on("checkContinue", (req: IncomingMessage, res: ServerResponse) => admit(req, res, true));
  server.on("checkExpectation", (req: IncomingMessage, res: ServerResponse) => {
    const error = new HttpRefusal(417, "bad_request", "The only expectation that is understood is 100-continue.");
    sendError({ req, res, error, node, close: true });
  });
  server.on("connect", (_req: IncomingMessage, socket: Duplex) => refuseSocket(socket, noTunnel(), node));
  server.on("clientError", (error: Error & { code?: string }, socket: Socket) => {
    const isUnused = error.code === timeoutCode && connections.keepUnused(socket);
    const isUpload = error.code === timeoutCode && uploads.get(socket)?.complete === false;
    if (!isUnused && !isUpload) onClientError(error, socket, node);
  });

  if (options.upgrade) server.on("upgrade", (req: IncomingMessage, _, early: Buffer) => void upgrade(req, early));

  async function upgrade(req: IncomingMessage, early: Buffer): Promise<void> {
    const { socket } = req;
    socket.on("error", () => socket.destroy());
    try {
      checkForm(req, limits.headersMax);
      if (early.length > 0) throw malformed;
      connections.admit(req);
      const upgraded = await options.upgrade?.(req, { ...options, stalls });
      if (upgraded && !socket.destroyed) connections.addUpgraded(socket, upgraded);
    } catch (error) {
      refuseSocket(socket, error, node);
    }
  }

  function admit(req: IncomingMessage, res: ServerResponse, expectsContinue: boolean): void {
    try {
      checkForm(req, limits.headersMax);
      req.url = pathOf(req.url);
      checkDeclared(req, limits);
      if (!connections.admit(req)) res.shouldKeepAlive = false;
    } catch (error) {
      return sendError({ req, res, error, node, close: true, lingerMs: options.lingerMs });
    }
    connections.serve(req, res);
    if (expectsContinue) res.writeContinue();
    // Express wants its own request type, which presetClasses provides.
    stalls.unlessAbandoned(req, () => (app as unknown as RequestListener)(req, res));
  }
  return server;
}

/** The last upload of each connection. */
const uploads = new WeakMap<Socket, IncomingMessage>();

/**
 * Lets the body of this request take longer than `receiveTimeoutMs`. The caller must set other limits. Unless it has
 * read the whole body, it may respond only with a status that closes the connection.
 */
export function liftReceiveTimeout(req: IncomingMessage): void {
  uploads.set(req.socket, req);
}

function newServer(options: ServerOptions, onRequest: RequestListener, secure: TlsOptions | undefined): Server {
  if (secure === undefined) return createServer(options, onRequest);
  // A server for HTTPS has all the methods that a server for HTTP has.
  return createSecureServer({ ...options, ...secure }, onRequest);
}

/**
 * Express changes the prototype of every request and response, which is slow in V8. Objects that are created with
 * the right prototype make that step do nothing. They need real subclasses: V8 reserves no room for what a plain
 * function inherits, and keeps each response as a hash table.
 */
function presetClasses(app: Express | RequestListener): Pick<ServerOptions, "IncomingMessage" | "ServerResponse"> {
  class ApiRequest extends IncomingMessage {
    declare asksForUpgrade: boolean | null;

    /**
     * If this is true, Node.js does not pass the request to the routes. A request that only offers another protocol,
     * such as h2c, must still reach them.
     */
    get upgrade(): boolean {
      if (this.asksForUpgrade !== true) return false;
      return this.method === "CONNECT" || (this.url === connectionPath && this.headers.upgrade === connectionProtocol);
    }

    set upgrade(isAsked: boolean | null) {
      this.asksForUpgrade = isAsked;
    }
  }
  class ApiResponse<R extends IncomingMessage> extends ServerResponse<R> {}
  if ("request" in app) {
    app.request = Object.setPrototypeOf(ApiRequest.prototype, app.request) as Express["request"];
    app.response = Object.setPrototypeOf(ApiResponse.prototype, app.response) as Express["response"];
  }
  return { IncomingMessage: ApiRequest, ServerResponse: ApiResponse };
}

/** Refuses forms that HTTP allows somewhere, but that clients of this server only send by mistake or as an attack. */
function checkForm(req: IncomingMessage, headersMax: number): void {
  const { rawHeaders, httpVersion } = req;
  if (rawHeaders.length > headersMax * 2) {
    throw new HttpRefusal(431, "too_large", `The request has more than ${headersMax} headers.`);
  }
  let hosts = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i] ?? "";
    if (name.length === 4 && name.toLowerCase() === "host") hosts += 1;
  }
  if (hosts > 1) throw new HttpRefusal(400, "bad_request", "The request has two Host headers.");
  if (hosts === 0 && httpVersion === "1.1")
    throw new HttpRefusal(400, "bad_request", "The request has no Host header.");
}

/** The target of a request, which may also be a whole URL: RFC 9112, section 3.2.2. The host does not matter here. */
function pathOf(target = ""): string {
  if (target.startsWith("/")) return target;
  const [, path] = /^https?:\/\/[^/?]+(.*)$/i.exec(target) ?? [];
  if (path === undefined) throw new HttpRefusal(400, "bad_request", "The request target must be a path or a URL.");
  return path.startsWith("/") ? path : `/${path}`;
}

// --------------------------------------------------------------------------------------------------------- errors

interface ErrorResponse {
  readonly req: IncomingMessage;
  readonly res: ServerResponse;
  readonly error: unknown;
  readonly node?: Standing | undefined;
  /** Close the connection after the response. */
  readonly close?: boolean;
  readonly lingerMs?: number;
}

/** Refusals that do not wait for the body. */
const refusedUnread: ReadonlySet<number> = new Set([413, 415, 503]);

/**
 * Writes the problem document. A client that is still sending its body may continue for a moment, so that it reads the
 * response.
 */
export function sendError(response: ErrorResponse): void {
  const { req, res, error, node, lingerMs = defaultHttpOptions.lingerMs } = response;
  if (res.destroyed) return;
  const problem = toProblem(error, req.url?.split("?", 1)[0]);
  const body = problemBody(error, problem);
  const sending = !req.complete && refusedUnread.has(problem.status);
  res.writeHead(problem.status, {
    "Content-Type": "application/problem+json",
    "Content-Length": body.length,
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
    ...standingHeaders(node),
    ...errorHeaders(error, problem),
    ...((response.close === true || sending) && { Connection: "close" }),
  });
  if (!sending) return void res.end(body);
  // Closing a connection with unread bytes resets it, and the client would not see the response.
  res.write(body);
  const timer = setTimeout(end, lingerMs);
  req.once("close", end).once("end", end).resume();
  function end(): void {
    clearTimeout(timer);
    if (!res.writableEnded) res.end();
  }
}

/**
 * Responds to a request that Node.js could not parse, directly on the socket. If an earlier request on this connection
 * still waits, the client would take this response for that one, so the connection is only closed. It is also only
 * closed after an error of TCP or TLS, such as a late handshake, which says nothing about the request.
 */
function onClientError(error: Error & { code?: string }, socket: Socket, node: Standing | undefined): void {
  // `_httpMessage` is the response in progress, if any. Node's default handler checks it for the same reason.
  const { _httpMessage: underWay } = socket as Socket & { _httpMessage?: ServerResponse | null };
  const responding = underWay != null && (underWay.headersSent || underWay.req.complete);
  const { code = "" } = error;
  const isAboutRequest = code === timeoutCode ? socket.bytesRead > 0 : code.startsWith("HPE_");
  if (!isAboutRequest || !socket.writable || responding) return void socket.destroy();
  refuseSocket(socket, parserRefusals[code] ?? malformed, node);
}

const timeoutCode = "ERR_HTTP_REQUEST_TIMEOUT";

const parserRefusals: Readonly<Record<string, HttpRefusal>> = {
  HPE_HEADER_OVERFLOW: new HttpRefusal(431, "too_large", "The headers are too large."),
  HPE_CHUNK_EXTENSIONS_OVERFLOW: new HttpRefusal(413, "too_large", "The chunk extensions are too large."),
  [timeoutCode]: new HttpRefusal(408, "bad_request", "The request was not here in time."),
};
const malformed = new HttpRefusal(400, "bad_request", "The request is not valid HTTP/1.1.");

function noTunnel(): HttpRefusal {
  return new HttpRefusal(405, "bad_request", "This server does not tunnel or change protocols.", { Allow: "GET" });
}

function refuseSocket(socket: Duplex, error: unknown, node: Standing | undefined): void {
  const problem = toProblem(error);
  const body = JSON.stringify(problem);
  const headers = Object.entries({
    "Content-Type": "application/problem+json",
    "Content-Length": String(Buffer.byteLength(body)),
    "X-Content-Type-Options": "nosniff",
    "Cache-Control": "no-store",
    ...standingHeaders(node),
    Date: new Date().toUTCString(),
    Connection: "close",
    ...errorHeaders(error, problem),
  }).map(([name, value]) => `${name}: ${value}\r\n`);
  socket.on("error", () => socket.destroy());
  socket.end(`HTTP/1.1 ${problem.status} ${STATUS_CODES[problem.status]}\r\n${headers.join("")}\r\n${body}`, () =>
    socket.destroy(),
  );
}
