/**
 * Retries a run that has failed, or that has a failed compensation. A retry is a rewind to the failure, or to a step
 * that the user names.
 */
import { fingerprint } from "../../../protocol/frozen/fingerprint.ts";
import { owedBy, retriedRun } from "../../stored.ts";
import type { Rewind, RewindRequest } from "../../rules/rewind/rewind.ts";
import type { DoneData } from "../../format/run.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import { isOwing, type RunView } from "../../views/summary.ts";
import { isRepeated, requestIdFor } from "../change.ts";
import { newRepair, repairOut, repeated, type Effects, type RewindOptions } from "./repair.ts";
import { planRewind } from "../rewind/plan.ts";
import { carryOut, type Order } from "../rewind/rewind.ts";
import type { StateApi } from "../service.ts";
import { checkReadable, ignoring, withRun } from "../states.ts";

export interface RetryOptions extends RewindOptions {
  /** An operation, the name of a step or a called run, `start` or `end`. Default: what has failed. */
  readonly from?: string | undefined;
}

/** @throws `not_found`, `not_failed`, `encoded`, `too_large`; `bad_request` if the run cannot go back there */
export function retry(service: StateApi, id: string, options: RetryOptions = {}): Promise<RetryOut> {
  const { from, isDryRun } = options;
  const request = options.requestId && fingerprint(options.requestId);
  const requestId = requestIdFor("retry", options.requestId);
  return withRun(service, id, async (view) => {
    const { retried } = view.run ?? {};
    // The run remembers its last retry, and the service remembers the earlier ones.
    if (!isDryRun && request !== undefined && retried?.request === request)
      return repairOut(id, options, { ...repeated, Owed: retried.isOwed ? [id] : [] });
    const acceptRepeated = async (error: unknown) => {
      ignoring("not_failed", "bad_request", "busy", "plan_changed")(error);
      if (isDryRun || !(await isRepeated(service, view.state, requestId))) throw error;
    };
    const repair = { ...newRepair(service, "retry", options), step: from };
    const effects = await retryFailed(service, view, from, { ...options, request, requestId, repair }).catch(
      acceptRepeated,
    );
    return repairOut(id, options, effects ?? repeated);
  });
}

async function retryFailed(
  service: StateApi,
  view: RunView,
  from: string | undefined,
  order: Order,
): Promise<Effects | undefined> {
  const { state, status, done } = view;
  await order.checkRun?.(view);
  if (status === "failed" || isOwing(view)) checkReadable(service, view);
  if (!done || !(done.failed ?? isOwing(view)))
    throw service.error(
      "not_failed",
      `Only a failed run can be retried, and ${state.ID} is ${status}.${adviceFor(view)}`,
    );
  const request = { verb: "retry", from, dropsSignals: order.dropsSignals } as const;
  return carryOut(service, await planRetry(service, view, done, request), order);
}

function adviceFor({ status, done, run }: RunView): string {
  if (status === "paused") return " Resume it instead.";
  if (done) return run ? " Fork it to run it again." : " It has kept no journal, so start it again.";
  return run?.retries ? ' With "now", its failing steps are tried at once.' : "";
}

/**
 * Plans the retry of a run that has failed, or that has a failed compensation.
 *
 * @throws `bad_request`
 */
export async function planRetry(
  service: StateApi,
  view: RunView,
  done: DoneData,
  request: RewindRequest,
): Promise<Rewind> {
  const run = retriedRun(done);
  const plan = run && (await planRewind(service, view, run, request));
  if (plan && (plan.way === "compensate" || done.run)) return plan;
  const advice = owedBy(done) ? "its compensation has failed, so reverse its work by hand" : "start it again";
  throw service.error("bad_request", `${view.state.ID} has kept no journal for a retry: ${advice}.`);
}
