/**
 * Cancels, terminates, retries, resumes or signals one page of the runs that pass a filter.
 */
import { invariant } from "../../protocol/frozen/invariant.js";
import type { Action, RunsChangedOut, RunStatus, RunStatusFilter } from "../../protocol/runs.js";
import { isEnd } from "../views/summary.js";
import { cancel, terminate } from "./end.js";
import { findRuns, type RunQuery } from "./list.js";
import { resumeRun } from "./resume.js";
import type { StateApi } from "./service.js";
import { apart, checkChange } from "./states.js";
import { tell, type Message } from "./tell.js";
import { retryOrTryNow } from "./try-now.js";

export interface Selection {
  readonly Type?: string | undefined;
  readonly Prefix?: string | undefined;
  readonly Labels?: Readonly<Record<string, string>> | undefined;
  readonly Status?: RunStatusFilter | undefined;
  readonly CodeVersion?: string | undefined;
  readonly DryRun?: boolean | undefined;
  readonly Cursor?: string | undefined;
  readonly Limit?: number | undefined;
  readonly Reason?: string | undefined;
  readonly From?: string | undefined;
  readonly Now?: boolean | undefined;
  readonly DropSignals?: boolean | undefined;
  readonly Accept?: readonly string[] | undefined;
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

/** At most this many runs are changed at the same time. */
const parallelMax = 16;
/** These errors mean that the run has changed since the list was read, so the action no longer applies to it. */
const overtaken = ["not_found", "ended", "not_failed"];
/** These errors refuse the action for one run, and the other runs are still changed. */
const refusals = ["bad_request", "encoded", "busy", "too_large", "too_many", "closed"];

/**
 * The cursor has the time of the first page. Runs that were created later are left out, so that the pages end.
 * @throws `bad_request`
 */
export async function changeRuns(service: StateApi, action: Action, selection: Selection): Promise<RunsChangedOut> {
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
  const Changed: string[] = [];
  const Refused: RunsChangedOut["Refused"][number][] = [];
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

/** Keeps only the IDs of a page, so that the memory for its data is free before the first run is changed. */
function findIds(service: StateApi, query: RunQuery): Promise<{ runs: Found[]; cursor: string | null }> {
  return apart(service, async (own) => {
    const { runs, cursor } = await findRuns(own, query);
    return { runs: runs.map(({ state: { ID, CreatedAt }, status }) => ({ ID, CreatedAt, status })), cursor };
  });
}

/**
 * Without a status, an action looks at all open runs. A retry with `Now` needs that, because the step in backoff may be
 * in a child, which the status does not show.
 */
function defaultStatus(action: Action, { Now }: Selection): RunStatusFilter | undefined {
  if (action === "resume") return "paused";
  return action === "retry" && !Now ? "failed" : undefined;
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

async function change(service: StateApi, action: Action, id: string, selection: Selection): Promise<boolean> {
  const {
    DryRun: isDryRun,
    Reason: reason,
    From: from,
    Now: isNow,
    DropSignals: dropsSignals,
    Accept: accepted,
    signal,
    by,
    requestId,
  } = selection;
  const options = { isDryRun, reason, by, requestId, accepted };
  if (action === "resume") return (await resumeRun(service, id, { ...options, isByFilter: true })).Resumed === true;
  checkChange(service, id, action);
  if (action === "retry") return Boolean(await retryOrTryNow(service, id, { ...options, from, isNow, dropsSignals }));
  if (isDryRun) return true;
  if (action === "cancel") return (await cancel(service, id, options)).Changed;
  if (action === "terminate") return terminate(service, id, options);
  invariant(signal !== undefined, "tell has a signal");
  await tell(service, id, { ...signal, from: by, requestId });
  return true;
}
