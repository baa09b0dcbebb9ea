/**
 * Sends a run back to one of its operations, in one entry. protocol/reset.ts decides what it keeps.
 */
import { begunSteps } from "../protocol/amend.js";
import type { ResultOut } from "../protocol/answers.js";
import { replyKeyIn } from "../protocol/ask.js";
import { withMark } from "../protocol/labels.js";
import { cancelChannel } from "../protocol/frozen/names.js";
import { ownChannels, permitChannel } from "../protocol/names.js";
import { inVersion, planReset, pointFor, signalIn, unreadValues, type ResetPlan } from "../protocol/reset.js";
import { againOf, retriedData, retriedSelects } from "../protocol/retry.js";
import { startSelect, type StoredData } from "../protocol/run.js";
import type { RetryOut } from "../protocol/runs.js";
import { shortError } from "../protocol/shorten.js";
import type { Seen } from "../protocol/summary.js";
import { isRepeated, requestIdFor } from "./change.js";
import { checkRepeated, repeatedBy, unfinishedIn } from "./children.js";
import { closedMax, closings } from "./dropped-requests.js";
import { hidesSteps, originals, readOutline, storedLength } from "./outline.js";
import {
  amend,
  checkCluster,
  newRepair,
  repairOut,
  withRepairedRun,
  type Effects,
  type RewindOptions,
} from "./repair.js";
import { makeWay, patchOf, rewrite } from "./retry.js";
import type { Service } from "./service.js";
import { checkReadable, decode, getChannel, unless } from "./states.js";

export interface ResetOptions extends RewindOptions {
  /** An operation, the name of a step or a called run, or `start`. See {@link pointFor} for its default. */
  readonly from?: string | undefined;
  readonly version?: string | undefined;
}

/** How often the run may change between the read of its journal and the write. */
const missesMax = 6;
/** Characters of the signals that return to the run. They are stored in its data, with one request. */
const signalsLengthMax = 1024 * 1024;

/** @throws `not_found`, `not_ready`, `encoded`, `bad_request`, `too_large`, `busy` */
export async function reset(service: Service, id: string, given: ResetOptions): Promise<RetryOut> {
  await checkCluster(service, "A run can be reset");
  const options = { ...given, requestId: requestIdFor("reset", given.requestId) };
  const effects = await withRepairedRun(service, id, options, async (seen, looks) => {
    if (looks > missesMax)
      throw service.error("busy", `${id} keeps changing. Pause it first: the reset ends the pause.`);
    checkReadable(service, seen);
    const { state, run } = seen;
    if (run === undefined) throw service.error("bad_request", `${id} has kept no journal for a reset. Start it again.`);
    const from = pointFor(run, options);
    if (from === undefined)
      throw service.error("bad_request", 'A reset needs From: the name of a step, an Op of the timeline, or "start".');
    const plan = await planOf(service, seen, run, from);
    const isWaiting =
      run.journal?.length === 0 && state.Selects.some(({ ID, Result }) => ID === startSelect && !Result);
    return isWaiting ? moveWaiting(service, seen, run, options) : goBack(service, seen, plan, options);
  });
  return repairOut(id, options, effects);
}

/** A run that waits for its start keeps its time, and its place in a queue. */
async function moveWaiting(service: Service, seen: Seen, run: StoredData, options: ResetOptions): Promise<Effects> {
  const { version, isDryRun, requestId } = options;
  const repair = { ...newRepair(service, "reset", options), step: startSelect, version };
  if (!isDryRun) await amend(service, seen, { data: inVersion(run, run, version), patch: {}, repair }, requestId);
  return {};
}

async function goBack(service: Service, seen: Seen, plan: ResetPlan, options: ResetOptions): Promise<Effects> {
  const { state, done } = seen;
  const { ID: id } = state;
  const { version, requestId } = options;
  const signals = await laterSignals(service, seen, plan, options);
  const received = [...signals, ...(await unread(service, seen, plan))];
  const Cancelled = await laterChildren(service, seen, plan);
  const children = earlierChildren(seen, plan);
  const { inTheWay, restarts } = await checkRepeated(service, seen, repeatedBy(plan, children));
  const Again = [...againOf(plan, seen, restarts).again, ...plan.running];
  const effects = { Again, Cancelled, Signals: signals.length, Warnings: plan.warnings };
  if (options.isDryRun) return effects;
  if (inTheWay.length > 0 && (await isRepeated(service, state, requestId))) return {};
  await makeWay(service, inTheWay);
  const error = done && "error" in done.result ? shortError(done.result.error) : undefined;
  const repair = { ...newRepair(service, "reset", options), step: plan.step, version, error };
  const retried = retriedData(plan, children, { nowMs: repair.t, newSeed: () => service.newSeed() });
  const data = inVersion({ ...retried, received }, plan.run.data, version);
  const cancels = Cancelled.map((child) => ({
    Chan: cancelChannel(child),
    Value: "its parent was reset",
    IfOpen: true,
  }));
  const body = {
    ...(await patchOf(service, state, data, plan.run.data)),
    Labels: withMark(state.Labels, undefined),
    Add: retriedSelects(id, data),
    ...(await closings(service, seen, plan, cancels)),
    Reopen: [permitChannel(id, plan.run.data), ...ownChannels(id)],
    // Its worker takes its places again, as after a retry.
    Free: [...new Set(state.Places?.map(({ As }) => As))],
  };
  return (await rewrite(service, state, body, { repair, requestId })) ? effects : {};
}

/** Plans on the outline of the journal. The steps that the plan removes have entries of their own there. */
async function planOf(
  service: Service,
  seen: Seen,
  run: StoredData,
  from: string,
  stepsFrom = Infinity,
): Promise<ResetPlan> {
  const { state } = seen;
  const focus = { from, stepsFrom, ops: new Set(state.Results.map(({ Select }) => Select)) };
  const begun = begunSteps(state, run, from);
  const plan = planReset(seen, await readOutline(service, state, { ...run, begun }, focus), from);
  if (typeof plan === "string") throw service.error("bad_request", plan);
  if (stepsFrom < Infinity || !hidesSteps(plan.rollback.removed)) return plan;
  return planOf(service, seen, run, from, storedLength(plan.rollback.journal));
}

/** A signal does not come twice, so those that the removed part has read return to the run. A request takes effect only once. */
async function laterSignals(
  service: Service,
  { state, ownId }: Seen,
  plan: ResetPlan,
  { dropsSignals }: ResetOptions,
): Promise<ResultOut[]> {
  if (dropsSignals) return [];
  const signals: ResultOut[] = [];
  let length = 0;
  for await (const entry of originals(service, state, plan.rollback.removed)) {
    const signal = signalIn(entry, ownId);
    if (signal === undefined || replyKeyIn(signal.Data) !== undefined) continue;
    length += JSON.stringify(signal).length;
    if (length > signalsLengthMax) {
      const why = `The signals that ${state.ID} has read since then are too large to return.`;
      throw service.error("too_large", `${why} Choose a later step, or drop the signals.`);
    }
    signals.push(signal);
  }
  return signals;
}

/** The values that are on their way to the run. */
async function unread(service: Service, seen: Seen, plan: ResetPlan): Promise<ResultOut[]> {
  const values = unreadValues(seen, plan.run.data);
  // A node reads large results as null if a state has many of them.
  if (values.some(({ Data }) => Data === null))
    throw service.error(
      "busy",
      `${seen.state.ID} has received a value that a reset could lose. Let a worker take it first.`,
    );
  return Promise.all(values.map(async (one) => ({ ...one, Data: (await decode(service, one.Data)) ?? null })));
}

/** For `gaps.children`. Of those that it leaves out, the worker starts the calls again that the end of the run has cancelled. */
function earlierChildren(
  { status }: Seen,
  { run, rollback: { journal }, isEnding }: ResetPlan,
): Record<string, boolean> {
  const { seed, gaps } = run.data;
  if (gaps) return gaps.children;
  // A termination cancels only activities.
  const isTerminated = status === "terminated";
  const surviving = journal.filter(({ activity }) => (isTerminated ? activity === undefined : !isEnding));
  return Object.fromEntries(unfinishedIn({ seed, journal: surviving }).map(({ id }) => [id, true]));
}

/** The children to cancel. One with an `id` from the code continues, because the next start with that ID finds it. */
async function laterChildren(service: Service, { state, space }: Seen, plan: ResetPlan): Promise<string[]> {
  const later = unfinishedIn({ seed: plan.run.data.seed, journal: plan.rollback.removed });
  const ids = later.flatMap(({ id, isNamed }) => (isNamed ? [] : space + id));
  if (ids.length > closedMax) {
    const why = `${state.ID} has more than ${closedMax} unfinished children since then.`;
    throw service.error("too_large", `${why} Choose a later step, or fork the run and terminate it.`);
  }
  const chans = await Promise.all(ids.map((id) => getChannel(service, cancelChannel(id)).catch(unless("forbidden"))));
  return ids.filter((_, at) => chans[at]?.Receivers);
}
