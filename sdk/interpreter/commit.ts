/**
 * The changes of a process that the worker stores when it puts the state back.
 */
import type { SelectBody, PatchBody } from "../../protocol/requests.js";
import { layouts, marks, type Batch, type DoneData, type JournalEntry, type RunningData } from "../../protocol/run.js";
import { SlctError } from "../values/errors.js";
import { storedHeaders } from "../values/start.js";
import { runOf, storedData, type JournalChange } from "../../protocol/run.js";
import type { Mark } from "../../protocol/labels.js";
import { checkCalls, type Circle } from "./circles.js";
import { keepsDates } from "./earlier.js";
import { newSelects } from "./operations.js";
import { hasFailed, isOver, isPlumbing, outcomeOf, type Effect, type Run, type Vars } from "./run.js";
import { beside, hasLargeValue, noSpill, spilled, type Spilled } from "./spill.js";
import { atMostOnce, unfinished } from "./steps.js";
import { inboxChannel, isInboxOf, isMessage, isPromiseOf, ownChannels } from "../../protocol/names.js";
import { runNotes } from "./notes.js";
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
  const { hasOther, ended, effects, cancels, bound, timers } = run.unstored;
  return (
    hasOther || ended.size + effects.size + cancels.size + bound.size + timers.size > 0 || newSelects(run).length > 0
  );
}

/** Changes nothing: the input `stored` does, when the service has it. @throws SlctError `not_durable`, `too_large` */
export function commitOf(run: Run, outgoing: Outgoing): Commit {
  const commit = plainCommit(run, outgoing);
  const stored = spilledOf(run, commit);
  return stored ? Object.assign(commit, { spilled: stored }) : commit;
}

/** Whether the next commit is cheaper, or makes later ones cheaper, if the journal is that of the state. */
export function needsJournal(run: Run): boolean {
  const { journal, data, loops } = run;
  if (journal.isApart) return false;
  return (
    journal.isLarge ||
    (maySpill(run) && !isOver(run) && hasLargeValue(Object.assign({}, data, { loops: Object.fromEntries(loops) })))
  );
}

/** A node reads the input of a task from its data. A task and a message have few commits. */
function maySpill({ origin }: Run): boolean {
  return !origin.process.task && !isMessage(origin.id);
}

/** A failed run has its values in its data, so that a client of 0.2.0 can retry it. */
function spilledOf(run: Run, { data, journal }: Commit): Commit["spilled"] {
  const { spill = noSpill } = run.stored;
  if (journal === undefined || !maySpill(run)) return undefined;
  const whole = { entries: run.journal.entries, keep: journal.keep };
  if (!("result" in data)) return spilled(spill, data, whole);
  if (spill.placed.length === 0 || !runOf(data)) return undefined;
  if (data.ran === undefined) return { data, journal: beside(spill, journal), spill };
  const stored = spilled(spill, data.ran, whole);
  return { ...stored, data: { ...data, ran: stored.data } };
}

function plainCommit(run: Run, outgoing: Outgoing): Commit {
  const { unstored, origin } = run;
  const journal = run.journal.change;
  const selects = newSelects(run);
  const checked = checkCalls([...unstored.effects.values()], selects);
  const text = textOf(run.vars);
  const common = {
    mustEnd: origin.process.mustEnd === true || (origin.process.eager === true && run.turns > 0),
    ...("effect" in checked ? { effects: [], circle: checked } : { effects: checked }),
    begun: atMostOnce(run).map(lostEntry),
    published: outgoing.published,
    disown: [...unstored.disowned],
    ...(text !== JSON.stringify(run.stored.vars) && { vars: JSON.parse(text) as Vars }),
  };
  const result = outcomeOf(run);
  if (result !== undefined) {
    const kept = keptOf(run, outgoing);
    const isCancelled = "error" in result && !hasFailed(run);
    const how = hasFailed(run) ? { failed: true as const } : isCancelled && { end: "cancelled" as const };
    return {
      mark: isCancelled ? "cancelled" : undefined,
      ...common,
      data: { slct: layouts.whole, ...headOf(run), result, ...how, ...kept },
      ...(journal && { journal: kept ? journal : { keep: 0, add: [] } }),
      add: [],
      cancel: [...unstored.cancels, ...run.registered.keys()],
      bound: [...unstored.bound, ...run.bound.keys()],
    };
  }
  const retries = [...unstored.timers].map(([ID, one]): SelectBody => ({ ID, Cases: [one] }));
  return {
    data: runningData(run, outgoing),
    mark: run.retries.size > 0 ? "retrying" : undefined,
    ...common,
    ...(journal && { journal }),
    add: [...retries, ...selects],
    cancel: [...unstored.cancels],
    bound: [...unstored.bound],
  };
}

function headOf({ origin, data: { request } }: Run) {
  return { process: origin.process.name, version: origin.process.version, ...(request !== undefined && { request }) };
}

function runningData(run: Run, outgoing: Outgoing): RunningData {
  const { journal, loops, retries, ended } = run;
  const { received } = run.takeover;
  const { seed, task, callers, input, none, dates, timeoutMs, retried, admission } = run.data;
  const isExtended = () => (timeoutMs ?? retried) !== undefined || journal.entries.some((entry) => "keyed" in entry);
  return {
    slct: journal.isApart ? layouts.apart : isExtended() ? layouts.extended : layouts.whole,
    ...headOf(run),
    seed,
    ...(task && { task }),
    ...(callers && { callers }),
    input,
    ...(none && { none }),
    ...(dates && { dates }),
    ...(keepsDates(run) && { keepsDates: true }),
    ...(run.hasRefusedValue && { refusedValue: true }),
    ...(timeoutMs !== undefined && { timeoutMs }),
    ...(retried && { retried }),
    ...(admission && !isOver(run) && { admission }),
    ...(outgoing.streams && { streams: outgoing.streams, lastAttempt: outgoing.lastAttempt ?? 0 }),
    ...(outgoing.publishing && { publishing: outgoing.publishing }),
    ...storedHeaders(run.headers),
    turn: run.turns + 1,
    journal: [...journal.entries],
    ...(loops.size > 0 && { loops: Object.fromEntries(loops) }),
    ...(retries.size > 0 && { retries: Object.fromEntries(retries) }),
    ...(ended.size > 0 && { ended: [...ended.values()] }),
    ...(received.length > 0 && { received }),
    ...runNotes(run, unfinished(run), isOver(run)),
  };
}

/** What the end keeps for a retry, or only for the timeline. An object and its messages cannot be retried. */
function keptOf(run: Run, outgoing: Outgoing): Pick<DoneData, "run" | "ran"> | undefined {
  const { origin, data, journal, keeps } = run;
  const mayRetry = hasFailed(run) && keeps === "all" && (!isPlumbing(origin.process) || origin.process.task);
  if (keeps === "nothing" || (!mayRetry && origin.keep === "result")) return undefined;
  const stored = { ...storedData(runningData(run, outgoing)), ...(data.raw && { raw: data.raw }) };
  const undone = run.hasDeferred && journal.entries.at(-1)?.op !== marks.undo && { undone: true as const };
  return mayRetry ? { run: { ...stored, ...undone } } : { ran: stored };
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
