/**
 * Ends a run: a cancellation asks its code to stop, a termination needs no code and no worker.
 */
import type { Json, StateOut } from "../protocol/answers.js";
import { endOf } from "../protocol/end.js";
import { readAs } from "../protocol/format.js";
import { cancelChannel, inboxChannel, resultOwner, resultChannel, typeOf } from "../protocol/names.js";
import type { CloseItem } from "../protocol/requests.js";
import { callerEndedReason, cancelSelect, type JournalEntry, type StoredData } from "../protocol/run.js";
import { terminatingReason } from "../protocol/pauses.js";
import { withMark } from "../protocol/labels.js";
import { isEnd, type Seen } from "../protocol/summary.js";
import { terminatedRun } from "../protocol/timeline.js";
import type { Service } from "./service.js";
import { get, getChannel, lockState, openSelects, patchState, seeRun, seeState, unless } from "./states.js";
import { holdMs, journalPages, unlock, withRun } from "./states.js";
import { channelPath, statePath } from "../protocol/paths.js";

/**
 * A paused run is resumed, so that its code hears of it.
 * @returns false if it was cancelled before. @throws `not_found`; `ended` if it has ended in another way
 */
export async function cancel(service: Service, id: string, reason: Json = null): Promise<boolean> {
  const { status, state } = await seeRun({ ...service, codec: undefined }, id);
  const Chan = cancelChannel(id);
  if (isEnd(status) && status !== "cancelled" && !(await getChannel(service, Chan))?.Closed)
    throw hasEnded(service, id, status);
  // A run listens until it is cancelled, or its time is over.
  const select = state.Selects.find(({ ID }) => ID === cancelSelect);
  const isNew = select !== undefined && select.Result === undefined && (await close(service, { Chan, Value: reason }));
  if (select && status === "paused" && state.PausedReason !== terminatingReason) await resume(service, id);
  return isNew;
}

/**
 * The run is paused first, so that no worker takes it again when its lease is ended. If the caller dies on the way, the run
 * stays paused until the request is repeated.
 * @returns false if it was terminated before. @throws `not_found`; `ended` if it has ended in another way
 */
export function terminate(service: Service, id: string, reason?: string): Promise<boolean> {
  return withRun(service, id, async (first) => {
    const isLeftOver =
      first.state.PausedReason === terminatingReason || (first.done && first.state.Status === "paused");
    if (isEnd(first.status) && !isLeftOver) return refuseEnded(service, first);
    checkTerminable(service, first);
    await service.request({ method: "PUT", path: statePath(id, "/pause"), body: { Reason: terminatingReason } });
    const held = await seize(service, first);
    const seen = (await seeState(service, held)) ?? first;
    const hasEnded = seen.done !== undefined || (seen.codec !== undefined && held.Selects.length === 0);
    await (hasEnded ? unlock(service, id, held.Lock) : storeEnd(service, seen, held.Lock, reason));
    await resume(service, id);
    return !hasEnded || refuseEnded(service, await seeRun(service, id));
  });
}

function refuseEnded(service: Service, { status, state }: Seen): false {
  if (status === "terminated") return false;
  throw hasEnded(service, state.ID, status);
}

function hasEnded(service: Service, id: string, status: string): Error {
  return service.error("ended", `${id} has ended: it is ${status}.`);
}

/** Runs wait at a limit, and only its code lets them pass. */
function checkTerminable(service: Service, { ownId }: Seen): void {
  if (typeOf(ownId) !== "slct.limit") return;
  throw service.error("bad_request", `${ownId} enforces a limit. Terminate the runs that hold the limit instead.`);
}

/** Entries of a journal that a busy node reads in a millisecond. */
const entriesPerMs = 10;

/** Takes the lock of a paused run, also from a worker. The lease is long enough to read the journal of a loop. */
async function seize(service: Service, { state, run }: Seen): Promise<StateOut & { Lock: string }> {
  const holder = await service.holder?.(state.ID);
  if (holder) await unlock(service, state.ID, holder.lock).catch(unless("lock_error"));
  const forMs = holdMs + (run?.loops ? Math.floor((state.JournalLength ?? 0) / entriesPerMs) : 0);
  const held = await lockState(service, state.ID, { Paused: true, forMs }).catch(unless("busy"));
  if (held !== undefined) return held;
  if (state.Status !== "paused") await resume(service, state.ID);
  throw service.error("not_ready", "A run can be terminated when the cluster version is 2 or higher.");
}

async function storeEnd(service: Service, seen: Seen, Lock: string, reason: string | undefined): Promise<void> {
  const { state, run, ownId } = seen;
  const { ID: id, Selects } = state;
  const result = {
    error: { message: reason ?? "the run was terminated", code: "terminated", maybeDone: true as const },
  };
  const head = { process: typeOf(ownId), version: run?.version ?? "", request: run?.request };
  const end = { status: "terminated", result } as const;
  const ran = run ? terminatedRun(seen, run, service.nowMs()) : (state.Data as StoredData | undefined);
  const open = [{ Chan: resultChannel(id), Value: result }, ...(await dependents(service, seen, result))];
  // What the token may not write goes on.
  const isOpen = ({ Chan }: CloseItem) => getChannel(service, Chan).then((chan) => !chan?.Closed, unless("forbidden"));
  const mayClose = await Promise.all(open.map(isOpen));
  const Labels = withMark(state.Labels, "terminated");
  const patch = {
    ...{ Lock, ...(Labels && { Labels }) },
    Cancel: openSelects(Selects),
    Close: open.filter((_, at) => mayClose[at]),
  };
  const bare = { ...patch, Data: endOf(head, end), Journal: { Keep: 0 } };
  try {
    const isKept =
      ran &&
      (await patchState(service, id, { ...patch, Data: endOf(head, { ...end, forTimeline: ran }) }).catch(
        unless("too_large", "too_many", "too_deep"),
      ));
    if (!isKept) await patchState(service, id, bare);
  } catch (error) {
    unless("already_resolved", "closed")(error);
    await unlock(service, id, Lock);
    throw service.error("version_mismatch", `${id} has changed.`);
  }
}

/** The service closes so many channels in one request. One is the result of the run. */
const closesMax = 1023;

/** What ends with the run: the tasks that it awaits, and the messages to an object. Other children go on. */
async function dependents(service: Service, seen: Seen, result: object): Promise<CloseItem[]> {
  const { state, space, ownId } = seen;
  const awaited = state.Selects.flatMap(({ Cases, Result }) => (Result ? [] : Cases.filter(({ Op }) => Op === 1)));
  const items: CloseItem[] = [];
  for (const child of new Set(awaited.flatMap(({ Chan }) => resultOwner(Chan) ?? []))) {
    const found = await get<StateOut>(service, statePath(child)).catch(unless("not_found", "forbidden"));
    const task = found && (await seeState(service, found));
    const isOwn = task?.run?.task && (task.run.parent ?? ownId) === ownId && !isEnd(task.status);
    if (isOwn) items.push({ Chan: cancelChannel(child), Value: callerEndedReason });
  }
  const inbox = inboxChannel(state.ID);
  const replies = await repliesOf(service, seen);
  for (const reply of replies) if (reply !== undefined) items.push({ Chan: space + reply, Value: result });
  if (replies.size > 0 || awaited.some(({ Chan }) => Chan === inbox)) items.unshift({ Chan: inbox });
  return items.slice(0, closesMax);
}

/** No channel has a longer name. */
const replyLengthMax = 256;

/** The channels for the replies to the messages that an object has taken. Undefined stands for those that expect none. */
async function repliesOf(service: Service, { state, run, ownId }: Seen): Promise<ReadonlySet<string | undefined>> {
  const replies = new Set<string | undefined>();
  const add = (message: Json | undefined) => {
    const reply = (message as { readonly reply?: unknown } | null)?.reply;
    if (replies.size < closesMax)
      replies.add(typeof reply === "string" && reply.length <= replyLengthMax ? reply : undefined);
  };
  const addAll = (entries: readonly JournalEntry[]) => {
    for (const entry of entries) {
      const message = entry.is === `recv ${inboxChannel(ownId)}` ? readAs(entry, "wait")?.data : undefined;
      if (message !== undefined) add(message);
    }
  };
  for (const { Chan, Data } of state.Results) if (Chan === inboxChannel(state.ID)) add(Data);
  if (!run?.loops) return replies;
  addAll(run.journal ?? []);
  for await (const entries of journalPages(service, state)) addAll(entries);
  return replies;
}

/** @returns false if it was closed already */
async function close(service: Service, { Chan, Value }: CloseItem): Promise<boolean> {
  const request = { method: "POST", path: channelPath(Chan, "/close"), body: { Value } } as const;
  return (await service.request(request).catch(unless("closed"))) !== undefined;
}

function resume(service: Service, id: string): Promise<unknown> {
  return service.request({ method: "PUT", path: statePath(id, "/resume"), body: {} });
}
