/**
 * Decides what a termination stores and closes. It only reads: end.ts makes the write.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { present } from "../../protocol/frozen/present.ts";
import { hasHadWorker } from "../rules/amend.ts";
import type { CaseOut, Json, StateOut } from "../../protocol/http/responses.ts";
import { endOf, messageIn, replyChannelOf, type End } from "../format/end.ts";
import { markLabel, withMark } from "../../protocol/labels.ts";
import { cancelChannel, cancelSelect, resultChannel, resultOwner } from "../../protocol/frozen/names.ts";
import { inboxChannel, isMessage, isPromiseOf, ownerOf } from "../../protocol/names.ts";
import { typeOf } from "../../protocol/names.ts";
import { isOwedMark, owedAt } from "../format/repairs/owed.ts";
import { pageMax } from "../../protocol/http/paths.ts";
import type { CloseItem, PatchBody, UnreadItem } from "../../protocol/http/requests.ts";
import { callerEndedReason, type JournalEntry, type LeaseDetails, type Owed } from "../format/run.ts";
import { awaitedStartAt } from "../format/start.ts";
import { unreadValuesOf } from "../rules/unread-values.ts";
import { isEnd, type RunView } from "../views/summary.ts";
import { terminatedRun } from "../views/timeline.ts";
import type { StateApi } from "./service.ts";
import { journalPages, decodeRun, ignoring } from "./states.ts";

export interface Termination {
  /** The channels that were still open. */
  readonly Close: readonly CloseItem[];
  /** The end without the run, for `Nest` or for a copy of its encoded data. Undefined if the run keeps no timeline. */
  readonly around: PatchBody | undefined;
  /** The end with the run as it was read. This is also undefined if a codec hides the run. */
  readonly whole: PatchBody | undefined;
  /** The end that keeps nothing. */
  readonly bare: PatchBody;
}

/** Whether a value could leave its channel for the run at any moment. */
export function awaitsValue({ Selects }: StateOut): boolean {
  const isForValue = ({ Op, Chan }: CaseOut) => (Op === caseOps.recv || Op === caseOps.send) && !resultOwner(Chan);
  return Selects.some(({ ID, Cases, Result }) => ID !== cancelSelect && !Result && Cases.some(isForValue));
}

/** @param isExact the write names the version of the state, so the run has exchanged no other values than these */
export async function terminationOf(
  service: StateApi,
  view: RunView,
  reason: string | undefined,
  isExact = true,
): Promise<Termination> {
  const { state, run, ownId } = view;
  const result = {
    error: { message: reason ?? "the run was terminated", code: "terminated", maybeDone: true as const },
  };
  const head = { process: typeOf(ownId), version: run?.version ?? "", request: run?.request };
  const entries = await lastEntries(service, view);
  const owed = owedIn(view, entries);
  // With a codec, the listed copies would be plain text.
  const Unread = service.codec?.writes ? undefined : unreadOf(view, entries);
  const end = { status: "terminated", result, owed, values: valuesOf(view, isExact) } as const;
  const Labels = withMark(state.Labels, owed ? "owed" : "terminated");
  const ran = run && terminatedRun(view, run, service.nowMs());
  const closes = [{ Chan: resultChannel(state.ID), Value: result }, ...(await dependents(service, view, result))];
  return {
    Close: await stillOpen(service, closes),
    around: run && !ran ? undefined : { Labels, Unread, Data: endOf(head, end) },
    whole: ran && { Labels, Unread, Data: endOf(head, { ...end, forTimeline: ran }) },
    bare: {
      Labels,
      Data: endOf(head, { ...end, values: {}, owed: owed && { ...owed, isFinal: true } }),
      Journal: { Keep: 0 },
    },
  };
}

/**
 * Saves what a rewind must know about the selects and the lease, because they end with the run. These facts go next to
 * the run's data, which may be encoded.
 */
function valuesOf({ state, space, ownId }: RunView, isExact: boolean): NonNullable<End["values"]> {
  const own = (chan: unknown) => String(chan).slice(space.length);
  // The service gives a value that no lease has shown to another receiver, so a repair must not copy it.
  const exchanged = state.Results.filter(
    ({ Op, Ok, Returnable }) => Ok && !Returnable && (Op === caseOps.recv || Op === caseOps.send),
  );
  const waits = state.Selects.flatMap(({ ID, Cases }) => Cases.map(({ Chan }) => [own(Chan), ID] as const));
  const promises = waits.filter(([chan]) => isPromiseOf(ownId, chan));
  const { hidden } = (state.LastDetails ?? {}) as LeaseDetails;
  return present({
    unread: exchanged.length > 0 ? exchanged.map((one) => ({ ...one, Chan: own(one.Chan) })) : undefined,
    mayLackValues: (!isExact && awaitsValue(state)) || undefined,
    startAt: awaitedStartAt(state.Selects),
    hadWorker: hasHadWorker(state) || undefined,
    hiddenSteps: hidden instanceof Array && hidden.length > 0 ? hidden : undefined,
    promises: promises.length > 0 ? Object.fromEntries(promises) : undefined,
  });
}

/** A handler for `catch` that ignores the errors of an end that is too large with the run in it. */
export const unlessTooLarge = ignoring("too_large", "too_many", "too_deep");

/**
 * Keeps the items whose channels are open. It also leaves out channels that the token may not read, so their runs
 * continue.
 */
async function stillOpen(service: StateApi, items: readonly CloseItem[]): Promise<CloseItem[]> {
  const isOpen = ({ Chan }: CloseItem) => service.getChannel(Chan).then((chan) => !chan?.Closed, ignoring("forbidden"));
  const mayClose = await Promise.all(items.map(isOpen));
  return items.filter((_, at) => mayClose[at]);
}

/** The end of the journal: at most one page, if the journal is stored apart from the data. */
async function lastEntries(service: StateApi, { state, run }: RunView): Promise<JournalEntry[]> {
  const entries = [...(run?.journal ?? [])];
  const from = Math.max(0, (state.JournalLength ?? 0) - pageMax);
  if (run) for await (const page of pagesWhileStable(service, state, from)) entries.push(...page);
  return entries;
}

/** The values of shared channels that a commit has stored, and on which no work has succeeded. */
function unreadOf({ run, space, ownId }: RunView, journal: readonly JournalEntry[]): PatchBody["Unread"] {
  const kept = [...(run?.unfinished ?? []), ...(run?.received ?? [])];
  const values = unreadValuesOf(ownId, { journal, kept, isInterrupted: true });
  const inSpace = (one: UnreadItem) => ({ ...one, Chan: space + one.Chan, From: one.From && space + one.From });
  return values.length > 0 ? values.map(inSpace) : undefined;
}

/** Finds a compensation that has failed while others still run, or that a retry has not finished yet. */
function owedIn({ state, run }: RunView, entries: readonly JournalEntry[]): Owed | undefined {
  const mark = entries.find(isOwedMark);
  if (mark) return owedAt(mark);
  const isOwed = run?.retried?.isOwed ?? state.Labels?.[markLabel] === "owed";
  const message = run ? "its retry was terminated" : "a codec hides its error";
  return isOwed ? { error: { message } } : undefined;
}

/** The service closes at most 1,024 channels in one request. The result and the end of the run need two of them. */
const closesMax = 1022;

/**
 * The further channels that a termination closes: the replies to an object's messages, and the cancellations of awaited
 * calls. Not every child listens to the end of its caller, because a repair or a new timeout replaces that select.
 */
async function dependents(service: StateApi, view: RunView, result: object): Promise<CloseItem[]> {
  const { state, space, ownId } = view;
  const awaited = state.Selects.flatMap(({ Cases, Result }) =>
    Result ? [] : Cases.filter(({ Op }) => Op === caseOps.recv),
  );
  const items: CloseItem[] = [];
  for (const child of new Set(awaited.flatMap(({ Chan }) => resultOwner(Chan) ?? []))) {
    const found = await service.getState(child).catch(ignoring("forbidden"));
    const { run, status } = (found && (await decodeRun(service, found))) ?? {};
    const isOwn = (run?.task ?? run?.isCalled) && (run?.parent ?? ownId) === ownId && status && !isEnd(status);
    if (isOwn) items.push({ Chan: cancelChannel(child), Value: callerEndedReason });
  }
  const inbox = inboxChannel(state.ID);
  const replies = await repliesOf(service, view);
  for (const reply of replies) if (reply !== undefined) items.push({ Chan: space + reply, Value: result });
  if (replies.size > 0 || awaited.some(({ Chan }) => Chan === inbox)) items.unshift({ Chan: inbox });
  return items.slice(0, closesMax);
}

/**
 * The reply channels of the messages that an object has taken. Undefined stands for the messages that expect no reply.
 */
async function repliesOf(
  service: StateApi,
  { state, run, space, ownId }: RunView,
): Promise<ReadonlySet<string | undefined>> {
  const replies = new Set<string | undefined>();
  const add = (message: Json | undefined) => {
    if (replies.size < closesMax) replies.add(replyChannelOf(message));
  };
  const addAll = (entries: readonly JournalEntry[]) => {
    for (const entry of entries) {
      const message = messageIn(entry, ownId);
      if (message !== undefined) add(message);
    }
  };
  for (const { Chan, Data } of state.Results) if (Chan === inboxChannel(state.ID)) add(Data);
  for (const { Chan } of state.AtEnd ?? [])
    if (isMessage(Chan) && ownerOf(Chan) !== state.ID) replies.add(Chan.slice(space.length));
  if (!run?.loops) return replies;
  addAll(run.journal ?? []);
  for await (const entries of pagesWhileStable(service, state)) addAll(entries);
  return replies;
}

/**
 * Stops without an error if the journal changes. A loop may drop entries all the time, and that must not keep its run
 * from being terminated.
 */
async function* pagesWhileStable(
  service: StateApi,
  state: StateOut,
  from = 0,
): AsyncGenerator<readonly JournalEntry[]> {
  try {
    yield* journalPages(service, state, from);
  } catch (error) {
    ignoring("version_mismatch")(error);
  }
}
