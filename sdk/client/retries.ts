/** `client.retry`, which continues one failed run, or all that pass a filter. */
import { isDoneData } from "../../runs/format/format.js";
import { isHiddenFrom } from "../../runs/format/internal.js";
import { retriedRun } from "../../runs/format/owed.js";
import { retryOrTryNow } from "../../runs/requests/try-now.js";
import { checkChange } from "../../runs/requests/states.js";
import { decode } from "../values/codec.js";
import { ignoring, SlctError } from "../values/errors.js";
import { intercept } from "../values/intercept.js";
import { shown } from "../values/options.js";
import { serviceOf, type Access } from "./access.js";
import { repairOf } from "./repairs.js";
import type { MutationOptions } from "./request.js";
import type { StateFilter } from "./states.js";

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
  /** Accepts the risk that a refusal has named. A retry by filter does not take it. */
  readonly force?: boolean;
  /** The timeline shows this reason, together with the name of the token. */
  readonly reason?: string;
}

/** Which failed runs to retry. At least one field must be there, and none may be undefined or empty. */
export interface RetryFilter extends StateFilter {
  /** With true, the other fields may be missing. Without any of them, all failed runs are retried. */
  readonly all?: boolean;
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

export function retryCalls(access: Access) {
  const one = (id: string, given: RetryRunOptions) =>
    intercept(access.interceptors, "client", { kind: "retry", id, input: given.from, headers: {} }, async () => {
      const { how, options } = splitRetry(given);
      const service = serviceOf(access, options);
      checkChange(service, id, "retry");
      const own = { ...(await repairOf(access, options)), ...how };
      const done = await retryOrTryNow(service, id, own).catch(ignoring("not_failed"));
      for (const warning of done?.Warnings ?? []) access.warn(warning);
      return done !== undefined;
    });

  /**
   * Continues a failed run at the step or call that failed. If it has compensated its work, it begins at its first step.
   * If a compensation has failed, the retry only finishes that, even in a cancelled run.
   * @returns false if the run has not failed, and with `now` has no step in backoff either
   * @throws SlctError `not_found`; `bad_request` if it has kept no journal, or if that does not have `from`; `busy`
   *   while a child that it would start again may still compensate
   * @deprecated Use `client.run(id).retry()`.
   */
  function retry(run: string | { readonly id: string }, options?: RetryRunOptions): Promise<boolean>;
  /**
   * Retries all failed runs that match, and returns their number. Without a `prefix` or a `type` it skips activities, because
   * their callers retry them.
   * @throws SlctError `bad_request` for an empty filter, and for a field that is unknown, undefined or empty
   * @deprecated Use `client.changeRuns("retry", filter)`, which needs a `type` or a `prefix`.
   */
  function retry(filter: RetryFilter, options?: RetryRunOptions): Promise<number>;
  async function retry(given: string | object, options: RetryRunOptions = {}): Promise<boolean | number> {
    // checks.ts has replaced a handle by its ID, and has refused all that is no filter.
    const which = given as string | RetryFilter;
    if (typeof which === "string") return one(which, options);
    if (options.now)
      throw new SlctError(
        "bad_request",
        'client.retry: for `now` with a filter, use changeRuns("retry", filter, { now: true })',
      );
    // A run that fails again can appear again in the list.
    const retried = new Set<string>();
    for await (const state of access.calls.states({ ...options, ...which, status: "failed" })) {
      if (isHiddenFrom(which, state.ID)) continue;
      const data: unknown = await decode(access.codecs, state.Data);
      const run = isDoneData(data) ? retriedRun(data) : undefined;
      if (run === undefined || retried.has(state.ID) || (run.task && !which.prefix && !which.type)) continue;
      if (await one(state.ID, options).catch(ignoring("not_found", "bad_request", "busy"))) retried.add(state.ID);
    }
    return retried.size;
  }

  return { retry };
}
