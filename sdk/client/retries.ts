/** The verb `retry` of a handle, which continues a failed run. */
import { retryOrTryNow } from "../../runs/requests/try-now.js";
import { checkChange } from "../../runs/requests/states.js";
import { ignoring, SlctError } from "../values/errors.js";
import { intercept } from "../values/intercept.js";
import { shown } from "../values/options.js";
import { serviceOf, type Access } from "./access.js";
import { repairOf } from "./repairs.js";
import type { MutationOptions } from "./request.js";

/** Options of `run.retry`. */
export interface RetryRunOptions extends MutationOptions {
  /**
   * Repeats everything from this point on, with new idempotency keys. It is the name of a step, a child workflow or a
   * queue, or an `Op` of the timeline. `end` repeats only the code after the last operation.
   */
  readonly from?: string;
  /**
   * In an open run, the steps in backoff try at once. This includes the children and activities that the run awaits.
   */
  readonly now?: boolean;
  /** Discards the signals that the run has read in the part that it repeats. Default: the run gets them again. */
  readonly dropSignals?: boolean;
  /** Accepts the risk that a refusal has named. */
  readonly force?: boolean;
  /** The timeline shows this reason, together with the name of the token. */
  readonly reason?: string;
}

/**
 * Separates what a retry does from the options of its requests. A flag of a wrong type has only caused a warning.
 *
 * @throws SlctError `bad_request`
 */
export function splitRetry({ from, now: isNow, dropSignals, force, ...options }: RetryRunOptions) {
  if (from !== undefined && typeof from !== "string") {
    const wanted = 'the name of a step, or its `Op` as a string, such as "1"';
    throw new SlctError("bad_request", `\`from\` of a retry must be ${wanted}, not ${shown(from)}`);
  }
  return { how: { from, isNow, dropsSignals: dropSignals === true, isForced: force === true }, options };
}

export function retryVerb(access: Access) {
  const retry = (id: string, given: RetryRunOptions = {}) =>
    intercept(access.interceptors, "client", { kind: "retry", id, input: given.from, headers: {} }, async () => {
      const { how, options } = splitRetry(given);
      const service = serviceOf(access, options);
      checkChange(service, id, "retry");
      const own = { ...(await repairOf(access, options)), ...how };
      const done = await retryOrTryNow(service, id, own).catch(ignoring("not_failed"));
      for (const warning of done?.Warnings ?? []) access.warn(warning);
      return done !== undefined;
    });

  return { retry };
}
