/**
 * Ends the pause of a run, in one entry that also records who has done it.
 */
import { holdCauseIn } from "../format/forks.js";
import { terminatingReason } from "../format/pauses.js";
import type { RetryOut } from "../../protocol/runs.js";
import { isRepeated, requestIdFor } from "./change.js";
import { recordAcceptance } from "./forks/records.js";
import { amend, newRepair, repairOut, withRepairedRun } from "./repair.js";
import type { RepairOptions } from "./repair.js";
import { warningsForResume } from "./rewind/original.js";
import type { StateApi } from "./service.js";
import { endedError, hasEnded, ignoring } from "./states.js";

const forgetsWayOut =
  "If the bug has passed a catch or finally, the run forgets their steps and may execute them again. If they have reversed earlier work, reset the run instead.";

export interface ResumeOptions extends RepairOptions {
  /** Nobody has looked at this run, so the resume cannot accept a risk. */
  readonly isByFilter?: boolean;
}

/** @throws `not_found`, `ended`, `busy`; `bad_request` if a filter has found a run that needs a decision */
export async function resumeRun(service: StateApi, id: string, given: ResumeOptions = {}): Promise<RetryOut> {
  const options = { ...given, requestId: given.isDryRun ? undefined : requestIdFor("resume", given.requestId) };
  const effects = await withRepairedRun(service, id, options, async (view) => {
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
    // A journal that cannot be read must not keep the run paused.
    const unreadable = ignoring("encoded", "forbidden", "too_large", "busy");
    const Warnings = (await warningsForResume(service, view).catch(unreadable)) ?? [];
    if (cause !== undefined) Warnings.unshift(`${cause} The resume accepts that.`);
    if (options.isDryRun) return { Warnings: view.run?.threw ? [forgetsWayOut, ...Warnings] : Warnings };
    // A repeated request must not accept the cause of a later pause.
    if (cause !== undefined && !(await isRepeated(service, state, options.requestId)))
      await recordAcceptance(service, id, cause);
    await amend(service, view, { patch: {}, repair }, options.requestId);
    return { Warnings };
  });
  return repairOut(id, options, { Resumed: true, ...effects });
}
