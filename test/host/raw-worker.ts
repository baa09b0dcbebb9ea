/**
 * A worker that speaks the protocol of docs/api/sessions.md without an SDK, so that a test can also break its rules.
 */
import { once } from "node:events";
import { request, type ClientRequest, type IncomingMessage } from "node:http";
import { request as secureRequest } from "node:https";
import { text } from "node:stream/consumers";

/** A message, an event or a command. */
export type Line = Readonly<Record<string, unknown>>;

export interface HostAddress {
  /** Of a node, a balancer or a host. */
  readonly url: string;
  readonly token?: string | undefined;
  /** The authority of its certificate, as PEM. */
  readonly ca?: string | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Reply {
  readonly status: number;
  readonly code?: string;
  readonly detail?: string;
}

/** Returns the messages that answer one of the host. */
export type Script = (message: Line, worker: RawWorker) => readonly Line[];

export interface RawOptions extends HostAddress {
  readonly name?: string;
  /** Each has the version 1. */
  readonly workflows: readonly string[];
  /** Further fields of the first request. */
  readonly hello?: Line;
  /** Default: {@link doubling}. */
  readonly script?: Script;
}

/** Begins a request, whose body the caller writes. */
export function begin({ url, token, ca, headers }: HostAddress, path: string, method = "POST"): ClientRequest {
  const all = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }), ...headers };
  const sent = (url.startsWith("https:") ? secureRequest : request)(url + path, { method, headers: all, ca });
  return sent.on("error", () => undefined);
}

export async function responseTo(sent: ClientRequest): Promise<IncomingMessage> {
  return ((await once(sent, "response")) as [IncomingMessage])[0];
}

/** The status, and the fields of a JSON body. */
export async function replyIn<T = Reply>(response: IncomingMessage): Promise<T & { readonly status: number }> {
  const body = await text(response);
  const fields: unknown = response.headers["content-type"]?.includes("json") ? JSON.parse(body) : { detail: body };
  return { ...(fields as T), status: response.statusCode ?? 0 };
}

/** @param body bytes and strings are sent as they are */
export async function ask<T = Reply>(place: HostAddress, method: string, path: string, body?: unknown) {
  const bytes = typeof body === "string" || body instanceof Uint8Array ? body : JSON.stringify(body);
  return replyIn<T>(await responseTo(begin(place, path, method).end(bytes)));
}

/** Answers each `turns` with the commands for each event. */
export function byEvent(commandsOf: (event: Line) => readonly Line[], attempt: Script = () => []): Script {
  return (message, worker) => {
    if (message["Is"] === "attempt") return attempt(message, worker);
    if (message["Is"] !== "turns") return [];
    const [first = []] = message["Turns"] as Line[][];
    return [{ Is: "turns", N: message["N"], Turns: [first.flatMap(commandsOf)] }];
  };
}

/** A workflow with one step, which returns twice its input. */
export function doubling(): Script {
  const inputs = new Map<unknown, number>();
  return (message, worker) => {
    const { Run, N } = message;
    const commandsOf = ({ Start, Value }: Line): Line[] => {
      if (Start === undefined) return [{ Do: "end", Value }];
      inputs.set(Run, (Start as { Input: number }).Input);
      return [{ Do: "step", Op: "1", Name: "double" }];
    };
    return byEvent(commandsOf, () => [{ Is: "ended", N, Value: 2 * (inputs.get(Run) ?? NaN) }])(message, worker);
  };
}

let workers = 0;

export class RawWorker {
  /** What has arrived, without the empty lines. */
  readonly lines: Line[] = [];
  /** Resolves when the response has ended, with the message `end` if there was one. */
  readonly ended: Promise<Line | undefined>;
  readonly response: IncomingMessage;
  emptyLines = 0;
  isOpen = true;
  /** The first response to a request that was not 204. */
  refusal: Reply | undefined;
  readonly #options: RawOptions;
  readonly #script: Script;
  #unsent: Line[] = [];
  #isSending = false;

  /** @throws Error with the fields of {@link Reply} */
  static async open(options: RawOptions): Promise<RawWorker> {
    const { name = `raw-${process.pid}-${++workers}`, workflows, hello } = options;
    const body = { Protocol: 1, Epochs: true, Workflows: workflows.map((Name) => ({ Name, Version: "1" })), ...hello };
    const place = { ...options, headers: { "slct-worker": name, ...options.headers } };
    const response = await responseTo(begin(place, "/session").end(JSON.stringify(body)));
    if (response.statusCode !== 200) {
      const reply = await replyIn(response);
      throw Object.assign(new Error(`${reply.status} ${reply.detail}`), reply);
    }
    const worker = new RawWorker(options, response);
    await Promise.race([once(response, "data"), worker.ended]);
    return worker;
  }

  private constructor(options: RawOptions, response: IncomingMessage) {
    this.#options = options;
    this.#script = options.script ?? doubling();
    this.response = response;
    let rest = "";
    response.setEncoding("utf8").on("data", (piece: string) => {
      const lines = (rest + piece).split("\n");
      rest = lines.pop() ?? "";
      for (const line of lines) this.#hear(line);
    });
    this.ended = new Promise((resolve) => {
      response.on("error", () => undefined);
      response.once("close", () => {
        this.isOpen = false;
        resolve(this.lines.find(({ Is }) => Is === "end"));
      });
    });
  }

  get session(): string {
    return String(this.lines[0]?.["Session"]);
  }

  get path(): string {
    return `/session/${this.session}`;
  }

  /** One request, outside of the order that {@link send} keeps. */
  post(body: unknown, place: Partial<HostAddress> = {}): Promise<Reply> {
    return ask({ ...this.#options, ...place }, "POST", this.path, body);
  }

  /** Sends one request at a time, and none after an error. */
  send(messages: readonly Line[]): void {
    this.#unsent = this.#unsent.concat(messages);
    if (!this.#isSending) void this.#flush();
  }

  close(): void {
    this.response.destroy();
  }

  #hear(line: string): void {
    if (line === "") return void this.emptyLines++;
    const message = JSON.parse(line) as Line;
    this.lines.push(message);
    this.send(this.#script(message, this));
  }

  async #flush(): Promise<void> {
    this.#isSending = true;
    while (this.#unsent.length > 0 && this.isOpen && this.refusal === undefined) {
      const reply = await this.post(this.#unsent.splice(0)).catch((error: Error) => ({
        status: 0,
        detail: error.message,
      }));
      if (reply.status !== 204) this.refusal = reply;
    }
    this.#isSending = false;
  }
}
