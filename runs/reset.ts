/**
 * Sends an open run back to one of its operations, in one entry. protocol/reset.ts decides what it keeps.
 */
import type { ResultOut } from "../protocol/answers.js";
import { cancelChannel } from "../protocol/names.js";
import type { CloseItem } from "../protocol/requests.js";
import { planReset, signalIn, unreadValues, type ResetPlan } from "../protocol/reset.js";
import { retriedData, retriedSelects } from "../protocol/retry.js";
import { callerEndedReason, type StoredData } from "../protocol/run.js";
import type { RetryOut } from "../protocol/runs.js";
import type { Seen } from "../protocol/summary.js";
import { terminatedRun } from "../protocol/timeline.js";
import { isRepeated, requestIdFor } from "./change.js";
import { unfinishedIn } from "./children.js";
import { hidesSteps, originals, readOutline, storedLength } from "./outline.js";
import { patchOf, retryOut, rewrite, type RetryOptions } from "./retry.js";
import type { Service } from "./service.js";
import { checkReadable, hasEnded, seeRun, unless } from "./states.js";
import { stillOpen } from "./termination.js";

export interface ResetOptions extends RetryOptions {
  readonly from: string;
}

/** How often the run may change between the read of its journal and the write. */
const missesMax = 3;
/** Characters of the signals that return to the run. They are stored in its data, with one request. */
const signalsLengthMax = 1024 * 1024;
/** The service closes so many channels in one request. */
const cancelledMax = 1024;

/** @throws `not_found`, `not_ready`, `ended`, `encoded`, `bad_request`, `too_large`, `busy` */
export async function reset(service: Service, id: string, options: ResetOptions): Promise<RetryOut> {
  const requestId = options.isDryRun ? undefined : requestIdFor("reset", options.requestId);
  for (let misses = 0; misses < missesMax; misses++) {
    const seen = await seeRun(service, id);
    if (!(await service.has("atomicChanges")))
      throw service.error("not_ready", "A run can be reset when the cluster version is 3 or higher.");
    const acceptRepeated = async (error: unknown) => {
      unless("ended", "bad_request", "too_large")(error);
      if (await isRepeated(service, seen.state, requestId)) return [];
      throw error;
    };
    const tried = resetOnce(service, seen, { ...options, requestId }).catch(acceptRepeated);
    const again = await tried.catch(unless("version_mismatch"));
    if (again) return retryOut(id, options.isDryRun === true, { Again: [...again] });
  }
  throw service.error("busy", `${id} keeps changing. Pause it first: the reset ends the pause.`);
}

/** @returns what runs again: nothing for a repeated request */
async function resetOnce(service: Service, seen: Seen, options: ResetOptions): Promise<ResetPlan["again"]> {
  const { state, run, status } = seen;
  if (hasEnded(seen)) throw service.error("ended", `${state.ID} has ended: it is ${status}. Retry or fork it instead.`);
  checkReadable(service, seen);
  const plan = await planOf(service, seen, run as StoredData, options.from);
  const received = await unreadAfter(service, seen, plan);
  const Close = await laterChildren(service, seen, plan);
  if (options.isDryRun) return plan.again;
  const earlier = unfinishedIn({ seed: plan.run.data.seed, journal: plan.rollback.journal });
  const children = Object.fromEntries(earlier.map(({ id }) => [id, true]));
  const now = { nowMs: service.nowMs(), newSeed: () => service.newSeed() };
  const data = { ...retriedData(plan, children, now), received };
  const body = {
    ...(await patchOf(service, state, data, plan.run.data)),
    Add: retriedSelects(state.ID, data),
    Close,
    // Its worker takes its places again, as after a retry.
    Free: [...new Set(state.Places?.map(({ As }) => As))],
  };
  return (await rewrite(service, state, body, options.requestId)) ? plan.again : [];
}

/** Plans on the outline of the journal. The steps that the plan removes have entries of their own there. */
async function planOf(
  service: Service,
  seen: Seen,
  run: StoredData,
  from: string,
  stepsFrom = Infinity,
): Promise<ResetPlan> {
  const LastDetails = (await service.holder?.(seen.state.ID))?.details ?? seen.state.LastDetails ?? null;
  const state = { ...seen.state, LastDetails };
  // The same steps are aborted as by a termination.
  const { begun = [] } = terminatedRun({ ...seen, state }, run, service.nowMs()) ?? run;
  const focus = { from, stepsFrom, ops: new Set(state.Results.map(({ Select }) => Select)) };
  const plan = planReset(seen, await readOutline(service, state, { ...run, begun }, focus), from);
  if (typeof plan === "string") throw service.error("bad_request", plan);
  if (stepsFrom < Infinity || !hidesSteps(plan.rollback.removed)) return plan;
  return planOf(service, seen, run, from, storedLength(plan.rollback.journal));
}

/** A signal does not come twice, so those that the removed part has read return to the run. So do values on their way to it. */
async function unreadAfter(service: Service, seen: Seen, plan: ResetPlan): Promise<ResultOut[]> {
  const { state, ownId } = seen;
  const signals: ResultOut[] = [];
  let length = 0;
  for await (const entry of originals(service, state, plan.rollback.removed)) {
    const signal = signalIn(entry, ownId);
    if (signal === undefined) continue;
    length += JSON.stringify(signal).length;
    if (length > signalsLengthMax)
      throw tooLarge(service, `The signals that ${state.ID} has read since then are too large`);
    signals.push(signal);
  }
  const unread = unreadValues(seen, plan.run.data);
  // A node reads large results as null if a state has many of them.
  if (unread.some(({ Data }) => Data === null))
    throw service.error(
      "busy",
      `${state.ID} has received a value that a reset could lose. Let a worker take it first.`,
    );
  return [...signals, ...unread];
}

/** A child with an `id` from the code continues, because the next start with that ID finds it. */
async function laterChildren(service: Service, { state, space }: Seen, plan: ResetPlan): Promise<CloseItem[]> {
  const later = unfinishedIn({ seed: plan.run.data.seed, journal: plan.rollback.removed });
  const chans = later.flatMap(({ id, isNamed }) => (isNamed ? [] : cancelChannel(space + id)));
  if (chans.length > cancelledMax)
    throw tooLarge(service, `${state.ID} has more than ${cancelledMax} unfinished children since then`);
  return stillOpen(
    service,
    chans.map((Chan) => ({ Chan, Value: callerEndedReason, IfOpen: true })),
  );
}

function tooLarge(service: Service, why: string): Error {
  return service.error("too_large", `${why}. Choose a later step, or fork the run and terminate it.`);
}
