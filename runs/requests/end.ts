/** Ends a run in one log entry. A cancellation asks the code to stop. A termination needs no code and no worker. */
import type { Json, PutAnswerOut } from "../../protocol/http/responses.ts";
import { cancelChannel, endChannel, resultChannel, cancelSelect } from "../../protocol/frozen/names.ts";
import { terminatingReason } from "../format/pauses.ts";
import type { PatchBody } from "../../protocol/http/requests.ts";
import { callerEndedReason } from "../format/run.ts";
import { isEnd, type RunView } from "../views/summary.ts";
import { droppedOf, signalsIn } from "../views/unread.ts";
import { isAfter, isRepeated, requestIdFor, writeChange } from "./change.ts";
import type { Conditions, StateApi } from "./service.ts";
import { endedError, hasEnded, ignoring, withRun } from "./states.ts";
import { awaitsValue, terminationOf, unlessTooLarge } from "./termination.ts";
import type { BriefOut } from "../../protocol/http/runs.ts";

interface Asked<Reason> {
  readonly reason?: Reason | undefined;
  readonly requestId?: string | undefined;
  /** Refuses the run if it no longer matches the query that has found it. The write then names the checked version. */
  readonly checkMatch?: ((view: RunView) => Promise<void>) | undefined;
}

/**
 * Cancels a run. A paused run is also resumed, so that its code is told.
 * @throws `not_found`; `ended` if it has ended in another way
 */
export function cancel(
  service: StateApi,
  id: string,
  { reason = null, checkMatch, ...asked }: Asked<Json> = {},
): Promise<BriefOut> {
  const requestId = requestIdFor("cancel", asked.requestId);
  // The remembered response does not say what its write has done, so an idle request is remembered under a further ID.
  const idleId = requestIdFor("idle cancel", asked.requestId);
  const Chan = cancelChannel(id);
  // A cancellation needs no codec, so a missing key must not refuse it.
  return withRun(service.codec ? { ...service, codec: undefined } : service, id, async (view) => {
    const { status, state } = view;
    await checkMatch?.(view);
    const asBefore = async (): Promise<BriefOut> => {
      const hasCancelled = idleId !== undefined && !(await isRepeated(service, state, idleId));
      return { ID: id, Changed: false, ...(hasCancelled && { Repeated: true }) };
    };
    if (isEnd(status) && status !== "cancelled" && !(await service.getChannel(Chan))?.Closed)
      return refuseEnded(service, view, requestId).then(asBefore);
    // A run listens for its cancellation until it is cancelled or times out.
    const select = state.Selects.find(({ ID }) => ID === cancelSelect);
    const Close = select && select.Result === undefined ? [{ Chan, Value: reason }] : [];
    const mayResume = select !== undefined && state.PausedReason !== terminatingReason;
    if (idleId && Close.length === 0 && !(await isRepeated(service, state, requestId)))
      await writeChange(service, state, {}, { requestId: idleId });
    const ifVersion = checkMatch && state.Version;
    const response = await writeChange(service, state, { Close }, { requestId, ifVersion }).catch(
      lookAgainIfClosed(service),
    );
    // The run may stay paused, because `ResumeOn` acts only once and a stored run may lack it. A repeated request gets the
    // same status, but its resume has the same Request-Id and does nothing.
    if (mayResume && response.Status === "paused") await service.resume(id, { requestId });
    return Close.length > 0 && isAfter(response, state) ? { ID: id, Changed: true } : asBefore();
  });
}

/**
 * A termination tries this often to store the open waits and steps for the timeline. A run that keeps changing then
 * ends without them.
 */
const exactTriesMax = 2;
/** A termination tries more often while a signal could reach the run, because a later reset must return that signal. */
const receivingTriesMax = 8;

/**
 * @returns false if the run was terminated before
 * @throws `not_found`; `ended` if it has ended in another way
 */
export async function terminate(
  service: StateApi,
  id: string,
  { reason, checkMatch, ...asked }: Asked<string>,
): Promise<boolean> {
  const requestId = requestIdFor("terminate", asked.requestId);
  let tries = 0;
  return withRun(service, id, async (view) => {
    const { state, status } = view;
    await checkMatch?.(view);
    if (!hasEnded(view)) {
      const isExact = tries++ < (awaitsValue(state) ? receivingTriesMax : exactTriesMax) || checkMatch !== undefined;
      const ifVersion = isExact ? state.Version : undefined;
      return isAfter(await storeEnd(service, view, { reason, requestId, ifVersion }), state);
    }
    if (status !== "terminated") return refuseEnded(service, view, requestId);
    // A terminated run can be stored as paused. `Force` ends that pause.
    await writeChange(service, state, state.Status === "paused" ? { Force: true } : {}, { requestId });
    return false;
  });
}

async function storeEnd(
  service: StateApi,
  view: RunView,
  { reason, ...headers }: Asked<string> & Conditions,
): Promise<PutAnswerOut> {
  const { ID: id } = view.state;
  const details = (await service.holder?.(id))?.details;
  const state = details === undefined ? view.state : { ...view.state, LastDetails: details };
  const isExact = headers.ifVersion !== undefined;
  const { Close: open, whole, around, bare } = await terminationOf(service, { ...view, state }, reason, isExact);
  // Without a version, only the close of the result proves that the run has not ended by itself meanwhile.
  if (!isExact && open[0]?.Chan !== resultChannel(id)) throw service.error("version_mismatch", `${id} has changed.`);
  // A stored run may lack `AtEnd`, so the termination closes their end channel itself.
  const closes = [...open, { Chan: endChannel(id), Value: callerEndedReason }];
  const Close = closes.map((one) => ({ ...one, IfOpen: one.Chan !== resultChannel(id) }));
  // The holder of a lease may have read the signals that the state has.
  const taken = state.Status === "running" ? [] : droppedOf(id, signalsIn(id, state.Results));
  const Dropped = [...(droppedOf(view.ownId, signalsIn(view.ownId, view.run?.received)) ?? []), ...(taken ?? [])];
  const write = (end: PatchBody) =>
    writeChange(
      service,
      state,
      { ...end, ...(Dropped.length > 0 && { Dropped }), Force: true, Close, Own: [endChannel(id)] },
      headers,
    ).catch(lookAgainIfClosed(service));
  for (const end of [isExact && whole, around && { ...around, Nest: "ran" }]) {
    const response = end && (await write(end).catch(unlessTooLarge));
    if (response) return response;
  }
  return write(bare);
}

/** Refuses a change to an ended run, unless an earlier run with this ID has accepted the same request. */
async function refuseEnded(service: StateApi, view: RunView, requestId: string | undefined): Promise<false> {
  if (await isRepeated(service, view.state, requestId)) return false;
  throw endedError(service, view);
}

/** Turns the error `closed` into `version_mismatch`, so that `withRun` reads the run again. */
function lookAgainIfClosed(service: StateApi): (error: unknown) => never {
  return (error) => {
    ignoring("closed")(error);
    throw service.error("version_mismatch", "Somebody else was faster.");
  };
}
