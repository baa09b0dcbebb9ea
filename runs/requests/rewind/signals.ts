/**
 * Reads the signals in the inboxes of a run, and the signals that would be lost with a deleted child. This changes
 * nothing.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ChannelsOut, Json, ResultOut } from "../../../protocol/http/responses.ts";
import { replyKeyIn } from "../../format/ask.ts";
import { inboxName, inboxPrefix, isInboxOf, promiseOpIn, requestNameIn } from "../../../protocol/names.ts";
import { pageMax } from "../../../protocol/http/paths.ts";
import { acceptsRequest, replyOp, valuesIn, type Values } from "../../rules/rewind/values.ts";
import { labelOf } from "../../format/operation.ts";
import { storedSignalOf, type JournalEntry } from "../../format/run.ts";
import { unreadOp, type DroppedOut } from "../../../protocol/http/runs.ts";
import type { RunView } from "../../views/summary.ts";
import { originals } from "../repairs/outline.ts";
import type { StateApi } from "../service.ts";
import { loadRun, ignoring } from "../states.ts";
import { journalOf } from "./children/children.ts";

type Receiver = Pick<RunView, "state" | "space" | "ownId">;

export interface Signal {
  /** The operation that has read the signal, or {@link unreadOp}. */
  readonly op: string;
  /** The channel, without its namespace. */
  readonly chan: string;
  /** The run that has sent the signal, if it comes from a run. */
  readonly sender: string | undefined;
  /** The length of the signal's JSON. */
  readonly length: number;
}

/** Only a run has a slash in its name. No codec covers the signals of runs. */
export function senderOf(value: Json | undefined): string | undefined {
  const { from } = storedSignalOf(value);
  return typeof from === "string" && from.includes("/") ? from : undefined;
}

function signalOf(op: string, chan: string, value: Json | undefined): Signal {
  return { op, chan, sender: senderOf(value), length: JSON.stringify(value ?? null).length };
}

function requestsAmong(values: readonly ResultOut[]): Signal[] {
  const requests = values.filter(({ Chan, Data }) => replyKeyIn(Data) && requestNameIn(Chan));
  return requests.map(({ Select, Chan, Data }) => signalOf(Select, String(Chan), Data));
}

export function droppedSignal({ state, ownId, run }: RunView, { op, chan }: Signal): DroppedOut {
  return { ID: state.ID, Op: op, Kind: "signal", Name: inboxName(ownId, chan, run?.names) };
}

export function droppedRequest({ state }: RunView, { op, chan }: Signal): DroppedOut {
  return { ID: state.ID, Op: op, Kind: "request", Name: requestNameIn(chan) ?? chan };
}

/** The signals in the inboxes of a run. The signals of one inbox keep their order. */
export async function unreadSignals(service: StateApi, { state, space }: Receiver): Promise<Signal[]> {
  const signals: Signal[] = [];
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page: ChannelsOut = await service.listChannels(inboxPrefix(state.ID), { limit: pageMax, cursor });
    for (const { Chan, Values } of page.Channels)
      for await (const value of buffered(service, Chan, Values))
        signals.push(signalOf(unreadOp, Chan.slice(space.length), value));
    cursor = page.Cursor;
  }
  return signals;
}

async function* buffered(service: StateApi, chan: string, count: number): AsyncGenerator<Json> {
  for (let from = 0; from < count;) {
    const reading = service.getBuffer(chan, { from, limit: pageMax });
    const { Entries = [] } = (await reading.catch(ignoring("not_found"))) ?? {};
    if (Entries.length === 0) return;
    yield* Entries;
    from += Entries.length;
  }
}

/**
 * The signals of each inbox up to the last one from the `senders`. An inbox gives its signals only in order, so a run
 * must take all these to remove those of the `senders`.
 */
export function upToLastOf(signals: readonly Signal[], senders: ReadonlySet<string | undefined>): Signal[] {
  const lastAt = new Map(signals.flatMap(({ chan, sender }, at) => (senders.has(sender) ? [[chan, at] as const] : [])));
  return signals.filter(({ chan }, at) => at <= (lastAt.get(chan) ?? -1));
}

export interface Inboxes {
  readonly view: RunView;
  /** The signals that the run has read, followed by the unread ones. */
  readonly signals: readonly Signal[];
  /** The requests that the run has accepted. */
  readonly requests: readonly Signal[];
  /** The requests that the run has taken, and has not replied to. */
  readonly unanswered: readonly Signal[];
  /** The promises that others have settled, by the operations that have made them. */
  readonly promises: readonly string[];
  /** The number of further values, which the run's loops have not kept. */
  readonly lost: number;
}

/**
 * All signals that a run has been sent, its requests and its settled promises. Undefined if the run is gone, or is a task.
 *
 * @param id with its namespace
 */
export async function signalsTo(service: StateApi, id: string): Promise<Inboxes | undefined> {
  const view = await loadRun(service, id).catch(ignoring("not_found"));
  if (view === undefined || view.run?.task) return undefined;
  const { state, ownId, done } = view;
  const signals: Signal[] = [];
  const requests: Signal[] = [];
  // A request and its reply are two entries, and the entries are read one by one.
  const byReply = new Map<string, Signal>();
  let lost = 0;
  const add = ({ Op, Select, Chan, Data }: ResultOut, op = Select) => {
    const isSignal = Op === caseOps.recv && isInboxOf(ownId, String(Chan)) && !replyKeyIn(Data);
    if (isSignal) signals.push(signalOf(op, String(Chan), Data));
  };
  const addRead = (values: Values) => {
    for (const value of values.returned) add(value);
    requests.push(...requestsAmong(values.returned));
    for (const request of requestsAmong(values.dropped)) byReply.set(replyOp(request.op), request);
    lost += values.lost;
  };
  const data = await journalOf(service, view);
  if (data) {
    const run = { id: ownId, seed: data.seed };
    addRead(valuesIn(run, [], Object.values(data.loops ?? {})));
    for await (const entry of originals(service, state, data.journal)) {
      addRead(valuesIn(run, [entry]));
      const request = byReply.get(entry.op);
      if (request && acceptsRequest(entry)) requests.push(request);
      if (entry.answer !== undefined) byReply.delete(entry.op);
    }
  }
  const recorded = new Set(signals.map(({ op }) => op));
  const unrecorded = (done?.unread ?? []).filter(({ Select }) => !recorded.has(Select));
  for (const value of [...(data?.received ?? []), ...unrecorded]) add(value, unreadOp);
  // A repair of this run has returned these requests to it, so its journal no longer has them.
  requests.push(...requestsAmong(data?.received ?? []).map((request) => ({ ...request, op: unreadOp })));
  signals.push(...(await unreadSignals(service, view)));
  const promises = await settledPromises(service, view, data?.journal ?? []);
  return { view, signals, requests, unanswered: [...byReply.values()], promises, lost };
}

/** The journal lacks a promise that the code has not read, so this looks at the channels. */
async function settledPromises(
  service: StateApi,
  { state, space, ownId }: Receiver,
  journal: readonly JournalEntry[],
): Promise<string[]> {
  const page = await service.listChannels(`${state.ID}/p/`, { limit: pageMax }).catch(ignoring("forbidden"));
  const labels = new Set(journal.map(({ is }) => is));
  const closed = (page?.Channels ?? []).flatMap(({ Chan, Closed }) => (Closed ? Chan.slice(space.length) : []));
  const ofOthers = closed.filter((chan) => !labels.has(labelOf({ kind: "close", chan })));
  return ofOthers.flatMap((chan) => promiseOpIn(ownId, chan) ?? []);
}
