/**
 * Responses as a token may see them. The rights cover the names in a request, but its response can have further names:
 * the owners of a channel, and whatever the first request with the same Request-Id has used.
 */
import type { Committed } from "../../cluster/node.ts";
import { SlctError } from "../../protocol/errors.ts";
import type { EngineResponse } from "../../select/outcome.ts";
import type { Chan, PutResponse } from "../../select/types.ts";
import { visibleTo } from "./rights.ts";
import type { Token } from "./tokens.ts";

/** @throws SlctError `forbidden` */
export function visibleOutcome<A extends EngineResponse>(token: Token, committed: Committed<A>): Committed<A> {
  const { outcome } = committed;
  if (!outcome.ok || (outcome.repeated !== true && outcome.answer.kind !== "chan")) return committed;
  return { ...committed, outcome: { ...outcome, answer: visibleResponse(token, outcome.answer) as A } };
}

function visibleResponse(token: Token, response: EngineResponse): EngineResponse {
  switch (response.kind) {
    case "chan":
      return withVisibleOwners(token, response);
    case "put":
      return withVisibleSpawned(token, response);
    case "parked":
    case "handOuts":
      return response.put ? { ...response, put: withVisibleSpawned(token, response.put) } : response;
    case "result": {
      const { op, chan } = response.result;
      if (op === "time" || chan == null || sees(token, chan)) return response;
      throw new SlctError("forbidden", `The token ${token.name} may not read the first response to this Request-Id.`);
    }
    case "done":
    case "group":
    case "lease":
    case "state":
      return response;
  }
}

export function withVisibleOwners<T extends { readonly chan: Chan }>(token: Token, record: T): T {
  const { chan } = record;
  const owners = chan.owners?.filter(({ state }) => sees(token, state));
  return owners ? { ...record, chan: { ...chan, owners } } : record;
}

function withVisibleSpawned(token: Token, put: PutResponse): PutResponse {
  return put.spawned ? { ...put, spawned: put.spawned.filter(({ id }) => sees(token, id)) } : put;
}

function sees(token: Token, name: string): boolean {
  return visibleTo(token).some((prefix) => name.startsWith(prefix));
}
