/**
 * `/run`: the routes of docs/api/runs.md. They check the request and call runs/, which makes requests about states and channels.
 */
import { withRestart, type NewRun } from "../../runs/format/start.js";
import { askWaitMs } from "../../runs/format/ask.js";
import { SlctError } from "../../protocol/errors.js";
import { ask } from "../../runs/requests/ask.js";
import { changeRuns, type Action } from "../../runs/requests/bulk.js";
import { cancel, terminate } from "../../runs/requests/end.js";
import { fork, previewFork } from "../../runs/requests/fork.js";
import { listRuns } from "../../runs/requests/list.js";
import { hasOtherInput } from "../../runs/requests/other-input.js";
import { readRun } from "../../runs/requests/read.js";
import { reset } from "../../runs/requests/reset.js";
import type { RepairOptions } from "../../runs/requests/repair.js";
import { resumeRun } from "../../runs/requests/resume.js";
import { settle } from "../../runs/requests/settle.js";
import { retryOrTryNow } from "../../runs/requests/try-now.js";
import type { StateApi } from "../../runs/requests/service.js";
import { startAndTell } from "../../runs/requests/start-and-tell.js";
import { newRun, startRun } from "../../runs/requests/start.js";
import { checkChange } from "../../runs/requests/states.js";
import { tell } from "../../runs/requests/tell.js";
import { readTimeline } from "../../runs/requests/timeline.js";
import type { StateOut } from "../../protocol/responses.js";
import { statusFilters, type AnsweredOut, type ForkedOut } from "../../protocol/runs.js";
import { valueModes } from "../../runs/views/timeline.js";
import type { BodyOf } from "../contract.js";
import { bodyOf, idOf, json, neededBodyOf, waitMsOf, warn, type Exchange, type Reply } from "../exchange.js";
import { filterOf, flagOf, labelsOf, limitOf, oneOf, preconditionsOf } from "../wire/query.js";
import {
  forkOf,
  storedSignalOf,
  outcomeOf,
  pointOf,
  selectionOf,
  startOf,
  textOf,
  valueOf,
  versionOf,
} from "../wire/runs.js";
import { refuse } from "../wire/values.js";
import { checkPlainStart, mayReadRun } from "./start-only.js";

export type RunHandler = (exchange: Exchange, service: StateApi) => Promise<Reply | undefined>;

function respond({ api }: Exchange, value: object, { status = 200, isChanged = true } = {}): Reply {
  return { ...json(status, value, api.node.appliedIndex), ...(!isChanged && { changed: false }) };
}

// ---------------------------------------------------------------------------------------------------------- reading

export const getTimeline: RunHandler = async (exchange, service) => {
  const { query } = exchange;
  const page = {
    cursor: filterOf(query, "cursor"),
    limit: filterOf(query, "limit") === undefined ? undefined : limitOf(query),
    order: oneOf(["oldest", "newest"], filterOf(query, "order"), "order"),
    values: oneOf(valueModes, filterOf(query, "values"), "values"),
    items: flagOf(query, "items"),
  };
  return respond(exchange, await readTimeline(service, idOf(exchange), page));
};

/** Filters that are passed on as strings are checked later, by `GET /state`. */
export const getRuns: RunHandler = async (exchange, service) => {
  const { query } = exchange;
  const texts = ["prefix", "type", "codeVersion", "since", "before", "chan", "order", "cursor"] as const;
  const runs = await listRuns(service, {
    ...Object.fromEntries(texts.map((name) => [name, filterOf(query, name)])),
    status: oneOf(statusFilters, filterOf(query, "status"), "status"),
    label: labelsOf(query),
    counts: flagOf(query, "counts"),
    limit: limitOf(query),
  });
  return respond(exchange, runs);
};

// --------------------------------------------------------------------------------------------------------- changing

/** @throws SlctError `bad_request` for a condition that would not be checked */
function changeOf(exchange: Exchange): { readonly id: string; readonly requestId: string | undefined } {
  const { requestId, ifVersion } = preconditionsOf(exchange.req);
  if (ifVersion !== undefined) refuse("The routes for runs take no If-Match.");
  return { id: idOf(exchange), requestId };
}

export const putRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  const start = startOf(await bodyOf(exchange, "StartBody"));
  checkPlainStart(exchange, start);
  const { isCreated, run } = await startRun(service, id, { ...start, requestId });
  // `startRun` has refused another input, unless the run no longer has its own.
  if (!isCreated && run.Input === undefined)
    await warnOfOtherInput(exchange, service, await newRun(service, id, start));
  return respond(exchange, mayReadRun(exchange) ? run : { ID: id }, {
    status: isCreated ? 201 : 200,
    isChanged: isCreated,
  });
};

export const tellRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  const body = await neededBodyOf(exchange, "TellBody");
  const inbox = textOf(body.Inbox, "Inbox") ?? "";
  const message = { inbox, storedSignal: storedSignalOf(body), from: exchange.caller?.name, requestId };
  if (body.Start == null) {
    if (body.IfEnded != null) refuse('IfEnded needs Start. For a run without an input, send "Start": {}.');
    await tell(service, id, message);
    return respond(exchange, { ID: id, Inbox: inbox });
  }
  if (body.IfEnded != null) checkChange(service, id, "restart");
  const start = startOf(body.Start);
  if (start.Activity !== undefined) refuse("A task has no inbox. Leave out Start.Activity.");
  const ifEnded = body.IfEnded ?? undefined;
  const run = await newRun(service, id, start);
  const how = { run: { ...run, data: withRestart(run.data, ifEnded) }, callback: start.Callback, ifEnded };
  let state: StateOut | undefined;
  const onRead = (found: StateOut) => (state = found);
  const onReuse = () => warn(exchange.inner?.warnings ?? exchange.res, "reused-child");
  const Created = await startAndTell(service, { ...message, ...how }, { onRead, onReuse });
  if (!Created && run.data.input !== null) await warnOfOtherInput(exchange, service, run, state);
  return respond(exchange, { ID: id, Inbox: inbox, Created });
};

async function warnOfOtherInput(exchange: Exchange, service: StateApi, run: NewRun, state?: StateOut): Promise<void> {
  const isOther = await hasOtherInput(service, run, { state }).catch(() => false);
  if (isOther) warn(exchange.inner?.warnings ?? exchange.res, "other-input");
}

export const askRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  const body = await neededBodyOf(exchange, "AskBody");
  const name = textOf(body.Name, "Name") ?? "";
  const waitMs = filterOf(exchange.query, "wait") === undefined ? askWaitMs : waitMsOf(exchange);
  const got = await ask(service, id, {
    name,
    storedSignal: storedSignalOf(body),
    from: exchange.caller?.name,
    requestId,
    waitMs,
  });
  if ("why" in got) throw new SlctError(got.why, got.error.message, { reason: got.error.code });
  return respond(exchange, { ID: id, Name: name, Data: got.value } satisfies AnsweredOut);
};

export const cancelRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  checkChange(service, id, "cancel");
  const reason = valueOf((await bodyOf(exchange, "CancelBody")).Reason, "Reason");
  const isChanged = await cancel(service, id, { reason, requestId });
  return respond(exchange, await readRun(service, id), { isChanged });
};

export const terminateRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  checkChange(service, id, "terminate");
  const reason = textOf((await bodyOf(exchange, "TerminateBody")).Reason, "Reason");
  const isChanged = await terminate(service, id, { reason, requestId });
  return respond(exchange, await readRun(service, id), { isChanged });
};

function repairOf(
  exchange: Exchange,
  { Reason, DryRun }: BodyOf<"ResumeRunBody">,
): RepairOptions & { readonly id: string } {
  checkNoQuery(exchange);
  return { ...changeOf(exchange), isDryRun: DryRun, by: exchange.caller?.name, reason: textOf(Reason, "Reason") };
}

export const retryRun: RunHandler = async (exchange, service) => {
  const body = await bodyOf(exchange, "RetryRunBody");
  const { id, ...options } = repairOf(exchange, body);
  checkChange(service, id, "retry");
  const own = { from: pointOf(body.From), isNow: body.Now, dropsSignals: body.DropSignals, isForced: body.Force };
  const retried = await retryOrTryNow(service, id, { ...options, ...own });
  return respond(exchange, retried, { isChanged: !body.DryRun });
};

export const settleStep: RunHandler = async (exchange, service) => {
  const body = await neededBodyOf(exchange, "SettleBody");
  const { id, ...options } = repairOf(exchange, body);
  const step =
    textOf(body.Step?.toString(), "Step") ?? refuse("Give Step: the name of a step, or its Op in the timeline.");
  checkChange(service, id, "settle");
  const settled = await settle(service, id, { ...options, step, outcome: outcomeOf(body), isForced: body.Force });
  return respond(exchange, settled, { isChanged: !body.DryRun });
};

export const resetRun: RunHandler = async (exchange, service) => {
  const body = await neededBodyOf(exchange, "ResetBody");
  const { id, ...options } = repairOf(exchange, body);
  const own = {
    from: pointOf(body.From),
    version: versionOf(body.CodeVersion),
    dropsSignals: body.DropSignals,
    isForced: body.Force,
  };
  checkChange(service, id, "reset");
  return respond(exchange, await reset(service, id, { ...options, ...own }), { isChanged: !body.DryRun });
};

export const resumePausedRun: RunHandler = async (exchange, service) => {
  const { id, ...options } = repairOf(exchange, await bodyOf(exchange, "ResumeRunBody"));
  const resumed = await resumeRun(service, id, options);
  return respond(exchange, resumed, { isChanged: !resumed.DryRun && resumed.Resumed === true });
};

export const forkRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  const body = await bodyOf(exchange, "ForkBody");
  if (body.DryRun) refuse("For the dry run of a fork, send the other fields to /run/{id}/fork/preview.");
  const made = await fork(service, id, { ...forkOf(body), requestId });
  const { isCreated: isChanged, warnings: Warnings } = made;
  const forked: ForkedOut = { ...(await readRun(service, made.id)), ...(Warnings.length > 0 && { Warnings }) };
  return respond(exchange, forked, { status: isChanged ? 201 : 200, isChanged });
};

/**
 * The preview is a route and not a field, because a node that does not know the field would ignore it and start the
 * fork.
 */
export const previewForkOfRun: RunHandler = async (exchange, service) => {
  const { id, requestId } = changeOf(exchange);
  const options = { ...forkOf(await bodyOf(exchange, "PreviewForkBody")), requestId };
  return respond(exchange, await previewFork(service, id, options), { isChanged: false });
};

export function changeByFilter(action: Action): RunHandler {
  return async (exchange, service) => {
    checkNoQuery(exchange);
    const body =
      action === "tell"
        ? await neededBodyOf(exchange, "TellRunsBody")
        : await bodyOf(exchange, action === "retry" ? "RetryRunsBody" : "EndRunsBody");
    const { requestId } = preconditionsOf(exchange.req);
    const selection = selectionOf(body, exchange.api.rules.limits.idBytesMax);
    const page = await changeRuns(service, action, { ...selection, requestId, by: exchange.caller?.name });
    return respond(exchange, page, { isChanged: !page.DryRun && page.Changed.length > 0 });
  };
}

/**
 * Refuses a query. If a filter or a dry run in the query were ignored, the request would change more than was meant.
 */
function checkNoQuery({ req }: Exchange): void {
  if (/\?./.test(req.url ?? "")) refuse("This route takes no query. Put DryRun and all else into the body.");
}
