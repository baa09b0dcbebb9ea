/**
 * The open sessions of a server: moves bytes between their requests and the host, and never parses them.
 *
 * A node and `slct host` both use this class. Each checks rights and readiness itself.
 */
import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";
import { SlctError } from "../../protocol/errors.js";
import { bearerOf } from "../access/access.js";
import type { ApiLimits } from "../rules.js";
import { namedWorkerOf } from "../wire/query.js";
import { Backlog, neededBytesOf } from "./backlog.js";
import type { End, Opener, SessionHost } from "./host.js";
import { ResponseOutlet } from "./outlet.js";

/** Sessions that the host has been asked for, and has not yet opened or refused. */
const opensMax = 64;
/** The bodies of those requests may together be this many times as large as the largest body. */
const openBodiesMax = 4;

interface Session {
  readonly token: string | undefined;
  readonly outlet: ResponseOutlet;
  isPosting: boolean;
}

export interface Opening {
  readonly req: IncomingMessage;
  readonly res: ServerResponse;
  readonly headers: OutgoingHttpHeaders;
  /** Ends the session. Its reason is an {@link End}. */
  readonly signal?: AbortSignal;
}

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
   * @throws SlctError or HttpRefusal, before anything is written
   */
  async serve({ req, res, headers, signal }: Opening): Promise<void> {
    const worker = namedWorkerOf(req);
    const token = bearerOf(req);
    const outlet = new ResponseOutlet(res, headers);
    const name = await this.#admit(req, { worker, token }, outlet);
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
      const { code = "internal", message } = error as { code?: string; message: string };
      this.#end(name, { code, reason: message });
      throw error;
    }
  }

  /** Ends all sessions, and refuses new ones. Resolves within about a second, when their responses have ended. */
  async stop(end: End): Promise<void> {
    this.#stopped ??= end;
    for (const name of this.#open.keys()) this.#end(name, end);
    await Promise.all([...this.#open.values()].map(({ outlet }) => outlet.closed));
  }

  async #admit(req: IncomingMessage, opener: Opener, outlet: ResponseOutlet): Promise<string> {
    const body = await neededBytesOf(req, this.#limits);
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
