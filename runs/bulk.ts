/**
 * Cancels, terminates or retries one page of the runs that pass a filter.
 */
import type { RunsChangedOut, RunStatus, RunStatusFilter } from "../protocol/runs.js";
import { isEnd } from "../protocol/summary.js";
import { cancel, terminate } from "./end.js";
import { findRuns, type RunQuery } from "./list.js";
import { retry } from "./retry.js";
import type { Service } from "./service.js";
import { apart, checkChange } from "./states.js";

export const actions = ["cancel", "terminate", "retry"] as const;
export type Action = (typeof actions)[number];

export interface Selection {
  readonly Type?: string | undefined;
  readonly Prefix?: string | undefined;
  readonly Labels?: Readonly<Record<string, string>> | undefined;
  readonly Status?: RunStatusFilter | undefined;
  readonly DryRun?: boolean | undefined;
  readonly Cursor?: string | undefined;
  readonly Limit?: number | undefined;
  readonly Reason?: string | undefined;
  readonly From?: string | undefined;
  readonly requestId?: string | undefined;
}

interface Found {
  readonly ID: string;
  readonly CreatedAt: number;
  readonly status: RunStatus;
}

/** Runs that are changed at the same time. */
const parallelMax = 16;
/** The run has changed since the list was read, so the action no longer applies to it. */
const overtaken = ["not_found", "ended", "not_failed"];
/** The action refuses this run, but not the others. */
const refusals = ["bad_request", "encoded", "busy", "too_large", "too_many"];

/**
 * The cursor has the time of the first page. Runs that were created later are left out, so that the pages end.
 * @throws `bad_request`
 */
export async function changeRuns(service: Service, action: Action, selection: Selection): Promise<RunsChangedOut> {
  const { Type: type, Prefix: prefix, Labels = {}, Status, DryRun = false, Cursor, Limit: limit } = selection;
  checkSelection(service, action, selection);
  const [, time, cursor] = Cursor ? (/^(\d+)\.(.+)$/s.exec(Cursor) ?? []) : [];
  if (Cursor && cursor === undefined)
    throw service.error("bad_request", "This is not a cursor of an action by filter.");
  const label = Object.entries(Labels).map(([name, value]) => `${name}=${value}`);
  const page = await findIds(service, {
    type,
    prefix,
    label,
    status: action === "retry" ? (Status ?? "failed") : Status,
    cursor,
    limit,
  });
  // The clock of the log may be ahead of this one.
  const firstMs = time
    ? Number(time)
    : Math.ceil(Math.max(service.nowMs(), ...page.runs.map(({ CreatedAt }) => CreatedAt)));
  const runs = page.runs.filter(
    ({ CreatedAt, status }) => CreatedAt <= firstMs && (action === "retry" || !isEnd(status)),
  );
  const [Changed, Refused]: [string[], RunsChangedOut["Refused"][number][]] = [[], []];
  for (let at = 0; at < runs.length; at += parallelMax) {
    const some = runs.slice(at, at + parallelMax);
    const outcomes = await Promise.allSettled(
      some.map(({ ID }) => apart(service, (own) => change(own, action, ID, selection))),
    );
    for (const [n, outcome] of outcomes.entries()) {
      const { ID } = some[n] as Found;
      const { code = "", message = "" } =
        outcome.status === "rejected" ? (outcome.reason as { code?: string; message?: string }) : {};
      if (outcome.status === "fulfilled") Changed.push(...(outcome.value ? [ID] : []));
      else if (refusals.includes(code)) Refused.push({ ID, Error: { Code: code, Message: message } });
      else if (!overtaken.includes(code)) throw outcome.reason;
    }
  }
  return { DryRun, Changed, Refused, Cursor: page.cursor && `${firstMs}.${page.cursor}` };
}

/** The data of the runs is dropped before the first one is changed. */
function findIds(service: Service, query: RunQuery): Promise<{ runs: Found[]; cursor: string | null }> {
  return apart(service, async (own) => {
    const { runs, cursor } = await findRuns(own, query);
    return { runs: runs.map(({ state: { ID, CreatedAt }, status }) => ({ ID, CreatedAt, status })), cursor };
  });
}

function checkSelection(service: Service, action: Action, { Type, Prefix, Status }: Selection): void {
  if (!Type && !Prefix) throw service.error("bad_request", "An action by filter needs a Type or a Prefix.");
  if (Status === undefined) return;
  if (action === "retry" && Status !== "failed" && Status !== "owed")
    throw service.error("bad_request", `Only failed runs can be retried, not ${Status} ones.`);
  if (action === "retry" || Status === "retrying") return;
  if (Status === "owed") throw service.error("bad_request", `An owed run has ended, so nobody can ${action} it.`);
  if (isEnd(Status)) throw service.error("bad_request", `A ${Status} run has ended, so nobody can ${action} it.`);
}

async function change(
  service: Service,
  action: Action,
  ID: string,
  { DryRun, Reason, From, requestId }: Selection,
): Promise<boolean> {
  checkChange(service, ID, action);
  if (action === "retry") return Boolean(await retry(service, ID, { from: From, isDryRun: DryRun, requestId }));
  if (DryRun) return true;
  return (action === "cancel" ? cancel : terminate)(service, ID, { reason: Reason, requestId });
}
