/**
 * Passes a request of a session on to the member that has the session, because a balancer may send it to any node.
 *
 * The request goes only to the URL that the cluster has stored for that member, follows no redirect, and is never
 * repeated.
 */
import { once } from "node:events";
import { Agent, request, type IncomingMessage } from "node:http";
import { Agent as SecureAgent, request as secureRequest } from "node:https";
import type { Logger } from "pino";
import type { ProblemOut } from "../../protocol/http/responses.ts";
import { errorCodes, SlctError } from "../../protocol/errors.ts";
import { refusalOf } from "../problem.ts";
import type { ApiLimits } from "../rules.ts";
import { receiveBody } from "../wire/body.ts";
import { noSession } from "./sessions.ts";

/** This header names the node that has passed the request on, so that no other node passes it on again. */
const passedHeader = "slct-passed-by";
/** After this time without a request, the session has ended anyway. */
const relayMsMax = 10_000;
const responseLengthMax = 64 * 1024;
/** A member that cannot be reached is logged at most this often. */
const warningMs = 60_000;
/** With a timeout, an agent also closes an idle connection before the server does. */
const agentOptions = { keepAlive: true, timeout: 5000 };

interface Member {
  readonly id: string;
  readonly api: string;
}

export interface RelayOptions {
  /** The ID of this node. */
  readonly self: string;
  /** Undefined if there is no such member. */
  readonly memberUrl: (id: string) => string | undefined;
  readonly limits: Pick<ApiLimits, "bodyBytesMax">;
  readonly logger: Logger;
}

export class Relay {
  readonly #options: RelayOptions;
  readonly #plain = new Agent(agentOptions);
  readonly #secure = new SecureAgent(agentOptions);
  readonly #warnedMs = new Map<string, number>();

  constructor(options: RelayOptions) {
    this.#options = options;
  }

  /** @throws SlctError `not_found`, `no_leader`, `timeout`, or the refusal of the other node */
  async pass(req: IncomingMessage, { owner, session }: { owner: string; session: string }): Promise<void> {
    if (passedHeader in req.headers) {
      const help = `Its URL in the list of members must lead to it, not to a balancer: see slct member move.`;
      throw new SlctError(
        "not_found",
        `This request was passed on to ${owner}, but reached ${this.#options.self}. ${help}`,
      );
    }
    const api = this.#options.memberUrl(owner);
    if (api === undefined) throw noSession();
    const member = { id: owner, api };
    const body = await receiveBody(req, this.#options.limits);
    const { authorization } = req.headers;
    const { status, text } = await this.#send(member, session, authorization, body);
    if (status === 204) return;
    const problem = problemIn(text);
    if (problem) throw refusalOf(status, problem.code, problem.detail ?? problem.title);
    throw this.#failure(
      member,
      "no_leader",
      `the response has the status ${status}, and is not that of a node`,
      urlHelp,
    );
  }

  async #send(member: Member, session: string, authorization: string | undefined, body: Buffer | undefined) {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), relayMsMax);
    try {
      const url = new URL(`${member.api}/session/${encodeURIComponent(session)}`);
      const [send, agent] = url.protocol === "https:" ? [secureRequest, this.#secure] : [request, this.#plain];
      const headers = { "content-type": "application/json", [passedHeader]: this.#options.self };
      if (authorization !== undefined) Object.assign(headers, { authorization });
      const sent = send(url, { method: "POST", agent, headers, signal: late.signal });
      // The connection can still fail after the response has begun. Reading it throws then.
      sent.on("error", () => undefined).end(body);
      const [response] = (await once(sent, "response")) as [IncomingMessage];
      let text = "";
      for await (const piece of response.setEncoding("utf8"))
        if ((text += piece as string).length > responseLengthMax) break;
      return { status: response.statusCode ?? 0, text };
    } catch (error) {
      if (late.signal.aborted) throw this.#failure(member, "timeout", `no response within ${relayMsMax} ms`, urlHelp);
      const { code = "", message } = error as NodeJS.ErrnoException;
      throw this.#failure(member, "no_leader", message.trim() || code, helpFor(code));
    } finally {
      clearTimeout(timer);
    }
  }

  #failure({ id, api }: Member, code: "no_leader" | "timeout", cause: string, help: string): SlctError {
    const message = `${this.#options.self} cannot pass the request on to ${id} at ${api}: ${cause}. ${help}`;
    if (performance.now() - (this.#warnedMs.get(id) ?? -Infinity) >= warningMs) {
      this.#warnedMs.set(id, performance.now());
      this.#options.logger.warn({ event: "session_relay", member: id }, message);
    }
    return new SlctError(code, message);
  }
}

const urlHelp = "Open a new session. If that node runs, let the others reach this URL, or change it: slct member move.";

function helpFor(code: string): string {
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return "The certificate of a node must have the name in its URL.";
  if (code === "CERT_HAS_EXPIRED") return "Renew the certificate of that node.";
  if (/CERT|SIGNATURE/.test(code)) return "Start the nodes with NODE_EXTRA_CA_CERTS, the file of your authority.";
  return urlHelp;
}

function problemIn(text: string): ProblemOut | undefined {
  try {
    const problem = JSON.parse(text) as ProblemOut;
    return errorCodes.includes(problem.code) ? problem : undefined;
  } catch {
    return undefined;
  }
}
