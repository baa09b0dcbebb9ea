/**
 * What a worker does in a cluster whose engine has no limits. They came with cluster version 3, so a cluster of release
 * 0.3.0 lacks them, and only the workers of that release can enforce limits there.
 */
import { has } from "../../../protocol/frozen/features.js";
import type { StateOut } from "../../../protocol/responses.js";
import type { Client } from "../../client.js";

/** Whether the cluster has limits in its engine. Undefined if `serve` has had no response that would tell. */
export function hasTakes(state: StateOut, { client }: { readonly client?: Client | undefined }): boolean | undefined {
  if (state.Places ?? state.ResumeOn) return true;
  return client?.clusterVersion === undefined ? undefined : has(client.clusterVersion, "takes");
}

/** Says why the worker does not start the runs of these workflows and activities. */
export function waitsForUpgrade(names: readonly string[]): string {
  return (
    `the limits of ${names.join(", ")} need cluster version 3, so this worker leaves their new runs to workers of 0.3.0. ` +
    "Upgrade all nodes, and start them without --cluster-version-max"
  );
}

export const holdNeedsUpgrade = "a step can hold a queue only in cluster version 3. Upgrade all nodes";
