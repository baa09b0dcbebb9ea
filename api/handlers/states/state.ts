/**
 * `/state/{id}`: create, commit, patch, read and delete states.
 */
import { holdAt } from "../../../protocol/http/holds.js";
import type { Node } from "../../../cluster/node.js";
import type { PatchCommand, PutCommand } from "../../../select/command.js";
import { isReached, type Acceptance, type ResponseOf, type Until } from "../../../select/outcome.js";
import { statuses, type State } from "../../../select/types.js";
import { SlctError } from "../../../protocol/errors.js";
import { present } from "../../../protocol/frozen/present.js";
import {
  accepted,
  bodyOf,
  chunks,
  etag,
  freshen,
  idOf,
  json,
  local,
  neededBodyOf,
  reachMinIndex,
  signalOf,
  submit,
  targetOf,
  waitMsOf,
  type Exchange,
  type Reply,
} from "../../exchange.js";
import { startsSignalledRun } from "../runs/early-signals.js";
import { afterOf, flagOf, limitOf, msOf, oneOf, wholeOf, workerOf } from "../../wire/query.js";
import { lockOf, mutation, patchCommand, putCommand } from "../../wire/commands.js";
import { forWorker } from "../../restored.js";
import { deliveryChunks, journalChunks, putResponseOut, stateChunks } from "../../wire/responses.js";
import { followUp, prepared } from "../../runs/writes.js";

const untils = [...statuses, "ended", "stopped"] as const;

export async function putState(exchange: Exchange): Promise<Reply> {
  const target = targetOf(exchange);
  return write(exchange, putCommand(await neededBodyOf(exchange, "PutBody"), target));
}

export async function patchState(exchange: Exchange): Promise<Reply> {
  const target = targetOf(exchange);
  const body = await neededBodyOf(exchange, "PatchBody");
  return write(exchange, patchCommand(body, target), body.Brief === true);
}

async function write(exchange: Exchange, asked: PutCommand | PatchCommand, isBrief = false): Promise<Reply> {
  const { api, query } = exchange;
  const leaseMs = msOf(query, "lease");
  const waitMs = waitMsOf(exchange);
  await reachMinIndex(exchange);
  const command = await prepared(exchange, asked);
  const worker = workerOf(exchange.req);
  // A patch without a lock can only correct a callback, and the engine refuses a correction that names a worker.
  const taker = command.kind === "patch" && command.lock === undefined ? {} : { worker };
  const mayWait = query.has("wait") && !(await startsSignalledRun(api.node, command));
  const committed = mayWait
    ? await api.node.submitAndWait((ref) => Object.assign({}, command, taker, { wait: { ref, leaseMs } }), {
        waitMs,
        signal: signalOf(exchange),
      })
    : await submit(exchange, command);
  const reply = putReply(api.node, { command, isBrief }, accepted(committed), committed.index);
  await followUp(api, command);
  return reply;
}

/** The response has the state if it was delivered during the wait, and otherwise says what was stored. */
function putReply(
  node: Node,
  { command, isBrief }: { readonly command: PutCommand | PatchCommand; readonly isBrief: boolean },
  { answer: response, repeated }: Acceptance<ResponseOf<PutCommand | PatchCommand>>,
  index: number,
): Reply {
  const put = response.kind === "put" ? response : response.put;
  const status = put.created && repeated !== true ? 201 : 200;
  const delivery = response.kind === "handOuts" ? response.handOuts[0] : undefined;
  if (delivery) {
    const body = deliveryChunks(forWorker(delivery, node.restore), isBrief ? command : undefined);
    return chunks(status, body, index, etag(delivery.state.version));
  }
  const Created = command.kind === "put" && command.send ? put.created : undefined;
  const Held = put.lease && holdAt(node.holds, put.id) && true;
  return json(status, Object.assign(putResponseOut(put), present({ Created, Held })), index, etag(put.version));
}

// ---------------------------------------------------------------------------------------------------------- reading

/** A wait keeps nothing of the state in memory, and the clients that one write wakes share one response. */
export async function getState(exchange: Exchange): Promise<Reply> {
  const { api, req, query } = exchange;
  const { node, memory } = api;
  const id = idOf(exchange);
  const wanted = wantedOf(exchange);
  const read = (until?: Until) => memory.records.run(() => stateReply(exchange, id, until));
  await freshen(exchange);
  const question = ["state", id, query.get("until"), query.get("holder"), req.headers["if-none-match"]];
  const early = await memory.shared(node, [...question, wanted?.until], () => read(wanted?.until));
  if (early || !wanted) return early as Reply;
  await node.watch(id, wanted.until, { waitMs: wanted.waitMs, signal: signalOf(exchange) });
  return (await memory.shared(node, question, read)) as Reply;
}

/** Undefined if the state has not reached `until`. */
async function stateReply(exchange: Exchange, id: string, until: Until | undefined): Promise<Reply | undefined> {
  const { api, req, query } = exchange;
  const { index, record } = await api.node.state(id, local);
  if (!record) throw new SlctError("not_found", `There is no state ${JSON.stringify(id)}.`);
  if (until && !isReached(until, record.state)) return undefined;
  const tag = etag(record.state.version);
  if (noneMatch(req.headers["if-none-match"], tag.ETag)) {
    return { status: 304, body: "", headers: { "Slct-Index": String(index), ...tag } };
  }
  const state = query.get("until") === "done" ? asDone(record.state) : record.state;
  return chunks(200, stateChunks(state, record.data, query.get("holder") === "true"), index, tag);
}

/**
 * Shows a failed state as done to a client that waits for `done`. It may compare the status, and would ask again at
 * once.
 */
function asDone(state: State): State {
  return state.status === "failed" ? { ...state, status: "done" } : state;
}

export async function getJournal(exchange: Exchange): Promise<Reply> {
  const { api, query } = exchange;
  const id = idOf(exchange);
  const from = wholeOf(query, "from", { min: 0, max: Number.MAX_SAFE_INTEGER, default: 0 });
  const page = { from, max: limitOf(query) };
  await freshen(exchange);
  return api.memory.records.run(async () => {
    const { index, record } = await api.node.journal(id, page, local);
    if (!record) throw new SlctError("not_found", `There is no state ${JSON.stringify(id)}.`);
    return chunks(200, journalChunks(record, from), index, etag(record.state.version));
  });
}

interface Wanted {
  readonly until: Until;
  readonly waitMs: number;
}

/** What a long poll waits for; undefined if the request does not wait. */
function wantedOf(exchange: Exchange): Wanted | undefined {
  const { query } = exchange;
  const waitMs = waitMsOf(exchange);
  const until = oneOf(untils, query.get("until"), "until");
  const status = until === "done" ? "ended" : until;
  const after = afterOf(query);
  if (waitMs === 0 || (status === undefined && after === undefined)) return undefined;
  return { waitMs, until: { ...(status && { status }), ...(after !== undefined && { after }) } };
}

function noneMatch(header: string | undefined, tag: string): boolean {
  const tags = header?.split(",").map((one) => one.trim().replace(/^W\//, ""));
  return tags?.some((one) => one === tag || one === "*") ?? false;
}

// --------------------------------------------------------------------------------------------------------- deleting

export async function deleteState(exchange: Exchange): Promise<Reply> {
  const { query } = exchange;
  const { id, given } = targetOf(exchange);
  const force = flagOf(query, "force");
  const lock = lockOf((await bodyOf(exchange, "HolderBody")).Lock, given.lock);
  await reachMinIndex(exchange);
  const committed = await submit(exchange, {
    kind: "delete",
    id,
    ...mutation(given),
    ...(lock !== undefined && { lock }),
    ...(force && { force }),
  });
  accepted(committed);
  return json(200, { ID: id, Deleted: true }, committed.index);
}
