/**
 * Continues a failed run, in one entry for it and one for each failed child. protocol/retry.ts decides what a retry keeps.
 */
import type { StateOut } from "../protocol/answers.js";
import { withChildKeys } from "../protocol/child-keys.js";
import { fingerprint } from "../protocol/frozen/fingerprint.js";
import { journalChange, writeRun } from "../protocol/format.js";
import { ownChannels } from "../protocol/names.js";
import { owedBy, retriedRun } from "../protocol/owed.js";
import { channelPath } from "../protocol/paths.js";
import type { NewRepair } from "../protocol/repair.js";
import { shortError } from "../protocol/shorten.js";
import { againOf, noSuchPoint, objectionTo, planRetry, warningsAbout } from "../protocol/retry.js";
import { retriedData, retriedSelects } from "../protocol/retry.js";
import type { FailedRun, RetryPlan } from "../protocol/retry.js";
import type { DoneData, RunningData, StoredData } from "../protocol/run.js";
import type { AgainOut, RetryOut } from "../protocol/runs.js";
import { isOwing, type Seen } from "../protocol/summary.js";
import type { CloseItem, PatchBody } from "../protocol/requests.js";
import { isAfter, isRepeated, requestIdFor, writeChange } from "./change.js";
import { checkRepeated, repeatedBy, type Repeated } from "./children.js";
import { closings } from "./dropped-requests.js";
import { dropOutline, hidesSteps, originals, readOutline, storedLength } from "./outline.js";
import { listedMax, newRepair, recorded, repairOut, type RepairOptions, type RewindOptions } from "./repair.js";
import { forget } from "./restart.js";
import type { Service } from "./service.js";
import { retryInSteps } from "./several-requests.js";
import { apart, checkReadable, encode, seeRun, unless, withRun } from "./states.js";

export interface RetryOptions extends RewindOptions {
  /** An operation, or the name of a step or a called run. Default: what has failed. */
  readonly from?: string | undefined;
}

interface Lists {
  readonly Again: AgainOut[];
  readonly MaybeAgain: AgainOut[];
  readonly Owed: string[];
  readonly Warnings: string[];
}

export function newLists(): Lists {
  return { Again: [], MaybeAgain: [], Owed: [], Warnings: [] };
}

/** `requestId` is that of the write. */
interface Revival extends RepairOptions {
  readonly repair: NewRepair;
  readonly lists: Lists;
  /** See {@link Retried.request}. */
  readonly request?: string | undefined;
  /** A failed task that stays as it is, and the result that its caller gets in place of its error. */
  readonly settled?: { readonly child: string; readonly result: CloseItem } | undefined;
  /** The run that the user has named, if this one is below it. */
  readonly top?: Seen;
  /** The run that has awaited this one. */
  readonly parent?: Seen;
}

/** The service reopens so many channels in one request. Further promises of a run are deleted before, one by one. */
const reopenedMax = 1024;
/** Characters of the entries that a retry moves in the journal. It needs one request for that, and none can be larger. */
const movedLengthMax = 20 * 1024 * 1024;

/**
 * @throws `not_found`, `not_failed`, `encoded`, `too_large`, `busy`; `bad_request` if it has kept no journal, if that does not have
 *   `from`, or if the retry would repeat work that a failed compensation has not undone
 */
export function retry(service: Service, id: string, options: RetryOptions = {}): Promise<RetryOut> {
  const { from, isDryRun } = options;
  const request = options.requestId && fingerprint(options.requestId);
  const requestId = requestIdFor("retry", options.requestId);
  return withRun(service, id, async (seen) => {
    const { retried } = seen.run ?? {};
    const lists = newLists();
    // The run remembers its last retry, and the service remembers the earlier ones.
    const isLast = !isDryRun && request !== undefined && retried?.request === request;
    const acceptRepeated = async (error: unknown) => {
      unless("not_failed", "bad_request", "busy")(error);
      if (isDryRun || !(await isRepeated(service, seen.state, requestId))) throw error;
    };
    const repair = { ...newRepair(service, "retry", options), step: from };
    const revival = { ...options, request, requestId, repair, lists };
    const isNew = !isLast && (await reviveFailed(service, seen, from, revival).catch(acceptRepeated));
    return repairOut(id, options, isNew ? lists : { Owed: isLast && retried.isOwed ? [id] : [] });
  });
}

async function reviveFailed(
  service: Service,
  seen: Seen,
  from: string | undefined,
  options: Revival,
): Promise<boolean> {
  const { state, status, done } = seen;
  if (status === "failed" || isOwing(seen)) checkReadable(service, seen);
  if (!done || !(done.failed ?? isOwing(seen)))
    throw service.error(
      "not_failed",
      `Only a failed run can be retried, and ${state.ID} is ${status}.${adviceFor(seen)}`,
    );
  const plan = await planFor(service, seen, done, from);
  const objection = objectionTo(plan, state.ID, from);
  if (objection !== undefined) throw service.error("bad_request", objection);
  options.lists.Warnings.push(...warningsAbout(plan, state.ID));
  return revive(service, seen, plan, options);
}

function adviceFor({ status, done, run }: Seen): string {
  if (status === "paused") return " Resume it instead.";
  if (done) return " Fork it to run it again.";
  return run?.retries ? ' With "now", its failing steps are tried at once.' : "";
}

/** Children come first, because the run must know which of them go on. @returns false for a repeated request */
export async function revive(service: Service, seen: Seen, plan: RetryPlan, options: Revival): Promise<boolean> {
  const { state } = seen;
  const { isDryRun, requestId, by, reason, lists, settled, top = seen } = options;
  if (plan.isOwed) lists.Owed.push(state.ID);
  const { children, failed, inTheWay, restarts, keys } = await childrenOf(service, plan, top, settled?.child);
  const { again, maybe } = againOf(plan, seen, restarts);
  // One more than is listed shows that the list is not complete.
  lists.Again.push(...again.slice(0, listedMax + 1 - lists.Again.length));
  lists.MaybeAgain.push(...maybe.slice(0, listedMax + 1 - lists.MaybeAgain.length));
  const changesOthers = !isDryRun && failed.length + inTheWay.length > 0;
  if (changesOthers && (await isRepeated(service, state, requestId))) return false;
  const below = { isDryRun, by, reason, repair: newRepair(service, "retry", options), lists, top, parent: seen };
  const act = async (child: Seen) =>
    child.done && canContinue(child) && revive(service, child, await planFor(service, child, child.done), below);
  for (const id of failed) await withRun(service, id, act).catch(unless("not_found"));
  if (!isDryRun) await makeWay(service, inTheWay);
  const isNew = isDryRun === true || (await store(service, seen, plan, { ...options, children, keys }));
  await dropOutline(service, state);
  return isNew;
}

/** Deletes the runs that have ended with an error, and whose IDs new children need. */
export async function makeWay(service: Service, ids: readonly string[]): Promise<void> {
  for (const id of ids) await apart(service, (own) => forget(own, id, hasError));
}

/** @returns false for a repeated request */
async function store(
  service: Service,
  seen: Seen,
  plan: RetryPlan,
  options: Revival & { readonly children: Readonly<Record<string, boolean>> } & Pick<Repeated, "keys">,
): Promise<boolean> {
  const { state, space } = seen;
  const { requestId, request, repair, parent, children, keys, settled } = options;
  const retried = retriedData(plan, children, { nowMs: repair.t, newSeed: () => service.newSeed(), request });
  const data = (plan.from ?? plan.run.undone) ? retried : withChildKeys(retried, keys);
  // The end of a terminated parent is still closed, and would cancel the task at once.
  const isCalled = data.task && parent?.ownId === data.parent && parent?.status !== "terminated";
  const body = {
    ...(await patchOf(service, state, data, plan.run.data)),
    Add: retriedSelects(state.ID, data, isCalled ? parent?.state.ID : undefined),
    Reopen: [
      ...plan.channels.map((chan) => space + chan),
      ...ownChannels(state.ID),
      ...(settled ? [settled.result.Chan] : []),
    ],
    ...(await closings(service, seen, plan, settled ? [settled.result] : [])),
  };
  try {
    if (!(await service.has("atomicChanges"))) return await retryInSteps(service, state, body);
    return await rewrite(service, state, body, { repair: { ...repair, error: shortError(plan.run.error) }, requestId });
  } catch (error) {
    if (body.Journal?.Add?.length) unless("too_large", "too_many")(error);
    throw body.Journal?.Add?.length ? movesTooMuch(service, state) : error;
  }
}

/** Replaces the run as it was read. @returns false for a repeated request. @throws `version_mismatch` */
export async function rewrite(
  service: Service,
  state: StateOut,
  change: PatchBody,
  { repair, requestId }: Pick<Revival, "repair" | "requestId">,
): Promise<boolean> {
  const body = await recorded(service, state, change, repair);
  const chans = body.Reopen ?? [];
  const [more, Reopen] = [chans.slice(0, -reopenedMax), chans.slice(-reopenedMax)];
  if (more.length > 0 && (await isRepeated(service, state, requestId))) return false;
  for (const chan of more)
    await service.request({ method: "DELETE", path: channelPath(chan) }).catch(unless("not_found", "busy"));
  const headers = { requestId, ifVersion: state.Version };
  return isAfter(await writeChange(service, state, { ...body, Reopen, Force: true }, headers), state);
}

/** @throws `bad_request` */
export async function planFor(service: Service, seen: Seen, done: DoneData, from?: string): Promise<RetryPlan> {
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
 * @returns `gaps.children` for the worker, those runs, and what the new children need
 */
async function childrenOf(service: Service, plan: RetryPlan, top: Seen, settled: string | undefined) {
  const children: Record<string, boolean> = settled === undefined ? {} : { [settled]: true };
  const failed: string[] = [];
  for (const id of new Set([...plan.children, ...plan.calls])) {
    if (id === settled) continue;
    const seen = await seeRun(service, top.space + id).catch(unless("not_found"));
    // A deleted call may have completed, and then its caller still finds the result.
    if (seen === undefined && !plan.children.includes(id)) continue;
    const goesOn = seen !== undefined && (!hasError(seen) || canContinue(seen));
    if (!goesOn || plan.children.includes(id)) children[id] = goesOn;
    if (seen !== undefined && canContinue(seen)) failed.push(top.space + id);
  }
  return { children, failed, ...(await checkRepeated(service, top, repeatedBy(plan, children))) };
}

function canContinue({ done }: Seen): boolean {
  return done?.failed === true && (done.owed ? retriedRun(done) : done.run) !== undefined;
}

function hasError({ done }: Seen): boolean {
  return done !== undefined && "error" in done.result;
}
