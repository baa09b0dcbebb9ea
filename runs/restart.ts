/**
 * Frees the ID of a run that has ended: for a new run in the same entry, or for one that a worker starts later.
 */
import { owedText } from "../protocol/frozen/names.js";
import { ownChannels } from "../protocol/names.js";
import { statePath } from "../protocol/paths.js";
import type { PutBody } from "../protocol/requests.js";
import { isOwing, type Seen } from "../protocol/summary.js";
import { writeChange } from "./change.js";
import type { Service } from "./service.js";
import { forgetInSteps } from "./several-requests.js";
import { create, hasEnded, lockEnded, patchState, seeRun, unless, withRun } from "./states.js";

/** Creates a run, also in place of one that has ended. @returns false if the ID is in use. @throws `owed` */
export async function restart(service: Service, id: string, body: PutBody): Promise<boolean> {
  if (!(await service.has("atomicChanges")))
    return (await create(service, id, body)) || ((await forgetInSteps(service, id)) && create(service, id, body));
  const old = await seeRun(service, id).catch(unless("not_found"));
  return create(service, id, { ...body, ...(old && hasEnded(old) && (await replacing(service, old))) });
}

/** The fields with which a PUT replaces this run, which has ended. @throws `owed` */
export async function replacing(service: Service, seen: Seen): Promise<PutBody> {
  const { state, done } = seen;
  // The engine refuses by the label, which an older worker may have left out.
  if (isOwing(seen) && (await service.has("debts"))) throw service.error("owed", `${owedText(state.ID)}.`);
  // In rare cases a lease, a pause or a last result keeps the state open. Only then a restart takes a second entry.
  if (state.Status !== "done" && state.Status !== "failed") {
    // A codec may hide whether it has failed. Then the new run inherits its signals, so that none is lost.
    const end = { Force: true, Failed: done === undefined || done.failed };
    await writeChange(service, state, end, { ifVersion: state.Version }).catch(unless("version_mismatch", "not_found"));
  }
  // A run of cluster version 1 does not own its channels.
  return { IfEnded: "replace", Reopen: ownChannels(state.ID) };
}

/** Deletes a run that has ended, if it meets the condition. */
export async function forget(service: Service, id: string, isOver: (seen: Seen) => boolean): Promise<void> {
  if (!(await service.has("atomicChanges"))) return void (await forgetInSteps(service, id, isOver));
  const remove = async (seen: Seen) => {
    if (!isOver(seen)) return;
    // A DELETE cannot name a life, so the lock spares a new run. Only channels that the run owns go with it.
    const { Lock, Life } = await lockEnded(service, seen.state);
    if (Life === undefined) await patchState(service, id, { Lock, Hold: true, Own: ownChannels(id) });
    await service.request({ method: "DELETE", path: statePath(id), lock: Lock });
  };
  await withRun(service, id, remove).catch(unless("not_found"));
}
