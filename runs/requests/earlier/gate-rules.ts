/**
 * Changes the rule of a limit in cluster versions 1 and 2, which have no forced write. Nodes of 0.2.0 and 0.3.0 need it.
 */
import { ruleChannel } from "../../../protocol/earlier/gates.js";
import type { Rule } from "../../../protocol/limits.js";
import { statePath } from "../../../protocol/paths.js";
import type { StateOut } from "../../../protocol/responses.js";
import type { StateApi } from "../service.js";
import { get, lockState, patchState } from "../states.js";

/** Stores a changed rule, and closes the channel at which all gates of the limit wait. Returns undefined if the rule is held. */
export async function storeForGates(
  service: StateApi,
  { ID, Version, Status }: StateOut,
  Data: Rule,
): Promise<unknown> {
  if (Status === "running") {
    await get(service, statePath(ID), { after: Version, wait: 2 });
    return undefined;
  }
  const { Lock } = await lockState(service, ID, { ifVersion: Version });
  return patchState(service, ID, { Lock, Data, Close: [{ Chan: ruleChannel(ID, Data.number), Value: Data }] });
}
