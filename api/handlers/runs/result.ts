/**
 * `GET /run/{id}/result`: waits for the end of a run. It parses only the result, and neither the input nor the journal.
 */
import { SlctError } from "../../../protocol/errors.js";
import { resultOwner } from "../../../protocol/frozen/names.js";
import { present } from "../../../protocol/frozen/present.js";
import type { Json } from "../../../protocol/http/responses.js";
import type { ProgressOut, RunResultOut } from "../../../protocol/http/runs.js";
import { isDoneData } from "../../../runs/format/format.js";
import { isEnvelope } from "../../../runs/format/run.js";
import { endOf, resultOut, statusOf } from "../../../runs/views/summary.js";
import type { State } from "../../../select/types.js";
import {
  freshen,
  idOf,
  json,
  local,
  signalOf,
  waitMsOf,
  withBuffer,
  type Exchange,
  type Reply,
} from "../../exchange.js";
import { Claim, parsedBytesOf } from "../../memory/room.js";
import { inViewOf, knowsForms } from "../../runs/forms.js";
import { withoutFields } from "../../wire/json/fields.js";
import { afterOf, flagOf } from "../../wire/query.js";
import { splitLabel } from "../../wire/traits.js";

/** The fields of an ended run that grow with its input and its journal. */
const kept: ReadonlySet<string> = new Set(["run", "ran", "unread"]);
const awaitedMax = 3;

/** A pause also ends the wait, unless `after` says that the caller knows of it. */
export async function getResult(exchange: Exchange): Promise<Reply> {
  const { node, memory } = exchange.api;
  const id = idOf(exchange);
  const isStored = flagOf(exchange.query, "stored");
  const after = afterOf(exchange.query) ?? -1;
  const endMs = node.nowMs() + waitMsOf(exchange);
  await freshen(exchange);
  for (let before = -1; ;) {
    const look = await memory.shared(node, ["result", id, isStored, knowsForms(exchange.req)], () =>
      lookAt(exchange, id, isStored),
    );
    if ("body" in look) return look;
    const { Status, Version } = look.run;
    const waitMs = endMs - node.nowMs();
    // A wait that brings no change was cut short: its client has left, or the node stops.
    if (waitMs <= 0 || Version === before || (Status === "paused" && Version > after))
      return json(200, { ...look.run, ...(await awaitedBy(exchange, look.awaited)) }, node.appliedIndex);
    before = Version;
    const until = Status === "paused" ? { after: Version } : { status: "stopped" as const };
    await node.watch(id, until, { waitMs, signal: signalOf(exchange) });
  }
}

/** What a wait keeps of an open run. */
interface Open {
  readonly run: ProgressOut;
  readonly awaited: readonly string[];
}

async function lookAt({ api, req }: Exchange, id: string, isStored: boolean): Promise<Reply | Open> {
  const { node, memory } = api;
  const { state, body } = await memory.records.run(async () => {
    const { record } = await node.state(id, local);
    if (!record) throw new SlctError("not_found", `There is no run ${JSON.stringify(id)}.`);
    const data = hasEnded(record.state) ? (record.data ?? Buffer.from("null")) : undefined;
    return { state: record.state, body: data ? withoutFields(data, kept) : "" };
  });
  if (body === "") return openOf(state);
  const claim = new Claim(memory.room);
  try {
    await claim.parse(parsedBytesOf(body));
    const data = JSON.parse(body.toString()) as Json;
    const out = endedOut({ ID: id, Status: statusIn(state), Version: state.version }, data, isStored);
    const reply = json(200, out, node.appliedIndex);
    return withBuffer({ ...reply, body: inViewOf(req, reply.body) });
  } finally {
    claim.end();
  }
}

/** A worker can end a run that somebody has just paused. An open run always has a select. */
function hasEnded({ status, selects }: State): boolean {
  return status === "done" || status === "failed" || (status === "paused" && selects.length === 0);
}

function endedOut(run: ProgressOut, data: unknown, isStored: boolean): RunResultOut {
  if (isEnvelope(data)) return { ...run, Codec: data.codec, Stored: data as unknown as Json };
  if (!isDoneData(data) || typeof data.result !== "object" || data.result === null)
    throw new SlctError("not_found", `The state ${JSON.stringify(run.ID)} is not a run.`, { reason: "no_run" });
  return { ...run, Status: endOf(data), ...(isStored ? { Stored: data.result as Json } : resultOut(data.result)) };
}

/** The status of an ended run whose data a codec hides. */
function statusIn({ status, labels = [] }: State): ProgressOut["Status"] {
  const Labels = Object.fromEntries(labels.map(splitLabel));
  return statusOf({ Status: status === "failed" ? status : "done", Labels });
}

function openOf(state: State): Open {
  const open = state.status === "waiting" ? state.selects.filter(({ result }) => result === undefined) : [];
  const awaited = open
    .flatMap(({ cases }) => cases)
    .flatMap((one) => (one.op === "recv" && resultOwner(one.chan)) || []);
  return { run: progressOf(state), awaited: awaited.slice(0, awaitedMax) };
}

function progressOf(state: State): ProgressOut {
  const Status = state.status === "done" ? statusIn(state) : state.status;
  return present({
    ID: state.id,
    Status,
    Version: state.version,
    PausedReason: state.paused?.reason,
    LastError: state.lastError,
  });
}

/** A run that the token may not read is left out. */
async function awaitedBy({ api }: Exchange, ids: readonly string[]): Promise<Pick<RunResultOut, "Awaited">> {
  const found = await Promise.all(ids.map((id) => api.node.state(id, local).catch(() => undefined)));
  const Awaited = found.flatMap((one) => (one?.record ? progressOf(one.record.state) : []));
  return Awaited.length > 0 ? { Awaited } : {};
}
