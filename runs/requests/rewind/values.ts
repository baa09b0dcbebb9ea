/**
 * Collects the values that a rewind returns to a run, and those that it drops. runs/rules/rewind/values.ts decides which.
 */
import { estimatedValues } from "../../format/unknown-loops.ts";
import type { Received } from "../../format/run.ts";
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { Json, ResultOut } from "../../../protocol/http/responses.ts";
import { replyKeyIn } from "../../format/ask.ts";
import { closedChannelOf, errorOf, isOperation, readAs } from "../../format/format.ts";
import {
  replyChannel,
  inboxName,
  isInboxOf,
  isPromiseOf,
  promiseOpIn,
  requestNameIn,
} from "../../../protocol/names.ts";
import { parseLabel } from "../../format/operation.ts";
import { droppedLoops } from "../../rules/rewind/dropped-work.ts";
import { comesAfter } from "../../rules/rewind/fork.ts";
import type { Rewind } from "../../rules/rewind/rewind.ts";
import { deletedSignalsRisk, type Risk } from "../../rules/rewind/risks.ts";
import {
  exchangeIn,
  hasToolCalls,
  isQuestion,
  inOrder,
  receivedByLoops,
  valuesIn,
  withFailedIterations,
} from "../../rules/rewind/values.ts";
import type { JournalEntry, PastEntry } from "../../format/run.ts";
import { unreadOp, type DroppedOut } from "../../../protocol/http/runs.ts";
import { originals } from "../repairs/outline.ts";
import { inGroups, listedMax } from "../repairs/repair.ts";
import type { StateApi } from "../service.ts";
import { decode, ignoring } from "../states.ts";
import { Descendants, mayRepeatRuns } from "./children/descendants.ts";
import {
  droppedRequest,
  droppedSignal,
  senderOf,
  signalsTo,
  unreadSignals,
  upToLastOf,
  type Signal,
} from "./signals.ts";

export interface RunValues {
  /** The values for the data of the run: those that return, and those that were on their way to it. */
  readonly received: readonly ResultOut[];
  /** How many values the run gets again. */
  readonly returning: number;
  /** How many values should return, and cannot. */
  readonly lost: number;
  /** The request drops values that the run has not kept, so `dropped` lacks them. */
  readonly dropsUnlisted: boolean;
  readonly dropped: readonly DroppedOut[];
  /** The dropped runs whose signals only the worker can discard, because they are in an inbox or in a running loop. */
  readonly senders: readonly string[];
  /** The reply channels of the requests that the run never takes again. These names have their namespace. */
  readonly unanswered: readonly string[];
  /** The promises that open again. */
  readonly promises: readonly string[];
}

/**
 * The values that return to the run may have this many characters together, because one request stores them in its
 * data.
 */
const returnedLengthMax = 1024 * 1024;

/** @throws `too_large`, `busy` */
export async function valuesOf(service: StateApi, plan: Rewind): Promise<RunValues> {
  const { view, data, request, loops } = plan;
  const entries = await droppedExchanges(service, plan);
  const run = { id: view.ownId, seed: data.seed };
  const running = droppedLoops(plan);
  const all = valuesIn(run, entries, [...running.values()]);
  // The worker returns the values of the loops that it drops.
  const cut = [...running].flatMap(([op, frame]) => (op in loops ? [] : frame));
  const returned = request.dropsSignals ? [] : valuesIn(run, entries, cut).returned;
  const unread = await unreadValues(service, plan);
  const droppedNotes = [...new Map([...running, ...receivedByLoops(entries)])];
  const unknown = droppedNotes.reduce((sum, [op, notes]) => sum + (unknownValues(plan, op, notes).lostValues ?? 0), 0);
  const waiting = mayRepeatRuns(plan) ? await unreadSignals(service, view) : [];
  const senders = [...all.returned, ...unread.values].map(({ Data }) => senderOf(Data));
  const repeated = await repeatedAmong(service, plan, [...senders, ...waiting.map(({ sender }) => sender)]);
  const isStale = ({ Data }: ResultOut) => repeated.has(senderOf(Data));
  const stale = waiting.filter(({ sender }) => repeated.has(sender));
  checkRoom(service, plan, upToLastOf(waiting, repeated), repeated);
  const discarded = inOrder([
    ...all.dropped,
    ...all.returned.filter((one) => request.dropsSignals === true || isStale(one)),
    ...unread.values.filter(isStale).map((one) => ({ ...one, Select: unreadOp })),
  ]);
  const ofWorker = Object.values(loops).flatMap(({ received = [] }) => received.filter(isStale));
  const left = [...stale.map(({ sender }) => sender), ...ofWorker.map(({ Data }) => senderOf(Data))];
  const promises = await promisesOf(service, plan);
  const lost = all.lost + unknown + unread.lost;
  return {
    received: inOrder([...returned, ...unread.values].filter((one) => !isStale(one))),
    returning: request.dropsSignals ? 0 : all.returned.filter((one) => !isStale(one)).length,
    senders: left.filter((sender) => sender !== undefined),
    lost: request.dropsSignals ? 0 : lost,
    dropsUnlisted: request.dropsSignals === true && lost > 0,
    dropped: [
      ...discarded.slice(0, listedMax + 1).map((one) => droppedOut(plan, one, data.names)),
      ...stale.slice(0, listedMax + 1).map((one) => droppedSignal(view, one)),
      ...promises.settled,
    ],
    unanswered: discarded.flatMap(({ Data }) => {
      const key = replyKeyIn(Data);
      return key === undefined ? [] : replyChannel(view.state.ID, key);
    }),
    promises: promises.all.map((chan) => view.space + chan),
  };
}

/** The senders that the code starts again, and that therefore send their signals again. */
async function repeatedAmong(
  service: StateApi,
  plan: Rewind,
  senders: readonly (string | undefined)[],
): Promise<ReadonlySet<string | undefined>> {
  const repeated = new Set<string>();
  if (!mayRepeatRuns(plan)) return repeated;
  const descendants = new Descendants(service, plan);
  for (const id of new Set(senders))
    if (id !== undefined && (await descendants.isRepeated(id)) === "yes") repeated.add(id);
  return repeated;
}

/**
 * The worker takes these signals from the inboxes, and keeps those of other senders in the data of the run. This checks
 * that they fit.
 *
 * @throws `too_large`
 */
function checkRoom(
  service: StateApi,
  { view }: Rewind,
  taken: readonly Signal[],
  repeated: ReadonlySet<string | undefined>,
): void {
  const kept = taken.filter(({ sender }) => !repeated.has(sender));
  if (kept.reduce((sum, { length }) => sum + length, 0) <= returnedLengthMax) return;
  const why = `${view.state.ID} has unread signals of children that would start again, and the signals before them are too large to move.`;
  throw service.error("too_large", `${why} Choose a later step, or fork the run and terminate it.`);
}

/** The signals that are lost with the children which the rewind deletes. */
export interface DeletedSignals {
  /** Nobody sends these signals again. */
  readonly dropped: readonly DroppedOut[];
  /** The loops of a child have not kept all their values, so `dropped` lacks some. */
  readonly dropsUnlisted: boolean;
  readonly risks: readonly Risk[];
  /** The runs that send their signals again. */
  readonly senders: readonly string[];
}

/** @param deleted the children, without their namespace */
export async function deletedSignals(
  service: StateApi,
  plan: Rewind,
  deleted: readonly string[],
): Promise<DeletedSignals> {
  const { space, ownId } = plan.view;
  const read = await inGroups(service, deleted, (own, id) => signalsTo(own, space + id));
  const children = read.filter((child) => child !== undefined);
  const senders = children.flatMap(({ signals, requests, unanswered }) =>
    [...signals, ...requests, ...unanswered].map(({ sender }) => sender),
  );
  // The runs that an earlier rewind has dropped send their signals again too, if no worker has continued since.
  const { ending = [], senders: earlier = [] } = plan.data.gaps?.checks ?? {};
  const repeated = new Set([...ending, ...earlier, ...(await repeatedAmong(service, plan, senders))]);
  const kept = new Set(plan.journal.map(({ child }) => child));
  const dropped: DroppedOut[] = [];
  const risks: Risk[] = [];
  for (const { view, signals, requests, unanswered, promises, lost } of children) {
    // The run sends its own signals again only if it repeats the start of the child.
    const isGone = ({ sender }: Signal) => (sender === ownId ? kept.has(view.ownId) : !repeated.has(sender));
    const gone = signals.filter(isGone);
    const goneRequests = requests.filter(isGone);
    dropped.push(...gone.slice(0, listedMax + 1).map((one) => droppedSignal(view, one)));
    // As in the run itself, an unanswered request and a promise are only listed. They refuse no rewind.
    const listed = [...goneRequests, ...unanswered.filter(isGone)];
    dropped.push(...listed.slice(0, listedMax + 1).map((one) => droppedRequest(view, one)));
    dropped.push(...promises.map((Op): DroppedOut => ({ ID: view.state.ID, Op, Kind: "promise" })));
    if (plan.request.dropsSignals) continue;
    // A loop counts its signals and its requests together.
    const kind = lost > 0 ? "message" : "signal";
    if (gone.length + lost > 0) risks.push(deletedSignalsRisk(view.state.ID, gone.length + lost, kind));
    if (goneRequests.length > 0) risks.push(deletedSignalsRisk(view.state.ID, goneRequests.length, "request"));
  }
  const dropsUnlisted = children.some(({ lost }) => lost > 0);
  return { dropped, dropsUnlisted, risks, senders: [...repeated].filter((sender) => sender !== undefined) };
}

function droppedOut({ view }: Rewind, { Select: Op, Chan, Data }: ResultOut, names?: readonly string[]): DroppedOut {
  const { ID } = view.state;
  const chan = String(Chan);
  const request = replyKeyIn(Data) && requestNameIn(chan);
  if (request) return { ID, Op, Kind: "request", Name: request };
  if (isInboxOf(view.ownId, chan)) return { ID, Op, Kind: "signal", Name: inboxName(view.ownId, chan, names) };
  return { ID, Op, Kind: "value", Name: view.space + chan };
}

/**
 * The dropped entries that have a value, or that decide whether a value returns. A retry that continues drops only
 * failures, so it has none, unless it drops a signal or sets entries aside.
 */
async function droppedExchanges(service: StateApi, plan: Rewind): Promise<JournalEntry[]> {
  const { view, request, journal, removed, compensating, aside, way } = plan;
  // An outline has each label at least once, so most long journals need no second read.
  const mayHaveValues = [...journal, ...removed, ...compensating].some(
    (entry) => isOperation(entry.op) && readAs(entry, "wait", "loop"),
  );
  const dropsValues = way === "repeat" || aside.size > 0 || (way === "continue" && request.dropsSignals);
  if (!mayHaveValues || !dropsValues) return [];
  const entries: JournalEntry[] = [];
  let length = 0;
  for await (const entry of originals(service, view.state, [...removed, ...compensating])) {
    const exchange = exchangeIn(entry);
    const isOfAgent = isQuestion(entry) || hasToolCalls(entry);
    if (exchange === undefined && !isOfAgent && !(entry.answer ?? entry.child ?? readAs(entry, "loop"))) continue;
    const isReturned = exchange?.Op === caseOps.recv && !request.dropsSignals;
    length += isReturned ? JSON.stringify(exchange).length : 0;
    if (length > returnedLengthMax) {
      const why = `The signals that ${view.state.ID} has read since then are too large to return.`;
      throw service.error("too_large", `${why} Choose a later step, or drop the signals.`);
    }
    entries.push(exchange && !isReturned ? { ...entry, data: { reply: replyKeyIn(exchange.Data) ?? null } } : entry);
  }
  return entries;
}

/** The values that have left their channels for the run, and that its code has not got. */
async function unreadValues(service: StateApi, plan: Rewind): Promise<{ values: ResultOut[]; lost: number }> {
  const { state, space, done, ownId } = plan.view;
  const { received = [], journal, loops = {} } = plan.data;
  // While a worker holds the run, the state still has the results that the code has got.
  const recorded = new Set(journal.map(({ op }) => op));
  const isOfPastIteration = (op: string) =>
    Array.from(op.matchAll(/@(\d+)/g)).some(({ 1: n, index }) => loops[op.slice(0, index)]?.n !== Number(n));
  const isKept = ({ Select, Index }: ResultOut) => received.some((one) => one.Select === Select && one.Index === Index);
  // In a new epoch the code sends again.
  const counts = ({ Op, Ok, Select }: ResultOut) =>
    Ok && (Op === caseOps.recv || (Op === caseOps.send && plan.way !== "repeat" && !plan.aside.has(Select)));
  const results = done?.unread ?? state.Results.map((one) => ({ ...one, Chan: String(one.Chan).slice(space.length) }));
  // A resume leaves its other results in the state, or is refused: see `checkWaits` in rewind.ts.
  const isInState = ({ Select }: ResultOut) =>
    plan.request.verb === "resume" && !plan.data.gaps && !plan.aside.has(Select);
  const fresh = results.filter(
    (one) =>
      counts(one) && !isInState(one) && !recorded.has(one.Select) && !isOfPastIteration(one.Select) && !isKept(one),
  );
  // A node reads large results as null if a state has many of them. A signal is never null.
  if (!done && fresh.some(({ Data }) => Data === null))
    throw service.error(
      "busy",
      `${state.ID} has received a value that a reset could lose. Let a worker take it first.`,
    );
  const whole = fresh.filter(({ Data, Chan }) => Data !== null || !isInboxOf(ownId, String(Chan)));
  const decoded = async (one: ResultOut): Promise<ResultOut> => {
    const Data: Json = (await decode(service, one.Data)) ?? null;
    return { ...one, Data };
  };
  const values = await Promise.all([...received.filter(counts), ...whole].map(decoded));
  return { values, lost: fresh.length - whole.length + Number(done?.mayLackValues ?? false) };
}

/** A retry with `dropSignals` drops the value of a promise if that has made the code throw. */
function droppedPromises({ view, removed, request }: Rewind): DroppedOut[] {
  const hasValue = (entry: JournalEntry) => isPromiseOf(view.ownId, closedChannelOf(entry) ?? "") && !errorOf(entry);
  const entries = request.dropsSignals ? removed.filter(hasValue) : [];
  return entries.map(({ op }) => ({ ID: view.state.ID, Op: op, Kind: "promise" }));
}

/** A promise opens again if the dropped part has waited for it, even if its value came too late for that wait. */
async function promisesOf(service: StateApi, plan: Rewind): Promise<{ all: string[]; settled: DroppedOut[] }> {
  const { view, data, journal, removed, open, awaited, way } = plan;
  const isOwn = (chan: unknown): chan is string => typeof chan === "string" && isPromiseOf(view.ownId, chan);
  if (way !== "repeat") return { all: awaited.filter(isOwn), settled: droppedPromises(plan) };
  const sinceMs = removed[0]?.t ?? Infinity;
  const left = (data.past?.entries ?? []).filter((entry) => readAs(entry, "left") && (entry.t ?? 0) >= sinceMs);
  const dropped = withFailedIterations(removed);
  const waits = new Map(Object.entries(view.done?.promises ?? {}));
  for (const entry of [...left, ...open, ...dropped])
    for (const chan of channelsOf(entry).filter(isOwn)) waits.set(chan, entry.op);
  const loops = [...droppedLoops(plan), ...receivedByLoops(dropped)];
  const readInLoops = loops.flatMap(([op, notes]) =>
    (notes.promises ?? unknownValues(plan, op, notes).promises ?? []).filter(isOwn).map((chan) => ({ op, chan })),
  );
  for (const { op, chan } of readInLoops) if (!waits.has(chan)) waits.set(chan, op);
  for (const [chan, op] of await earlyPromises(service, plan)) if (!waits.has(chan)) waits.set(chan, op);
  // A promise that the run has settled itself before the point stays closed, because nobody would settle it again.
  for (const entry of journal) if (readAs(entry, "effect")) for (const chan of channelsOf(entry)) waits.delete(chan);
  const read = new Set([...dropped.map(closedChannelOf), ...readInLoops.map(({ chan }) => chan)]);
  const settled = await inGroups(service, [...waits].slice(0, listedMax + 1), async (own, [chan, Op]) => {
    const isSettled = read.has(chan) || (await own.getChannel(view.space + chan))?.Closed;
    return isSettled ? ({ ID: view.state.ID, Op, Kind: "promise" } as const) : undefined;
  });
  return { all: [...waits.keys()], settled: settled.filter((one) => one !== undefined) };
}

/**
 * The promises that the dropped part has made, with their operations. The journal lacks a promise that was settled before
 * the code waited for it, and the repeated code must not get its value.
 */
async function earlyPromises(service: StateApi, { view, journal, removed }: Rewind): Promise<[string, string][]> {
  const page = await service.listChannels(`${view.state.ID}/p/`, { limit: listedMax }).catch(ignoring("forbidden"));
  return (page?.Channels ?? []).flatMap(({ Chan, Closed }): [string, string][] => {
    const chan = Chan.slice(view.space.length);
    const made = Closed ? promiseOpIn(view.ownId, chan) : undefined;
    if (made === undefined || journal.some(({ op }) => comesAfter(op, made))) return [];
    const isDropped = journal.length === 0 || removed.some(({ op }) => comesAfter(made, op));
    return isDropped ? [[chan, made]] : [];
  });
}

function channelsOf({ is }: PastEntry): string[] {
  const operation = parseLabel(is);
  if (operation?.kind === "select") return operation.cases.map(({ Chan }) => String(Chan));
  return operation?.kind === "close" ? [operation.chan] : [];
}

/** The estimate for an unknown loop that the rewind drops. It is empty for all other loops. */
function unknownValues({ view, data, open }: Rewind, loop: string, { unknown }: Received): Received {
  return unknown ? estimatedValues(view.ownId, data.past, loop, [...data.journal, ...open]) : {};
}
