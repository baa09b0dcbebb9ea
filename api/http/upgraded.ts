/**
 * Serves upgraded connections (docs/decisions/048-upgraded-connections.md). Such a connection has one request at a
 * time, like one of HTTP/1.1, and its end withdraws that request. Each request goes through the handler of its route
 * (inner.ts).
 */
import { ServerResponse, type IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { connectionProtocol, MessageReader } from "../../protocol/connection.js";
import type { Message, RequestHead, ResponseHead } from "../../protocol/connection.js";
import { apiFor, withBuffer, type Api, type Reply } from "../exchange.js";
import { openInner, readPath, type InnerRoutes } from "../inner.js";
import { audit, report } from "../log.js";
import { errorHeaders, problemBody, toProblem } from "../problem.js";
import { restoreHeader } from "../restored.js";
import type { Stalls } from "./stalls.js";
import { refuse } from "../wire/values.js";

export interface UpgradeOptions {
  readonly stalls: Stalls;
  readonly checkingIntervalMs: number;
  readonly requestsPerSocketMax: number;
}

export class Upgraded {
  readonly #api: Api;
  readonly #routes: InnerRoutes;
  readonly #options: UpgradeOptions;
  /** The request for the upgrade. Its token is checked again for each message. */
  readonly #req: IncomingMessage;
  /** A response that is never sent. Handlers need one, but write nothing to it for an inner request. */
  readonly #res: ServerResponse;
  readonly #socket: Socket;
  readonly #reader: MessageReader;
  readonly #closed = new AbortController();
  #isServing = false;
  #requests = 0;
  /** When the connection became idle, or when the message that it is receiving began. */
  #sinceMs = performance.now();

  /** Accepts the request for the upgrade. @throws an error if this client has to send single requests */
  constructor(api: Api, routes: InnerRoutes, req: IncomingMessage, options: UpgradeOptions) {
    const stranger = api.pages.check(req, true);
    const caller = api.access.callerOf(req, "heartbeat", false);
    if (api.drain.begun || (stranger !== undefined && caller === undefined)) refuse("No upgrade is possible.");
    const { bodyBytesMax, keepAliveMs } = api.rules.limits;
    const { socket } = req;
    this.#api = api;
    this.#routes = routes;
    this.#options = options;
    this.#req = req;
    this.#res = new ServerResponse(req);
    this.#socket = socket;
    this.#reader = new MessageReader(bodyBytesMax);
    const timer = setInterval(() => this.#checkTime(), options.checkingIntervalMs).unref();
    const close = () => void socket.destroy();
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    socket.on("end", close).on("error", close);
    socket.once("close", () => {
      clearInterval(timer);
      this.#closed.abort();
    });
    socket.write(
      `HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: ${connectionProtocol}\r\n` +
        `Slct-Body-Bytes-Max: ${bodyBytesMax}\r\nSlct-Keep-Alive-Ms: ${keepAliveMs}\r\n\r\n`,
    );
  }

  get isIdle(): boolean {
    return !this.#isServing && !this.#reader.hasBegun && this.#socket.writableLength === 0;
  }

  close(): void {
    this.#socket.destroy();
  }

  #checkTime(): void {
    const { receiveTimeoutMs, keepAliveMs } = this.#api.rules.limits;
    const limitMs = this.#reader.hasBegun ? receiveTimeoutMs : keepAliveMs;
    if (!this.#isServing && performance.now() - this.#sinceMs > limitMs) this.close();
  }

  #receive(chunk: Buffer): void {
    if (this.#isServing || this.#socket.writableEnded) return this.close();
    if (!this.#reader.hasBegun) this.#sinceMs = performance.now();
    let message: Message | undefined;
    try {
      message = this.#reader.read(chunk);
    } catch {
      return this.close();
    }
    if (message === undefined) return;
    const { head, body } = message;
    if (!isRequestHead(head)) return this.close();
    this.#isServing = true;
    const [, , url, requestId] = head;
    const asked = { url, headers: requestId === null ? {} : { "request-id": requestId }, socket: this.#socket };
    this.#options.stalls.unlessAbandoned(asked, () => void this.#serve(head, body));
  }

  /** Serves one request. An error becomes its response, so the promise never rejects. */
  async #serve([, method, url, requestId, ifVersion, worker]: RequestHead, bytes: Uint8Array): Promise<void> {
    const api = this.#api;
    const startedMs = performance.now();
    const labels = { route: "unknown", method: "other", code: "ok" };
    const warnings = new Set<string>();
    let reply: Reply;
    try {
      const { pattern } = readPath(method, url);
      if (this.#routes.has(`${method} ${pattern}`)) Object.assign(labels, { route: pattern, method });
      const isChange = method !== "GET" || pattern === "/state/poll";
      const caller = api.access.callerOf(this.#req, "names", isChange);
      const req = { method, url, headers: { "slct-worker": worker ?? undefined }, socket: this.#socket };
      const opened = openInner({ api: apiFor(api, caller), caller, req, res: this.#res }, this.#routes, {
        method,
        url,
        body: bytes.length === 0 ? undefined : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
        requestId: requestId ?? undefined,
        ifVersion: ifVersion ?? undefined,
        signal: this.#closed.signal,
        warnings,
      });
      if (opened === undefined)
        refuse(`This connection takes only these requests: ${[...this.#routes.keys()].join(", ")}.`);
      const [handler, exchange] = opened;
      reply = withBuffer((await handler(exchange)) as Reply);
      if (isChange) audit(exchange, reply);
      else api.memory.unsent.check(reply.body);
    } catch (error) {
      labels.code = report(api, error, labels);
      reply = problemReply(error, url);
    }
    this.#send(reply, warnings);
    api.metrics.observe(labels, (performance.now() - startedMs) / 1000);
  }

  #send({ status, body, headers: own, type = "application/json" }: Reply, warnings: ReadonlySet<string>): void {
    const { node, drain, memory } = this.#api;
    const socket = this.#socket;
    this.#isServing = false;
    this.#sinceMs = performance.now();
    if (socket.destroyed) return;
    const headers: Record<string, string> = {
      "content-type": type,
      "slct-index": String(node.appliedIndex),
      "slct-cluster-version": String(node.clusterVersion),
    };
    for (const name in own) headers[name.toLowerCase()] = own[name] ?? "";
    if (node.restore) headers["slct-restore"] = restoreHeader(node.restore);
    if (warnings.size > 0) headers["slct-warning"] = [...warnings].join(", ");
    const isLast = drain.begun || ++this.#requests >= this.#options.requestsPerSocketMax;
    if (isLast) headers["connection"] = "close";
    const head = `${JSON.stringify([Buffer.byteLength(body), status, headers] satisfies ResponseHead)}\n`;
    if (typeof body === "string") socket.write(head + body);
    else {
      socket.cork();
      socket.write(head);
      socket.write(body);
      socket.uncork();
    }
    if (socket.writableNeedDrain) {
      // A client that does not read gets no further responses.
      socket.pause().once("drain", () => socket.resume());
      if (typeof body !== "string") memory.unsent.add(socket, body, "drain");
    }
    if (isLast) socket.destroySoon();
  }
}

function isRequestHead(head: readonly unknown[]): head is RequestHead {
  const [, method, path, requestId, ifVersion, worker] = head;
  const isText = (value: unknown) => value === null || typeof value === "string";
  const isVersion = ifVersion === null || Number.isSafeInteger(ifVersion);
  return typeof method === "string" && typeof path === "string" && isText(requestId) && isText(worker) && isVersion;
}

function problemReply(error: unknown, url: string): Reply {
  const problem = toProblem(error, url.split("?", 1)[0]);
  const headers = errorHeaders(error, problem);
  return { status: problem.status, body: problemBody(error, problem), headers, type: "application/problem+json" };
}
