/**
 * Ends the pause of a run, in one entry that also records who has done it.
 *
 * A plain resume changes nothing else, because the old code may be back. If the code still does not fit, the worker pauses
 * the run again. With `force`, the resume is a rewind that sets aside what the code did not fit.
 */
import { holdCauseIn } from "../../format/repairs/forks.ts";
import { pauseReason, terminatingReason, type PauseCode } from "../../format/pauses.ts";
import type { StoredData } from "../../format/run.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import { begunSteps } from "../../rules/amend.ts";
import { setAsideBy } from "../../rules/rewind/dry-run.ts";
import { workText } from "../../rules/rewind/followed.ts";
import type { Rewind } from "../../rules/rewind/rewind.ts";
import type { RunView } from "../../views/summary.ts";
import { isRepeated, requestIdFor } from "../change.ts";
import { recordAcceptance } from "../forks/records.ts";
import { amend, newRepair, repairOut, repeated, withRepairedRun } from "./repair.ts";
import type { RepairOptions } from "./repair.ts";
import { warningsForResume } from "../rewind/original.ts";
import { planRewind } from "../rewind/plan.ts";
import { carryOut } from "../rewind/rewind.ts";
import type { StateApi } from "../service.ts";
import { checkReadable, endedError, hasEnded, ignoring } from "../states.ts";

export interface ResumeOptions extends RepairOptions {
  /** A filter has found this run, so no person has looked at it, and the resume cannot accept a risk. */
  readonly isByFilter?: boolean;
}

/** @throws `not_found`, `ended`, `busy`; `bad_request` if a filter has found a run that needs a decision */
export async function resumeRun(service: StateApi, id: string, given: ResumeOptions = {}): Promise<RetryOut> {
  const options = { ...given, requestId: given.isDryRun ? undefined : requestIdFor("resume", given.requestId) };
  const done = await withRepairedRun(service, id, options, async (view) => {
    const { state, status } = view;
    // A worker can end a run that somebody has just paused. Its retention time begins only when that pause ends.
    if (hasEnded(view) && state.Status === "paused" && state.PausedReason !== terminatingReason) {
      if (!options.isDryRun) await service.resume(id, { requestId: options.requestId });
      return {};
    }
    if (hasEnded(view)) throw endedError(service, view);
    if (state.PausedReason === terminatingReason)
      throw service.error("ended", `${id} is being terminated. Repeat the termination to finish it.`);
    if (status !== "paused") return { Resumed: await isRepeated(service, state, options.requestId) };
    const cause = holdCauseIn(state.PausedReason);
    if (cause !== undefined && options.isByFilter)
      throw service.error("bad_request", `${id} can be resumed only by its ID. ${cause}`);
    const repair = newRepair(service, "resume", options);
    const isPausedAs = (code: PauseCode) => state.PausedReason?.startsWith(pauseReason(code, "")) === true;
    const acceptsRisk = options.isForced === true || options.accepted !== undefined;
    if (acceptsRisk && isPausedAs("code_changed")) checkReadable(service, view);
    // Leftovers are the recorded operations that the code does not ask for. If this worker has listed none, the next
    // one does.
    const hasLeftovers = isPausedAs("code_changed") && Boolean(view.run?.followed?.length);
    // A worker has found a risk of a child that had not ended at the time of the retry.
    const hasRefusedChild = isPausedAs("refused") && cause === undefined && view.run?.gaps?.checks !== undefined;
    if (acceptsRisk && (hasLeftovers || hasRefusedChild))
      return (await carryOut(service, await planResume(service, view), { ...options, repair })) ?? repeated;
    // A journal that cannot be read must not keep the run paused.
    const unreadable = ignoring("encoded", "forbidden", "too_large", "busy");
    const Warnings = (await warningsForResume(service, view).catch(unreadable)) ?? [];
    if (cause !== undefined) Warnings.unshift(`${cause} The resume accepts that.`);
    const plan = options.isDryRun && hasLeftovers && (await planResume(service, view).catch(unreadable));
    if (plan) Warnings.push(leftoversWarning(plan));
    // The worker completes an earlier rewind, and deletes the children that are in its way.
    const inTheWay = view.run?.gaps?.checks?.inTheWay ?? [];
    const effects = { Warnings, ...(inTheWay.length > 0 && { Deleted: inTheWay.map((child) => view.space + child) }) };
    if (options.isDryRun) return effects;
    // A repeated request must not accept the cause of a later pause.
    if (cause !== undefined && !(await isRepeated(service, state, options.requestId)))
      await recordAcceptance(service, id, cause);
    await amend(service, view, { patch: {}, repair }, options.requestId);
    return effects;
  });
  return repairOut(id, options, { Resumed: true, ...done });
}

function planResume(service: StateApi, view: RunView): Promise<Rewind> {
  const run = view.run as StoredData;
  return planRewind(service, view, { ...run, begun: begunSteps(view.state, run) }, { verb: "resume" });
}

function leftoversWarning(plan: Rewind): string {
  const work = workText(setAsideBy(plan)) || "only waits";
  return `${plan.view.state.ID} is paused again unless its code now fits the journal. With "force", a resume would set aside ${work}.`;
}
