/**
 * The pause of a run whose step has used up its attempts: by default, or with `exhausted: "pause"`.
 *
 * No further step begins, and the running ones come to their end. Then the worker pauses the state, and commits it with
 * a timer that is due at once. So after any end of the pause, the step is at the end of its backoff and begins.
 */
import { invariant } from "../../../protocol/frozen/invariant.ts";
import { present } from "../../../protocol/frozen/present.ts";
import { exhaustedReason } from "../../../runs/format/pauses.ts";
import { retrySelect } from "../../../runs/format/run.ts";
import type { Run } from "../run.ts";
import { ensureAttempts } from "./records.ts";

/**
 * The reason for the pause. Undefined if no step is exhausted.
 * @param isEncoded a codec hides the names and errors of the steps from the nodes
 */
export function reasonToPause(run: Run, isEncoded: boolean): string | undefined {
  const [step] = run.open.exhaustedSteps ?? [];
  return step && exhaustedReason(step.op, isEncoded ? undefined : run.attempts?.retries.get(step.op));
}

/** Gives the exhausted steps the timers of their next attempts. */
export function beginRounds(run: Run): void {
  for (const step of run.open.exhaustedSteps ?? []) {
    step.isExhausted = false;
    run.open.setState(step, "sleeping");
    const retry = run.attempts?.retries.get(step.op);
    invariant(retry !== undefined, "an exhausted step has the record of its attempts");
    ensureAttempts(run).retries.set(step.op, present({ ...retry, isExhausted: undefined }));
    const timer = { time: { After: 0 }, turn: run.commits.turns, dueAt: run.worker.clockMs };
    ensureAttempts(run).timers.set(retrySelect(step.op, retry.attempts), timer);
  }
}
