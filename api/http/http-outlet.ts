/**
 * A request that has come by plain HTTP, as handlers see it.
 */
import type { ServerResponse } from "node:http";
import { sendsAway, standingHeaders, warningsMax, type Api, type Outlet, type Reply } from "../exchange.js";
import { receiveBody } from "../wire/body.js";
import { sendError } from "./http-server.js";

export class HttpOutlet implements Outlet {
  readonly http: ServerResponse;
  readonly #api: Api;
  #controller: AbortController | undefined;

  constructor(api: Api, http: ServerResponse) {
    this.#api = api;
    this.http = http;
  }

  get signal(): AbortSignal {
    if (this.#controller) return this.#controller.signal;
    const { http } = this;
    const controller = (this.#controller = new AbortController());
    if (http.destroyed || http.writableEnded) controller.abort();
    http.once("close", () => {
      if (!http.writableFinished) controller.abort();
    });
    return controller.signal;
  }

  receiveBody(): Promise<Buffer | undefined> {
    return receiveBody(this.http.req, this.#api.rules.limits);
  }

  warn(warning: string): void {
    const { http } = this;
    const given = [http.getHeader("Slct-Warning") ?? []].flat();
    if (!http.headersSent && given.length < warningsMax && !given.includes(warning))
      http.appendHeader("Slct-Warning", warning);
  }

  send({ status, body, headers, type = "application/json", cache }: Reply): void {
    const { http } = this;
    if (http.destroyed || http.writableEnded) return;
    if (sendsAway(this.#api)) http.shouldKeepAlive = false;
    if (typeof body !== "string") this.#api.memory.unsent.add(http, body, "finish");
    // A 304 would have to give the length of the state, and a 204 has no length: RFC 9110, section 8.6.
    const content = status !== 304 &&
      status !== 204 && { "Content-Type": type, "Content-Length": Buffer.byteLength(body) };
    const always = { "X-Content-Type-Options": "nosniff", "Cache-Control": cache ?? "no-store" };
    http.writeHead(status, Object.assign(always, standingHeaders(this.#api.node), content, headers));
    http.end(body);
  }

  fail(error: unknown): void {
    const { http } = this;
    if (http.writableEnded) return;
    if (sendsAway(this.#api)) http.shouldKeepAlive = false;
    // Part of the response may be sent already. Then only a broken connection can report the error.
    if (http.headersSent) http.destroy();
    else sendError({ req: http.req, res: http, error, node: this.#api.node });
    this.#controller?.abort();
  }
}
