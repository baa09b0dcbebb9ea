/**
 * Binds a repair to the dry run that its caller has seen.
 *
 * The plan of a dry run is a fingerprint of all that it has found. The plan of a change by filter joins those of its
 * runs. A repair that names a plan makes its dry run again, and is refused unless the plan has that fingerprint.
 */
import { longFingerprint } from "../../../protocol/frozen/fingerprint.ts";
import type { RetryOut } from "../../../protocol/http/runs.ts";
import { planLength } from "../../format/repairs/repair.ts";
import type { RunView } from "../../views/summary.ts";
import type { StateApi } from "../service.ts";
import { apart } from "../states.ts";

/** @throws `plan_changed`, or the refusal of the dry run */
type PlanCheck = (view: RunView) => void;

/** @param newId the ID of a fork, which may be random, and changes nothing of what the fork does */
export function planOf(id: string, effects: object, newId = id): string {
  const inWarnings = (field: string, value: unknown) =>
    field === "Warnings" ? JSON.stringify(value)?.replaceAll(newId, id) : value;
  return longFingerprint(JSON.stringify([id, effects], inWarnings)).slice(0, planLength);
}

export function isPlanned({ Plan }: Pick<RetryOut, "Plan">, ifPlan: string): boolean {
  for (let at = 0; at < ifPlan.length; at += planLength) if (ifPlan.slice(at, at + planLength) === Plan) return true;
  return false;
}

/** Makes the dry run. The check then also refuses a run that has changed since. */
export async function planCheckOf(
  service: StateApi,
  { id, ifPlan }: { readonly id: string; readonly ifPlan: string | undefined },
  dryRun: (service: StateApi) => Promise<RetryOut>,
): Promise<PlanCheck | undefined> {
  if (ifPlan === undefined) return undefined;
  const { Life, Version } = (await apart(service, (own) => own.getState(id))) ?? {};
  const [outcome] = await Promise.allSettled([apart(service, dryRun)]);
  return ({ state }) => {
    if (outcome.status === "rejected") throw outcome.reason;
    if (!isPlanned(outcome.value, ifPlan) || state.Life !== Life || state.Version !== Version)
      throw planChanged(service, id);
  };
}

export function planChanged(service: StateApi, id: string): Error {
  const why = `The repair of ${id} would not do what the dry run that you have named has shown.`;
  return service.error("plan_changed", `${why} Make the dry run again, read it, and name its plan.`);
}
