/**
 * Lists and counts runs.
 *
 * The search index knows the status and the labels of a state. The label `slct` adds the statuses that only runs have,
 * such as `cancelled`. The index only finds candidates, and the data of each state decides.
 */
import { pausingVersion } from "../../format/pauses.ts";
import type { CountsOut, StateOut, Status } from "../../../protocol/http/responses.ts";
import { hiddenPrefixes, isHiddenFrom } from "../../format/internal.ts";
import { prefixOf } from "../../../protocol/names.ts";
import { markLabel, markValues, type Mark } from "../../../protocol/labels.ts";
import { runStatuses, type RunsOut, type RunStatusFilter } from "../../../protocol/http/runs.ts";
import type { RunSummaryOut, WorkerOut } from "../../../protocol/http/runs.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { stallOf } from "../../views/problem.ts";
import { mayBeStuck } from "../../views/waiting.ts";
import { isEnd, isOwing, viewOf, summaryOf, type RunView } from "../../views/summary.ts";
import { awaitedBy, withBlocker } from "./blocker.ts";
import { nameLimit } from "./place.ts";
import type { StateApi, StateQuery } from "../service.ts";
import { apart, checkReadable, decodeRun, workersOf } from "../states.ts";

export interface RunQuery extends Omit<StateQuery, "data"> {
  readonly status?: RunStatusFilter | undefined;
  /** Only the data of a run has its version, so the search reads all runs that pass the other filters. */
  readonly codeVersion?: string | undefined;
}

const limitDefault = 100;
/** One page of runs reads at most this many pages of states, even if most states do not match. */
const readsMax = 10;
/** A count reads its states if there are fewer than this. */
const exactCountMax = 500;
/** A count by version reads at most this many pages of `exactCountMax` states. */
const countedPagesMax = 20;
/**
 * This prefix marks a cursor among the cancelled or terminated runs that have a failed compensation. No cursor of
 * states has a colon.
 */
const amongOwed = "owed:";
/** The cursor after the last of those runs. The list continues with the first of the other runs. */
const atStart = "start:";

export async function listRuns(service: StateApi, query: RunQuery): Promise<RunsOut> {
  const { runs, cursor } = await findRuns(service, query);
  const isDue = runs.some(({ status }) => status === "pending" || status === "running");
  const workers = isDue
    ? await workersOf(service, query.type ? prefixOf(query.type) : (query.prefix ?? ""))
    : undefined;
  const Runs: RunSummaryOut[] = [];
  for (const view of runs)
    Runs.push(await withBlocker(service, await listedRun(service, view, workers), awaitedBy(view)));
  return { Runs, Cursor: cursor, ...(query.counts && (await countRuns(service, query))) };
}

/** A run as a list shows it. */
export async function listedRun(
  service: StateApi,
  view: RunView,
  workers: readonly WorkerOut[] | undefined,
): Promise<RunSummaryOut> {
  const { status, state } = view;
  const summary = summaryOf(view, workers, service.hold?.(state.ID));
  const stall = status === "running" ? stallOf((await service.holder?.(state.ID))?.details) : undefined;
  const Problem = stall ?? summary.Problem ?? (mayBeStuck(state) ? await service.stuck?.(state.ID) : undefined);
  return { ...summary, ...present({ Problem, Limit: nameLimit(service, view) }) };
}

/** Checks the parts of a filter that only the data of a run decides. @throws `encoded` */
export function passesFilter(service: StateApi, view: RunView, query: RunQuery): boolean {
  return hasStatus(view, query.status) && hasVersion(service, view, query);
}

interface Page {
  readonly runs: RunView[];
  readonly cursor: string | null;
}

/**
 * A cancelled or terminated run with a failed compensation has the label `owed` in place of its status. So these runs
 * need a search of their own, and come first in their list.
 */
export async function findRuns(service: StateApi, query: RunQuery): Promise<Page> {
  const { status, cursor = amongOwed, limit = limitDefault } = query;
  const mayOwe = status === "cancelled" || status === "terminated";
  if (!mayOwe || !cursor.startsWith(amongOwed)) return findAmong(service, statesOf(query), query);
  const owed = await findAmong(service, doneAndOwing(query), {
    ...query,
    limit,
    cursor: cursor.slice(amongOwed.length) || undefined,
  });
  if (owed.cursor !== null) return { runs: owed.runs, cursor: amongOwed + owed.cursor };
  if (owed.runs.length === limit) return { runs: owed.runs, cursor: atStart };
  const others = await findAmong(service, statesOf(query), {
    ...query,
    cursor: undefined,
    limit: limit - owed.runs.length,
  });
  return { runs: [...owed.runs, ...others.runs], cursor: others.cursor };
}

function doneAndOwing(query: RunQuery): StateQuery {
  return { ...statesOf({ ...query, status: "owed" }), status: "done" };
}

async function findAmong(service: StateApi, states: StateQuery, query: RunQuery): Promise<Page> {
  const { limit = limitDefault } = query;
  const runs: RunView[] = [];
  for (let reads = 1, cursor = query.cursor === atStart ? undefined : query.cursor; ; reads++) {
    const asked = { ...states, counts: undefined, cursor, limit: limit - runs.length };
    const { States, Cursor } = await service.listStates(asked);
    for (const state of States) {
      const view = isHiddenFrom(query, state.ID) ? undefined : await decodeRun(service, state);
      if (view && passesFilter(service, view, query)) runs.push(view);
    }
    // A page of states also ends at a size, and after a long search.
    if (Cursor === null || runs.length >= limit || States.length < asked.limit || reads === readsMax)
      return { runs, cursor: Cursor };
    cursor = Cursor;
  }
}

/** The query for the states among which these runs are. */
export function statesOf({ status, label = [], ...others }: RunQuery) {
  const mark = markValues.find((one) => one === status);
  const isDone = mark !== undefined || status === "completed";
  const ofState = isDone ? "done" : status;
  // A run with one of these two marks can have several statuses, so only the label finds it.
  const own = status === "retrying" || status === "owed" ? undefined : ofState;
  return { ...others, codeVersion: undefined, status: own, label: mark ? [...label, `${markLabel}=${mark}`] : label };
}

function hasStatus(view: RunView, status: RunStatusFilter | undefined): boolean {
  if (status === "open") return !isEnd(view.status);
  if (status === "owed") return isOwing(view);
  if (status !== "retrying") return status === undefined || status === view.status;
  return !isEnd(view.status) && (view.run === undefined || Object.keys(view.run.retries ?? {}).length > 0);
}

/**
 * @throws `encoded` if a codec hides the version. Leaving the run out would wrongly say that its version is not in use
 */
function hasVersion(service: StateApi, view: RunView, { codeVersion }: RunQuery): boolean {
  if (codeVersion === undefined) return true;
  const version = (view.run ?? view.done)?.version;
  if (!version) checkReadable(service, view);
  return version === codeVersion || pausingVersion(view.state.PausedReason) === codeVersion;
}

type Counted = Pick<RunsOut, "Counts" | "Complete">;

/**
 * Counts by reading the runs, because the index does not know versions. Open runs come first, because their numbers
 * matter most if the count ends early.
 */
async function countByVersion(service: StateApi, query: RunQuery): Promise<Counted> {
  const names = [...runStatuses, "retrying", "owed"] as const;
  const counts = Object.fromEntries(names.map((name) => [name, 0])) as Record<(typeof names)[number], number>;
  const states = { ...statesOf({ ...query, status: undefined }), counts: undefined, limit: exactCountMax };
  const countPage = async (own: StateApi, page: { status: string; cursor: string | undefined }) => {
    const { States, Cursor } = await own.listStates({ ...states, ...page });
    for (const state of States) {
      const view = isHiddenFrom(query, state.ID) ? undefined : await decodeRun(own, state);
      if (view && hasVersion(own, view, query)) for (const name of names) counts[name] += Number(hasStatus(view, name));
    }
    return Cursor ?? undefined;
  };
  const left = ["open", "failed", "done"];
  for (let pages = 0, cursor: string | undefined; left[0] !== undefined && pages < countedPagesMax; pages++) {
    const page = { status: left[0], cursor };
    cursor = await apart(service, (own) => countPage(own, page));
    if (cursor === undefined) left.shift();
  }
  const { owed, ...others } = counts;
  return { Counts: owed > 0 ? counts : others, Complete: left.length === 0 };
}

/** Counts the runs of a query by the status of their states: all of them, or those with a mark. */
type Counter = (mark?: Mark) => Promise<CountsOut>;

function countStates(service: StateApi, query: RunQuery, mark?: Mark): Promise<CountsOut> {
  const states = statesOf({ ...query, status: mark });
  const asked = { ...states, status: undefined, cursor: undefined, limit: 1, data: false };
  return service.listStates(asked) as Promise<CountsOut>;
}

/**
 * Counts by reading the states, because only its data tells whether a state is a run. Returns undefined if the states
 * do not fit into one page.
 */
async function exactCounter(service: StateApi, query: RunQuery, total: CountsOut): Promise<Counter | undefined> {
  if (Object.values(total.Counts).reduce((sum, count) => sum + count) >= exactCountMax) return undefined;
  const asked = { ...query, status: undefined, counts: undefined, cursor: undefined, limit: exactCountMax };
  const { States, Cursor } = await service.listStates(asked);
  if (Cursor !== null) return undefined;
  const runs = States.filter((state) => !isHiddenFrom(query, state.ID) && viewOf(state));
  // The data decides for a run without a mark.
  const markOf = (state: StateOut) => state.Labels?.[markLabel] ?? viewOf(state)?.status;
  return (mark) => {
    const Counts = { ...total.Counts };
    const marked = runs.filter((state) => mark === undefined || markOf(state) === mark);
    for (const status of Object.keys(Counts) as Status[])
      Counts[status] = marked.filter(({ Status }) => Status === status).length;
    return Promise.resolve({ Counts, Complete: true });
  };
}

/**
 * Counts with the index, which also counts states that are no runs. The SDK's internal states in the namespace of the
 * query are subtracted.
 */
async function indexCounter(service: StateApi, query: RunQuery, total: CountsOut): Promise<Counter> {
  const internal = await Promise.all(
    hiddenPrefixes(query).map(async (prefix) => ({ prefix, all: await countStates(service, { ...query, prefix }) })),
  );
  const inUse = internal.filter(({ all }) => Object.values(all.Counts).some((count) => count > 0));
  return async (mark) => {
    const { Counts, Complete } = mark === undefined ? total : await countStates(service, query, mark);
    const left = { ...Counts };
    for (const { prefix, all } of inUse) {
      const hidden = mark === undefined ? all : await countStates(service, { ...query, prefix }, mark);
      for (const status of Object.keys(left) as Status[])
        left[status] = Math.max(0, left[status] - hidden.Counts[status]);
    }
    return { Counts: left, Complete };
  };
}

async function countRuns(service: StateApi, query: RunQuery): Promise<Counted> {
  if (query.codeVersion !== undefined) return countByVersion(service, query);
  const total = await countStates(service, query);
  const count = (await exactCounter(service, query, total)) ?? (await indexCounter(service, query, total));
  const all = await Promise.all([count(), count("retrying"), count("cancelled"), count("terminated"), count("owed")]);
  const { done, ...others } = all[0].Counts;
  const marked = all[1].Counts;
  const owing = all[4].Counts.done > 0 ? await terminatedAndOwing(service, query) : { runs: [], cursor: null };
  const cancelled = all[2].Counts.done + Math.max(0, all[4].Counts.done - owing.runs.length);
  const terminated = all[3].Counts.done + owing.runs.length;
  const owed = all[4].Counts.done + all[4].Counts.failed;
  const retrying = marked.waiting + marked.pending + marked.running + marked.paused;
  const Counts = { ...others, completed: Math.max(0, done - cancelled - terminated), cancelled, terminated, retrying };
  const isComplete = owing.cursor === null && all.every(({ Complete }) => Complete);
  return { Counts: { ...Counts, ...(owed > 0 && { owed }) }, Complete: isComplete };
}

/**
 * The terminated runs with a failed compensation. Cancelled runs with one have the same label, so a count must read
 * them.
 */
function terminatedAndOwing(service: StateApi, query: RunQuery): Promise<Page> {
  const all = { ...query, status: "terminated", cursor: undefined, limit: exactCountMax } as const;
  return findAmong(service, doneAndOwing(query), all);
}
