/**
 * A client that follows the protocol. It uses short timeouts, goes to the next node when one does not respond, and
 * repeats a request with the same Request-Id until the outcome is known. The history of the run records every
 * operation.
 *
 * Three of four clients use the SDK's upgraded connection, below its retries. The others use plain HTTP.
 */
import { performance } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import { Cutoff } from "../../sdk/client/http/cutoff.ts";
import { Link } from "../../sdk/client/http/link.ts";
import type { End, History } from "./checks/history.ts";

export interface Reply {
  readonly status: number;
  readonly body: unknown;
}

/** The cluster that a workload uses, and the history that records its requests. */
export interface Target {
  /** Base URLs of the API; they may change during a run. */
  readonly nodes: () => readonly string[];
  readonly history: History;
}

export interface Request {
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  /** How long the service may wait before it responds. */
  readonly waitSeconds?: number;
}

/** After these statuses the outcome is unknown, or nothing was done: the request is repeated. */
const retriable = new Set([408, 429, 500, 502, 503, 504]);
/** The log decided these responses. checks/order.ts compares their `Slct-Index`. */
const decided = new Set([200, 201, 404, 409, 412, 422]);
const pauseMs = 40;
/** A try ends this long after its wait, because a stopped node accepts connections and never responds. */
const patienceMs = 2500;
/** An operation whose outcome is still unknown after this time is an error. */
const giveUpMs = 240_000;

let clients = 0;
/** All tries of this process, and those among them that went by plain HTTP. */
export const tries = { all: 0, plain: 0 };

const countingFetch = (url: string, init: RequestInit) => {
  tries.plain++;
  return fetch(url, init);
};

export class ChaosClient {
  readonly #target: Target;
  readonly #name: string;
  readonly #mayUpgrade: boolean;
  #next: number;
  #requests = 0;

  /** @param first number of the node that gets the first request, to spread the load */
  constructor(target: Target, name: string, first: number) {
    this.#target = target;
    this.#name = `${name}-${++clients}`;
    this.#mayUpgrade = clients % 4 !== 0;
    this.#next = first;
  }

  /** Repeats the request until its outcome is known. @throws Error after four minutes */
  async call(method: string, path: string, request: Request = {}): Promise<Reply> {
    const ended = this.#begin(method, path);
    const headers = { "request-id": this.#requestId(), ...request.headers };
    const endMs = performance.now() + giveUpMs;
    let last: Reply | Error | undefined;
    while (performance.now() < endMs) {
      last = await this.#try(method, path, { ...request, headers }, ended);
      if (!(last instanceof Error) && !retriable.has(last.status)) return last;
      this.turn();
      await pause(pauseMs);
    }
    throw new Error(`${method} ${path}: outcome unknown for ${giveUpMs} ms; last: ${describe(last)}`);
  }

  /**
   * Sends the request once, to one node. @returns an Error when there was no response
   * @param timeoutMs default: the wait and 2.5 s
   */
  async once(method: string, path: string, request: Request = {}, timeoutMs?: number): Promise<Reply | Error> {
    const headers = { ...(method === "GET" ? {} : { "request-id": this.#requestId() }), ...request.headers };
    const reply = await this.#try(method, path, { ...request, headers }, this.#begin(method, path), timeoutMs);
    if (reply instanceof Error || retriable.has(reply.status)) this.turn();
    return reply;
  }

  /** The next request goes to the `n`th node. */
  turnTo(n: number): void {
    this.#next = n;
  }

  /** The next request goes to the next node. */
  turn(): void {
    this.#next++;
  }

  #requestId(): string {
    return `${this.#name}-${++this.#requests}`;
  }

  #begin(method: string, path: string): (end: End, index?: number) => void {
    const [route = "", query = ""] = path.split("?");
    const name = `${method} ${route.replace(/^(\/\w+)\/(?!poll$)[^/]+/, "$1/{}")}`;
    const stale = query.includes("consistency=stale");
    const ended = this.#target.history.begin(this.#name, name, method !== "GET" || route.endsWith("/poll"));
    return (end, index) => ended(end, stale ? undefined : index);
  }

  async #try(
    method: string,
    path: string,
    { body, headers, waitSeconds = 0 }: Request,
    ended: (end: End, index?: number) => void,
    timeoutMs = waitSeconds * 1000 + patienceMs,
  ): Promise<Reply | Error> {
    const nodes = this.#target.nodes();
    const endpoint = nodes[this.#next % nodes.length] ?? "";
    tries.all++;
    try {
      const link = new Link({ endpoint, headers: {}, fetch: countingFetch, mayUpgrade: this.#mayUpgrade });
      const cutoff = Cutoff.by(AbortSignal.timeout(timeoutMs));
      const response = await link.send(path, {
        method,
        headers: { ...(body === undefined ? {} : { "content-type": "application/json" }), ...headers },
        body: body === undefined ? undefined : JSON.stringify(body),
        cutoff,
        onSilent: () => cutoff.cut(),
      });
      const { status, text } = response;
      const index = Number(response.headers.get("slct-index"));
      if (decided.has(status)) ended("ok", index);
      else ended(isUntouched(status, text) ? "fail" : retriable.has(status) ? "info" : "ok");
      return { status, body: text === "" ? undefined : (JSON.parse(text) as unknown) };
    } catch (error) {
      ended("info");
      return error instanceof Error ? error : new Error(String(error));
    }
  }
}

/** Whether the response says that nothing was done. */
export function isUntouched(status: number, text: string): boolean {
  return status === 503 && /"code":"(no_leader|overloaded)"/.test(text);
}

function describe(value: unknown): string {
  return value instanceof Error ? `${value.name}: ${value.message}` : JSON.stringify(value);
}
