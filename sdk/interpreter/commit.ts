/**
 * The changes of a process that the worker stores when it puts the state back.
 */
import { sharedLength, factsOf, formatFor, endedFormat, writeEndedRun } from "../../protocol/format.js";
import type { SelectBody, PatchBody } from "../../protocol/requests.js";
import {
  marks,
  type Batch,
  type Completion,
  type DoneData,
  type JournalEntry,
  type RunningData,
} from "../../protocol/run.js";
import { SlctError } from "../values/errors.js";
import { runOf, type JournalChange } from "../../protocol/run.js";
import { undoingText } from "../../protocol/owed.js";
import type { Mark } from "../../protocol/labels.js";
import { checkCalls, type Circle } from "./circles.js";
import { dataOf, headOf } from "./data.js";
import { hasSelectsToAdd, selectsToAdd } from "./selects.js";
import { hasFailed, isOver, isPlumbing, outcomeOf, type Effect, type Portion, type Run, type Vars } from "./run.js";
import { beside, hasLargeValue, noSpill, spilled, type Spilled } from "./spill.js";
import { atMostOnce } from "./steps.js";
import { inboxChannel, isInboxOf, isMessage, isPromiseOf, ownChannels } from "../../protocol/names.js";
import { lostEntry } from "../../protocol/attempts.js";

/** What steps have published: the batches by their channels, and the lengths of the streams with them. */
export interface Outgoing extends Pick<RunningData, "streams" | "lastAttempt" | "publishing"> {
  readonly published: ReadonlyMap<string, Batch>;
}

export interface Commit extends Pick<Outgoing, "published"> {
  readonly data: RunningData | DoneData;
  /** For the journal of the state, if the process uses it: then `data.journal` is not part of `Data`. */
  readonly journal?: JournalChange;
  /** What is stored in place of these two, if values are in the journal. */
  readonly spilled?: Spilled<RunningData | DoneData>;
  /** Stored as `ended` until their results are: the steps that run at most once, and may begin after this commit. */
  readonly begun: readonly JournalEntry[];
  /** The label by which filters find the run. */
  readonly mark: Mark | undefined;
  /** Only set if they have changed. */
  readonly vars?: Vars;
  readonly add: readonly SelectBody[];
  readonly cancel: readonly string[];
  /** IDs of called processes to cancel, because their caller or its iteration has ended. */
  readonly bound: readonly string[];
  /** Channels that iterations have left behind. */
  readonly disown: readonly string[];
  readonly effects: readonly Effect[];
  /** A call that would wait for ever. The code must run again, with its refusal. */
  readonly circle?: Circle;
  /** If the service refuses it for good, the run fails. Others are paused until somebody mends them. */
  readonly mustEnd: boolean;
}

/** Whether something has happened that a step must not run ahead of. A result alone is not: the state still has it. */
export function hasChanges(run: Run): boolean {
  const { hasOther, ended, effects, cancels, bound } = run.unstored;
  return (
    hasOther || ended.size + effects.size + cancels.size + bound.size + run.portions.length > 0 || hasSelectsToAdd(run)
  );
}

/**
 * Changes nothing: the input `stored` does, when the service has it.
 * @param keepsLock as `takeReady` says
 * @throws SlctError `not_durable`, `too_large`
 */
export function commitOf(run: Run, outgoing: Outgoing, keepsLock: boolean): Commit {
  const [portion] = run.portions;
  const commit = portion ? portionCommit(run, portion, outgoing) : lastCommit(run, outgoing, keepsLock);
  const stored = spilledOf(run, commit, portion?.data.journal ?? run.journal.entries);
  return stored ? Object.assign(commit, { spilled: stored }) : commit;
}

/** Whether the next commit is cheaper, or makes later ones cheaper, if the journal is that of the state. */
export function needsJournal(run: Run): boolean {
  const { journal, data, loops } = run;
  if (journal.isApart) return false;
  return (
    journal.isLarge ||
    run.portions.length > 0 ||
    (maySpill(run) && !isOver(run) && hasLargeValue(Object.assign({}, data, { loops: Object.fromEntries(loops) })))
  );
}

/** A node reads the input of a task from its data. A task and a message have few commits. */
function maySpill({ origin }: Run): boolean {
  return !origin.process.task && !isMessage(origin.id);
}

/** A failed run has its values in its data, so that a client of 0.2.0 can retry it. */
function spilledOf(run: Run, { data, journal }: Commit, entries: readonly JournalEntry[]): Commit["spilled"] {
  const { spill = noSpill } = run.stored;
  if (journal === undefined || !maySpill(run)) return undefined;
  const whole = { entries, keep: journal.keep };
  if (!("result" in data)) return spilled(spill, data, whole);
  if (spill.placed.length === 0 || !runOf(data)) return undefined;
  if (data.ran === undefined) return { data, journal: beside(spill, journal), spill };
  const stored = spilled(spill, data.ran, whole);
  return { ...stored, data: { ...data, ran: stored.data } };
}

/** The commit of all that is not stored. */
function lastCommit(run: Run, outgoing: Outgoing, keepsLock: boolean): Commit {
  const { unstored } = run;
  const journal = run.journal.change;
  const text = textOf(run.vars);
  const common = {
    ...effectsOf(run, [...unstored.effects.values()]),
    // After a put-back no step runs.
    begun: keepsLock ? atMostOnce(run).map((step) => lostEntry(step)) : [],
    published: outgoing.published,
    bound: [...unstored.bound],
    disown: [...unstored.disowned],
    ...(text !== JSON.stringify(run.stored.vars) && { vars: JSON.parse(text) as Vars }),
  };
  const result = outcomeOf(run);
  if (result !== undefined) {
    const kept = keptOf(run, outgoing);
    const isCancelled = "error" in result && !hasFailed(run);
    const how = hasFailed(run) ? { failed: true as const } : isCancelled && { end: "cancelled" as const };
    return {
      mark: run.owed ? "owed" : isCancelled ? "cancelled" : undefined,
      ...common,
      data: { ...endedFormat, ...headOf(run), result, ...how, ...kept, ...owedOf(run, result) },
      ...(journal && { journal: kept ? journal : { keep: 0, add: [] } }),
      add: [],
      cancel: [...unstored.cancels, ...run.registered.keys()],
    };
  }
  const add = selectsToAdd(run, keepsLock);
  return {
    data: Object.assign(withStreams(dataOf(run, add), outgoing), nextOf(run)),
    mark: run.retries.size > 0 ? "retrying" : undefined,
    ...common,
    ...(journal && { journal }),
    add,
    cancel: [...unstored.cancels],
  };
}

/** Steps that the run has had already cannot come again. */
function nextOf({ origin, journal }: Run): Pick<RunningData, "next"> | undefined {
  const next = [...(origin.firstSteps ?? [])].filter((one) => !journal.get(one.slice(0, one.indexOf(" "))));
  return next.length > 0 ? { next } : undefined;
}

/** It adds no select, and leaves the variables to the last commit. */
function portionCommit(run: Run, portion: Portion, outgoing: Outgoing): Commit {
  const before = run.stored.data;
  const { journal } = portion.data;
  const keep = factsOf(before).isApart ? sharedLength(before.journal, journal) : 0;
  const layout = run.journal.isApart && formatFor({ isApart: true });
  const effects = portion.effects.map((op) => run.unstored.effects.get(op) as Effect);
  return {
    data: withStreams({ ...portion.data, ...layout, turn: run.turns + 1 }, outgoing),
    ...(run.journal.isApart && { journal: { keep, add: journal.slice(keep) } }),
    mark: portion.data.retries ? "retrying" : undefined,
    ...effectsOf(run, effects),
    begun: portion.begun,
    published: outgoing.published,
    add: [],
    cancel: portion.cancels,
    bound: portion.bound,
    disown: portion.disowned,
  };
}

function effectsOf(run: Run, effects: readonly Effect[]): Pick<Commit, "effects" | "circle" | "mustEnd"> {
  const { mustEnd, eager } = run.origin.process;
  const checked = checkCalls(effects, run.open.newCalls);
  return {
    mustEnd: mustEnd === true || (eager === true && run.turns > 0),
    ...("effect" in checked ? { effects: [], circle: checked } : { effects: checked }),
  };
}

function withStreams(data: RunningData, { streams, lastAttempt = 0, publishing }: Outgoing): RunningData {
  return Object.assign(data, streams && { streams, lastAttempt }, publishing && { publishing });
}

/** What the end keeps for a retry, or only for the timeline. Older clients retry only what is in `run`. */
function keptOf(run: Run, outgoing: Outgoing): Pick<DoneData, "run" | "ran"> | undefined {
  const { origin, data, journal, keeps } = run;
  const mayRetry = (hasFailed(run) || run.owed !== undefined) && canBeRetried(run);
  if (keeps === "nothing" || (!mayRetry && origin.keep === "result")) return undefined;
  const last = withStreams(dataOf(run, []), outgoing);
  const stored = { ...writeEndedRun(last), ...(data.raw && { raw: data.raw }) };
  const undone = run.hasDeferred && journal.entries.at(-1)?.op !== marks.undo && { undone: true as const };
  return mayRetry && !run.owed ? { run: { ...stored, ...undone } } : { ran: stored };
}

/** An object and its messages cannot. */
function canBeRetried({ keeps, origin }: Run): boolean {
  return keeps === "all" && (!isPlumbing(origin.process) || origin.process.task === true);
}

function owedOf(run: Run, result: Completion): Pick<DoneData, "owed"> | undefined {
  if (run.owed) return { owed: canBeRetried(run) ? run.owed : { ...run.owed, isFinal: true } };
  return "error" in result && result.error.message.includes(undoingText) ? { owed: false } : undefined;
}

/** @throws SlctError `not_durable` */
function textOf(vars: Vars): string {
  try {
    return JSON.stringify(vars);
  } catch (cause) {
    throw new SlctError("not_durable", `p.vars is no JSON: ${(cause as Error).message}`, { cause });
  }
}

/** The service takes so many at once. Others stay until `client.collect`. */
const namesMax = 1024;

/**
 * The channels that the service deletes together with the process `id`: its result, its cancellation, its promises, the
 * buffers that it made, its inboxes and streams, and the closed inbox of an object.
 */
export function ownership(
  id: string,
  { data, add, effects, disown, published }: Commit,
): Pick<PatchBody, "Own" | "Disown"> {
  const awaited = add.flatMap(({ Cases }) => (Cases ?? []).flatMap(({ Op, Chan }) => (Op === 1 && Chan ? [Chan] : [])));
  const made = effects.flatMap((effect) => (effect.kind === "make" ? [effect.make.Chan] : []));
  const closed = effects.flatMap((effect) => (effect.kind === "close" ? [effect.close.Chan] : []));
  const own = new Set([
    ...awaited.filter((chan) => typeof chan === "string" && (isPromiseOf(id, chan) || isInboxOf(id, chan))),
    ...published.keys(),
    ...made.filter((chan) => chan.startsWith(`${id}/`)),
    ...closed.filter((chan) => chan === inboxChannel(id)),
    // Older clients do not say it when they start a process.
    ...("result" in data ? ownChannels(id) : []),
  ]) as ReadonlySet<string>;
  return {
    ...(own.size > 0 && { Own: [...own].slice(0, namesMax) }),
    ...(disown.length > 0 && { Disown: disown.slice(0, namesMax) }),
  };
}
