/**
 * Applies the limits of an activity for workers that have only HTTP. A task begins only when it has a permit of each limit.
 */
import { admit, reservedIn, type Admitted, type Decision } from "../../runs/rules/take-limits.ts";
import { prefixOf } from "../../protocol/names.ts";
import type { PatchBody } from "../../protocol/http/requests.ts";
import { returnedIn, type Returned, type StoredData } from "../../runs/format/run.ts";
import { startNow } from "../../runs/format/start.ts";
import { definedFor, hiddenFields, offersIn, reasons, type Queue } from "../../runs/rules/task-needs.ts";
import { interruptionOf, type Task } from "../../runs/rules/task.ts";
import { knownDefinitions } from "../../runs/requests/limits/definitions.ts";
import type { NodeApi } from "../../runs/requests/service.ts";
import { ignoring } from "../../runs/requests/states.ts";

export async function readQueue(service: NodeApi, name: string): Promise<Queue> {
  const offers = offersIn(await service.workers?.(prefixOf(name)));
  return { definitions: await knownDefinitions(service, name), offers };
}

/** This worker cannot serve the task. `why` completes "The activity …", and has no comma, because it goes into a header. */
interface Left {
  readonly kind: "left";
  readonly why: string;
}

/**
 * Decides whether the task may begin, and commits it if it must wait for a limit. `isDue` says that an attempt would
 * begin now.
 */
export async function admitTask(
  service: NodeApi,
  { task, stored, isDue }: { readonly task: Task; readonly stored: StoredData; readonly isDue: boolean },
  queue: Queue,
): Promise<Decision | Left> {
  const { state } = task;
  const { ID, Lock } = state;
  // A task that sleeps before its next attempt keeps its places.
  if (!isDue && !interruptionOf(task)) return { kind: "admitted", state, data: stored, spend: [], free: [] };
  const hidden = isDue ? hiddenFields(task, queue) : undefined;
  const read = hidden && (await service.fields?.(hidden.reference, hidden.names));
  const defined = isDue ? definedFor(task, queue, read) : { needs: [] };
  if (defined === undefined) return leave(service, task, reasons.code);
  const decision = admit({ ...defined, state, data: stored });
  if (decision.kind === "admitted") return decision;
  try {
    const asked = service.patchState(ID, { ...decision.patch, Data: decision.data, Lock });
    return (await asked.catch(ignoring("forbidden"))) ? decision : await leave(service, task, reasons.token);
  } catch (error) {
    // The task was interrupted before it got its timeout.
    ignoring("already_resolved")(error);
    await service.patchState(ID, { Add: [startNow], Lock });
    return decision;
  }
}

/** Leaves the task for another worker, and stores the reason as its problem. */
export async function leave(service: NodeApi, { state, input }: Task, why: string): Promise<Left> {
  const { ID, Lock, LastDetails, UpdatedAt } = state;
  const message = `the activity ${input.activity} ${why}.`;
  if (returnedIn(LastDetails)?.message !== message) {
    const returned: Returned = { code: "given_back", message, since: Math.floor(UpdatedAt) };
    await service.extend(ID, Lock as string, { details: { ...(LastDetails as object | undefined), returned } });
  }
  return { kind: "left", why };
}

/** The patch that tells the rates that the task has begun. Undefined if they have counted it already. */
export function spentBy({ state }: Task): PatchBody | undefined {
  const Spend = reservedIn(state);
  return Spend.length > 0 ? { Spend } : undefined;
}

/** What the next write of the task tells its limits. */
export function placesIn({ spend, free }: Admitted): PatchBody | undefined {
  return spend.length + free.length > 0 ? { Spend: spend, Free: free } : undefined;
}
