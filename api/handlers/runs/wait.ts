/**
 * `GET /run/{id}`: reads a run, and waits for it. A wait keeps only the version of the run in memory, and the clients
 * that one write wakes share one response.
 */
import { runStatuses } from "../../../protocol/http/runs.ts";
import { isEnd, isReached, type Wait } from "../../../runs/views/summary.ts";
import { runOut, type RunValues } from "../../../runs/requests/reads/read.ts";
import type { StateApi } from "../../../runs/requests/service.ts";
import { apart, loadRun } from "../../../runs/requests/states.ts";
import { freshen, idOf, json, signalOf, waitMsOf, withBuffer, type Exchange, type Reply } from "../../exchange.ts";
import { afterOf, oneOf } from "../../wire/query.ts";

const untils = [...runStatuses, "ended"] as const;

/** The response, or how far the run has come if the request must still wait. */
type Look = Reply | { readonly version: number; readonly isPaused: boolean };

/** When the wait times out, the response shows the run as it is. */
export async function getRun(exchange: Exchange, service: StateApi): Promise<Reply> {
  const { api, query } = exchange;
  const { node, memory } = api;
  const id = idOf(exchange);
  const until = oneOf(untils, query.get("until"), "until");
  const after = afterOf(query) ?? -1;
  const values = oneOf(["full", "none"] as const, query.get("values"), "values");
  const isForEnd = until !== undefined && (until === "ended" || until === "paused" || isEnd(until));
  const endMs = node.nowMs() + waitMsOf(exchange);
  const signal = signalOf(exchange);
  await freshen(exchange);
  for (let before = -1; ;) {
    const wait = node.nowMs() < endMs ? { until, after } : {};
    const read = () => apart(service, (own) => lookAt(exchange, own, { ...wait, before, values }));
    const look = await memory.shared(node, ["run", id, wait, before, values, query.get("consistency")], read);
    if ("body" in look) return look;
    before = look.version;
    const next = { ...(isForEnd && !look.isPaused && { status: "stopped" as const }), after: Math.max(after, before) };
    await node.watch(id, next, { waitMs: Math.max(0, endMs - node.nowMs()), signal });
  }
}

interface Question extends Wait {
  /** The version of the last look. */
  readonly before: number;
  readonly values: RunValues | undefined;
}

async function lookAt(exchange: Exchange, service: StateApi, wait: Question): Promise<Look> {
  const view = await loadRun(service, idOf(exchange), { isStale: true });
  const { Version, Status, PausedReason } = view.state;
  const run = { Version, Status: view.status, ...(PausedReason !== undefined && { PausedReason }) };
  // A wait that brings no change was cut short: its client has left, or the node stops.
  if (!isReached(run, wait) && Version !== wait.before) return { version: Version, isPaused: Status === "paused" };
  return withBuffer(json(200, await runOut(service, view, wait.values), exchange.api.node.appliedIndex));
}
