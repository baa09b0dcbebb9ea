/**
 * `/session`: workers in other languages (docs/api/sessions.md). Decides who may have a session on this node, and for how long.
 */
import { SlctError } from "../../protocol/errors.ts";
import { sessionRefusal, visibleTo } from "../access/rights.ts";
import { linesType, streamHeaders } from "../http/event-stream.ts";
import { cutOffReason } from "../http/isolation.ts";
import type { Exchange, Reply } from "../exchange.ts";
import type { End } from "../sessions/host.ts";
import { noSession } from "../sessions/sessions.ts";

export async function openSession(exchange: Exchange): Promise<undefined> {
  const { api, caller, req, res } = exchange;
  const { sessions, node } = api;
  if (caller && visibleTo(caller).length === 0) throw sessionRefusal(caller.name);
  if (sessions === undefined) {
    const help = "A node runs one unless it has --host-sessions 0. The cluster of slct/testing has none.";
    throw new SlctError("not_found", `This node runs no host for sessions. ${help}`);
  }
  if (!node.ready()) throw new SlctError("no_leader", "This node is not ready. Open the session at another node.");
  const opening = res.parts
    ? { req, res, parts: res.parts }
    : { req: res.http.req, res: res.http, headers: streamHeaders(exchange, linesType) };
  const ended = new AbortController();
  const end = (why: End) => ended.abort(why);
  const unwatch = api.isolation.watch(() => end({ code: "no_leader", reason: cutOffReason }));
  try {
    await api.access.asWait(
      req,
      () => sessions.serve(opening, ended.signal),
      () => end({ code: "unauthorized", reason: "The token of this session is no longer valid." }),
    );
  } finally {
    unwatch();
  }
}

export async function postToSession({ api, res, params }: Exchange): Promise<Reply> {
  const session = params["id"] ?? "";
  const owner = session.slice(0, Math.max(0, session.lastIndexOf(".")));
  if (owner !== api.node.id) await api.relay.pass(res.http.req, { owner, session });
  else if (api.sessions) await api.sessions.post(session, res.http.req);
  else throw noSession();
  // The request counts as unchanged, because the audit log already has the changes that the host makes with the token.
  return { status: 204, body: "", headers: { "Slct-Index": String(api.node.appliedIndex) }, changed: false };
}
