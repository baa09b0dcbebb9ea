/**
 * Requests of workers: poll for states; take, extend, release and list leases; send a worker heartbeat; pause a state.
 */
import { holdAt } from "../../../protocol/http/holds.ts";
import { SlctError } from "../../../protocol/errors.ts";
import type { Command } from "../../../select/command.ts";
import { senderOf } from "../../../protocol/http/worker-heartbeat.ts";
import type { LeasesOut } from "../../../protocol/http/responses.ts";
import {
  accepted,
  bodyOf,
  chunks,
  etag,
  freshen,
  json,
  reachMinIndex,
  signalOf,
  submit,
  targetOf,
  waitMsOf,
} from "../../exchange.ts";
import type { Exchange, Reply } from "../../exchange.ts";
import { watchHangUp } from "../../http/hang-ups.ts";
import { listChunks } from "../../wire/json/writer.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { leaseMsOf, cursorOf, cursorText, limitOf, msOf, ranges, servesOf, wholeOf } from "../../wire/query.ts";
import { namedWorkerOf, workerOf } from "../../wire/query.ts";
import { lockCommand, lockOf, mutation } from "../../wire/commands.ts";
import { namePrefix, plainText } from "../../wire/values.ts";
import { forWorker } from "../../restored.ts";
import { deliveryChunks } from "../../wire/responses.ts";

export async function pollStates(exchange: Exchange): Promise<Reply> {
  const { api, query } = exchange;
  const prefix = namePrefix(query.get("prefix") ?? "", "prefix", api.rules.limits.idBytesMax);
  const waitMs = waitMsOf(exchange);
  const max = wholeOf(query, "max", ranges.max);
  const leaseMs = msOf(query, "lease");
  const worker = workerOf(exchange.req);
  const serves = servesOf(query);
  await reachMinIndex(exchange);
  const committed = await api.node.submitAndWait(
    (ref) => ({
      kind: "demand",
      for: "poll",
      prefix,
      max,
      leaseMs,
      park: waitMs > 0,
      ref,
      worker,
      ...(serves && { serves }),
    }),
    { waitMs, signal: signalOf(exchange) },
  );
  const { answer: response } = accepted(committed);
  const deliveries = response.kind === "handOuts" ? response.handOuts : [];
  const reply = chunks(
    200,
    await listChunks(deliveries, (one) => deliveryChunks(forWorker(one, api.node.restore))),
    committed.index,
  );
  return deliveries.length > 0 ? reply : { ...reply, changed: false };
}

/** With a lock, the request extends the lease (a heartbeat). Without one, it takes a lease by the ID of the state. */
export async function lockState(exchange: Exchange): Promise<Reply> {
  const { id, given } = targetOf(exchange);
  const body = await bodyOf(exchange, "LockBody");
  const forMs = leaseMsOf(body.For);
  await reachMinIndex(exchange);
  const command = lockCommand(body, { id, given, forMs });
  const worker = workerOf(exchange.req);
  const committed = await submit(exchange, { ...command, worker });
  const { answer: response } = accepted(committed);
  const Held = holdAt(exchange.api.node.holds, id) && true;
  if (response.kind === "lease")
    return json(200, { Lock: response.token, LockUntil: response.untilMs, Held }, committed.index);
  const [delivery] = response.handOuts;
  // A client that takes a run to repair it compares the delivery with the state that it has read, so the times must
  // match.
  const isWorker = exchange.req.headers["slct-worker"] !== undefined;
  const shown = isWorker ? forWorker(delivery, exchange.api.node.restore) : delivery;
  const state = deliveryChunks(shown);
  return chunks(
    200,
    Held ? state.toSpliced(-1, 0, `,"Held":true`) : state,
    committed.index,
    etag(delivery.state.version),
  );
}

/** Filters one page of all running states, so a page can be empty and still have a cursor. */
export async function listLeases(exchange: Exchange): Promise<Reply> {
  const { api, query, req } = exchange;
  const worker = namedWorkerOf(req);
  const prefix = namePrefix(query.get("prefix") ?? "", "prefix", api.rules.limits.idBytesMax);
  const page = present({ prefix, cursor: cursorOf(query), limit: limitOf(query) });
  await freshen(exchange);
  const index = api.node.appliedIndex;
  const { states, cursor } = await api.node.states({ ...page, status: "running", omitsData: true });
  const Leases = states.flatMap(({ state: { id, lock } }) =>
    lock?.worker === worker ? { ID: id, Lock: lock.token, LockUntil: lock.untilMs } : [],
  );
  return { ...json(200, { Leases, Cursor: cursorText(cursor) } satisfies LeasesOut, index), changed: false };
}

/** A node that is not ready could not end the leases in time, so it sends the worker to another one. */
export function takeWorkerHeartbeat({ api, req }: Exchange): Reply {
  const workerHeartbeat = api.node.workerHeartbeat({ worker: namedWorkerOf(req), prefixes: [""] });
  watchHangUp(req.socket, senderOf(workerHeartbeat), () => api.node.hangUp(workerHeartbeat));
  if (api.drain.begun || !api.node.ready())
    throw new SlctError(
      "no_leader",
      "The worker heartbeat counts, but this node is not ready. Send the next one to another node.",
    );
  return { ...json(200, { Alive: true }, api.node.appliedIndex), changed: false };
}

export async function unlockState(exchange: Exchange): Promise<Reply> {
  const { id, given } = targetOf(exchange);
  const delayMs = msOf(exchange.query, "delay");
  const lock = lockOf((await bodyOf(exchange, "HolderBody")).Lock, given.lock);
  return change(exchange, {
    kind: "unlock",
    id,
    ...mutation(given),
    ...(lock !== undefined && { lock }),
    delayMs,
  });
}

export async function pauseState(exchange: Exchange): Promise<Reply> {
  const { id, given } = targetOf(exchange);
  const { Reason } = await bodyOf(exchange, "PauseBody");
  const reason = Reason == null ? "requested" : plainText(Reason, "Reason", 1024);
  return change(exchange, { kind: "pause", id, ...mutation(given), reason });
}

type Change = Extract<Command, { kind: "unlock" | "pause" | "resume" }>;

export async function change(exchange: Exchange, command: Change): Promise<Reply> {
  await reachMinIndex(exchange);
  const committed = await submit(exchange, command);
  const { id, status, version } = accepted(committed).answer;
  return json(200, { ID: id, Status: status, Version: version }, committed.index, etag(version));
}
