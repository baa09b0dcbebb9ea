/**
 * A request that has come as a message on an upgraded connection, as handlers see it.
 */
import type { NodeHead } from "../../protocol/http/connection.js";
import { Ending } from "../ending.js";
import { standingHeaders, warningsMax, type Api, type Outlet, type Reply } from "../exchange.js";
import { errorHeaders, problemBody, toProblem } from "../problem.js";
import type { Parts } from "../sessions/outlet.js";
import { checkMediaType } from "../wire/body.js";
import type { Asked } from "../wire/query.js";
import { refuse } from "../wire/values.js";

interface Received {
  readonly number: number;
  readonly req: Asked;
  readonly body: Buffer;
  /** With `mayRefuse`, it throws if the connection has no room for the response. */
  readonly respond: (head: NodeHead, body: Buffer | string, mayRefuse: boolean) => void;
  readonly writePart: (number: number, body: string) => Promise<void>;
}

export class MessageOutlet implements Outlet, Parts {
  readonly signal = new Ending();
  readonly number: number;
  readonly req: Asked;
  readonly body: Buffer;
  onPart: Parts["onPart"];
  readonly #api: Api;
  readonly #writePart: Received["writePart"];
  readonly #respond: Received["respond"];
  #warnings: Set<string> | undefined;

  constructor(api: Api, { number, req, body, respond, writePart }: Received) {
    this.number = number;
    this.req = req;
    this.body = body;
    this.#api = api;
    this.#respond = respond;
    this.#writePart = writePart;
  }

  get http(): never {
    return refuse("This request or its response is a stream. Send it by plain HTTP.");
  }

  get parts(): Parts {
    return this;
  }

  write(body: string): Promise<void> {
    return this.signal.aborted ? Promise.resolve() : this.#writePart(this.number, body);
  }

  receiveBody(): Promise<Buffer | undefined> {
    if (this.body.length === 0) return Promise.resolve(undefined);
    checkMediaType(this.req.headers["content-type"]);
    return Promise.resolve(this.body);
  }

  warn(warning: string): void {
    this.#warnings ??= new Set();
    if (this.#warnings.size < warningsMax) this.#warnings.add(warning);
  }

  send({ status, body: whole, headers: own, type = "application/json" }: Reply, isRead = false): void {
    if (this.signal.aborted) return;
    const headers: Record<string, string> = { "content-type": type };
    const all = Object.assign(standingHeaders(this.#api.node), own);
    for (const name in all) headers[name.toLowerCase()] = all[name] ?? "";
    if (this.#warnings) headers["slct-warning"] = [...this.#warnings].join(", ");
    const body = this.req.method === "HEAD" ? "" : whole;
    this.#respond([Buffer.byteLength(body), "response", this.number, status, headers], body, isRead);
  }

  fail(error: unknown): void {
    const problem = toProblem(error, this.req.url?.split("?", 1)[0]);
    const headers = errorHeaders(error, problem);
    this.send({ status: problem.status, body: problemBody(error, problem), headers, type: "application/problem+json" });
    this.signal.abort();
  }
}
