/** Gives the request for a repair to its verb. */
import { invariant } from "../../../protocol/frozen/invariant.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import type { RepairRequest, RepairVerb } from "../../format/repairs/repair.ts";
import type { RunView } from "../../views/summary.ts";
import { checkLibraryRun } from "./library-runs.ts";
import { planCheckOf } from "./plans.ts";
import type { RepairOptions } from "./repair.ts";
import { reset } from "./reset.ts";
import { resumeRun } from "./resume.ts";
import type { StateApi } from "../service.ts";
import { settle } from "./settle.ts";
import { checkChange } from "../states.ts";
import { retryOrTryNow } from "./try-now.ts";

interface Asked extends Pick<RepairOptions, "by" | "requestId"> {
  readonly verb: RepairVerb;
  readonly id: string;
  /** A filter has found this run, so no person has looked at its risks. */
  readonly isByFilter?: boolean;
  /** Refuses the run if it no longer matches the query that has found it. */
  readonly checkMatch?: RepairOptions["checkRun"];
}

export async function repair(service: StateApi, asked: Asked, request: RepairRequest): Promise<RetryOut> {
  const { verb, id, checkMatch, ...asker } = asked;
  const { From: from, Step: step, Stored: outcome, DropSignals: dropsSignals } = request;
  const { DryRun: isDryRun, Reason: reason, Force: isForced, Accept: accepted, IfPlan: ifPlan } = request;
  if (verb !== "resume") checkChange(service, id, verb);
  const checkPlan = await planCheckOf(service, { id, ifPlan }, (own) =>
    repair(own, { ...asked, requestId: undefined }, { ...request, DryRun: true, IfPlan: undefined }),
  );
  const checkRun = async (view: RunView) => {
    // A retry with `Now` also reads the runs that this one awaits.
    if (view.state.ID !== id) return;
    await checkMatch?.(view);
    await checkLibraryRun(service, view, verb, request);
    checkPlan?.(view);
  };
  const options = { ...asker, isDryRun, reason, isForced, accepted, checkRun };
  switch (verb) {
    case "resume":
      return resumeRun(service, id, options);
    case "retry":
      return retryOrTryNow(service, id, { ...options, from, isNow: request.Now, dropsSignals });
    case "reset":
      return reset(service, id, { ...options, from, version: request.CodeVersion, dropsSignals });
    case "settle":
      invariant(step !== undefined && outcome !== undefined, "a settlement has a step and an outcome");
      return settle(service, id, { ...options, step, outcome });
  }
}
