/**
 * The open sessions of a server: moves bytes between their requests and the host, and never parses them.
 *
 * A node and `slct host` both use this class. Each checks rights and readiness itself.
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { SlctError } from "../../protocol/errors.ts";
import { bearerOf } from "../access/access.ts";
import type { ApiLimits } from "../rules.ts";
import { namedWorkerOf, type Asked } from "../wire/query.ts";
import { Backlog, needed, neededBytesOf, smallBytesMax } from "./backlog.ts";
import { endOf, type End, type Opener, type SessionHost } from "./host.ts";
import { PartOutlet, ResponseOutlet, type Answering, type Parts, type SessionOutlet } from "./outlet.ts";

/** Sessions that the host has been asked for, and has not yet opened or refused. */
const opensMax = 64;
/** The bodies of those requests may together be this many times as large as the largest body. */
const openBodiesMax = 4;
/** What a part costs on its way to the host, besides its body. */
const partBytes = 256;

interface Session {
  readonly token: string | undefined;
  readonly outlet: SessionOutlet;
  isPosting: boolean;
}

/** A request by plain HTTP, or on an upgraded connection. */
export type Opening =
  | { readonly req: IncomingMessage; readonly res: ServerResponse; readonly headers: OutgoingHttpHeaders }
  | { readonly req: Asked; readonly res: Answering; readonly parts: Parts };

export class Sessions {
  readonly #host: SessionHost;
  readonly #limits: Pick<ApiLimits, "bodyBytesMax">;
  readonly #backlog: Backlog;
  readonly #open = new Map<string, Session>();
  readonly #opening = { count: 0, bytes: 0 };
  #stopped: End | undefined;

  constructor(host: SessionHost, limits: Pick<ApiLimits, "bodyBytesMax">) {
    this.#host = host;
    this.#limits = limits;
    this.#backlog = new Backlog(limits);
  }

  /**
   * `POST /session`. Resolves when the response has ended.
   * @param signal ends the session. Its reason is an {@link End}
   * @throws SlctError or HttpRefusal, before anything is written
   */
  async serve(opening: Opening, signal?: AbortSignal): Promise<void> {
    const worker = namedWorkerOf(opening.req);
    const token = bearerOf(opening.req);
    const [outlet, body] =
      "parts" in opening
        ? [new PartOutlet(opening.res, opening.parts), needed(await opening.res.receiveBody())]
        : [new ResponseOutlet(opening.res, opening.headers), await neededBytesOf(opening.req, this.#limits)];
    const name = await this.#admit(body, { worker, token }, outlet);
    if ("parts" in opening) opening.parts.onPart = this.#partTaker(name, token);
    this.#open.set(name, { token, outlet, isPosting: false });
    const onAbort = () => this.#end(name, signal?.reason as End);
    signal?.addEventListener("abort", onAbort);
    if (signal?.aborted) onAbort();
    if (this.#stopped) this.#end(name, this.#stopped);
    await outlet.closed;
    signal?.removeEventListener("abort", onAbort);
    this.#open.delete(name);
    this.#host.close(name, { code: "closed", reason: "The connection of the session was closed." });
  }

  /**
   * `POST /session/{name}`. Any error but `not_found` ends the session, because its messages are lost.
   * @throws SlctError or HttpRefusal
   */
  async post(name: string, req: IncomingMessage): Promise<void> {
    const session = this.#open.get(name);
    if (session === undefined || session.token !== bearerOf(req)) throw noSession();
    try {
      if (session.isPosting) throw new SlctError("bad_request", "A session takes one request at a time.");
      session.isPosting = true;
      await this.#backlog.pass(req, (body) => this.#host.post(name, session.token, body));
      session.isPosting = false;
    } catch (error) {
      this.#end(name, endOf(error));
      throw error;
    }
  }

  /** Ends all sessions, and refuses new ones. Resolves within about a second, when their responses have ended. */
  async stop(end: End): Promise<void> {
    this.#stopped ??= end;
    for (const name of this.#open.keys()) this.#end(name, end);
    await Promise.all([...this.#open.values()].map(({ outlet }) => outlet.closed));
  }

  /** Parts get no response. So after each small body's worth of them, the worker is not read until the host has all. */
  #partTaker(name: string, token: string | undefined): Parts["onPart"] {
    let unconfirmedBytes = 0;
    return (body) => {
      unconfirmedBytes += body.length + partBytes;
      if (unconfirmedBytes <= smallBytesMax) return void this.#host.pass(name, token, body);
      unconfirmedBytes = 0;
      return this.#backlog
        .send(body, () => this.#host.post(name, token, body))
        .catch((error: unknown) => this.#end(name, endOf(error)));
    };
  }

  async #admit(body: Buffer, opener: Opener, outlet: SessionOutlet): Promise<string> {
    const opening = this.#opening;
    const bytes = body.length;
    if (this.#stopped) throw new SlctError("no_leader", this.#stopped.reason);
    if (opening.count >= opensMax || opening.bytes + bytes > openBodiesMax * this.#limits.bodyBytesMax)
      throw new SlctError("overloaded", "Too many sessions are being opened at once.");
    opening.count += 1;
    opening.bytes += bytes;
    try {
      return await this.#host.open(opener, body, outlet);
    } finally {
      opening.count -= 1;
      opening.bytes -= bytes;
    }
  }

  /** The host writes the last line. If it is too busy for that, the response ends without it. */
  #end(name: string, end: End): void {
    this.#host.close(name, end);
    this.#open.get(name)?.outlet.cutOffSoon();
  }
}

export function noSession(): SlctError {
  return new SlctError("not_found", "There is no such session. Open a new one.");
}
