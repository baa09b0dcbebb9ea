/**
 * After which errors a worker keeps the results of its steps and tries their commit again, and how long it waits.
 */
import { isLasting, isSlctError } from "../values/errors.ts";

/** With these statuses, the service says that a commit does not fit the state of its run. */
const aboutRun: ReadonlySet<number> = new Set([404, 409, 412]);
const backoffMs = { first: 100, max: 2000 } as const;

/** The wait before the next try, after this many earlier waits. */
export function commitBackoffMs(waits: number): number {
  return Math.min(backoffMs.first * 2 ** waits, backoffMs.max);
}

/** Whether the same commit may succeed later. The service has then judged neither its content nor its run. */
export function mayPass(error: unknown): boolean {
  if (!isSlctError(error)) return true;
  const { code, status = 0 } = error;
  if (isLasting(error)) return false;
  return code === "not_ready" || code === "bad_answer" || !aboutRun.has(status);
}

/** Whether the error may pass, and shows that this attempt of a request has had no effect. */
export function isRefusal(error: unknown): boolean {
  if (!isSlctError(error) || !mayPass(error)) return false;
  return error.code === "overloaded" || (error.status !== undefined && error.status < 500);
}
