/**
 * Opens a run that has ended: to retry it, or to free its ID. protocol/retry.ts decides what a retry keeps.
 */
import type { StateOut } from "../protocol/answers.js";
import { fingerprint } from "../protocol/fingerprint.js";
import { journalChange, writeRun } from "../protocol/format.js";
import { ownChannels, resultChannel } from "../protocol/names.js";
import { owedBy, retriedRun } from "../protocol/owed.js";
import { againOf, noSuchPoint, objectionTo, planRetry } from "../protocol/retry.js";
import { repairTimer, retriedData, retriedSelects } from "../protocol/retry.js";
import type { FailedRun, RetryPlan } from "../protocol/retry.js";
import type { DoneData, RunningData, StoredData } from "../protocol/run.js";
import type { AgainOut, RetryOut } from "../protocol/runs.js";
import { isOwing, type Seen } from "../protocol/summary.js";
import type { PatchBody } from "../protocol/requests.js";
import { checkRepeated, repeatedBy } from "./children.js";
import { dropOutline, hidesSteps, originals, readOutline, storedLength } from "./outline.js";
import type { Service } from "./service.js";
import { checkReadable, encode, getChannel, hasEnded, holdMs, lockState, patchState, unless } from "./states.js";
import { channelPath, statePath } from "../protocol/paths.js";
import { apart, openSelects, seeRun, unlock, withRun } from "./states.js";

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
}

/** Of each list in the answer. */
const listedMax = 1000;
/** The lease for a deletion. If its caller dies, others who restart the run wait so long. */
const deleteMs = 2000;
/** Characters of the entries that a retry moves in the journal. It needs one request for that, and none can be larger. */
const movedLengthMax = 20 * 1024 * 1024;

/**
 * @throws `not_found`, `not_failed`, `encoded`, `too_large`; `bad_request` if it has kept no journal, if that does not have
 *   `from`, if the retry would repeat nothing, or if it would repeat work that a failed compensation has not undone
 */
export function retry(service: Service, id: string, options: RetryOptions = {}): Promise<RetryOut> {
  const { isDryRun = false, requestId } = options;
  return withRun(service, id, async (seen) => {
    const { status, done, run } = seen;
    if (status === "failed" || isOwing(seen)) checkReadable(service, seen);
    const lists: Lists = { Again: [], MaybeAgain: [], Owed: [] };
    const isRepeated = !isDryRun && requestId !== undefined && run?.retried?.request === fingerprint(requestId);
    const mayRetry = done !== undefined && (done.failed === true || isOwing(seen));
    if (!isRepeated && !mayRetry) {
      const advice = status === "paused" ? " Resume it instead." : done ? " Fork it to run it again." : "";
      throw service.error("not_failed", `Only a failed run can be retried, and ${id} is ${status}.${advice}`);
    }
    if (!isRepeated && done) await revive(service, seen, done, { ...options, lists });
    const Owed = isRepeated && run?.retried?.isOwed ? [id] : lists.Owed.slice(0, listedMax);
    const [Again, MaybeAgain] = [lists.Again.slice(0, listedMax), lists.MaybeAgain.slice(0, listedMax)];
    const Complete = Math.max(lists.Again.length, lists.MaybeAgain.length) <= listedMax;
    return { ID: id, DryRun: isDryRun, Again, MaybeAgain, ...(Owed.length > 0 && { Owed }), Complete };
  });
}

/** Deletes a run if it has ended. @param isOver a narrower condition. @returns whether its ID is free */
export async function forget(service: Service, id: string, isOver = hasEnded): Promise<boolean> {
  const remove = async (seen: Seen) => {
    if (!isOver(seen)) return false;
    // While its result is closed, it gets no message that would be deleted with it. Channels that it owns go with it.
    const isOwner = (await getChannel(service, resultChannel(id)))?.Owners?.includes(id);
    const { Lock } = await (isOwner ? lockEnded(service, seen.state, deleteMs) : reopen(service, seen.state, []));
    await service.request({ method: "DELETE", path: statePath(id), lock: Lock });
    return true;
  };
  return (await withRun(service, id, remove).catch(unless("not_found"))) ?? true;
}

/** Children come first, because the run must know which of them go on. */
async function revive(service: Service, seen: Seen, done: DoneData, options: Revival): Promise<void> {
  const { state, space } = seen;
  const { isDryRun, requestId, lists, top = seen } = options;
  const plan = await checkedPlan(service, seen, done, options);
  if (plan.isOwed) lists.Owed.push(state.ID);
  const { again, maybe } = againOf(plan, seen);
  // One more than is listed shows that the list is not complete.
  lists.Again.push(...again.slice(0, listedMax + 1 - lists.Again.length));
  lists.MaybeAgain.push(...maybe.slice(0, listedMax + 1 - lists.MaybeAgain.length));
  const { children, inTheWay } = await reviveChildren(service, plan, { isDryRun, lists, top });
  if (isDryRun) return dropOutline(service, state);
  for (const id of inTheWay) await apart(service, (own) => forget(own, id, hasError));
  const request = requestId === undefined ? undefined : fingerprint(requestId);
  const data = retriedData(plan, children, { nowMs: service.nowMs(), newSeed: () => service.newSeed(), request });
  const patch = await patchOf(service, state, data, plan.run.data);
  const held = await reopen(
    service,
    state,
    plan.channels.map((chan) => space + chan),
  );
  await patchState(service, state.ID, {
    ...patch,
    Add: retriedSelects(state.ID, data),
    ...held,
    Own: ownChannels(state.ID),
  }).catch((error: unknown) => {
    if (patch.Journal?.Add?.length) unless("too_large", "too_many")(error);
    throw patch.Journal?.Add?.length ? movesTooMuch(service, state) : error;
  });
  await dropOutline(service, state);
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
async function patchOf(service: Service, state: StateOut, data: RunningData, old: RunningData): Promise<PatchBody> {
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
 * Retries the called runs that can continue. The code starts the others again.
 * @returns `gaps.children` for the worker, and the runs whose IDs the new children need
 */
async function reviveChildren(service: Service, plan: RetryPlan, options: Revival & { readonly top: Seen }) {
  const { top } = options;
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
  const act = async (seen: Seen) => seen.done && canContinue(seen) && revive(service, seen, seen.done, options);
  for (const id of failed) await withRun(service, id, act).catch(unless("not_found"));
  return { children, inTheWay };
}

function canContinue({ done }: Seen): boolean {
  return done?.failed === true && (done.owed ? retriedRun(done) : done.run) !== undefined;
}

function hasError({ done }: Seen): boolean {
  return done !== undefined && "error" in done.result;
}

/** Locks a run that has ended, and deletes its closed channels, so that others can wait there again. */
async function reopen(service: Service, state: StateOut, more: readonly string[]) {
  const { ID, Version } = state;
  const { Lock, Selects } = await lockEnded(service, state);
  const timer = repairTimer(Version, 2 * holdMs);
  await patchState(service, ID, { Lock, Hold: true, Add: [timer], Cancel: openSelects(Selects) });
  for (const chan of [...more, ...ownChannels(ID)])
    await service.request({ method: "DELETE", path: channelPath(chan) }).catch(unless("not_found", "busy"));
  return { Lock, Cancel: [timer.ID] };
}

/** @throws `version_mismatch`, also if a new run has the ID by now, and has reached the same version */
async function lockEnded(service: Service, { ID, Version, CreatedAt, Selects }: StateOut, forMs = holdMs) {
  const held = await lockState(service, ID, { ifVersion: Version, forMs });
  if (held.CreatedAt === CreatedAt && held.Selects.length === Selects.length) return held;
  await unlock(service, ID, held.Lock);
  throw service.error("version_mismatch", `${ID} is a new run.`);
}
