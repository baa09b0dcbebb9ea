/**
 * The end of the retention time in the naive model. A failed or cancelled state stays as long as a caller can retry it.
 */
import { resultChannel } from "../../../protocol/frozen/names.ts";
import { hasEnded } from "./ends.ts";
import type { ModelState } from "./records.ts";
import type { World } from "./world.ts";

/** When the state is looked at again. Undefined if its time is over and no caller needs it, so that it is removed now. */
export function nextCheckMs(world: World, state: ModelState): number | undefined {
  const keptMs = Math.ceil(state.updatedAtMs + (world.settings?.retentionMs ?? 0));
  const untilMs = Math.max(keptMs, neededUntilMs(world, state, new Set([state.id])));
  const recheckMs = world.nowMs + Math.max(world.settings?.retentionMs ?? 0, 1000);
  return untilMs > world.nowMs ? Math.ceil(Math.min(untilMs, recheckMs)) : undefined;
}

/** The callers of a state are the other owners of its result. One without a time of removal needs it for ever. */
function neededUntilMs(world: World, state: ModelState, seen: Set<string>): number {
  if (!(state.failed || state.isCancelled) || !hasEnded(world, state)) return 0;
  const name = resultChannel(state.id);
  const { owners, references } = world.chan(name);
  let lastMs = 0;
  for (const owner of world.ownersOf(name)) {
    const caller = world.states.get(owner.id);
    if (caller === undefined || seen.has(caller.id) || references?.get(owner)?.isEarlier) continue;
    seen.add(caller.id);
    const keptMs = Math.max(caller.retainUntilMs ?? Infinity, neededUntilMs(world, caller, seen));
    lastMs = Math.max(lastMs, Math.min(keptMs, owners?.get(owner) ?? Infinity));
  }
  return lastMs;
}
