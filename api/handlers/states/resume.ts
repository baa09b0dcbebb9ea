/**
 * Resumes paused states, one or many. The same request can correct a wrong callback.
 */
import type { Callback, State } from "../../../select/types.ts";
import type { CallbackBody } from "../../../protocol/http/requests.ts";
import { isOutOfAttempts } from "../../../runs/format/pauses.ts";
import type { BodyOf } from "../../contract.ts";
import { bodyOf, freshen, json, targetOf } from "../../exchange.ts";
import type { Api, Exchange, Reply } from "../../exchange.ts";
import { mutation } from "../../wire/commands.ts";
import { parseCallback } from "../../wire/parts.ts";
import { clamp, cursorOf, cursorText, ranges } from "../../wire/query.ts";
import { namePrefix } from "../../wire/values.ts";
import { change } from "./lease.ts";

export async function resumeState(exchange: Exchange): Promise<Reply> {
  const { id, given } = targetOf(exchange);
  const correction = correctionOf(exchange.api, (await bodyOf(exchange, "ResumeBody")).Callback);
  return change(exchange, { kind: "resume", id, ...mutation(given), ...correction });
}

/** Resumes a page of states, each in an entry of its own. A state that changes meanwhile is left out. */
export async function resumeStates(exchange: Exchange): Promise<Reply> {
  const { api } = exchange;
  const body = await bodyOf(exchange, "ResumeAllBody");
  const prefix = namePrefix(body.Prefix ?? "", "Prefix", api.rules.limits.idBytesMax);
  const limit = clamp(body.Limit ?? ranges.limit.default, ranges.limit);
  const cursor = cursorOf(new Map([["cursor", body.Cursor ?? ""]]));
  const correction = correctionOf(api, body.Callback);
  await freshen(exchange);
  const page = await api.node.states({ prefix, status: "paused", limit, ...(cursor && { cursor }) });
  const found = page.states.filter(({ state }) => isWanted(state, body));
  const outcomes = await Promise.all(
    found.map(({ state: { id, version } }) =>
      api.node.submit({ kind: "resume", id, ifVersion: version, ...correction }),
    ),
  );
  const resumed = outcomes.filter(({ outcome }) => outcome.ok).length;
  return json(200, { Resumed: resumed, Cursor: cursorText(page.cursor) }, api.node.appliedIndex);
}

function isWanted({ callback, lastError, paused }: State, { URI, Error, Reason }: BodyOf<"ResumeAllBody">): boolean {
  const reason = paused?.reason ?? "";
  if (Reason == null ? !isOutOfAttempts(reason) : reason !== Reason) return false;
  return (callback?.uri ?? "").startsWith(URI ?? "") && (lastError ?? "").includes(Error ?? "");
}

function correctionOf(api: Api, body: CallbackBody | null | undefined): { readonly callback?: Callback | null } {
  return body === undefined ? {} : { callback: body && parseCallback(body, api.rules) };
}
