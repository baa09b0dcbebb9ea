/**
 * The changes of a run in cluster versions 1 and 2, which nodes of 0.1.0 to 0.3.0 serve. Each change takes several
 * requests there, and must survive the death of its caller.
 *
 * Delete this file with its calls when those versions are no longer supported. `repairSelect` and `terminatingReason` go with it.
 */
import { caseOps } from "../../../protocol/case-ops.js";
import type { Json, ResultOut, StateOut } from "../../../protocol/responses.js";
import { longFingerprint } from "../../../protocol/frozen/fingerprint.js";
import { resultChannel, splitId } from "../../../protocol/frozen/names.js";
import { inboxChannel, ownChannels } from "../../../protocol/names.js";
import { channelPath, statePath } from "../../../protocol/paths.js";
import { terminatingReason } from "../../format/pauses.js";
import type { CaseBody, CloseItem, PatchBody, SelectBody } from "../../../protocol/requests.js";
import { unreadSignalsMax, repairSelect } from "../../format/run.js";
import { firstState, withMessage } from "../../format/start.js";
import { isEnd, type RunView } from "../../views/summary.js";
import type { StateApi } from "../service.js";
import { taken } from "../start.js";
import {
  create,
  encodeShared,
  endedError,
  endedForSender,
  getChannel,
  hasEnded,
  holdMs,
  lockEnded,
  lockState,
  openSelects,
} from "../states.js";
import { patchState, resume, loadRun, decodeRun, stateOf, ignoring, unlock, withRun } from "../states.js";
import { inboxBuffer, makeInbox, stamped, type StartAndTell } from "../tell.js";
import { terminationOf, unlessTooLarge } from "../termination.js";

// ------------------------------------------------------------------------------------------------ cancel and terminate

/**
 * If the caller dies between the requests, the next cancellation resumes the run.
 *
 * @returns whether this call has closed the channel
 */
export async function cancelInSteps(
  service: StateApi,
  { state, status }: RunView,
  { close, mayResume }: { readonly close: CloseItem | undefined; readonly mayResume: boolean },
): Promise<boolean> {
  const send = ({ Chan, Value }: CloseItem) =>
    service.request({ method: "POST", path: channelPath(Chan, "/close"), body: { Value } }).catch(ignoring("closed"));
  const isNew = close !== undefined && (await send(close)) !== undefined;
  if (mayResume && status === "paused") await resume(service, state.ID);
  return isNew;
}

/**
 * The run is paused first, so that no worker takes it again when its lease is ended. If the caller dies between the
 * requests, the run stays paused until the request is repeated.
 * @returns false if the run was terminated before
 * @throws `not_found`; `ended` if it has ended in another way
 */
export function terminateInSteps(service: StateApi, id: string, reason?: string): Promise<boolean> {
  return withRun(service, id, async (first) => {
    const isLeftOver =
      first.state.PausedReason === terminatingReason || (first.done && first.state.Status === "paused");
    if (isEnd(first.status) && !isLeftOver) return refuseEnded(service, first);
    await service.request({ method: "PUT", path: statePath(id, "/pause"), body: { Reason: terminatingReason } });
    const held = await seize(service, first);
    const view = (await decodeRun(service, held)) ?? first;
    const isOver = view.done !== undefined || (view.codec !== undefined && held.Selects.length === 0);
    await (isOver ? unlock(service, id, held.Lock) : storeEnd(service, view, held.Lock, reason));
    await resume(service, id);
    return !isOver || refuseEnded(service, await loadRun(service, id));
  });
}

function refuseEnded(service: StateApi, view: RunView): false {
  if (view.status === "terminated") return false;
  throw endedError(service, view);
}

/** A busy node reads this many entries of a journal in a millisecond. */
const entriesPerMs = 10;

/** Takes the lease on a paused run, even from a worker. The lease is long enough to read the journal of a loop. */
async function seize(service: StateApi, { state, run }: RunView): Promise<StateOut & { Lock: string }> {
  const holder = await service.holder?.(state.ID);
  if (holder) await unlock(service, state.ID, holder.lock).catch(ignoring("lock_error"));
  const forMs = holdMs + (run?.loops ? Math.floor((state.JournalLength ?? 0) / entriesPerMs) : 0);
  const held = await lockState(service, state.ID, { Paused: true, forMs }).catch(ignoring("busy"));
  if (held !== undefined) return held;
  if (state.Status !== "paused") await resume(service, state.ID);
  throw service.error("not_ready", "A run can be terminated when the cluster version is 2 or higher.");
}

async function storeEnd(service: StateApi, view: RunView, Lock: string, reason: string | undefined): Promise<void> {
  const { ID: id, Selects, Data: ran } = view.state;
  const { Close, whole, around, bare } = await terminationOf(service, view, reason);
  const write = (end: PatchBody) => patchState(service, id, { ...end, Lock, Cancel: openSelects(Selects), Close });
  const kept = whole ?? (around && { ...around, Data: { ...(around.Data as object), ran } });
  try {
    if (!kept || !(await write(kept).catch(unlessTooLarge))) await write(bare);
  } catch (error) {
    ignoring("already_resolved", "closed")(error);
    await unlock(service, id, Lock);
    throw service.error("version_mismatch", `${id} has changed.`);
  }
}

// --------------------------------------------------------------------------------------------------- retry and restart

/** If the caller dies between the requests, a timer gives the run to a worker, which closes its result again. */
export async function retryInSteps(service: StateApi, state: StateOut, { Reopen, ...body }: PatchBody): Promise<true> {
  await patchState(service, state.ID, { ...body, ...(await reopen(service, state, Reopen ?? [])) });
  return true;
}

/** The lease for a deletion. If its caller dies, others who restart the run wait this long. */
const deleteMs = 2000;

/**
 * Deletes a run if it has ended.
 *
 * @param isOver a narrower condition
 * @returns whether its ID is free
 */
export async function forgetInSteps(service: StateApi, id: string, isOver = hasEnded): Promise<boolean> {
  const remove = async (view: RunView) => {
    if (!isOver(view)) return false;
    // While the result is closed, the run gets no signal that would be deleted with it. The channels that the run owns
    // are deleted with it.
    const isOwner = (await getChannel(service, resultChannel(id)))?.Owners?.includes(id);
    const { Lock } = await (isOwner
      ? lockEnded(service, view.state, deleteMs)
      : reopen(service, view.state, ownChannels(id)));
    await service.request({ method: "DELETE", path: statePath(id), lock: Lock });
    return true;
  };
  return (await withRun(service, id, remove).catch(ignoring("not_found"))) ?? true;
}

/** If the caller dies while it holds an ended run, this timer fires, and a worker closes the result again. */
function repairTimer(stateVersion: number, afterMs: number): SelectBody & { readonly ID: string } {
  return { ID: `${repairSelect} ${stateVersion}`, Cases: [{ Op: caseOps.time, After: afterMs }] };
}

/** Locks a run that has ended, and deletes its closed channels, so that others can wait there again. */
async function reopen(service: StateApi, state: StateOut, chans: readonly string[]) {
  const { ID, Version } = state;
  const { Lock, Selects } = await lockEnded(service, state);
  const timer = repairTimer(Version, 2 * holdMs);
  await patchState(service, ID, { Lock, Hold: true, Add: [timer], Cancel: openSelects(Selects) });
  for (const chan of chans)
    await service.request({ method: "DELETE", path: channelPath(chan) }).catch(ignoring("not_found", "busy"));
  return { Lock, Cancel: [timer.ID] };
}

// ------------------------------------------------------------------------------------------------------ start and tell

/** How often one try begins again because others have started, ended or deleted the run. */
const roundsMax = 50;

/** The positions of the cases of an offer. */
const cases = { created: 0, ended: 1, sent: 2, none: 3 } as const;

/**
 * A Request-Id must count once for two routes, and the service remembers it for each route. So each round begins with a
 * select whose response is remembered even if it sends nothing, and all tries of a request take the same way.
 * @returns whether this request has created the run
 * @throws `ended`; `exists` if the state is no run; `too_many` if the inbox is full; `closed`, `busy`
 */
export async function startAndTellInRounds(service: StateApi, call: StartAndTell): Promise<boolean> {
  const { id } = call.run;
  const Chan = inboxChannel(id, call.inbox);
  const storedSignal = stamped(service, call);
  const Data = await encodeShared(service, storedSignal);
  const request = call.requestId && longFingerprint(`${Chan}\n${call.requestId}`);
  // The start closes this channel, so that a concurrent try of the same request does not send the signal too.
  const receipt = request && `${id}/~by/${request.slice(0, 24)}`;
  const select = (round: number, Cases: readonly CaseBody[]) =>
    service.request<ResultOut>({
      method: "POST",
      path: "/select",
      body: { Cases, Choice: "order" },
      requestId: request && `${request}.${round}`,
    });
  const wasOffered = (round: number) =>
    request && select(round, [{ Op: caseOps.recv, Chan: null }]).catch(ignoring("not_ready"));

  for (let round = 0, left = roundsMax; left > 0; round++) {
    // An inbox that belongs to the run is deleted with it, so no signal is stored without a run.
    const inbox = await getChannel(service, Chan);
    const isOwned = inbox?.Owners?.includes(id) === true;
    const { Case, Error } = await select(round, [
      { Op: caseOps.recv, Chan: receipt ?? null },
      { Op: caseOps.recv, Chan: resultChannel(id) },
      isOwned ? { Op: caseOps.send, Chan, Data } : { Op: caseOps.recv, Chan: null },
      { Op: caseOps.default },
    ]);
    if (Error) throw service.error("closed", `${Chan} is closed.`);
    if (Case === cases.sent || Case === cases.created) return Case === cases.created;
    // An earlier try has continued from here. It may have sent the signal to a run that is deleted by now.
    if (await wasOffered(round + 1)) continue;
    if (await create(service, id, await firstStateOf(service, call, storedSignal, receipt), request)) return true;
    await makeWay(service, call, isOwned && inbox.Values >= unreadSignalsMax);
    left--;
  }
  throw service.error("busy", `Others keep changing ${id}.`);
}

async function firstStateOf(service: StateApi, call: StartAndTell, storedSignal: object, receipt: string | undefined) {
  const { run, inbox, callback } = call;
  const data = withMessage(run.data, inboxChannel(splitId(run.id).id, inbox), storedSignal as Json);
  const state = firstState(run, await encodeShared(service, data), callback);
  const Chan = inboxChannel(run.id, inbox);
  return {
    ...state,
    Make: [{ Chan, ...inboxBuffer(run.id) }],
    ...(receipt && { Close: [receipt], Own: [...(state.Own ?? []), receipt] }),
  };
}

/**
 * Prepares the next round after an existing state has not taken the signal: gives the run its inbox, or deletes the
 * run.
 */
async function makeWay(service: StateApi, { run: { id }, inbox, ifEnded }: StartAndTell, isFull: boolean) {
  // The sender needs no codec for the data of the run.
  const plain = { ...service, codec: undefined };
  const state = await stateOf(plain, id);
  if (state === undefined) return;
  const view = await decodeRun(plain, state);
  if (view === undefined) throw taken(service, id, "is not a run");
  if (hasEnded(view)) {
    if (ifEnded !== "restart") throw await endedForSender(service, id);
    await forgetInSteps(plain, id);
  } else if (isFull)
    throw service.error("too_many", `${inboxChannel(id, inbox)} has ${unreadSignalsMax} unread signals.`);
  else await makeInbox(service, id, inbox);
}
