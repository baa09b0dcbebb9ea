/**
 * Ends the backoff of the steps of a run, and of the runs whose results it awaits. It takes one entry for each of these runs.
 */
import { awakened, sleepersOf } from "../../rules/amend.ts";
import { unpackRetries } from "../../format/failed-steps.ts";
import { resultOwner } from "../../../protocol/frozen/names.ts";
import { isMessage, objectOf } from "../../../protocol/names.ts";
import { stepNameIn } from "../../format/operation.ts";
import { exhaustedIn } from "../../format/pauses.ts";
import type { AgainOut, RetryOut } from "../../../protocol/http/runs.ts";
import { isOwing, type RunView } from "../../views/summary.ts";
import { isAfter, requestIdFor } from "../change.ts";
import { amend, newRepair, repairOut, repeated } from "./repair.ts";
import { withRepairedRun, type Effects, type RepairOptions } from "./repair.ts";
import { retry, type RetryOptions } from "./retry.ts";
import type { StateApi } from "../service.ts";
import { apart, checkReadable, loadRun, ignoring } from "../states.ts";

/** One request looks at no more than this many awaited runs, on all levels together. */
const awaitedMax = 10_000;
/** At most this many runs are read or changed at the same time. */
const parallelMax = 16;

/**
 * A failed run is retried, with and without `isNow`.
 *
 * @throws as {@link retry}; `not_failed` if no step is in backoff
 */
export async function retryOrTryNow(
  service: StateApi,
  id: string,
  { isNow, ...given }: RetryOptions & { readonly isNow?: boolean | undefined },
): Promise<RetryOut> {
  if (!isNow) return retry(service, id, given);
  if (given.from !== undefined)
    throw service.error("bad_request", 'A retry takes "now" or "from", not both. To go back to a step, reset the run.');
  const hasFailed = await loadRun(service, id).then((view) => view.status === "failed" || isOwing(view));
  if (hasFailed) return retry(service, id, given);
  // The request ID is the same as for a retry, because the run may have failed by the time the request is repeated.
  const options = { ...given, requestId: requestIdFor("retry", given.requestId) };
  const all = await wakeAll(service, id, options);
  const isCut = all.some((effects) => effects.isCut);
  return repairOut(id, options, { Again: all.flatMap(({ Again = [] }) => Again), isCut });
}

/** The named run comes first. So a repetition learns when the request took effect, and leaves later backoffs alone. */
async function wakeAll(service: StateApi, id: string, options: RepairOptions): Promise<Effects[]> {
  const below = await sleepingBelow(service, id);
  let firstMs = Infinity;
  const own = await withRepairedRun(service, id, options, async (view) => {
    checkReadable(service, view);
    if (!isOpen(view) || (below.length === 0 && !hasSleeper(view))) throw noBackoff(service, view);
    const { repeatsMs = Infinity, ...effects } = await wake(service, view, options);
    firstMs = repeatsMs;
    return effects;
  });
  const others = await inGroups(service, below, (part, child) =>
    withRepairedRun(part, child, options, async (view) => {
      if (!hasSleeper(view) || view.state.UpdatedAt > firstMs) return {};
      return wake(part, view, options);
    }),
  );
  return [own, ...others];
}

/** @returns for a repeated request, only the time of the first one */
async function wake(
  service: StateApi,
  view: RunView,
  options: RepairOptions,
): Promise<Effects & { repeatsMs?: number }> {
  const { state, run } = view;
  if (run === undefined) return {};
  const { ID, Holder } = state;
  // The time of a step without a timer is in the data, and a write of that would interrupt the steps that run.
  const sleepers = sleepersOf(state, run).filter(({ timer }) => !Holder || timer !== undefined);
  // The timers of exhausted steps have fired already, and the write resumes the run.
  const exhausted = exhaustedSteps(view).filter((step) => !sleepers.some(({ op }) => op === step.op));
  if (!options.isDryRun) {
    const amendment = { ...awakened(state, run, sleepers), repair: newRepair(service, "now", options) };
    const response = await amend(service, view, amendment, options.requestId);
    if (!isAfter(response, state)) return { ...repeated, repeatsMs: response.UpdatedAt };
  }
  const Again = [...exhausted, ...sleepers].map(({ op, is }): AgainOut => {
    return { ID, Op: op, Kind: "step", Name: stepNameIn(is) ?? is, Status: "retrying", Keys: "same" };
  });
  return { Again };
}

/**
 * The IDs of the runs with a step in backoff that this one awaits, directly or through others.
 *
 * @throws `too_many`
 */
async function sleepingBelow(service: StateApi, top: string): Promise<string[]> {
  const known = new Set([top]);
  const sleeping: string[] = [];
  for (let level = [top]; level.length > 0;) {
    const awaited = await inGroups(service, level, async (part, id) => {
      const view = await loadRun(part, id);
      if (id !== top && hasSleeper(view)) sleeping.push(id);
      const cases = isOpen(view) ? view.state.Selects.flatMap(({ Cases, Result }) => (Result ? [] : Cases)) : [];
      return [...cases.flatMap(({ Chan }) => resultOwner(Chan) ?? []), ...(isOpen(view) ? objectsOf(view) : [])];
    });
    level = [...new Set(awaited.flat())].filter((id) => !known.has(id));
    for (const id of level) known.add(id);
    if (known.size > awaitedMax)
      throw service.error("too_many", `${top} awaits more than ${awaitedMax} runs. Retry those by a filter instead.`);
  }
  return sleeping.sort();
}

/** A message waits for its object: for its own handler, or for that of a message before it. */
function objectsOf({ state, ownId, run }: RunView): string[] {
  const { key } = (run?.input ?? {}) as { readonly key?: unknown };
  return isMessage(ownId) && typeof key === "string" ? [objectOf(state.ID, key)] : [];
}

/** Works on a few runs at a time, and leaves out the runs that are gone or that the token does not cover. */
async function inGroups<T>(
  service: StateApi,
  ids: readonly string[],
  work: (part: StateApi, id: string) => Promise<T>,
): Promise<T[]> {
  const one = (id: string) => apart(service, (part) => work(part, id)).catch(ignoring("not_found", "forbidden"));
  const results: (T | undefined)[] = [];
  for (let at = 0; at < ids.length; at += parallelMax)
    results.push(...(await Promise.all(ids.slice(at, at + parallelMax).map(one))));
  return results.filter((result) => result !== undefined);
}

/** Whether the steps of the run can be woken. A paused run stays paused, unless a retry policy has paused it. */
function isOpen(view: RunView): boolean {
  const { status } = view;
  return status === "pending" || status === "running" || status === "waiting" || exhaustedSteps(view).length > 0;
}

/** The failed steps of a run that a retry policy has paused. */
function exhaustedSteps({ state, run }: RunView): { op: string; is: string }[] {
  if (run === undefined || exhaustedIn(state.PausedReason) === undefined) return [];
  return Array.from(unpackRetries(run), ([op, { is }]) => ({ op, is }));
}

function hasSleeper(view: RunView): boolean {
  if (exhaustedSteps(view).length > 0) return true;
  return isOpen(view) && view.run !== undefined && sleepersOf(view.state, view.run).length > 0;
}

function noBackoff(service: StateApi, { state: { ID }, status }: RunView): Error {
  if (status === "paused") return service.error("not_failed", `${ID} is paused. Resume it first.`);
  return service.error(
    "not_failed",
    `${ID} is ${status}, and no step of it or of a run that it awaits is waiting for its next attempt.`,
  );
}
