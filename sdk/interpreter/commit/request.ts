/**
 * Turns the content of a commit into the body of its request. The worker applies its codecs to that, and adds only the
 * lock.
 */
import { caseOps } from "../../../protocol/http/case-ops.js";
import { replyChannelFor, replyKeyIn } from "../../../runs/format/ask.js";
import { withMark, type Labels, type Mark } from "../../../protocol/labels.js";
import { deletedResult, messageIn, replyChannelOf } from "../../../runs/format/end.js";
import { writeRun } from "../../../runs/format/format.js";
import { cancelChannel, resultChannel } from "../../../protocol/frozen/names.js";
import { present } from "../../../protocol/frozen/present.js";
import {
  inboxChannel,
  isReplyOf,
  isInboxOf,
  isMessage,
  isPromiseOf,
  privateChannel,
  ownChannels,
  requestNameIn,
} from "../../../protocol/names.js";
import type { CallbackBody, CloseItem, PatchBody, SelectBody, SpawnBody } from "../../../protocol/http/requests.js";
import { callerEndedReason } from "../../../runs/format/run.js";
import type { Batch, DoneData, JournalChange, JournalEntry, RunningData } from "../../../runs/format/run.js";
import { newStates } from "../../../runs/format/message.js";
import { withTake, type Spawn } from "../../values/start.js";
import { unlessEmpty } from "./data.js";
import type { ChildOwner, Effect, Vars } from "../run.js";
import type { Spilled } from "./spill.js";

export interface Request {
  readonly body: Omit<PatchBody, "Lock" | "Hold">;
  /**
   * A codec covers `Data`, the entries of `Journal`, and these cases and items of `Close` and `Spawn`: their whole
   * value, or only the trace of an error in it.
   */
  readonly covered: ReadonlyMap<unknown, "value" | "trace">;
}

/** The batches that steps have published, by their channels. */
export type Published = ReadonlyMap<string, Batch>;

/** What the run itself stores with a commit. */
export interface Content {
  readonly data: RunningData | DoneData;
  /** The change to the journal of the state, if the run uses that. Then `data.journal` is not part of `Data`. */
  readonly journal?: JournalChange;
  /** So many of the first entries of `data.journal` have no form. */
  readonly plainCount?: number;
  /** The stored form of `data` and `journal`, if large values have moved into the journal. */
  readonly spilled?: Spilled<RunningData | DoneData>;
  /**
   * The steps that run at most once, and may begin after this commit. They are stored in `ended` as lost, until their
   * results replace that.
   */
  readonly begun: readonly JournalEntry[];
  /** The label by which filters find the run. */
  readonly mark: Mark | undefined;
  /** The variables, if they have changed. */
  readonly vars?: Vars;
  /** The labels, if variables have changed them. */
  readonly labels?: Labels | undefined;
  readonly add: readonly SelectBody[];
  readonly cancel: readonly string[];
  /** IDs of called runs to cancel, because their caller or its iteration has ended. */
  readonly bound: readonly string[];
  /** Channels that iterations have left behind. */
  readonly disown: readonly string[];
  readonly effects: readonly Effect[];
  readonly published: Published;
}

/** What the limits of a run learn with a commit. */
export type LimitNotices = Pick<PatchBody, "Spend" | "Free" | "Rest">;

/** What a request needs besides its content. */
export interface Setting {
  /** The labels that the state has. */
  readonly labels: Labels;
  /** The callback of the state. The children of the run get it too. */
  readonly callback?: CallbackBody | null | undefined;
  readonly notices?: LimitNotices | undefined;
  /** The children that end with a part of the run, by their IDs. */
  readonly ownedChildren?: ReadonlyMap<string, ChildOwner> | undefined;
  /** The `AtEnd` of the state, if the run is an object. */
  readonly atEnd?: readonly CloseItem[] | undefined;
  /** A codec hides the data and the journal of the run from the nodes. */
  readonly isEncoded?: boolean;
}

/** The service takes this many channel names in one list. A run does not own the further ones. */
const namesMax = 1024;
/**
 * The service creates at most 1,024 states at once, and a message can be two. Only the response to a callback can have
 * more messages than this. Then the messages create their objects themselves.
 */
const messagesMax = 512;

export function requestOf(id: string, content: Content, setting: Setting): Request {
  const { labels, notices, atEnd } = setting;
  const { add, vars, effects, mark } = content;
  const added = new Set(content.cancel.length > 0 ? content.add.map(({ ID }) => ID) : []);
  const replace = content.cancel.filter((id) => added.has(id));
  const cancel = content.cancel.filter((id) => !replace.includes(id));
  const { data, journal } = content.spilled ?? content;
  const covered = new Map<unknown, "value" | "trace">();
  const makes = effects.flatMap((effect) => (effect.kind === "make" ? [effect.make] : []));
  const closes = closesOf(id, content, covered);
  const states = startedBy(id, effects, setting);
  for (const state of states) covered.set(state, "value");
  const own = ownedBy(id, content);
  // A reply channel that is owned and given up at once is deleted after the retention time, even if the run continues.
  const disown = [...own.filter((chan) => isReplyOf(id, chan)), ...content.disown];
  for (const one of add.flatMap(({ Cases }) => Cases ?? []))
    if (requestNameIn(one.Chan) && replyKeyIn(one.Data)) covered.set(one, "value");
  const newLabels = withMark(content.labels ?? labels, mark) ?? content.labels;
  const ownBody = present({
    Data: "result" in data ? data : writeRun(withBegun(data, content.begun), content.plainCount),
    Failed: "failed" in data || undefined,
    Journal: journal && { Keep: journal.keep, Add: journal.add },
    Vars: vars,
    Add: unlessEmpty(add),
    Cancel: unlessEmpty(cancel),
    Replace: unlessEmpty(replace),
    Make: unlessEmpty(makes),
    Close: unlessEmpty(closes),
    Spawn: unlessEmpty(states),
    Strict: namedStarts(effects).length > 0 || undefined,
    Own: unlessEmpty(own),
    Disown: disown.length > 0 ? disown.slice(0, namesMax) : undefined,
    Labels: newLabels,
    AtEnd: atEnd && withReply(id, content, atEnd),
  });
  const body = Object.assign(ownBody, notices);
  return { body, covered };
}

/** A request that stores published values, and this data if there is any. */
export function plainRequestOf(published: Published, data?: RunningData): Request {
  const closes = batchesOf(published);
  const body = {
    ...(data && { Data: writeRun(data) }),
    ...((closes.length > 0 || data === undefined) && { Close: closes, Own: [...published.keys()] }),
  };
  return { body, covered: new Map(closes.map((close) => [close, "value"])) };
}

function withBegun(data: RunningData, begun: readonly JournalEntry[]): RunningData {
  return begun.length === 0 ? data : { ...data, ended: [...(data.ended ?? []), ...begun] };
}

/** Each batch of a stream is the value with which a channel is closed. */
function batchesOf(published: Published): CloseItem[] {
  return Array.from(published, ([Chan, Value]) => ({ Chan, Value }));
}

/** @param covered gets the items that a codec covers */
function closesOf(id: string, content: Content, covered: Map<unknown, "value" | "trace">): CloseItem[] {
  const { data, effects, published, bound } = content;
  const byCode = effects.flatMap((effect) => (effect.kind === "close" ? [effect.close] : []));
  const values = batchesOf(published);
  if ("result" in data) values.push({ Chan: resultChannel(id), Value: data.result });
  const cancellations = bound.map((child) => ({ Chan: cancelChannel(child), Value: callerEndedReason, IfOpen: true }));
  for (const close of byCode) covered.set(close, isReplyOf(id, close.Chan) ? "value" : "trace");
  for (const close of values) covered.set(close, "value");
  return [...byCode, ...values, ...cancellations];
}

/** If an object is terminated or deleted while it handles a message, that message gets an error. */
function withReply(id: string, { data }: Content, atEnd: readonly CloseItem[]): CloseItem[] | undefined {
  const entry = "result" in data ? undefined : data.journal.find((one) => messageIn(one, id) !== undefined);
  const Chan = entry && replyChannelOf(messageIn(entry, id));
  if (Chan === undefined || !isMessage(Chan)) return undefined;
  return [...atEnd.filter((one) => !isMessage(one.Chan)), { Chan, Value: deletedResult }];
}

export type NamedStart = Extract<Effect, { kind: "spawn" }>;

/**
 * The starts whose run may exist with another input. Their commit is strict, so the service says if one exists. The SDK's own
 * runs have inputs that no user has chosen.
 */
export function namedStarts(effects: readonly Effect[]): NamedStart[] {
  return effects.flatMap((one) =>
    one.kind === "spawn" && one.isNamed && !one.spawn.id.startsWith("slct.") ? one : [],
  );
}

function startedBy(id: string, effects: readonly Effect[], { callback, ownedChildren }: Setting): SpawnBody[] {
  const isCalledTask = (spawn: Spawn) => spawn.data.task && ownedChildren?.get(spawn.id)?.kind === "call";
  const withCaller = (spawn: Spawn) =>
    (spawn.data.isCalled ?? isCalledTask(spawn)) ? Object.assign({}, spawn, { caller: id }) : spawn;
  const spawns = effects.flatMap((effect) => (effect.kind === "spawn" ? [withCaller(withTake(effect.spawn))] : []));
  const isTooMany = spawns.length > messagesMax;
  return spawns.flatMap((spawn) => newStates(isTooMany ? { ...spawn, to: undefined } : spawn, callback));
}

/**
 * The channels that the service deletes together with the run `id`: its result, its cancellation, its promises, the
 * private channels that it made or closed, its inboxes and streams, the closed inbox of an object, and the answers to its requests.
 */
function ownedBy(id: string, { data, add, effects, published }: Content): string[] {
  const cases = add.flatMap(({ Cases }) => Cases ?? []);
  const awaited = cases.flatMap(({ Op, Chan }) => (Op === caseOps.recv && typeof Chan === "string" ? [Chan] : []));
  const made = effects.flatMap((effect) => (effect.kind === "make" ? [effect.make.Chan] : []));
  const closed = effects.flatMap((effect) => (effect.kind === "close" ? [effect.close.Chan] : []));
  const own = new Set([
    ...awaited.filter((chan) => isPromiseOf(id, chan) || isInboxOf(id, chan)),
    ...published.keys(),
    ...made.filter((chan) => chan.startsWith(`${id}/`)),
    ...closed.filter((chan) => chan === inboxChannel(id) || isReplyOf(id, chan)),
    // The asking run owns the reply channel too, so that the reply outlives the run that gives it.
    ...cases.flatMap((one) => replyChannelFor(one) ?? []),
    // A state that was written by hand may lack these channels, so the end of the run gives them.
    ...("result" in data ? ownChannels(id) : []),
    ...closed.filter((chan) => isPromiseOf(id, chan) || chan.startsWith(privateChannel(id, ""))),
  ]);
  return [...own].slice(0, namesMax);
}
