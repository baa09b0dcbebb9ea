/** Pauses a run whose step has used up its attempts. After a resume, the step gets all its attempts again. */
import type { StateOut } from "../../../protocol/http/responses.ts";
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import { reasonToPause, step, type Run } from "../../interpreter/for-worker.ts";
import type { LeaseHandle } from "./lease-handle.ts";
import type { Runtime } from "../runtime.ts";

/**
 * Pauses the run if one of its steps is exhausted. Call it before the final commit.
 * @param state the state as it was delivered
 */
export async function pauseIfExhausted(run: Run, state: StateOut, lease: LeaseHandle, runtime: Runtime): Promise<void> {
  const reason = reasonToPause(run, runtime.codecs.length > 0);
  if (reason === undefined || comesBack(run, state)) return;
  const { client, signal, subject } = lease;
  await client.pauseState(state.ID, reason, { signal });
  step(run, { kind: "paused" });
  runtime.reports.left("paused", subject, new Error(reason));
}

/**
 * Whether a cancellation has come under this lease. It would end a pause at once. But it also causes another delivery,
 * and that delivery can pause the run.
 */
function comesBack({ journal }: Run, { Selects }: StateOut): boolean {
  const isOpenAtDelivery = Selects.some(({ ID, Result }) => ID === cancelSelect && Result === undefined);
  return isOpenAtDelivery && journal.get(cancelSelect) !== undefined;
}
