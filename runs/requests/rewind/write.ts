/**
 * The one write of a rewind. It replaces the run if that is still as it was read. In the same entry it cancels
 * children, reopens channels, and rejects dropped requests.
 */
import type { StateOut } from "../../../protocol/http/responses.ts";
import { rejection } from "../../format/ask.ts";
import { journalChange, writeRun } from "../../format/format.ts";
import { cancelChannel, endChannel, cancelSelect } from "../../../protocol/frozen/names.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { withMark } from "../../../protocol/labels.ts";
import { isEndChannel, ownChannels, permitChannel } from "../../../protocol/names.ts";
import type { NewRepair } from "../../format/repairs/repair.ts";
import type { CloseItem, MakeBody, PatchBody } from "../../../protocol/http/requests.ts";
import { reopenedChannels } from "../../rules/rewind/closes.ts";
import { startAtOf } from "../../rules/rewind/data.ts";
import { waitsInPlace } from "../../rules/rewind/in-place.ts";
import type { Rewind } from "../../rules/rewind/rewind.ts";
import type { RunningData } from "../../format/run.ts";
import { resumingSelects, startNow } from "../../format/start.ts";
import { isAfter, isRepeated, writeChange } from "../change.ts";
import { originals, storedLength } from "../repairs/outline.ts";
import { inGroups, recorded } from "../repairs/repair.ts";
import type { StateApi } from "../service.ts";
import { encodeLike, ignoring } from "../states.ts";
import type { RunValues } from "./values.ts";

export interface Change extends Pick<RunValues, "promises" | "unanswered"> {
  readonly data: RunningData;
  /** The children to cancel, with their namespace. */
  readonly cancelled: readonly string[];
  /** The result that a call gets by hand. */
  readonly result: CloseItem | undefined;
  /** The run that this task must not outlive. */
  readonly caller: string | undefined;
  readonly repair: NewRepair;
  readonly requestId: string | undefined;
}

/** The service closes at most 1,024 channels in one request, and the record of the repair needs one of them. */
export const closedMax = 1023;
/**
 * The service reopens at most this many channels in one request. Further promises of a run are deleted first, one by
 * one.
 */
const reopenedMax = 1024;
/**
 * The entries that a retry moves in the journal may have this many characters. One request must move them all, and no
 * request can be larger.
 */
const movedLengthMax = 20 * 1024 * 1024;

/**
 * @returns false for a repeated request
 * @throws `version_mismatch`, `too_large`
 */
export async function writeRewind(service: StateApi, plan: Rewind, change: Change): Promise<boolean> {
  const { state, space, ownId } = plan.view;
  const { data, promises, result } = change;
  const isResumed = plan.request.verb === "resume";
  const Labels = plan.way === "compensate" || isResumed ? undefined : withMark(state.Labels, undefined);
  const reopened = reopenedChannels(plan).map((chan) => space + chan);
  const Make = await buffersOf(service, reopened);
  const body = {
    ...(await patchOf(service, state, data, plan.data)),
    ...present({ Labels, Make: Make.length > 0 ? Make : undefined }),
    // Without gaps, no worker completes the rewind.
    ...(isResumed && data.gaps === undefined ? waitsInPlace(plan) : newWaits(plan, change)),
    Reopen: [
      ...(isResumed ? [] : [space + permitChannel(ownId, plan.data), ...ownChannels(state.ID)]),
      ...promises,
      ...reopened,
      // A termination has closed the end channel, and the tasks that continue listen there again.
      ...(plan.view.status === "terminated" ? [endChannel(state.ID)] : []),
      ...(result ? [result.Chan] : []),
    ],
    ...closings(plan, change, Make),
  };
  try {
    return await rewrite(service, state, body, change);
  } catch (error) {
    if (body.Journal?.Add?.length) ignoring("too_large", "too_many")(error);
    throw body.Journal?.Add?.length ? movesTooMuch(service, state) : error;
  }
}

function newWaits(plan: Rewind, { data, caller, repair }: Change): PatchBody {
  const { ID: id, Selects, Results, Places = [] } = plan.view.state;
  // A resumed run keeps its deadline, and a cancellation that it has got.
  const interruptions = Selects.filter(({ ID }) => ID === cancelSelect).map(({ ID, Cases, Result }) => ({
    ID,
    // The token may not cover the parent of a workflow. A termination of that parent also finds the child by its wait.
    Cases: data.task || Result ? Cases : Cases.filter(({ Chan }) => !isEndChannel(Chan)),
  }));
  const Add =
    plan.request.verb === "resume"
      ? [startNow, ...interruptions]
      : resumingSelects({ id, data, caller, startAt: startAtOf(plan, repair.t) });
  // The run releases its places, and its next worker takes them again.
  const Free = [...new Set(Places.map(({ As }) => As))];
  // The new data has these values, so the service must neither return nor list them.
  const Seen = Results.flatMap(({ Select, From }) => (From === undefined ? [] : Select));
  return { Force: true, Add, ...(Seen.length > 0 && { Seen }), ...(Free.length > 0 && { Free }) };
}

/** A channel loses its buffer when it opens again, and the code may have made it before the point. */
async function buffersOf(service: StateApi, chans: readonly string[]): Promise<MakeBody[]> {
  const buffers = await inGroups(service, chans, async (own, Chan) => {
    const { Buffer = 0 } = (await own.getChannel(Chan)) ?? {};
    return { Chan, Buffer, KeepWaiters: true };
  });
  return buffers.filter(({ Buffer }) => Buffer > 0);
}

/**
 * The channels that the change closes and owns. If there are too many dropped requests, it rejects only the last ones,
 * because only those can still have a caller. A reply that was already given stays.
 */
function closings(
  { view, request }: Rewind,
  { cancelled, result, unanswered }: Change,
  made: readonly MakeBody[],
): PatchBody {
  const deed = { reset: "reset", resume: "resumed" }[request.verb as string] ?? "retried";
  const cancels = cancelled.map((id) => ({ Chan: cancelChannel(id), Value: `its parent was ${deed}`, IfOpen: true }));
  const others = [...cancels, ...(result ? [result] : [])];
  const own = [...ownChannels(view.state.ID), ...made.map(({ Chan }) => Chan)];
  const replies = [...new Set(unanswered)];
  // The run owns and disowns these channels, because a channel that loses its last owner is deleted after the retention
  // time.
  const Disown = replies.slice(Math.max(0, replies.length - closedMax + Math.max(others.length, own.length)));
  const Value = rejection("unanswered", `The run was ${deed} before it answered the request.`);
  const Close = [...others, ...Disown.map((Chan) => ({ Chan, Value, IfOpen: true }))];
  return { Own: [...own, ...Disown], ...(Close.length > 0 && { Close }), ...(Disown.length > 0 && { Disown }) };
}

async function rewrite(
  service: StateApi,
  state: StateOut,
  patch: PatchBody,
  { repair, requestId }: Change,
): Promise<boolean> {
  const body = await recorded(service, state, patch, repair);
  const chans = body.Reopen ?? [];
  const more = chans.slice(0, -reopenedMax);
  if (more.length > 0 && (await isRepeated(service, state, requestId))) return false;
  for (const chan of more) await service.deleteChannel(chan).catch(ignoring("not_found", "busy"));
  const whole = { ...body, Reopen: chans.slice(-reopenedMax) };
  return isAfter(await writeChange(service, state, whole, { requestId, ifVersion: state.Version }), state);
}

/**
 * Builds the patch from `old` to `data`. Both have an outline as their journal, so this translates to stored entries
 * and positions.
 */
async function patchOf(service: StateApi, state: StateOut, data: RunningData, old: RunningData): Promise<PatchBody> {
  const change = journalChange(data, old.journal);
  if (change === undefined) return { Data: await encodeLike(service, state, writeRun(data)) };
  const Add: object[] = [];
  let length = 0;
  for await (const entry of originals(service, state, change.add)) {
    length += JSON.stringify(entry).length;
    if (length > movedLengthMax) throw movesTooMuch(service, state);
    Add.push(await encodeLike(service, state, entry));
  }
  const positionOf = (at: number) => at + storedLength(data.journal.slice(0, at)) - Math.min(at, data.journal.length);
  const gaps = data.gaps && { gaps: { ...data.gaps, at: positionOf(data.gaps.at) } };
  return {
    Data: await encodeLike(service, state, writeRun({ ...data, ...gaps })),
    Journal: { Keep: positionOf(change.keep), Add },
  };
}

function movesTooMuch(service: StateApi, { ID }: StateOut): Error {
  const why = `The results that ${ID} got after its failed step are too large to be kept in one write.`;
  return service.error("too_large", `${why} Retry or fork it from that step: the later steps then run again.`);
}
