/**
 * Cancels, terminates, retries, resumes or signals one page of the runs that pass a filter.
 */
import { invariant } from "../../protocol/frozen/invariant.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Action, RetryOut, RunsChangedOut, RunStatus, RunStatusFilter } from "../../protocol/http/runs.ts";
import { defaultStatus, isEnd, type RunView } from "../views/summary.ts";
import { hasUnlisted, summed } from "../views/totals.ts";
import { isRepeated, requestIdFor } from "./change.ts";
import { cancel, terminate } from "./end.ts";
import { findRuns } from "./reads/list.ts";
import { isPlanned, planChanged } from "./repairs/plans.ts";
import { repair } from "./repairs/repairs.ts";
import type { RunSearch, StateApi } from "./service.ts";
import { apart, checkChange, withRun } from "./states.ts";
import { tell, type Message } from "./tell.ts";

export interface Selection {
  readonly Type?: string | undefined;
  readonly Prefix?: string | undefined;
  readonly Labels?: Readonly<Record<string, string>> | undefined;
  readonly Status?: RunStatusFilter | undefined;
  readonly CodeVersion?: string | undefined;
  readonly Where?: string | undefined;
  /** The namespace that the names in `Where` are written without. */
  readonly Namespace?: string | undefined;
  readonly DryRun?: boolean | undefined;
  readonly Cursor?: string | undefined;
  readonly Limit?: number | undefined;
  readonly Reason?: string | undefined;
  readonly From?: string | undefined;
  readonly Now?: boolean | undefined;
  readonly DropSignals?: boolean | undefined;
  readonly Accept?: readonly string[] | undefined;
  readonly IfPlan?: string | undefined;
  /** The signal that the action `tell` sends. */
  readonly signal?: Pick<Message, "inbox" | "storedSignal"> | undefined;
  /** The name of the token that has asked for the action. */
  readonly by?: string | undefined;
  readonly requestId?: string | undefined;
}

interface Found {
  readonly ID: string;
  readonly CreatedAt: number;
  readonly status: RunStatus;
}

interface FoundPage {
  readonly runs: readonly Found[];
  readonly cursor: string | null;
  readonly Warnings?: readonly string[] | undefined;
}

/** At most this many runs are changed at the same time. */
const parallelMax = 16;
/** These errors mean that the run has changed since the list was read, so the action no longer applies to it. */
const overtaken = ["not_found", "ended", "not_failed"];
/** These errors refuse the action for one run, and the other runs are still changed. */
const refusals = ["bad_request", "encoded", "busy", "too_large", "too_many", "closed", "plan_changed"];

/**
 * The cursor has the time of the first page. Runs that were created later are left out, so that the pages end.
 * @throws `bad_request`, `plan_changed`
 */
export async function changeRuns(service: StateApi, action: Action, selection: Selection): Promise<RunsChangedOut> {
  const { Type: type, Prefix: prefix, Labels = {}, Status, DryRun = false, Cursor, Limit: limit } = selection;
  checkSelection(service, action, selection);
  const [, time, cursor] = Cursor ? (/^(\d+)\.(.+)$/s.exec(Cursor) ?? []) : [];
  if (Cursor && cursor === undefined)
    throw service.error("bad_request", "This is not a cursor of an action by filter.");
  const label = Object.entries(Labels).map(([name, value]) => `${name}=${value}`);
  const page = await findIds(service, {
    where: selection.Where,
    namespace: selection.Namespace,
    type,
    prefix,
    label,
    codeVersion: selection.CodeVersion,
    status: Status ?? defaultStatus(action, selection),
    cursor,
    limit,
  });
  // The clock of the log may be ahead of the caller's clock.
  const firstMs = time
    ? Number(time)
    : Math.ceil(Math.max(service.nowMs(), ...page.runs.map(({ CreatedAt }) => CreatedAt)));
  const runs = page.runs.filter(
    ({ CreatedAt, status }) =>
      CreatedAt <= firstMs && ((action === "retry" && (Status ?? !selection.Now)) || !isEnd(status)),
  );
  const ids = runs.map(({ ID }) => ID);
  const { Changed, Refused, repairs } = await changePlanned(service, action, ids, selection);
  const work = action === "retry" || action === "resume" ? workOf(repairs, DryRun) : {};
  return {
    DryRun,
    Changed,
    Refused,
    ...work,
    ...present({ Warnings: page.Warnings }),
    Cursor: page.cursor && `${firstMs}.${page.cursor}`,
  };
}

interface Outcomes extends Pick<RunsChangedOut, "Changed" | "Refused"> {
  /** One for each changed run, if the action is a repair. */
  readonly repairs: readonly Work[];
}

type Work = Pick<RetryOut, "ID" | "Plan" | "Totals" | "Complete">;

/** Compares the whole page with its plan before the first change. Each repair then compares its own run again. */
async function changePlanned(service: StateApi, action: Action, ids: readonly string[], selection: Selection) {
  const { IfPlan, DryRun, requestId } = selection;
  if (IfPlan === undefined) return changeEach(service, action, ids, selection);
  const seen = await changeEach(service, action, ids, { ...selection, DryRun: true, IfPlan: undefined });
  for (const { ID } of seen.repairs.filter((one) => !isPlanned(one, IfPlan))) {
    // The run may need the repair again, after this very request has given it one.
    const state = await apart(service, (own) => own.getState(ID));
    if (state && !(await isRepeated(service, state, requestIdFor(action, requestId)))) throw planChanged(service, ID);
  }
  return DryRun ? seen : changeEach(service, action, ids, selection);
}

async function changeEach(
  service: StateApi,
  action: Action,
  ids: readonly string[],
  selection: Selection,
): Promise<Outcomes> {
  const Changed: string[] = [];
  const Refused: RunsChangedOut["Refused"][number][] = [];
  const repairs: Work[] = [];
  for (let at = 0; at < ids.length; at += parallelMax) {
    const some = ids.slice(at, at + parallelMax);
    const outcomes = await Promise.allSettled(
      some.map((ID) => apart(service, (own) => change(own, action, ID, selection))),
    );
    for (const [n, outcome] of outcomes.entries()) {
      const ID = some[n] as string;
      if (outcome.status === "fulfilled") {
        if (outcome.value) Changed.push(ID);
        if (typeof outcome.value === "object") repairs.push(outcome.value);
        continue;
      }
      const { code = "", message = "" } = outcome.reason as { code?: string; message?: string };
      if (refusals.includes(code)) Refused.push({ ID, Error: { Code: code, Message: message } });
      else if (!overtaken.includes(code)) throw outcome.reason;
    }
  }
  return { Changed, Refused, repairs };
}

function workOf(repairs: readonly Work[], isDryRun: boolean): Pick<RunsChangedOut, "Totals" | "Complete" | "Plan"> {
  const { Totals, isCut } = summed(repairs.flatMap((one) => one.Totals));
  const Complete = !isCut && repairs.every((one) => one.Complete);
  return { Totals, Complete, ...(isDryRun && { Plan: repairs.map(({ Plan }) => Plan).join("") }) };
}

/** Keeps only the IDs of a page, so that the memory for its data is free before the first run is changed. */
function findIds(service: StateApi, search: RunSearch): Promise<FoundPage> {
  return apart(service, async (own) => {
    if (search.where !== undefined) {
      const { Runs, Cursor, Warnings } = await own.queryRuns(search);
      return {
        runs: Runs.map(({ ID, CreatedAt, Status }) => ({ ID, CreatedAt, status: Status })),
        cursor: Cursor,
        Warnings,
      };
    }
    const { where: _where, namespace: _namespace, ...query } = search;
    const { runs, cursor } = await findRuns(own, query);
    return { runs: runs.map(({ state: { ID, CreatedAt }, status }) => ({ ID, CreatedAt, status })), cursor };
  });
}

function checkSelection(service: StateApi, action: Action, { Type, Prefix, Status, Now, From }: Selection): void {
  if (!Type && !Prefix) throw service.error("bad_request", "An action by filter needs a Type or a Prefix.");
  if (Now && From !== undefined) throw service.error("bad_request", "A retry takes Now or From, not both.");
  if (Status === undefined) return;
  if (action === "resume" && Status !== "paused")
    throw service.error("bad_request", `Only paused runs can be resumed, not ${Status} ones.`);
  if (action === "retry" && !Now && Status !== "failed" && Status !== "owed")
    throw service.error("bad_request", `Only failed runs can be retried, not ${Status} ones.`);
  if (action === "retry" || Status === "retrying" || Status === "open") return;
  if (Status === "owed") throw service.error("bad_request", `An owed run has ended, so nobody can ${action} it.`);
  if (isEnd(Status)) throw service.error("bad_request", `A ${Status} run has ended, so nobody can ${action} it.`);
}

/**
 * A run can change between the search and its turn. So each change checks the query for the version that it has read,
 * and its write names that version.
 */
function matchCheckOf(service: StateApi, { Where: where, Namespace: namespace }: Selection) {
  if (where === undefined) return undefined;
  return async ({ state: { ID: id, Version, CreatedAt } }: RunView): Promise<void> => {
    const [found] = (await service.queryRuns({ id, where, namespace })).Runs;
    if (found === undefined) throw service.error("not_found", `${id} no longer matches the query.`);
    if (found.Version !== Version || found.CreatedAt !== CreatedAt)
      throw service.error("version_mismatch", `${id} has changed.`);
  };
}

/** @returns false if the action does not apply to the run */
async function change(service: StateApi, action: Action, id: string, selection: Selection): Promise<Work | boolean> {
  const { DryRun: isDryRun, Reason: reason, signal, by, requestId } = selection;
  const checkMatch = matchCheckOf(service, selection);
  if (action === "retry" || action === "resume") {
    const { From, Now, DropSignals, Accept, IfPlan } = selection;
    const request = { From, Now, DropSignals, Accept, IfPlan, DryRun: isDryRun, Reason: reason };
    const done = await repair(service, { verb: action, id, by, requestId, isByFilter: true, checkMatch }, request);
    const { ID, Plan, Totals, Complete, Resumed } = done;
    return Resumed !== false && { ID, Plan, Totals, Complete: Complete || hasUnlisted(done) };
  }
  const options = { reason, by, requestId, checkMatch };
  checkChange(service, id, action);
  if (isDryRun) return true;
  if (action === "cancel") return (await cancel(service, id, options)).Changed;
  if (action === "terminate") return terminate(service, id, options);
  invariant(signal !== undefined, "tell has a signal");
  // A signal is no write to the run, so it cannot name the version that was checked.
  if (checkMatch) await withRun(service, id, checkMatch);
  await tell(service, id, { ...signal, by, requestId });
  return true;
}
