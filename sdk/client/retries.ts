/**
 * Calls about processes that have ended: retry the failed ones, and free an ID for a new start.
 */
import type { StateOut } from "../../protocol/answers.js";
import { planRetry, repairTimer, retriedData, retriedSelects } from "../../protocol/retry.js";
import type { Access } from "./access.js";
import { decode } from "../values/codec.js";
import { SlctError, unless } from "../values/errors.js";
import { intercept } from "../values/intercept.js";
import { ownChannels, splitId } from "../../protocol/names.js";
import { isDoneData, type DoneData } from "../../protocol/run.js";
import type { CallOptions } from "./request.js";
import type { StateFilter } from "./states.js";
import { rewritten, withJournal } from "../values/stored.js";

/** Options of `client.retry`. */
export interface RetryRunOptions extends CallOptions {
  /** The name of a step, a called process or a queue. All from its first use on runs again, with new idempotency keys. */
  readonly from?: string;
}

/** Which failed runs to retry. At least one member must be there, and none may be undefined or empty. */
export interface RetryFilter extends StateFilter {
  /** True: the other members may be missing. Without them, all failed runs are retried. */
  readonly all?: boolean;
}

/** How often a call looks again at a process that another client changes, and how long each may hold it. */
const looksMax = 10;
const holdMs = 10_000;

export function retryCalls(access: Access) {
  const one = (id: string, options: RetryRunOptions) =>
    intercept(access.interceptors, "client", { kind: "retry", id, input: options.from, headers: {} }, () => {
      const [own, ownId] = inItsNamespace(access, id);
      return whenEnded(own, ownId, options, (state, data) => revive(own, state, data, options));
    });

  /**
   * Continues a failed process at the step or call that failed. If it has undone its work, it begins at its first step.
   * @returns false if the process has not failed
   * @throws SlctError `not_found`; `bad_request` if it has kept no journal, or that does not have `from`
   */
  function retry(run: string | { readonly id: string }, options?: RetryRunOptions): Promise<boolean>;
  /**
   * Retries all failed processes that match and can be retried, and returns how many. Tasks of activities count only with a
   * `prefix` or a `type`: their callers retry them.
   * @throws SlctError `bad_request` for an empty filter, and for a member that is unknown, undefined or empty
   */
  function retry(filter: RetryFilter, options?: RetryRunOptions): Promise<number>;
  async function retry(given: string | object, options: RetryRunOptions = {}): Promise<boolean | number> {
    // checks.ts has replaced a handle by its ID, and has refused all that is no filter.
    const which = given as string | RetryFilter;
    if (typeof which === "string") return one(which, options);
    // A process that fails again can come again in the list.
    const retried = new Set<string>();
    for await (const state of access.calls.states({ ...options, ...which, status: "failed" })) {
      const run = (await endOf(access, state))?.run;
      if (run === undefined || retried.has(state.ID) || (run.task && !which.prefix && !which.type)) continue;
      if (await one(state.ID, options).catch(unless("not_found", "bad_request"))) retried.add(state.ID);
    }
    return retried.size;
  }

  return { retry };
}

/** The names in the data of a process are those of its namespace, so only calls in that namespace may follow them. */
function inItsNamespace(access: Access, wholeId: string): readonly [Access, id: string] {
  const { namespace, id } = splitId(wholeId);
  if (namespace === undefined || access.callsIn === undefined) return [access, wholeId];
  return [{ ...access, calls: access.callsIn(namespace), callsIn: undefined }, id];
}

/** Deletes a process if it has ended. Returns whether its ID is free. */
export async function forget(access: Access, id: string, options: CallOptions): Promise<boolean> {
  const remove = async (state: StateOut) => {
    const { Lock } = await reopen(access, state, [], options);
    await access.calls.deleteState(id, { ...options, lock: Lock });
    return true;
  };
  return (await whenEnded(access, id, options, remove).catch(unless("not_found"))) ?? true;
}

type Change = (state: StateOut, data: DoneData) => Promise<boolean>;

/** Returns false if the process runs. Of several clients one makes the change, and the others wait for it. */
async function whenEnded(access: Access, id: string, options: CallOptions, change: Change): Promise<boolean> {
  for (let looks = 0, wait = {}; looks < looksMax; looks++) {
    const state = await access.calls.getState(id, { ...options, ...wait, journal: false });
    const data = await endOf(access, state);
    if (data === undefined) return false;
    const isChanged = await change(state, data).catch(unless("lock_error", "version_mismatch"));
    if (isChanged !== undefined) return isChanged;
    wait = { after: state.Version, wait: holdMs / 5 };
  }
  throw new SlctError("busy", `somebody else holds process ${id}`);
}

async function endOf({ codecs }: Access, { Data }: StateOut): Promise<DoneData | undefined> {
  const data: unknown = await decode(codecs, Data);
  return isDoneData(data) ? data : undefined;
}

/** Locks a process that has ended, and deletes its closed channels, so that others can wait there again. */
async function reopen({ calls }: Access, { ID, Version }: StateOut, more: readonly string[], options: CallOptions) {
  const { Lock = "", Selects } = await calls.takeLock(ID, { ...options, ifVersion: Version, for: holdMs });
  const timer = repairTimer(Version, 2 * holdMs);
  const earlier = Selects.filter(({ Result }) => Result === undefined).map((select) => select.ID);
  await calls.patchState(ID, { Lock, Hold: true, Add: [timer], Cancel: earlier }, options);
  for (const chan of [...more, ...ownChannels(ID)])
    await calls.deleteChannel(chan, options).catch(unless("not_found", "busy"));
  return { Lock, Cancel: [timer.ID] };
}

async function revive(access: Access, state: StateOut, { failed, run, result }: DoneData, given: RetryRunOptions) {
  const { calls, codecs, clock } = access;
  const { from, ...options } = given;
  const { ID: id } = state;
  if (!failed || !("error" in result)) return false;
  if (run === undefined)
    throw new SlctError("bad_request", `process ${id} has kept no journal: start it again`, { status: 400 });
  const { undone, ...stored } = run;
  const old = await withJournal(stored, codecs, async () => (await calls.getJournal(state, options)) ?? []);
  const plan = planRetry({ id, data: old, error: result.error, undone }, from);
  if (plan === undefined)
    throw new SlctError("bad_request", `the journal has no step or call ${JSON.stringify(from)}`, { status: 400 });
  const children: Record<string, boolean> = {};
  for (const child of plan.children) children[child] = await goesOn(access, child, options);
  for (const child of plan.calls) await goesOn(access, child, options);
  const data = retriedData(plan, children, { nowMs: clock.now(), newSeed: access.newSeed });
  const patch = { ...(await rewritten(data, old.journal, codecs)), Add: retriedSelects(id, data) };
  const held = await reopen(access, state, plan.channels, options);
  await calls.patchState(id, { ...patch, ...held, Own: ownChannels(id) }, options);
  return true;
}

/** Retries a called process. Returns false if the caller has to start another one. */
async function goesOn(access: Access, id: string, options: CallOptions): Promise<boolean> {
  const isLost = await whenEnded(access, id, options, async (state, data) => {
    return "error" in data.result && !(data.run && (await revive(access, state, data, options)));
  }).catch(unless("not_found"));
  return isLost === false;
}
