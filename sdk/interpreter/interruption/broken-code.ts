/**
 * Ends a run that is cancelled or has timed out, and whose code is broken. Another pause would last for ever, because a
 * run is interrupted only once.
 *
 * No more code executes. The journal gets the results that the code has had, and then the interruption. If the code may
 * have registered a compensation, the run ends as one with a failed compensation. A retry with corrected code then
 * executes it: see sdk/interpreter/rewind/compensating-retry.ts.
 *
 * A run with an unfinished protected scope stays paused, because its interruption has to wait for that scope.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { endOf } from "../../../runs/format/end.ts";
import { factsOf, readAs, writeRun } from "../../../runs/format/format.ts";
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import {
  marks,
  startSelect,
  type JournalEntry,
  type RunningData,
  type WrittenError,
} from "../../../runs/format/run.ts";
import { shortError } from "../../../runs/format/values/shorten.ts";
import { interruptionError } from "../../../runs/format/start.ts";
import { refusedBy, unreadValuesOf } from "../../../runs/rules/unread-values.ts";
import { droppedOf, signalsIn } from "../../../runs/views/unread.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { unlessEmpty } from "../commit/data.ts";
import { entryOf } from "../replay/journal.ts";
import { hasUnfinishedScope } from "./protected-scopes.ts";
import { rescuedData, withGiven, type Loss } from "../commit/refusals.ts";
import { requestOf, type Request, type Setting } from "../commit/request.ts";
import { isBuiltIn } from "../origin.ts";
import type { Run } from "../run.ts";

/** The data and results from which a worker ends a run whose code it cannot execute. */
export interface Wreck {
  /** The journal in this data lacks `added`. If the journal is stored apart from `Data`, it may lack more. */
  readonly data: RunningData;
  readonly added: readonly JournalEntry[];
  /** The results that the state has for the run. */
  readonly results: readonly ResultOut[];
  /** The IDs of the state's selects. */
  readonly selects: readonly string[];
  readonly mayOwe: boolean;
  /** The children that end with the run. */
  readonly children?: readonly string[];
}

/**
 * The wreck of a run whose code has broken. Undefined if a protected scope is unfinished, and for an object and its
 * messages, which end in their own way.
 */
export function wreckOf(run: Run, loss: Loss): Wreck | undefined {
  const { origin, stored, unstored } = run;
  if (isBuiltIn(origin.workflow) && !origin.workflow.task) return undefined;
  if (hasUnfinishedScope(run)) return undefined;
  const { data, added } = withGiven(run, rescuedData(run, loss));
  const selects = [...stored.registered.keys()];
  return { data, added, results: unstored.results, selects, mayOwe: mayOwe(run), children: childrenToCancel(run) };
}

/** The service closes at most 1,024 channels in one request, and the result needs one of them. */
const childrenMax = 1023;

/** A child whose start no commit has stored does not exist. */
function childrenToCancel({ children, places, unstored: { outside } }: Run): string[] {
  const ids = new Set([
    ...(outside?.bound ?? []),
    ...(children?.owned.keys() ?? []),
    ...(children?.calls.keys() ?? []),
  ]);
  const postponed = Array.from(places?.postponed.values() ?? [], ({ effect }) => effect);
  for (const effect of [...(outside?.effects.values() ?? []), ...postponed])
    if (effect.kind === "spawn") ids.delete(effect.spawn.id);
  return [...ids].slice(0, childrenMax);
}

/** Whether the code may have registered a compensation, as far as this execution can tell. */
export function mayOwe(run: Run): boolean {
  const { origin, phase, stored } = run;
  const { journal, retries = {}, loops = {}, begun = [] } = stored.data;
  const hasOpenWork = Object.keys(retries).length + Object.keys(loops).length + begun.length > 0;
  const hasWork = hasOpenWork || journal.some((entry) => readAs(entry, "step", "loop", "effect"));
  const isUnreplayed = phase.is === "broken" && phase.isInReplay && hasWork;
  const isCleaningUp = run.ending.hasCleanedUp || run.code.main.branch.knowsOfEnd;
  // The code may call `p.defer` when it gets such a result.
  const ended = [...(run.attempts?.ended.values() ?? []), ...run.unstored.ended.values()];
  const hasUnusedResult = ended.some((entry) => readAs(entry, "step")?.result && !isGiven(run, entry));
  const mayHaveDeferred = run.compensation?.hasDeferred || isUnreplayed || hasUnusedResult;
  return !origin.workflow.task && (mayHaveDeferred || isCleaningUp);
}

function isGiven({ unstored }: Run, entry: JournalEntry): boolean {
  return unstored.given.some(({ op }) => op === entry.op);
}

interface Delivered extends Pick<Wreck, "results" | "selects"> {
  /** Another worker may have executed code without a commit. */
  readonly hasLostWork: boolean;
}

/**
 * The wreck of a run whose code could not begin, for example because `migrate` or the key function of a limit has
 * thrown.
 */
export function wreckOfStored(data: RunningData, { results, selects, hasLostWork }: Delivered): Wreck {
  const values = results.filter(({ Op, Ok }) => Op === caseOps.recv && Ok);
  const received = [...(data.received ?? []), ...values];
  const wreck = { data: { ...data, received }, added: [], results, selects };
  if (data.task) return { ...wreck, mayOwe: false };
  if (factsOf(data).isApart || data.journal.some(({ op }) => op !== startSelect)) return { ...wreck, mayOwe: true };
  // The first step begins without a commit, so the code may have called `p.defer` although the journal has no work.
  const mayOwe = hasLostWork || (data.queued?.lost ?? data.retries ?? data.ended?.[0]) !== undefined;
  const lacksStart = mayOwe && data.journal.length === 0 && data.gaps === undefined;
  const start = lacksStart && results.find(({ Select }) => Select === startSelect);
  if (!start) return { ...wreck, mayOwe };
  // A retry replays up to `p.defer` only if the journal has the entry that starts the run.
  const added = [{ op: startSelect, is: startSelect, at: start.At, case: 0 }];
  return { ...wreck, added, mayOwe };
}

/**
 * Builds the request that ends the run.
 * @param cause why the code is broken
 * @param keepsRun false if the service has refused the end with the run in it
 * @returns undefined unless the run is interrupted
 */
export function brokenEndOf(
  id: string,
  wreck: Wreck,
  { cause, keepsRun, ...setting }: Setting & { readonly cause: WrittenError; readonly keepsRun: boolean },
): Request | undefined {
  const { data, results, selects } = wreck;
  const journal = [...data.journal, ...wreck.added];
  const fresh = results.find(({ Select }) => Select === cancelSelect);
  const recorded = journal.find(({ op }) => op === cancelSelect);
  const entry = recorded ?? (fresh && { ...entryOf(fresh, cancelSelect), kept: true as const });
  const interruption = readAs(entry, "wait");
  // The retry of a failed compensation replays the old cancellation or timeout. That must not end the run again, which
  // waits for corrected code or for a new interruption.
  if (entry === undefined || interruption === undefined || (data.retried?.isOwed && !fresh)) return undefined;

  const hasFailed = journal.some(({ op }) => op === marks.failed);
  const owes = wreck.mayOwe || hasFailed || data.retried?.isOwed === true;
  const brokeAt = owes && !hasFailed ? wreck.added.at(-1)?.op : undefined;
  const entries = recorded || hasFailed ? wreck.added : [...wreck.added, entry];
  const added = entries.map((one) => (one === entry && brokeAt !== undefined ? { ...one, brokeAt } : one));
  const status = interruption.case === 0 ? "cancelled" : "failed";
  const result = { error: { ...interruptionError(data, interruption.case, interruption.data), cause } };
  const received = [...(data.received ?? []), ...valuesAfterBreak(wreck, journal)];
  const kept = writeRun({
    ...data,
    ...(received.length > 0 && { received }),
    journal: [...data.journal, ...added],
    partial: { selects: [] },
    // No work has followed a new interruption. Recorded work that changed code has left out stays listed.
    followed: data.followed ?? (recorded || hasFailed ? undefined : []),
  });
  const run = status === "failed" && !owes ? { forRetry: kept } : { forTimeline: kept };
  const isUntried = !data.retried?.isOwed && !journal.some(({ op }) => op === marks.undo);
  const flags = present({ isFinal: !keepsRun || undefined, isUntried: isUntried || undefined });
  const owed = owes ? { error: shortError(cause), ...flags } : undefined;
  const markOfStatus = status === "cancelled" ? status : undefined;
  const answered = new Set(results.map(({ Select }) => Select));
  const { body, covered } = requestOf(
    id,
    {
      data: endOf(data, { status, result, owed, ...(keepsRun && run) }),
      mark: owes ? "owed" : markOfStatus,
      cancel: selects.filter((select) => !answered.has(select)),
      begun: [],
      add: [],
      bound: wreck.children ?? [],
      disown: [],
      effects: [],
      published: new Map(),
    },
    setting,
  );
  const Journal = keepsRun ? { Add: added } : { Keep: 0, Add: [] };
  const unseen = received.filter(({ Seen }) => !Seen);
  const unused = [...(data.unfinished ?? []), ...refusedBy(cause, id, journal), ...unseen];
  const Unread = unlessEmpty(unreadValuesOf(id, { journal, kept: unused, isInterrupted: true }));
  const Dropped = droppedOf(id, signalsIn(id, received));
  return { body: { ...body, ...(factsOf(data).isApart && { Journal }), ...present({ Unread, Dropped }) }, covered };
}

/** The values of shared channels that have come after the code had broken. */
function valuesAfterBreak({ results, data }: Wreck, journal: readonly JournalEntry[]): ResultOut[] {
  const known = new Set([...journal.map(({ op }) => op), ...(data.received ?? []).map(({ Select }) => Select)]);
  return results.filter(({ Select, From, Seen }) => From !== undefined && !Seen && !known.has(Select));
}
