/**
 * The handlers for activity workers that have only HTTP: a worker polls a queue, sends heartbeats, and reports the end of each task.
 */
import { splitId } from "../../../protocol/frozen/names.ts";
import { isWorkflowName } from "../../../protocol/names.ts";
import { SlctError } from "../../../protocol/errors.ts";
import { endAttempt, heartbeat, pollTasks, type End } from "../../runs/tasks.ts";
import type { NodeApi } from "../../../runs/requests/service.ts";
import { idOf, json, neededBodyOf, waitMsOf, warn, type Exchange, type Reply } from "../../exchange.ts";
import { lockOf } from "../../wire/commands.ts";
import { errorOf } from "../../wire/errors.ts";
import { leaseMsOf, msOf, preconditionsOf, ranges, servesOf, wholeOf, workerOf } from "../../wire/query.ts";
import { runValueOf, valueOf } from "../../wire/runs.ts";
import { msWithUnit } from "../../wire/times.ts";
import { refuse } from "../../wire/values.ts";
import type { RunHandler } from "./runs.ts";

export const pollQueue: RunHandler = async (exchange, service) => {
  const { api, params, query, req, res } = exchange;
  const queue = params["queue"] ?? "";
  if (!isWorkflowName(splitId(queue).id))
    throw new SlctError("bad_id", "The name of a queue has letters, digits, dots, dashes and underscores.");
  const serves = servesOf(query);
  const limits = { waitMs: waitMsOf(exchange), max: wholeOf(query, "max", ranges.max), leaseMs: msOf(query, "lease") };
  const tasks = await pollTasks(service, {
    queue,
    serves,
    worker: workerOf(req),
    readsForms: req.headers["slct-values"] === "true",
    reportsBegin: req.headers["slct-begun"] === "true",
    ...limits,
    warn: (text) => warn(res, text),
  });
  return { ...json(200, tasks, api.node.appliedIndex), ...(tasks.length === 0 && { changed: false }) };
};

export const beatTask: RunHandler = async (exchange, service) => {
  const { Lock, Details, For, KeepAlive, Begun } = await neededBodyOf(exchange, "HeartbeatBody");
  const forMs = leaseMsOf(For);
  const beat = {
    lock: lockIn(exchange, Lock),
    details: valueOf(Details, "Details"),
    forMs,
    isKeepAlive: KeepAlive ?? false,
    hasBegun: Begun ?? true,
  };
  return json(200, await heartbeat(service, idOf(exchange), beat), exchange.api.node.appliedIndex);
};

export const completeTask: RunHandler = async (exchange, service) => {
  const { Lock, Output } = await neededBodyOf(exchange, "CompleteBody");
  return end(exchange, service, Lock, { kind: "complete", output: runValueOf(Output, "Output") });
};

export const failTask: RunHandler = async (exchange, service) => {
  const { Lock, Error, Final, RetryAfter } = await neededBodyOf(exchange, "FailBody");
  const error = errorOf(Error);
  const retryAfterMs = RetryAfter == null ? undefined : msWithUnit(RetryAfter, "RetryAfter");
  return end(exchange, service, Lock, { kind: "fail", error, isFinal: Final ?? false, retryAfterMs });
};

export const releaseTask: RunHandler = async (exchange, service) => {
  const { Lock, Begun } = await neededBodyOf(exchange, "ReleaseBody");
  return end(exchange, service, Lock, { kind: "release", hasBegun: Begun ?? false });
};

async function end(exchange: Exchange, service: NodeApi, lock: string | null | undefined, how: End): Promise<Reply> {
  return json(
    200,
    await endAttempt(service, idOf(exchange), lockIn(exchange, lock), how),
    exchange.api.node.appliedIndex,
  );
}

function lockIn({ req }: Exchange, inBody: string | null | undefined): string {
  return (
    lockOf(inBody, preconditionsOf(req).lock) ?? refuse("The body needs the Lock with which the poll gave the task.")
  );
}
