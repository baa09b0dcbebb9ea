/**
 * Ends the pause of a run, in one entry that also records who has done it.
 */
import { terminatingReason } from "../protocol/pauses.js";
import { withRepair } from "../protocol/repair.js";
import type { RetryOut } from "../protocol/runs.js";
import type { Seen } from "../protocol/summary.js";
import { isRepeated, requestIdFor, writeChange } from "./change.js";
import { amend, awaitRelease, newRepair, repairOut, unrecorded, whileHeld, withRepairedRun } from "./repair.js";
import type { Effects, RepairOptions } from "./repair.js";
import type { Service } from "./service.js";
import { endedError, hasEnded, resume } from "./states.js";
import { unlessTooLarge } from "./termination.js";

/** @throws `not_found`, `ended`, `busy` */
export async function resumeRun(service: Service, id: string, given: RepairOptions = {}): Promise<RetryOut> {
  const options = { ...given, requestId: given.isDryRun ? undefined : requestIdFor("resume", given.requestId) };
  const effects = await withRepairedRun(service, id, options, async (seen, looks) => {
    const { state, status } = seen;
    if (hasEnded(seen)) throw endedError(service, seen);
    if (state.PausedReason === terminatingReason)
      throw service.error("ended", `${id} is being terminated. Repeat the termination to finish it.`);
    if (status !== "paused") return { Resumed: await isRepeated(service, state, options.requestId) };
    awaitRelease(service, seen, looks);
    return endPause(service, seen, options);
  });
  return repairOut(id, options, { Resumed: true, ...effects });
}

async function endPause(service: Service, seen: Seen, options: RepairOptions): Promise<Effects> {
  const { state, run } = seen;
  const { isDryRun, requestId } = options;
  const isAtomic = await service.has("atomicChanges");
  const withoutRecord = async (why: string): Promise<Effects> => {
    if (!isDryRun && isAtomic) await writeChange(service, state, { Amend: true }, { requestId });
    else if (!isDryRun) await resume(service, state.ID, requestId);
    return { Warnings: [unrecorded(state.ID, why)] };
  };
  if (!isAtomic) return withoutRecord("the cluster version is below 3");
  if (run === undefined) return withoutRecord("a codec hides its data");
  if (state.Holder) return withoutRecord(whileHeld);
  if (isDryRun) return {};
  const data = withRepair(run, newRepair(service, "resume", options));
  const answer = await amend(service, seen, { data, patch: {} }, requestId).catch(unlessTooLarge);
  return answer ? {} : withoutRecord("its data is too large");
}
