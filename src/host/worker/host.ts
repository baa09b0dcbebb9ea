/**
 * The host: it runs a worker for each program that has its workflows in another language. Start reading here.
 *
 * It has the sessions, and divides its memory among them. src/host/ serves it over HTTP.
 */
import { randomHex } from "../../../sdk/client/http/request.ts";
import { isSlctError, SlctError, writeError } from "../../../sdk/values/errors.ts";
import type { Caller, Connect } from "./session/connect.ts";
import type { Outlet } from "./session/link.ts";
import { readHello, readMessages } from "./protocol/reading.ts";
import { endOf, Session, type End } from "./session/session.ts";
import { weightOf } from "./session/weight.ts";

export type { Caller, End, Outlet };

export interface HostOptions {
  /** The names of its sessions begin with this and a dot. */
  readonly id: string;
  readonly connect: Connect;
  readonly sessionsMax: number;
  /** JSON that all sessions together may hold. One run may hold half of it. */
  readonly heldBytesMax: number;
  /** The maximum size of a request, which the host tells its workers. */
  readonly bodyBytesMax: number;
  readonly onEnd?: (end: End & Pick<Caller, "worker">) => void;
  /** How long a worker may leave questions unanswered without a request, or read nothing. Default 10 s. */
  readonly silenceMs?: number;
}

/** A host that is full drops this part of its memory at once, so that it does not have to at each message. */
const shedPart = 0.1;

export class Host {
  readonly #options: HostOptions;
  readonly #sessions = new Map<string, Session>();
  #isWeighing = false;

  constructor(options: HostOptions) {
    this.#options = options;
  }

  get counts(): { readonly sessions: number; readonly executions: number; readonly heldBytes: number } {
    const all = [...this.#sessions.values()];
    return {
      sessions: all.length,
      executions: all.reduce((sum, { executions }) => sum + executions, 0),
      heldBytes: all.reduce((sum, { weight }) => sum + weight, 0),
    };
  }

  /** Turns and attempts that workers have not answered. */
  get openQuestions(): number {
    return [...this.#sessions.values()].reduce((sum, { link }) => sum + link.openQuestions, 0);
  }

  /**
   * Resolves with the name of the session, before the first write to `outlet`.
   * @throws SlctError with a status. The outlet is not used then
   */
  async open(caller: Caller, body: string, outlet: Outlet): Promise<string> {
    const { connect, sessionsMax, bodyBytesMax, heldBytesMax, silenceMs = 10_000 } = this.#options;
    const id = `${this.#options.id}.${randomHex(16)}`;
    let isOpen = false;
    try {
      const hello = readHello(body);
      if (!hello.Check) this.#endEarlier(caller, hello.Activities ? "activities" : "workflows");
      if (this.#sessions.size >= sessionsMax) throw full(sessionsMax);
      const onEnd = (end: End) => {
        this.#sessions.delete(id);
        if (isOpen) this.#options.onEnd?.({ worker: caller.worker, ...end });
      };
      const limits = { bodyBytesMax, silenceMs, runWeightMax: heldBytesMax / 2 };
      const helloWeight = weightOf(body);
      const own = { id, caller, hello, helloWeight, outlet, onEnd, onGrowth: () => this.#weighSoon() };
      const session = new Session({ ...own, ...limits });
      this.#sessions.set(id, session);
      setImmediate(await session.prepare(connect(caller, hello.Namespace)));
      isOpen = true;
      return id;
    } catch (error) {
      this.close(id);
      throw refusalOf(error);
    }
  }

  /** @throws SlctError `not_found`; `bad_request`, which also ends the session */
  post(id: string, token: string | undefined, body: string): void {
    const session = this.#sessionOf(id, token);
    try {
      session.take(readMessages(body));
    } catch (error) {
      session.end(endOf(error));
      throw refusalOf(error);
    }
  }

  close(id: string, end: End = { code: "closed", reason: "The connection is closed." }): void {
    this.#sessions.get(id)?.end(end);
  }

  /** For the server of tests. */
  get sessions(): readonly Session[] {
    return [...this.#sessions.values()];
  }

  #sessionOf(id: string, token: string | undefined): Session {
    const session = this.#sessions.get(id);
    if (session !== undefined && session.caller.token === token) return session;
    throw new SlctError("not_found", "This host has no such session for this token. Open a new one.", { status: 404 });
  }

  /** The worker has given that session up, although its connection may not be closed yet. */
  #endEarlier({ worker, token }: Caller, kind: Session["kind"]): void {
    for (const session of this.#sessions.values())
      if (session.caller.worker === worker && session.caller.token === token && session.kind === kind)
        session.end({ code: "exists", reason: "A worker with the same name has opened a new session." });
  }

  /** Weighs the executions after the current turn, because the execution of that turn may be the one to drop. */
  #weighSoon(): void {
    if (this.#isWeighing) return;
    this.#isWeighing = true;
    setImmediate(() => {
      this.#isWeighing = false;
      this.#weigh();
    });
  }

  /**
   * Frees memory in the session that holds most. It first drops the runs that only wait, and ends the session if that
   * is not enough.
   */
  #weigh(): void {
    const { heldBytesMax } = this.#options;
    for (let excess; (excess = this.counts.heldBytes - heldBytesMax) > 0;) {
      const largest = [...this.#sessions.values()].reduce((one, other) => (other.weight > one.weight ? other : one));
      const before = largest.weight;
      largest.shed(excess + heldBytesMax * shedPart);
      if (largest.weight < before) continue;
      const limit = `This session holds most of the ${Math.floor(heldBytesMax / 2 ** 20)} MiB that the host has for runs`;
      largest.end({ code: "overloaded", reason: `${limit}. Run fewer at once, or give the host more memory.` });
    }
  }
}

function full(sessionsMax: number): SlctError {
  const message = `This host has ${sessionsMax} sessions, which is its limit. Try another one.`;
  return new SlctError("overloaded", message, { status: 503 });
}

/** An error without a status is one of a declaration, or says that no node has answered. */
function refusalOf(error: unknown): SlctError {
  const { message } = writeError(error);
  if (isSlctError(error, "unreachable", "timeout", "bad_answer", "node_too_old"))
    return new SlctError("no_leader", `The host does not reach the cluster: ${message}`, { status: 503 });
  if (isSlctError(error) && error.status !== undefined) return error;
  return new SlctError(isSlctError(error, "bad_id") ? "bad_id" : "bad_request", message, { status: 400 });
}
