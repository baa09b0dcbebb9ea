/**
 * A retry leaves a failed child as it is, if that child has its ID from the code and its start has followed from the
 * failure. The child continues when the code starts it again.
 */
import type { StateOut } from "../../protocol/responses.js";
import { repairsOfWorker } from "../client/encoded-runs.js";
import type { LateStart, Run } from "../interpreter/for-worker.js";
import { isSlctError } from "../values/errors.js";
import type { LeaseHandle } from "./lease-handle.js";
import type { Runtime } from "./runtime.js";

interface Holder {
  readonly state: StateOut;
  readonly lease: LeaseHandle;
  readonly runtime: Runtime;
}

/** Call this before the commit with these starts, because they would otherwise find the old errors. */
export async function continueLateChildren(
  { data }: Run,
  starts: readonly LateStart[],
  { state, lease: { client, signal }, runtime }: Holder,
): Promise<void> {
  const options = { codecs: runtime.codecs, signal };
  const warn = (id: string, why: string) =>
    runtime.warn(`run ${state.ID}: its child ${id} cannot continue, so the code gets its earlier error. ${why}`);
  for (const { child, isForced } of starts) {
    try {
      if (client) await repairsOfWorker(client, options).continueLateChild({ state, data, child, isForced });
      else warn(child.id, "`serve` needs endpoints to read it.");
    } catch (error) {
      if (!isSlctError(error, "bad_request", "encoded", "forbidden", "too_large")) throw error;
      warn(child.id, error.code === "encoded" ? "This worker cannot read it, so retry the run again." : error.message);
    }
  }
}
