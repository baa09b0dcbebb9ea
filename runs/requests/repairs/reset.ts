/**
 * Resets a run of any status. It is a rewind to a step that the user names.
 */
import { begunSteps } from "../../rules/amend.ts";
import { inVersion, stepOf, withTimeoutOfDefinition } from "../../rules/rewind/data.ts";
import { pointFor } from "../../rules/rewind/rewind.ts";
import { startSelect, type StoredData } from "../../format/run.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import type { RunView } from "../../views/summary.ts";
import { requestIdFor } from "../change.ts";
import { amend, newRepair, repairOut, repeated, withRepairedRun, type Effects, type RewindOptions } from "./repair.ts";
import { planRewind } from "../rewind/plan.ts";
import { carryOut } from "../rewind/rewind.ts";
import type { StateApi } from "../service.ts";
import { checkReadable } from "../states.ts";

export interface ResetOptions extends RewindOptions {
  /**
   * An operation, the name of a step or a called run, or `start`. Only a reset to another version may leave it out, if
   * the run has not begun or has not continued since its last reset.
   */
  readonly from?: string | undefined;
  readonly version?: string | undefined;
}

/** How often the run may change between the read of its journal and the write. */
const missesMax = 6;

/** @throws `not_found`, `not_ready`, `encoded`, `bad_request`, `too_large`, `busy` */
export async function reset(service: StateApi, id: string, given: ResetOptions): Promise<RetryOut> {
  const options = { ...given, requestId: requestIdFor("reset", given.requestId) };
  const effects = await withRepairedRun(service, id, options, async (view, looks) => {
    if (looks > missesMax)
      throw service.error("busy", `${id} keeps changing. Pause it first: the reset ends the pause.`);
    checkReadable(service, view);
    const { state, run } = view;
    if (run === undefined) throw service.error("bad_request", `${id} has kept no journal for a reset. Start it again.`);
    const from = pointFor(run, options);
    if (from === undefined)
      throw service.error("bad_request", 'A reset needs From: the name of a step, an Op of the timeline, or "start".');
    const request = { verb: "reset", from, dropsSignals: options.dropsSignals } as const;
    const plan = await planRewind(service, view, { ...run, begun: begunSteps(state, run, from) }, request);
    const isWaiting =
      run.journal?.length === 0 && state.Selects.some(({ ID, Result }) => ID === startSelect && !Result);
    if (isWaiting && !run.gaps) return moveWaiting(service, view, run, options);
    const repair = { ...newRepair(service, "reset", options), step: stepOf(plan), version: options.version };
    return (await carryOut(service, plan, { ...options, repair })) ?? repeated;
  });
  return repairOut(id, options, effects);
}

/** Moves a run that waits for its start to another version. It keeps its start time, and its place in a queue. */
async function moveWaiting(service: StateApi, view: RunView, run: StoredData, options: ResetOptions): Promise<Effects> {
  const { version, isDryRun, requestId } = options;
  const repair = { ...newRepair(service, "reset", options), step: startSelect, version };
  const moved = inVersion(run, run, version);
  // The old timeout stays for now, because it began with the start. The run's first worker replaces it.
  const data =
    moved.version === run.version ? moved : { ...withTimeoutOfDefinition(moved, true), timeoutMs: run.timeoutMs };
  if (!isDryRun) await amend(service, view, { data, patch: {}, repair }, requestId);
  return {};
}
