/**
 * Tells a failure that the code of a workflow has decided, such as a declined card, from one that needs a person.
 */
import type { WrittenError } from "../format/run.ts";

/** With these codes, slct fails a run by itself. */
export const undecidedCodes: ReadonlySet<string> = new Set([
  ...["bad_message", "bad_promise", "bad_time", "bug", "callback_blocked", "cancelled", "closed", "deadlock"],
  ...["deleted", "ended", "gone", "http_status", "invalid_value", "model", "no_client", "no_state", "not_durable"],
  ...["not_found", "not_ready", "step_failed", "terminated", "timeout", "too_large", "tool_context", "unanswered"],
  ...["unfinished_fork", "unknown_handler", "worker_died"],
]);

/**
 * A step that has used up its attempts has `maybeDone`, and so has a refusal after an attempt with an unknown effect.
 * The code of a failed model call is its HTTP status.
 */
export function isDecided({ code = "failed", maybeDone, bug }: WrittenError): boolean {
  return !maybeDone && !bug && !undecidedCodes.has(code) && !/^[45]\d\d$/.test(code);
}
