/**
 * Gives a step or a called activity its outcome by hand, in one entry. runs/rules/settle.ts decides which one, and what is stored.
 */
import { awakened, begunSteps, inNextTurn, isUnreported, sleepersOf } from "../../rules/amend.ts";
import { errorOf } from "../../format/format.ts";
import { readData } from "../../stored.ts";
import { cancelChannel, resultChannel, resultOwner } from "../../../protocol/frozen/names.ts";
import { stepNameIn } from "../../format/operation.ts";
import type { CloseItem } from "../../../protocol/http/requests.ts";
import type { Rewind } from "../../rules/rewind/rewind.ts";
import { onceAgain } from "../../rules/rewind/dropped-work.ts";
import type { Completion, DoneData, StoredData } from "../../format/run.ts";
import type { AgainOut, RetryOut } from "../../../protocol/http/runs.ts";
import {
  chooseTarget,
  failedTargets,
  objectionToCall,
  openTargets,
  settledOut,
  withFirstStep,
  withOutcome,
  type Target,
} from "../../rules/settle.ts";
import { skippable, withSkipped } from "../../rules/skip.ts";
import { isOwing, type RunView } from "../../views/summary.ts";
import { isAfter, isRepeated, requestIdFor, writeChange } from "../change.ts";
import { readOutline } from "./outline.ts";
import {
  amend,
  newRepair,
  recorded,
  repairOut,
  repeated,
  withRepairedRun,
  type Effects,
  type RewindOptions,
} from "./repair.ts";
import { withTerminatedSteps } from "../../rules/rewind/terminated.ts";
import { planRetry } from "./retry.ts";
import { keptChildren } from "../rewind/children/children.ts";
import { carryOut } from "../rewind/rewind.ts";
import type { StateApi } from "../service.ts";
import { checkReadable, encodeLike, encodeShared, hasEnded, staysOpen } from "../states.ts";

export interface SettleOptions extends Omit<RewindOptions, "dropsSignals"> {
  /** An operation, or the name of a step or an activity. */
  readonly step: string;
  readonly outcome: Completion;
}

const mayHaveEffect = "An attempt that has begun may still have its effect. Settling does not reverse it.";

/** @throws `not_found`, `not_ready`, `ended`, `encoded`, `bad_request`, `too_large`, `busy` */
export async function settle(service: StateApi, id: string, given: SettleOptions): Promise<RetryOut> {
  const asked = { ...given, requestId: given.isDryRun ? undefined : requestIdFor("settle", given.requestId) };
  const effects = await withRepairedRun(service, id, asked, async (view) => {
    const options = { ...asked, outcome: await outcomeFor(service, view, asked.outcome) };
    const { run, done, status } = view;
    checkReadable(service, view);
    if (run && !hasEnded(view)) {
      const target = await openTarget(service, view, run, options);
      if (target === undefined) return repeated;
      if (target.child === undefined) return settleStep(service, view, run, target, options);
      return settleCall(service, view, target, options);
    }
    if (done && (done.failed ?? isOwing(view))) return settleFailed(service, view, done, options);
    const target = abortedTarget(view, options.step);
    const warning = `${id} stays ${status}. It gets the outcome when a retry of its caller lets it continue.`;
    if (target) return keepOutcome(service, view, { target, warning }, options);
    throw service.error("ended", `${id} has ended: it is ${status}. To repeat one of its steps, reset it.`);
  });
  return repairOut(id, asked, effects);
}

/**
 * Encodes the outcome for a run that has no envelope but encoded values. The code of such a run is in a language that
 * does not read `dates`.
 */
async function outcomeFor(service: StateApi, { state }: RunView, outcome: Completion): Promise<Completion> {
  if (!service.codec?.writes || !staysOpen(service, state)) return outcome;
  return (await encodeShared(service, { ...outcome, dates: undefined })) as Completion;
}

async function settleStep(
  service: StateApi,
  view: RunView,
  run: StoredData,
  target: Target,
  options: SettleOptions,
): Promise<Effects> {
  const { state } = view;
  const Settled = settledOut(view, target);
  const effects = { Settled, Again: interruptedBy(service, view, run, target), Warnings: [mayHaveEffect] };
  if (options.isDryRun) return effects;
  const repair = { ...newRepair(service, "settle", options), step: Settled.Name };
  const interrupted = state.Holder && { interrupted: `${repair.step} was settled by hand` };
  const settled = withOutcome({ ...inNextTurn(state, run), ...interrupted }, target, options.outcome, repair.t);
  const sleepers = sleepersOf(state, run).filter(({ op }) => op === target.op);
  const data = withFirstStep(settled, target);
  const amendment = { data, ...awakened(state, data, sleepers), repair };
  return isAfter(await amend(service, view, amendment, options.requestId), state) ? effects : repeated;
}

/**
 * Closes the result of the task. The caller gets it like any other result, so a worker that holds the caller can
 * continue.
 */
async function settleCall(service: StateApi, view: RunView, target: Target, options: SettleOptions): Promise<Effects> {
  const { state, space } = view;
  const Settled = settledOut(view, target);
  const effects = { Settled, Warnings: [mayHaveEffect] };
  if (options.isDryRun) return effects;
  const task = `${space}${target.child}`;
  const Close = [
    await resultOf(service, task, options.outcome),
    { Chan: cancelChannel(task), Value: `its call was settled by ${options.by ?? "hand"}`, IfOpen: true },
  ];
  const repair = { ...newRepair(service, "settle", options), step: Settled.Name };
  return isAfter(await amend(service, view, { patch: { Close }, repair }, options.requestId), state)
    ? effects
    : repeated;
}

/**
 * @returns undefined for a repeated request
 * @throws `bad_request`; `lock_error`, which makes `withRun` read the run again
 */
async function openTarget(
  service: StateApi,
  view: RunView,
  run: StoredData,
  { step, requestId }: SettleOptions,
): Promise<Target | undefined> {
  const { state } = view;
  // Only a call needs the journal, and a busy run would change while that is read.
  const hasCalls = state.Selects.some(({ Cases }) => Cases.some(({ Chan }) => resultOwner(Chan)));
  const data = hasCalls || run.task ? await readOutline(service, state, run, {}) : readData(run);
  const target = chooseTarget(view, openTargets(view, data, step), step);
  const objection = typeof target === "string" ? target : objectionToCall(view, target);
  if (objection === undefined) return target as Target;
  if (!isUnreported(state, run)) throw service.error("bad_request", objection);
  if (await isRepeated(service, state, requestId)) return undefined;
  throw service.error("lock_error", `The worker of ${state.ID} has not reported its steps yet.`);
}

/**
 * The other steps that lose their attempt, because settling ends the lease.
 *
 * @throws `busy` if one of them has no further attempt
 */
function interruptedBy(service: StateApi, { state }: RunView, run: StoredData, target: Target): AgainOut[] {
  if (state.Holder === undefined) return [];
  const single = run.ended?.find((entry) => entry.op !== target.op && errorOf(entry)?.code === "worker_died");
  if (single) {
    const why = `Settling interrupts all running steps of ${state.ID}, and ${single.is} has only one attempt.`;
    throw service.error("busy", `${why} Wait for its end, or stop its worker.`);
  }
  const others = begunSteps(state, run).filter(({ op }) => op !== target.op);
  return others.map(({ op, is }) => {
    return { ID: state.ID, Op: op, Kind: "step", Name: stepNameIn(is) ?? is, Status: "running", Keys: "same" };
  });
}

/**
 * Settles a step of a failed run. This is a retry in which one failed step gets the outcome, and does not run again.
 */
async function settleFailed(
  service: StateApi,
  view: RunView,
  done: DoneData,
  options: SettleOptions,
): Promise<Effects> {
  const { state, space } = view;
  const { step, outcome } = options;
  const failed = await planRetry(service, view, done, { verb: "settle" });
  if (failed.startsOver) {
    const why = `${state.ID} has compensated its earlier steps, so it cannot continue behind ${JSON.stringify(step)}.`;
    throw service.error("bad_request", `${why} Retry it to start again.`);
  }
  const target = chooseTarget(view, failedTargets(failed), step);
  if (typeof target === "string") throw service.error("bad_request", target);
  if (failed.aside.has(target.op)) {
    const why = `${state.ID} has asked for ${JSON.stringify(step)} only because of its failure, so it would never get your outcome.`;
    throw service.error("bad_request", `${why} Settle the step that has failed first, or retry the run.`);
  }
  await checkCall(service, failed, target);
  const Settled = settledOut(view, target);
  const repair = { ...newRepair(service, "settle", options), step: Settled.Name };
  const { child } = target;
  const settled = child === undefined ? undefined : { child, result: await resultOf(service, space + child, outcome) };
  const plan = settled ? failed : withSettled(service, failed, target, { outcome, nowMs: repair.t });
  const other = settled || options.isForced ? undefined : onceAgain(plan)[0];
  if (other) {
    const warning = `${state.ID} stays failed until you settle operation ${other.op} too, or retry it with "force".`;
    return keepOutcome(service, view, { target, warning }, options);
  }
  const effects = await carryOut(service, plan, { ...options, repair, settled });
  if (effects === undefined) return repeated;
  const Again = effects.Again?.filter(({ ID, Op }) => ID !== state.ID || Op !== target.op) ?? [];
  return { ...effects, Again, Settled, Warnings: [mayHaveEffect, ...(effects.Warnings ?? [])] };
}

/** @throws `bad_request` for an error as the outcome of a send or a close */
function withSettled(
  service: StateApi,
  plan: Rewind,
  target: Target,
  { outcome, nowMs }: { readonly outcome: Completion; readonly nowMs: number },
): Rewind {
  const skipped = skippable(plan).find(({ op }) => op === target.op);
  if (skipped === undefined) return { ...plan, data: withOutcome(plan.data, target, outcome, nowMs) };
  if ("error" in outcome)
    throw service.error("bad_request", `Operation ${target.op} is no step. To skip it, settle it with any value.`);
  return withSkipped(plan, skipped, nowMs);
}

/** @throws `bad_request` for the call of a workflow that can still give its own outcome */
async function checkCall(service: StateApi, plan: Rewind, target: Target): Promise<void> {
  const objection = objectionToCall(plan.view, target);
  if (objection === undefined) return;
  const child = (await keptChildren(service, plan)).find(({ id }) => id === target.child);
  // If a later run has the child's ID, the result channel belongs to that run, and must not be closed.
  if (child?.fate.is !== "refused" || child.fate.laterRun) throw service.error("bad_request", objection);
}

/** The step with one attempt that the cancellation or termination of this run has aborted, if the user has named one. */
function abortedTarget(view: RunView, name: string): Target | undefined {
  const { status, run } = view;
  const isStopped = run !== undefined && (status === "cancelled" || status === "terminated");
  const steps = isStopped ? (withTerminatedSteps(view, run).aborted ?? []).filter(({ once }) => once) : [];
  const target = chooseTarget(
    view,
    steps.map(({ op, is }) => ({ op, is, status: "cancelled" })),
    name,
  );
  return typeof target === "string" ? undefined : target;
}

/** Stores the outcome of a step in a run that has ended. The code gets it when the run continues. */
async function keepOutcome(
  service: StateApi,
  view: RunView,
  { target, warning }: { readonly target: Target; readonly warning: string },
  options: SettleOptions,
): Promise<Effects> {
  const { state, done, run } = view;
  const effects = { Settled: settledOut(view, target), Warnings: [mayHaveEffect, warning] };
  if (options.isDryRun || done === undefined || run === undefined) return effects;
  const repair = { ...newRepair(service, "settle", options), step: effects.Settled.Name };
  const Data = await encodeLike(service, state, {
    ...done,
    [done.run ? "run" : "ran"]: withOutcome(run, target, options.outcome, repair.t),
  });
  const body = await recorded(service, state, { Data, Force: true, Failed: done.failed }, repair);
  const response = await writeChange(service, state, body, { requestId: options.requestId, ifVersion: state.Version });
  return isAfter(response, state) ? effects : repeated;
}

async function resultOf(service: StateApi, task: string, outcome: Completion): Promise<CloseItem> {
  return { Chan: resultChannel(task), Value: await encodeShared(service, outcome) };
}
