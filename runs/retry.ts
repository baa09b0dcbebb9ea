/**
 * Continues a failed run, in one entry for it and one for each failed child. protocol/retry.ts decides what a retry keeps.
 */
import type { StateOut } from "../protocol/answers.js";
import { fingerprint } from "../protocol/fingerprint.js";
import { journalChange, writeRun } from "../protocol/format.js";
import { ownChannels } from "../protocol/names.js";
import { owedBy, retriedRun } from "../protocol/owed.js";
import { channelPath } from "../protocol/paths.js";
import { againOf, noSuchPoint, objectionTo, planRetry } from "../protocol/retry.js";
import { retriedData, retriedSelects } from "../protocol/retry.js";
import type { FailedRun, RetryPlan } from "../protocol/retry.js";
import type { DoneData, RunningData, StoredData } from "../protocol/run.js";
import type { AgainOut, RetryOut } from "../protocol/runs.js";
import { isOwing, type Seen } from "../protocol/summary.js";
import type { PatchBody } from "../protocol/requests.js";
import { isAfter, isRepeated, requestIdFor, writeChange } from "./change.js";
import { checkRepeated, repeatedBy } from "./children.js";
import { dropOutline, hidesSteps, originals, readOutline, storedLength } from "./outline.js";
import { forget } from "./restart.js";
import type { Service } from "./service.js";
import { retryInSteps } from "./several-requests.js";
import { apart, checkReadable, encode, seeRun, unless, withRun } from "./states.js";

export interface RetryOptions {
  /** An operation, or the name of a step or a called run. Default: what has failed. */
  readonly from?: string | undefined;
  readonly isDryRun?: boolean | undefined;
  readonly requestId?: string | undefined;
}

interface Lists {
  readonly Again: AgainOut[];
  readonly MaybeAgain: AgainOut[];
  readonly Owed: string[];
}

/** @see RetryOptions */
interface Revival extends RetryOptions {
  readonly lists: Lists;
  /** The run that the user has named, if this one is below it. */
  readonly top?: Seen;
  /** The run that has awaited this one. */
  readonly parent?: Seen;
}

/** Of each list in the answer. */
const listedMax = 1000;
/** The service reopens so many channels in one request. Further promises of a run are deleted before, one by one. */
const reopenedMax = 1024;
/** Characters of the entries that a retry moves in the journal. It needs one request for that, and none can be larger. */
const movedLengthMax = 20 * 1024 * 1024;

/**
 * @throws `not_found`, `not_failed`, `encoded`, `too_large`; `bad_request` if it has kept no journal, if that does not have
 *   `from`, if the retry would repeat nothing, or if it would repeat work that a failed compensation has not undone
 */
export function retry(service: Service, id: string, options: RetryOptions = {}): Promise<RetryOut> {
  const { isDryRun = false, requestId } = options;
  return withRun(service, id, async (seen) => {
    const { retried } = seen.run ?? {};
    const lists: Lists = { Again: [], MaybeAgain: [], Owed: [] };
    // The run remembers its last retry, and the service remembers the earlier ones.
    const isLast = !isDryRun && requestId !== undefined && retried?.request === fingerprint(requestId);
    const acceptRepeated = async (error: unknown) => {
      unless("not_failed", "bad_request")(error);
      if (isDryRun || !(await isRepeated(service, seen.state, requestIdFor("retry", requestId)))) throw error;
    };
    const isNew = !isLast && (await reviveFailed(service, seen, { ...options, lists }).catch(acceptRepeated));
    return retryOut(id, isDryRun, isNew ? lists : { Owed: isLast && retried.isOwed ? [id] : [] });
  });
}

export function retryOut(ID: string, DryRun: boolean, lists: Partial<Lists>): RetryOut {
  const { Again = [], MaybeAgain = [], Owed = [] } = lists;
  return {
    ...{ ID, DryRun, Again: Again.slice(0, listedMax), MaybeAgain: MaybeAgain.slice(0, listedMax) },
    ...(Owed.length > 0 && { Owed: Owed.slice(0, listedMax) }),
    Complete: Math.max(Again.length, MaybeAgain.length) <= listedMax,
  };
}

async function reviveFailed(service: Service, seen: Seen, options: Revival): Promise<boolean> {
  const { state, status, done } = seen;
  if (status === "failed" || isOwing(seen)) checkReadable(service, seen);
  if (done && (done.failed ?? isOwing(seen))) return revive(service, seen, done, options);
  const advice = status === "paused" ? " Resume it instead." : done ? " Fork it to run it again." : "";
  throw service.error("not_failed", `Only a failed run can be retried, and ${state.ID} is ${status}.${advice}`);
}

/** Children come first, because the run must know which of them go on. @returns false for a repeated request */
async function revive(service: Service, seen: Seen, done: DoneData, options: Revival): Promise<boolean> {
  const { state } = seen;
  const { isDryRun, requestId, lists, top = seen } = options;
  const plan = await checkedPlan(service, seen, done, options);
  if (plan.isOwed) lists.Owed.push(state.ID);
  const { again, maybe } = againOf(plan, seen);
  // One more than is listed shows that the list is not complete.
  lists.Again.push(...again.slice(0, listedMax + 1 - lists.Again.length));
  lists.MaybeAgain.push(...maybe.slice(0, listedMax + 1 - lists.MaybeAgain.length));
  const { children, failed, inTheWay } = await childrenOf(service, plan, top);
  const changesOthers = !isDryRun && failed.length + inTheWay.length > 0;
  if (changesOthers && (await isRepeated(service, state, requestIdFor("retry", requestId)))) return false;
  const act = async (child: Seen) =>
    child.done && canContinue(child) && revive(service, child, child.done, { isDryRun, lists, top, parent: seen });
  for (const id of failed) await withRun(service, id, act).catch(unless("not_found"));
  for (const id of isDryRun ? [] : inTheWay) await apart(service, (own) => forget(own, id, hasError));
  const isNew = isDryRun === true || (await store(service, seen, plan, { ...options, children }));
  await dropOutline(service, state);
  return isNew;
}

/** @returns false for a repeated request */
async function store(
  service: Service,
  { state, space }: Seen,
  plan: RetryPlan,
  { requestId, parent, children }: Revival & { readonly children: Readonly<Record<string, boolean>> },
): Promise<boolean> {
  const request = requestId === undefined ? undefined : fingerprint(requestId);
  const data = retriedData(plan, children, { nowMs: service.nowMs(), newSeed: () => service.newSeed(), request });
  // The end of a terminated parent is still closed, and would cancel the task at once.
  const isCalled = data.task && parent?.ownId === data.parent && parent?.status !== "terminated";
  const body = {
    ...(await patchOf(service, state, data, plan.run.data)),
    Add: retriedSelects(state.ID, data, isCalled ? parent?.state.ID : undefined),
    Reopen: [...plan.channels.map((chan) => space + chan), ...ownChannels(state.ID)],
    Own: ownChannels(state.ID),
  };
  try {
    if (!(await service.has("atomicChanges"))) return await retryInSteps(service, state, body);
    return await rewrite(service, state, body, requestIdFor("retry", requestId));
  } catch (error) {
    if (body.Journal?.Add?.length) unless("too_large", "too_many")(error);
    throw body.Journal?.Add?.length ? movesTooMuch(service, state) : error;
  }
}

/** Replaces the run as it was read. @returns false for a repeated request. @throws `version_mismatch` */
export async function rewrite(
  service: Service,
  state: StateOut,
  body: PatchBody,
  requestId?: string,
): Promise<boolean> {
  const chans = body.Reopen ?? [];
  const [more, Reopen] = [chans.slice(0, -reopenedMax), chans.slice(-reopenedMax)];
  if (more.length > 0 && (await isRepeated(service, state, requestId))) return false;
  for (const chan of more)
    await service.request({ method: "DELETE", path: channelPath(chan) }).catch(unless("not_found", "busy"));
  const headers = { requestId, ifVersion: state.Version };
  return isAfter(await writeChange(service, state, { ...body, Reopen, Force: true }, headers), state);
}

/** @throws `bad_request` */
async function checkedPlan(service: Service, seen: Seen, done: DoneData, { from, top }: Revival): Promise<RetryPlan> {
  const { state, ownId } = seen;
  const [run, { result }] = [retriedRun(done), done];
  const noJournal = () => {
    const advice = owedBy(done) ? "its compensation has failed, so undo its work by hand" : "start it again";
    return service.error("bad_request", `${state.ID} has kept no journal for a retry: ${advice}.`);
  };
  if (run === undefined || !("error" in result)) throw noJournal();
  const { undone, ...stored } = run;
  const plan = await planOf(service, state, stored, { id: ownId, error: result.error, undone, done, from });
  if (!plan.isOwed && done.run === undefined) throw noJournal();
  const objection = top ? undefined : objectionTo(plan, state.ID, from);
  if (objection !== undefined) throw service.error("bad_request", objection);
  return plan;
}

/** Plans on the outline of the journal. The steps that the plan removes or moves have entries of their own there. */
async function planOf(
  service: Service,
  state: StateOut,
  stored: StoredData,
  { from, ...failed }: Omit<FailedRun, "data"> & Pick<RetryOptions, "from">,
  stepsFrom = Infinity,
): Promise<RetryPlan> {
  const data = await readOutline(service, state, stored, { from, stepsFrom });
  const plan = planRetry({ ...failed, data }, from);
  if (plan === undefined) throw service.error("bad_request", noSuchPoint(state.ID, data, from ?? ""));
  const { keep = Infinity } = journalChange({ ...data, journal: plan.rollback.journal }, data.journal) ?? {};
  if (stepsFrom < Infinity || !hidesSteps(data.journal.slice(keep))) return plan;
  return planOf(service, state, stored, { from, ...failed }, storedLength(data.journal.slice(0, keep)));
}

/** Both have the outline of their journal, and the patch has the stored entries and their positions. */
export async function patchOf(
  service: Service,
  state: StateOut,
  data: RunningData,
  old: RunningData,
): Promise<PatchBody> {
  const change = journalChange(data, old.journal);
  if (change === undefined) return { Data: await encode(service, writeRun(data)) };
  const Add: object[] = [];
  let length = 0;
  for await (const entry of originals(service, state, change.add)) {
    length += JSON.stringify(entry).length;
    if (length > movedLengthMax) throw movesTooMuch(service, state);
    Add.push(await encode(service, entry));
  }
  const positionOf = (at: number) => at + storedLength(data.journal.slice(0, at)) - Math.min(at, data.journal.length);
  const gaps = data.gaps && { gaps: { ...data.gaps, at: positionOf(data.gaps.at) } };
  return {
    Data: await encode(service, writeRun({ ...data, ...gaps })),
    Journal: { Keep: positionOf(change.keep), Add },
  };
}

function movesTooMuch(service: Service, { ID }: StateOut): Error {
  const why = `The results that ${ID} got after its failed step are too large to be kept in one request.`;
  return service.error("too_large", `${why} Retry or fork it from that step: the later steps then run again.`);
}

/**
 * Finds the called runs that have failed and can continue. The code starts the others again.
 * @returns `gaps.children` for the worker, those runs, and the runs whose IDs the new children need
 */
async function childrenOf(service: Service, plan: RetryPlan, top: Seen) {
  const children: Record<string, boolean> = {};
  const failed: string[] = [];
  for (const id of new Set([...plan.children, ...plan.calls])) {
    const seen = await seeRun(service, top.space + id).catch(unless("not_found"));
    // A deleted call may have completed, and then its caller still finds the result.
    if (seen === undefined && !plan.children.includes(id)) continue;
    const goesOn = seen !== undefined && (!hasError(seen) || canContinue(seen));
    if (!goesOn || plan.children.includes(id)) children[id] = goesOn;
    if (seen !== undefined && canContinue(seen)) failed.push(top.space + id);
  }
  const inTheWay = await checkRepeated(service, top, repeatedBy(plan, children));
  return { children, failed, inTheWay };
}

function canContinue({ done }: Seen): boolean {
  return done?.failed === true && (done.owed ? retriedRun(done) : done.run) !== undefined;
}

function hasError({ done }: Seen): boolean {
  return done !== undefined && "error" in done.result;
}
