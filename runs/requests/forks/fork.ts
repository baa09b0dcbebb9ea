/**
 * Makes a new run that has the beginning of another one's journal. runs/rules/rewind/fork.ts decides what it gets.
 */
import { endOf } from "../../format/end.ts";
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { factsOf, writeRun } from "../../format/format.ts";
import { namespaceOf } from "../../../protocol/frozen/names.ts";
import { typeOf } from "../../../protocol/names.ts";
import { unfinishedRepairWarning, type ChildNotes } from "../../rules/rewind/dry-run.ts";
import { forkedData, forkWarnings, renamed } from "../../rules/rewind/fork.ts";
import type { Rewind } from "../../rules/rewind/rewind.ts";
import { risksOf, type Risk } from "../../rules/rewind/risks.ts";
import type { Gaps, JournalEntry, RunningData, StoredData } from "../../format/run.ts";
import { withoutMark } from "../../../protocol/labels.ts";
import type { BriefOut, RetryOut } from "../../../protocol/http/runs.ts";
import { firstState } from "../../format/start.ts";
import type { RunView } from "../../views/summary.ts";
import { requestIdFor } from "../change.ts";
import { originalsOf, recordFork } from "./records.ts";
import { checkLibraryRun } from "../repairs/library-runs.ts";
import { originals, storedLength } from "../repairs/outline.ts";
import { planCheckOf } from "../repairs/plans.ts";
import { inGroups, repairOut } from "../repairs/repair.ts";
import { childrenBeforeMs, keptChildren, type KeptChild } from "../rewind/children/children.ts";
import { droppedChildren, lookAtDropped, noChildren, risksOfChildren } from "../rewind/children/dropped.ts";
import { checkLastTurn } from "../rewind/later-turns.ts";
import { planRewind, sketchRewind } from "../rewind/plan.ts";
import { addReport, addRun, effectsOf, newReport, warn, type Report } from "../rewind/report.ts";
import { reportDescendants } from "../rewind/children/reused.ts";
import { refusingRisks } from "../rewind/refused-risks.ts";
import { checkOriginals, checkRisks } from "../rewind/rewind.ts";
import type { StateApi } from "../service.ts";
import { checkId, taken } from "../starts/start.ts";
import {
  create,
  checkChange,
  checkReadable,
  encodeLike,
  hasEnded,
  holdMs,
  loadRun,
  ignoring,
  withRun,
} from "../states.ts";

export interface ForkOptions {
  /** The ID of the new run, or only its key. Default: a random key. */
  readonly id?: string | undefined;
  /** An operation, or the name of a step or a called run. Default: the beginning. */
  readonly from?: string | undefined;
  readonly version?: string | undefined;
  readonly requestId?: string | undefined;
  /** Accepts the risks for which the fork would be refused. */
  readonly isForced?: boolean | undefined;
  /** The `Plan` of the preview that the caller has seen. */
  readonly ifPlan?: string | undefined;
}

/**
 * One request stores at most this many characters of a journal, so that it stays below the maximum number of JSON
 * values in a body.
 */
const pieceLengthMax = 96 * 1024;

/**
 * Forks a run. If the same fork with the same ID is requested twice, it is made only once.
 * @throws `not_found`, `encoded`, `bad_id`; `exists`; `bad_request` if the run cannot be forked there
 */
export async function fork(service: StateApi, id: string, options: ForkOptions = {}): Promise<BriefOut> {
  const made = identityOf(service, id, options);
  const preview = (own: StateApi) => previewFork(own, id, { ...options, id: made.id });
  const checkPlan = await planCheckOf(service, { id, ifPlan: options.ifPlan }, preview);
  return withRun(service, id, async (view) => {
    const known = await earlierFork(service, view, made);
    if (known && !isUnfinished(known))
      return { ID: made.id, Changed: false, ...((await hasCreated(service, made, options)) && { Repeated: true }) };
    checkPlan?.(view);
    const plan = await sketchRewind(service, view, journalOf(service, view), { verb: "fork", from: options.from });
    const { data, warnings } = await checkedFork(service, plan, made, options);
    const unrecorded = await tellOriginals(service, view, made.id);
    await store(service, view, { ...made, data, exists: known !== undefined }, options);
    const Warnings = [...warnings, ...unrecorded];
    return { ID: made.id, Changed: true, ...(Warnings.length > 0 && { Warnings }) };
  });
}

/**
 * Tells what {@link fork} would repeat, and writes nothing. The listed steps have the ID of the original.
 *
 * @throws as {@link fork}
 */
export async function previewFork(service: StateApi, id: string, options: ForkOptions): Promise<RetryOut> {
  const made = identityOf(service, id, options);
  const preview = async (view: RunView) => {
    const known = await earlierFork(service, view, made);
    if (known && !isUnfinished(known)) return {};
    const plan = await planRewind(service, view, journalOf(service, view), { verb: "fork", from: options.from });
    return effectsOf((await checkedFork(service, plan, made, options)).report);
  };
  // The read includes the lease, because only the lease names the running steps.
  return repairOut(made.id, { isDryRun: true, original: id }, await withRun(service, id, preview, { holder: true }));
}

interface Identity {
  /** The ID of the fork, with its namespace. */
  readonly id: string;
  /** The fingerprint of the request that makes the fork, by which a repetition is recognized. */
  readonly request: string;
}

function identityOf(service: StateApi, id: string, { from, version, requestId, ...given }: ForkOptions): Identity {
  checkChange(service, id, "fork");
  const key = given.id ?? (requestId === undefined ? service.newSeed() : longFingerprint(`${id}\n${requestId}`));
  const space = namespaceOf(key) ? "" : namespaceOf(id);
  const newId = key.includes("/") ? space + key : `${typeOf(id)}/${key}`;
  return { id: newId, request: longFingerprint(JSON.stringify([id, from, version])) };
}

function createIdOf({ request }: Pick<Identity, "request">, { requestId }: ForkOptions): string | undefined {
  return requestIdFor(`fork ${request}`, requestId);
}

/** Whether this request has created the fork before. No state has version 0, so only a remembered response succeeds. */
async function hasCreated(service: StateApi, made: Identity, options: ForkOptions): Promise<boolean> {
  const requestId = createIdOf(made, options);
  if (requestId === undefined) return false;
  const asked = service.putState(made.id, {}, { requestId, ifVersion: 0 });
  return (await asked.catch(ignoring("version_mismatch", "not_found", "lock_error"))) !== undefined;
}

/** The run that an earlier try of this request has made. */
async function earlierFork(service: StateApi, view: RunView, { id, request }: Identity): Promise<RunView | undefined> {
  const { ID } = view.state;
  checkReadable(service, view);
  await checkLibraryRun(service, view, "fork");
  checkId(service, id);
  if (typeOf(id) !== typeOf(ID)) throw service.error("bad_id", `The ID of a fork of ${ID} begins with ${typeOf(ID)}/.`);
  const known = await loadRun(service, id).catch(ignoring("not_found"));
  if (known && (known.run ?? known.done)?.request !== request) throw taken(service, id, "is not this fork");
  return known;
}

function journalOf(service: StateApi, { state, run }: RunView): StoredData {
  if (run) return run;
  throw service.error("bad_request", `${state.ID} has kept no journal to fork: start it again.`);
}

/**
 * Plans the fork and checks its risks. The children and the values of the dropped part belong to the original, and stay
 * as they are.
 *
 * @throws `bad_request`
 */
async function checkedFork(
  service: StateApi,
  plan: Rewind,
  { id, request }: Identity,
  options: ForkOptions,
): Promise<{ readonly data: RunningData; readonly report: Report; readonly warnings: readonly string[] }> {
  await checkLastTurn(service, plan.view);
  const data = forkedData(plan, {
    id: id.slice(plan.view.space.length),
    version: options.version,
    request,
    nowMs: service.nowMs(),
    random: service.newSeed(),
  });
  if (typeof data === "string") throw service.error("bad_request", data);
  const report = newReport();
  const { kept, doubts } = await refusingRisks(service, async (refused) => {
    const order = { isForced: options.isForced, refused };
    checkRisks(service, [...risksOf(plan), ...(await risksOfChildren(service, plan))], order, report);
    const doubts = await checkOriginals(service, plan, order, report);
    const kept = await keptChildren(service, plan);
    checkRisks(service, await reportFork(service, plan, kept, report), order, report);
    return { kept, doubts };
  });
  const warnings = [...forkWarnings(plan, id), ...doubts];
  for (const warning of [...warnings, ...unfinishedRepairWarning(plan)]) warn(report, warning);
  const children = stayingChildren(kept);
  const gaps = data.gaps && { gaps: { ...data.gaps, children, at: storedLength(data.journal.slice(0, data.gaps.at)) } };
  return { data: { ...data, ...gaps }, report, warnings };
}

/** @returns the risks of the children with IDs from the code. The fork deletes none, so it would find failed ones too */
async function reportFork(
  service: StateApi,
  plan: Rewind,
  kept: readonly KeptChild[],
  report: Report,
): Promise<Risk[]> {
  const { named, inTheWay } = await droppedChildren(service, plan);
  const resumed = await repeatedCalls(service, plan, kept);
  const restarted = plan.journal.filter(({ child = "" }) => resumed.has(plan.view.space + child));
  const below = newReport();
  const { reused, risks } = await reportDescendants(service, plan, below, {
    named: [...named, ...inTheWay],
    restarted,
  });
  await addRun(service, report, plan, { resumed, dropped: noChildren(), reused, deleted: [], values: undefined });
  addReport(report, below);
  return risks;
}

/**
 * The calls whose starts the fork copies, and that the end of the original has cancelled. The fork makes them again.
 *
 * @throws `bad_request` if such a child has a failed compensation
 */
async function repeatedCalls(
  service: StateApi,
  plan: Rewind,
  kept: readonly KeptChild[],
): Promise<ChildNotes["resumed"]> {
  const calls = kept.filter(({ fate, isAwaited, isNamed }) => fate.is !== "stays" && !isAwaited && !isNamed);
  const parent = { ...plan.view, verb: "fork", beforeMs: childrenBeforeMs(plan) };
  await inGroups(service, calls, (own, child) => lookAtDropped(own, parent, child));
  return new Map(calls.map(({ id }) => [plan.view.space + id, { Status: "cancelled", Keys: "new" }]));
}

/** The first data of a fork names at most this many children. An open scope has started the latest ones. */
const stayingMax = 1000;

/**
 * The children whose starts the fork copies, and that the original has not cancelled. Unless the data names such a
 * child, the worker starts it again if a scope around its start is open at the point.
 */
function stayingChildren(kept: readonly KeptChild[]): Gaps["children"] {
  const nested = kept.filter(({ op, fate }) => op?.includes(".") && fate.is === "stays");
  return Object.fromEntries(nested.slice(-stayingMax).map(({ id }) => [id, true]));
}

/**
 * Records the fork with each run whose work it continues. This comes first, so that no fork is unknown to them.
 *
 * @returns a warning for each run that has not got the record
 * @throws `version_mismatch` if the original has ended since it was read, because it may have compensated
 */
async function tellOriginals(service: StateApi, view: RunView, id: string): Promise<string[]> {
  const warnings: string[] = [];
  for (const { state } of [view, ...(await originalsOf(service, view, view.run?.retried?.forkOf))])
    if (!(await recordFork(service, state.ID, { fork: id.slice(view.space.length) })))
      warnings.push(
        `${state.ID} cannot record the fork ${id}, so its repairs and compensations may overlook that run.`,
      );
  if (!hasEnded(view) && hasEnded(await loadRun(service, view.state.ID)))
    throw service.error("version_mismatch", `${view.state.ID} has ended.`);
  return warnings;
}

async function store(
  service: StateApi,
  view: RunView,
  { id, request, data, exists }: Identity & { readonly data: RunningData; readonly exists: boolean },
  options: ForkOptions,
): Promise<void> {
  const { state, space } = view;
  const createId = createIdOf({ request }, options);
  const labels = withoutMark(state.Labels);
  const own = { id, data, labels: Object.keys(labels).length > 0 ? labels : undefined, priority: state.Priority };
  const {
    ID,
    Selects = [],
    ...content
  } = firstState(own, await encodeLike(service, state, writeRun(data)), state.Callback);
  if (!factsOf(data).isApart) {
    if (!(await create(service, ID, { ...content, Selects }, createId))) throw taken(service, ID, "is not this fork");
    return;
  }
  if (!exists) await create(service, ID, { Data: endOf(data, unfinished), Failed: true }, createId);
  const Lock = await storeJournal(service, ID, copiesOf(service, view, data.journal, id.slice(space.length)));
  await service.patchState(ID, { ...content, Lock, Add: Selects });
}

/**
 * A long journal takes several requests. Until the last one, the new run counts as failed, so that no worker takes it.
 */
const unfinished = {
  result: { error: { message: "the fork is not complete: repeat the request", code: "unfinished_fork" } },
  status: "failed",
} as const;

function isUnfinished({ done }: RunView): boolean {
  return done !== undefined && "error" in done.result && done.result.error.code === unfinished.result.error.code;
}

async function* copiesOf(
  service: StateApi,
  { state, ownId }: RunView,
  outline: readonly JournalEntry[],
  newId: string,
): AsyncGenerator<object> {
  for await (const entry of originals(service, state, outline))
    yield encodeLike(service, state, renamed(entry, ownId, newId));
}

/**
 * Writes the journal in pieces, under a lease.
 *
 * @returns the lock of that lease
 */
async function storeJournal(service: StateApi, id: string, entries: AsyncIterable<object>): Promise<string> {
  const { Lock } = await service.lock(id, { forMs: holdMs });
  const piece: object[] = [];
  let Keep = 0;
  let length = 0;
  const store = async () => {
    const Add = piece.splice(0);
    await service.patchState(id, { Lock, Hold: true, Journal: { Keep, Add } });
    Keep += Add.length;
    length = 0;
  };
  try {
    for await (const entry of entries) {
      const added = JSON.stringify(entry).length;
      if (length + added > pieceLengthMax && piece.length > 0) await store();
      piece.push(entry);
      length += added;
    }
    await store();
  } catch (error) {
    // If the original has changed meanwhile, the fork begins again, and must be able to get the lease.
    ignoring("version_mismatch")(error);
    await service.unlock(id, Lock);
    throw error;
  }
  return Lock;
}
