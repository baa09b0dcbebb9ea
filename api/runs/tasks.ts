/**
 * Serves tasks to workers that have only HTTP. The node turns their polls and reports into commits of the task's state.
 */
import { plainView } from "../../protocol/forms.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { Json, PutAnswerOut, StateOut } from "../../protocol/http/responses.ts";
import { idempotencyKey } from "../../runs/format/attempts.ts";
import { longFingerprint } from "../../protocol/frozen/fingerprint.ts";
import { writeRun } from "../../runs/format/format.ts";
import { hasForm } from "../../protocol/large-values.ts";
import { resultChannel } from "../../protocol/frozen/names.ts";
import { ownChannels, prefixOf } from "../../protocol/names.ts";
import type { PatchBody } from "../../protocol/http/requests.ts";
import { taskOp, type DoneData, type Holder } from "../../runs/format/run.ts";
import { withMark } from "../../protocol/labels.ts";
import type { HeartbeatOut, TaskEndOut, TaskOut } from "../../protocol/http/runs.ts";
import { viewOf } from "../../runs/views/summary.ts";
import * as rules from "../../runs/rules/task.ts";
import type { Attempt, Change, Failed, Task } from "../../runs/rules/task.ts";
import type { Queue } from "../../runs/rules/task-needs.ts";
import type { Delivery, NodeApi } from "../../runs/requests/service.ts";
import { holdMs, looksMax, openSelects, loadRun, ignoring } from "../../runs/requests/states.ts";
import { admitTask, leave, placesIn, readQueue, spentBy } from "./task-limits.ts";

export interface Poll {
  /** With its namespace. */
  readonly queue: string;
  /** Undefined: all activities of the queue. */
  readonly serves: readonly string[] | undefined;
  readonly worker: string;
  /** The worker can read references to large values, and bytes, in the input of a task. */
  readonly readsForms: boolean;
  /** The worker sends a heartbeat as soon as it has begun a task. */
  readonly reportsBegin: boolean;
  readonly waitMs: number;
  readonly max: number;
  readonly leaseMs: number;
  /** This function is called with the reason whenever a task that the worker asks for cannot be given to it. */
  readonly warn: (warning: string) => void;
}

/** A released task waits for a part of its age, so that it neither spins nor waits long for the right worker. */
const releaseDelay = { part: 1 / 4, minMs: 20, maxMs: 5000 } as const;
/** One request polls at most this often without finding an attempt. */
const roundsMax = 100;
/** A worker that does not report the beginning of its tasks must begin each within this time. */
const beginWithin = "1s";
/** The service grants no shorter lease. */
const leaseMinMs = 1000;
/** This text completes "The activity …". It has no comma, because it goes into a header. */
const unreadable =
  "has a large value or bytes in its input, or a codec has encoded it. Upgrade its worker: that must read them and poll with Slct-Values: true";

// ---------------------------------------------------------------------------------------------------------------- poll

/**
 * Polls for tasks. The poll continues while every delivered task ends at once or is for other workers. A warning ends
 * the wait.
 */
export async function pollTasks(service: NodeApi, poll: Poll): Promise<TaskOut[]> {
  const endMs = service.nowMs() + poll.waitMs;
  const warnings = new Set<string>();
  const own = { ...poll, warn: (warning: string) => void warnings.add(warning) };
  for (let round = 0; round < roundsMax; round++) {
    const waitMs = Math.max(0, endMs - service.nowMs());
    const tasks = await service.apart((one) => pollOnce(one, own, waitMs));
    if (tasks === undefined) break;
    for (const warning of warnings) poll.warn(warning);
    if (tasks.length + warnings.size > 0) return tasks;
  }
  return [];
}

/**
 * Polls once, so that the next wait keeps none of these deliveries in memory.
 *
 * @returns undefined if nothing was delivered
 */
async function pollOnce(service: NodeApi, poll: Poll, waitMs: number): Promise<TaskOut[] | undefined> {
  const { queue, serves, max, leaseMs } = poll;
  const states = await service.poll({ prefix: prefixOf(queue), serves, max, leaseMs, waitMs });
  if (states.length === 0) return undefined;
  const known = await readQueue(service, queue);
  // Another request may end the task at the same time.
  const taken = states.map((state) => take(service, state, poll, known).catch(ignoring("lock_error", "not_found")));
  return (await Promise.all(taken)).filter((task) => task !== undefined);
}

async function take(service: NodeApi, state: Delivery, poll: Poll, queue: Queue): Promise<TaskOut | undefined> {
  const { done, run, codec } = viewOf(state) ?? {};
  if (done) return void (await endAgain(service, state, done));
  const nowMs = Math.floor(service.nowMs());
  const task = run && rules.taskIn(state, run, nowMs);
  if (codec !== undefined) poll.warn("encoded: a task with a codec needs a worker that has the codec");
  // A workflow can have the name of a queue, and an input like that of a task.
  if (!run || !task || !(poll.serves?.includes(task.input.activity) ?? task.data.task))
    return void (await releaseTask(service, state));
  // Only an attempt needs places. A task that ends or sleeps now does that without them.
  const isDue = "attempt" in rules.begin(task, poll.worker, nowMs);
  const isUnreadable = isDue && !poll.readsForms && hasForm(plainView(task.input.input));
  const decision = isUnreadable
    ? await leave(service, task, unreadable)
    : await admitTask(service, { task, stored: run, isDue }, queue);
  if (decision.kind === "admitted") {
    const admitted = rules.taskIn(decision.state, decision.data, nowMs) ?? task;
    return begin(service, admitted, { poll, nowMs, places: placesIn(decision) });
  }
  if (decision.kind === "commit") return undefined;
  poll.warn(`${isUnreadable ? "values" : "limited"}: ${encodeURIComponent(task.input.activity)} ${decision.why}`);
  return void (await releaseTask(service, state));
}

/** A rate keeps its place for the task until the worker has begun, because a late start would come too close to the next ones. */
async function begin(
  service: NodeApi,
  task: Task,
  { poll, nowMs, places }: { readonly poll: Poll; readonly nowMs: number; readonly places: PatchBody | undefined },
): Promise<TaskOut | undefined> {
  const { ID, Lock, LockUntil } = task.state as Delivery;
  const { activity, input = null } = task.input;
  const step = rules.begin(task, poll.worker, nowMs);
  if (!("attempt" in step))
    return void (await store(service, task, step, { Lock, places }).catch(ignoring("already_resolved")));
  const { attempt, checkpoint = places && rules.next(task.data) } = step;
  const isReserved = places?.Free?.length === 0;
  const late = poll.reportsBegin ? { Spend: undefined } : { SpendAfter: beginWithin };
  const told = { ...places, ...(isReserved && late) };
  if (checkpoint) await service.patchState(ID, { Lock, Hold: true, ...dataOf(task, checkpoint), ...told });
  const { timeoutMs, heartbeatMs } = rules.limitsOf(task);
  const held = { ...task, data: checkpoint ?? task.data };
  const needsDetails = (timeoutMs ?? heartbeatMs ?? checkpoint) !== undefined;
  const lease = needsDetails
    ? await extend(service, held, attempt, { Lock, forMs: poll.leaseMs })
    : { LockUntil, LeaseMs: poll.leaseMs };
  return {
    ID,
    Activity: activity,
    Input: input,
    Attempt: attempt.n,
    IdempotencyKey: idempotencyKey(task.data, { op: taskOp, is: task.is }),
    LastDetails: attempt.details ?? null,
    Headers: task.data.headers ?? {},
    Lock,
    ...lease,
    ...present({ TimeoutMs: timeoutMs, HeartbeatMs: heartbeatMs, AwaitsBegin: isReserved || undefined }),
    ...present({ Never: task.input.retry?.never }),
  };
}

function releaseTask(service: NodeApi, { ID, Lock, Results, UpdatedAt }: Delivery): Promise<unknown> {
  const ageMs = UpdatedAt - (Results[0]?.At ?? UpdatedAt);
  const delayMs = Math.min(Math.max(ageMs * releaseDelay.part, releaseDelay.minMs), releaseDelay.maxMs);
  return service.unlock(ID, Lock, Math.round(delayMs));
}

/**
 * Ends a task again that was delivered after its end. Either a result came late, or a retry was interrupted after it
 * had reopened the result channel.
 */
async function endAgain(
  service: NodeApi,
  { ID, Lock, Selects }: StateOut & { Lock: string },
  { result, failed }: DoneData,
): Promise<PutAnswerOut> {
  const Chan = resultChannel(ID);
  const Close = (await service.getChannel(Chan))?.Closed ? [] : [{ Chan, Value: result }];
  return service.patchState(ID, { Lock, Cancel: openSelects(Selects), Failed: failed, Close, Own: ownChannels(ID) });
}

// ------------------------------------------------------------------------------------------------------------ the lease

export interface Heartbeat {
  readonly lock: string;
  readonly details: Json | undefined;
  readonly forMs: number;
  /** The call only extends the lease. It does not count as a heartbeat of the activity. */
  readonly isKeepAlive: boolean;
  /** False while the worker still prepares the attempt, for example by downloading its input. */
  readonly hasBegun: boolean;
}

/** @throws `not_found`; `lock_error` if the lease is over, or the attempt has exceeded a limit */
export async function heartbeat(
  service: NodeApi,
  id: string,
  { lock, details, forMs, isKeepAlive, hasBegun }: Heartbeat,
): Promise<HeartbeatOut> {
  const held = await heldTask(service, id, lock);
  if (held === undefined) throw service.error("lock_error", `This lock does not hold ${id}.`);
  const { task, attempt, holder, nowMs } = held;
  const excess = rules.excessOf(task, attempt, nowMs, holder.details);
  if (excess) throw service.error("lock_error", `The attempt is over: ${excess.message}.`);
  const heard = { ...attempt, ...(!isKeepAlive && { heardAt: nowMs }), ...(details !== undefined && { details }) };
  const places = hasBegun ? spentBy(task) : undefined;
  if (places) await service.patchState(id, { Lock: lock, Hold: true, ...places });
  const lease = await extend(service, task, heard, { Lock: lock, forMs });
  const interruption = rules.interruptionOf(task);
  return { Cancelled: interruption !== undefined, ...(interruption && { Reason: interruption.message }), ...lease };
}

/** The lease ends with the time limits of the attempt, so that the next poll finds the task if the worker hangs. */
async function extend(
  service: NodeApi,
  task: Task,
  attempt: Attempt,
  { Lock, forMs }: { Lock: string; forMs: number },
) {
  const LeaseMs = Math.max(leaseMinMs, Math.min(forMs, Math.ceil(rules.deadlineOf(task, attempt) - service.nowMs())));
  const details = rules.detailsOf(task, attempt);
  const { LockUntil } = await service.extend(task.state.ID, Lock, { forMs: LeaseMs, details });
  return { LockUntil, LeaseMs };
}

interface HeldTask {
  readonly task: Task;
  readonly attempt: Attempt;
  readonly holder: Holder;
  readonly nowMs: number;
}

/** Undefined if `lock` does not belong to the current lease. */
async function heldTask(service: NodeApi, id: string, lock: string): Promise<HeldTask | undefined> {
  const { state, run, done } = await loadRun(service, id);
  const holder = await service.holder?.(id);
  if (holder?.lock !== lock) return undefined;
  const task = run && !done && rules.taskIn(state, run, state.UpdatedAt);
  if (!task) throw service.error("bad_request", `${id} is not a task of an activity.`);
  const attempt = rules.attemptOf(task, holder.details, holder.worker);
  return { task, attempt, holder, nowMs: Math.floor(service.nowMs()) };
}

// ------------------------------------------------------------------------------------------------ the end of an attempt

export type End =
  | { readonly kind: "complete"; readonly output: Json | undefined }
  | ({ readonly kind: "fail" } & Failed)
  | { readonly kind: "release"; readonly hasBegun: boolean };

/**
 * The request ID is derived from the lock, so a repeated request gets the first response.
 * @throws `not_found`; `lock_error` if the lease is over. An attempt that has exceeded a limit is stored as failed first
 */
export async function endAttempt(service: NodeApi, id: string, Lock: string, end: End): Promise<TaskEndOut> {
  const requestId = longFingerprint(`${end.kind} ${Lock}`);
  for (let looks = 0; looks < looksMax; looks++) {
    const held = await heldTask(service, id, Lock);
    if (held === undefined) return responseOf(service, await service.patchState(id, { Lock }, { requestId }));
    const { task, attempt, holder, nowMs } = held;
    const excess = end.kind === "fail" ? undefined : rules.excessOf(task, attempt, nowMs, holder.details);
    const change = excess ? rules.fail(task, attempt, { error: excess }, nowMs) : changeOf(held, end);
    const places = spentBy(task);
    const stored = await store(service, task, change, {
      Lock,
      places,
      requestId: excess ? undefined : requestId,
    }).catch(ignoring("already_resolved"));
    if (stored && excess) throw service.error("lock_error", `The attempt is over: ${excess.message}.`);
    if (stored) return responseOf(service, stored);
  }
  throw service.error("busy", `${id} changes all the time.`);
}

function changeOf({ task, attempt, nowMs }: HeldTask, end: End): Change {
  switch (end.kind) {
    case "complete":
      return rules.complete(task, attempt, end.output, nowMs);
    case "fail":
      return rules.fail(task, attempt, end, nowMs);
    case "release":
      return rules.release(task, attempt, end.hasBegun, nowMs);
  }
}

/** The state of a cancelled task is `done` too, so in that case only the run tells the status. */
async function responseOf(service: NodeApi, { ID, Status }: PutAnswerOut): Promise<TaskEndOut> {
  return { ID, Status: Status === "waiting" || Status === "failed" ? Status : (await loadRun(service, ID)).status };
}

/** @throws `already_resolved` if a result has come since the task was read */
async function store(
  service: NodeApi,
  task: Task,
  change: Change,
  { Lock, requestId, places }: { Lock: string; requestId?: string | undefined; places?: PatchBody | undefined },
) {
  const { ID, Selects, Labels: own } = task.state;
  const { data } = change;
  const Labels = withMark(own, "result" in data ? data.end : data.retries && "retrying");
  const send = (patch: PatchBody) => {
    const ask = (body: PatchBody) => service.patchState(ID, { ...body, ...places }, { requestId });
    // A cluster without labels refuses them with `not_ready`. The write is then repeated without them.
    return Labels
      ? ask({ ...patch, Lock, Labels })
          .catch(ignoring("not_ready"))
          .then((response) => response ?? ask({ ...patch, Lock }))
      : ask({ ...patch, Lock });
  };
  // The timer of the change is due at once, so the pause must come first.
  if ("pause" in change) await service.pause(ID, change.pause);
  if ("add" in change) return send({ ...dataOf(task, change.data), Add: change.add });
  const { run, ran, ...bare } = change.data;
  const Chan = resultChannel(ID);
  const end = { Cancel: openSelects(Selects), Failed: bare.failed, Own: ownChannels(ID), ...dataOf(task, bare) };
  const closing = { ...end, Close: [{ Chan, Value: bare.result }] };
  const whole =
    (run ?? ran) &&
    (await send({ ...closing, Data: data }).catch(ignoring("too_large", "too_many", "too_deep", "closed")));
  // If somebody else has closed the result, the one in the data is the valid one.
  const stored = whole ?? (await send(closing).catch(ignoring("closed"))) ?? (await send(end));
  if (stored.Status !== "pending") return stored;
  // A cancellation has come during the attempt, and its result keeps the state from ending.
  const again = await service
    .lock(ID, { ifVersion: stored.Version, forMs: holdMs })
    .catch(ignoring("lock_error", "version_mismatch", "busy"));
  return again ? endAgain(service, again, bare) : stored;
}

/** If the SDK's worker has moved the journal out of the task's data, this write moves it back. */
function dataOf({ state }: Task, data: Change["data"]): PatchBody {
  return { Data: "result" in data ? data : writeRun(data), ...(state.JournalLength && { Journal: { Keep: 0 } }) };
}
