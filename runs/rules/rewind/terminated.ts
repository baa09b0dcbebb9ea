/**
 * Finds the steps with one attempt that a termination has aborted. No worker notes them, because a termination needs none.
 */
import { errorOf } from "../../format/format.ts";
import { completion, type AbortedStep, type StoredData } from "../../format/run.ts";
import type { RunView } from "../../views/summary.ts";

/**
 * Before such a step begins, its worker stores the error `worker_died` as its outcome. In a terminated run, that only
 * says that the step may have begun. So the step counts as aborted, as it does after a cancellation.
 */
export function withTerminatedSteps<Data extends StoredData>({ status }: RunView, data: Data): Data {
  const { ended = [], aborted = [] } = data;
  const begun = status === "terminated" ? ended.filter((entry) => errorOf(entry)?.code === "worker_died") : [];
  const added = begun
    .filter(({ op }) => !aborted.some((step) => step.op === op))
    .map(({ op, is }): AbortedStep => ({ op, is, after: completion, once: true }));
  if (added.length === 0) return data;
  const others = ended.filter(({ op }) => !added.some((step) => step.op === op));
  return { ...data, ended: others, aborted: [...aborted, ...added] };
}
