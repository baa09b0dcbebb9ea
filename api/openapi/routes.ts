/**
 * Describes each route for /openapi.json. Which handler serves it: api/routes.ts.
 */
import type { ErrorCode } from "../../protocol/errors.js";
import type { BodyName } from "../schemas/bodies.js";
import type { ResponseName } from "../schemas/contract.js";
import type { parameters } from "./parameters.js";

export interface RouteDoc {
  readonly summary: string;
  readonly parameters?: readonly (keyof typeof parameters)[];
  readonly body?: BodyName;
  readonly bodyRequired?: true;
  /** The body is not JSON, but any bytes. */
  readonly takesBytes?: true;
  /** The schema of the response for each status, or one schema for each media type. */
  readonly responses: Readonly<Record<number, ResponseName | readonly ResponseName[]>>;
  /** What the status 204 means, if the route has it. */
  readonly noContent?: string;
  /** The response has the version of the state as its ETag. */
  readonly tagged?: true;
  /** The errors of this route, in addition to those that every route can have. */
  readonly errors?: readonly ErrorCode[];
}

const mutation = ["RequestId", "SlctMinIndex"] as const;
const stateMutation = ["id", "IfMatch", ...mutation] as const;
const read = ["consistency", "SlctMinIndex"] as const;
const page = ["prefix", "cursor", "limit", ...read] as const;
const body = ["bad_json", "unsafe_number", "too_deep", "too_many", "too_large", "unsupported_media_type"] as const;
const held = ["not_found", "lock_error", "version_mismatch"] as const;
const resolved = ["already_resolved", "exists", "closed"] as const;
const runMutation = ["runId", ...mutation] as const;

function byFilter(verb: string, name: BodyName): RouteDoc {
  return {
    summary: `${verb} the runs that match a filter, one page at a time. Repeat the request with Cursor until that is null.`,
    parameters: ["RequestId", "SlctMinIndex"],
    body: name,
    bodyRequired: true,
    responses: { 200: "RunsChanged" },
    errors: body,
  };
}

function ofTask(summary: string, name: BodyName, response: "Heartbeat" | "TaskEnd" = "TaskEnd"): RouteDoc {
  const errors = [...body, "not_found", "lock_error"] as const;
  return {
    summary,
    parameters: ["runId", "SlctLock", "SlctMinIndex"],
    body: name,
    bodyRequired: true,
    responses: { 200: response },
    errors,
  };
}

/** The description of each route, by method and path. */
export const routeDocs: Readonly<Record<string, RouteDoc>> = {
  "PUT /run/{id}": {
    summary:
      "Start a run. The status is 200 if it exists with the same input. A token that may not read it gets only its ID.",
    parameters: runMutation,
    body: "StartBody",
    responses: { 200: "Run", 201: "Run" },
    errors: [...body, "exists", "callback_blocked", "not_ready"],
  },
  "GET /run/{id}": {
    summary: "Read a run, or wait for its end, a status or a newer version.",
    parameters: ["runId", "wait", "untilRun", "after", "runValues", ...read],
    responses: { 200: "Run" },
    errors: ["not_found"],
  },
  "GET /run/{id}/timeline": {
    summary: "Read a page of what a run has done: steps, attempts, signals, waits and children.",
    parameters: ["runId", "cursor", "limit", "timelineOrder", "values", ...read, "items"],
    responses: { 200: "Timeline" },
    errors: ["not_found", "encoded"],
  },
  "GET /run/{id}/stream/{name}": {
    summary: "Read the values that the steps of a run publish, as a page or as server-sent events.",
    parameters: ["runId", "streamName", "offset", "streamRun", "wait", "limit", "LastValueId", ...read],
    responses: { 200: ["Stream", "StreamEvents"] },
    errors: ["not_found"],
  },
  "POST /run/{id}/tell": {
    summary: "Send a signal to a run. With Start, a run that does not exist is started with it.",
    parameters: runMutation,
    body: "TellBody",
    bodyRequired: true,
    responses: { 200: "Told" },
    errors: [...body, "not_found", "ended", "owed", "closed", "exists", "busy", "callback_blocked"],
  },
  "POST /run/{id}/ask": {
    summary: "Send a request to a run, and wait for its reply.",
    parameters: [...runMutation, "askWait"],
    body: "AskBody",
    bodyRequired: true,
    responses: { 200: "Answered" },
    errors: [...body, "not_found", "not_ready", "refused", "invalid_value", "unanswered", "ended", "closed", "encoded"],
  },
  "POST /run/{id}/cancel": {
    summary: "Ask the code of a run to stop. Its compensations run.",
    parameters: runMutation,
    body: "CancelBody",
    responses: { 200: "Run" },
    errors: [...body, "not_found", "ended"],
  },
  "POST /run/{id}/terminate": {
    summary: "End a run at once, without a worker and without compensations.",
    parameters: runMutation,
    body: "TerminateBody",
    responses: { 200: "Run" },
    errors: [...body, "not_found", "ended", "busy", "not_ready"],
  },
  "POST /run/{id}/retry": {
    summary: "Continue a failed run at its failure. With Now, steps that wait for their next attempt try at once.",
    parameters: runMutation,
    body: "RetryRunBody",
    responses: { 200: "Retried" },
    errors: [...body, "not_found", "not_failed", "encoded", "busy", "not_ready"],
  },
  "POST /run/{id}/reset": {
    summary: "Send a run back to the step From. Nothing is compensated.",
    parameters: runMutation,
    body: "ResetBody",
    bodyRequired: true,
    responses: { 200: "Retried" },
    errors: [...body, "not_found", "encoded", "busy", "not_ready"],
  },
  "POST /run/{id}/settle": {
    summary: "Give a running, retrying or failed step, or a called activity, its outcome by hand.",
    parameters: runMutation,
    body: "SettleBody",
    bodyRequired: true,
    responses: { 200: "Retried" },
    errors: [...body, "not_found", "ended", "encoded", "busy", "not_ready"],
  },
  "POST /run/{id}/resume": {
    summary: "Resume a paused run.",
    parameters: runMutation,
    body: "ResumeRunBody",
    responses: { 200: "Retried" },
    errors: [...body, "not_found", "ended", "busy"],
  },
  "POST /run/{id}/fork": {
    summary: "Start a new run that has the results of this one before From. The status is 200 if that fork exists.",
    parameters: runMutation,
    body: "ForkBody",
    responses: { 200: "Forked", 201: "Forked" },
    errors: [...body, "not_found", "exists", "encoded", "busy"],
  },
  "POST /run/{id}/fork/preview": {
    summary: "Tell what a fork would repeat, and start nothing.",
    parameters: runMutation,
    body: "PreviewForkBody",
    responses: { 200: "Retried" },
    errors: [...body, "not_found", "exists", "encoded", "busy"],
  },
  "GET /run": {
    summary: "List and count runs by prefix, type, status, label, time, or the channel they wait on.",
    parameters: [
      ...page,
      "type",
      "runStatus",
      "codeVersion",
      "label",
      "since",
      "changedBefore",
      "chanFilter",
      "order",
      "counts",
    ],
    responses: { 200: "Runs" },
  },
  "POST /run/cancel": byFilter("Cancel", "EndRunsBody"),
  "POST /run/terminate": byFilter("Terminate", "EndRunsBody"),
  "POST /run/retry": byFilter("Retry", "RetryRunsBody"),
  "POST /run/resume": byFilter("Resume", "EndRunsBody"),
  "POST /run/tell": byFilter("Signal", "TellRunsBody"),
  "GET /definition/{type}": {
    summary: "List the declared versions of a workflow, or the declared activities of a queue.",
    parameters: ["definedType", ...read],
    responses: { 200: "Definitions" },
  },
  "PUT /definition/{type}": {
    summary: "Declare the timeout, the priority and the limits of a version or an activity.",
    parameters: ["definedType", "SlctMinIndex"],
    body: "DefinitionBody",
    bodyRequired: true,
    responses: { 200: "Definitions" },
    errors: [...body, "not_ready", "busy"],
  },
  "DELETE /definition/{type}": {
    summary: "Remove a version or an activity. The highest remaining version sets the limits.",
    parameters: ["definedType", "definedVersion", "definedActivity", "SlctMinIndex"],
    responses: { 200: "Definitions" },
    errors: ["not_found", "busy"],
  },
  "GET /queue/{queue}/poll": {
    summary: "Take activity tasks from a queue, or wait for one.",
    parameters: [
      "queue",
      "activities",
      "wait",
      "max",
      "lease",
      "SlctWorker",
      "SlctValues",
      "SlctBegun",
      "SlctMinIndex",
    ],
    responses: { 200: "Tasks" },
  },
  "POST /run/{id}/heartbeat": ofTask(
    "Extend the lease of a task, and learn whether it was cancelled.",
    "HeartbeatBody",
    "Heartbeat",
  ),
  "POST /run/{id}/complete": ofTask("End a task with the result of its activity.", "CompleteBody"),
  "POST /run/{id}/fail": ofTask(
    "End an attempt with an error. The retry policy of the caller decides whether another one follows.",
    "FailBody",
  ),
  "POST /run/{id}/release": ofTask("Release a task, so that another worker can take it.", "ReleaseBody"),
  "GET /state/poll": {
    summary:
      "Take pending states that have no callback, or wait for one. Higher priorities come first, then older states.",
    parameters: ["prefix", "wait", "max", "lease", "serves", "SlctWorker", "SlctMinIndex"],
    responses: { 200: "HandOuts" },
  },
  "GET /state/{id}": {
    summary: "Read a state, or wait for a status or a newer version.",
    parameters: ["id", "wait", "until", "after", "holder", "IfNoneMatch", ...read],
    responses: { 200: "State" },
    tagged: true,
    errors: ["not_found"],
  },
  "PUT /state/{id}": {
    summary: "Create a state, or with a Lock commit its next version.",
    parameters: [...stateMutation, "SlctLock", "SlctWorker", "wait", "lease"],
    body: "PutBody",
    bodyRequired: true,
    responses: { 200: "PutOrHandOut", 201: "PutOrHandOut" },
    tagged: true,
    errors: [...body, ...held, ...resolved, "result_not_processed", "select_dropped", "owed", "callback_blocked"],
  },
  "PATCH /state/{id}": {
    summary: "Commit only the fields that change.",
    parameters: [...stateMutation, "SlctLock", "SlctWorker", "wait", "lease"],
    body: "PatchBody",
    bodyRequired: true,
    responses: { 200: "PutOrHandOut" },
    tagged: true,
    errors: [...body, ...held, ...resolved, "result_not_processed", "callback_blocked"],
  },
  "GET /state/{id}/journal": {
    summary: "Read a page of the journal of a state. A page ends after 1 MiB.",
    parameters: ["id", "from", "limit", ...read],
    responses: { 200: "JournalOut" },
    tagged: true,
    errors: ["not_found"],
  },
  "DELETE /state/{id}": {
    summary: "Delete a state, and withdraw its selects.",
    parameters: [...stateMutation, "SlctLock", "force"],
    body: "HolderBody",
    responses: { 200: "StateDeleted" },
    errors: [...body, ...held, "owed"],
  },
  "POST /state/{id}/lock": {
    summary: "Extend your lease. Without a Lock, take the lease of this state and get it as from a poll.",
    parameters: [...stateMutation, "SlctLock", "SlctWorker"],
    body: "LockBody",
    responses: { 200: "LeaseOrHandOut" },
    errors: [...body, ...held],
  },
  "DELETE /state/{id}/lock": {
    summary: "Release a state unchanged.",
    parameters: [...stateMutation, "SlctLock", "delay"],
    body: "HolderBody",
    responses: { 200: "StateAnswer" },
    errors: [...body, ...held],
  },
  "GET /leases": {
    summary: "List the leases of a worker with their locks, for example after the response to a poll was lost.",
    parameters: [...page, "SlctWorker"],
    responses: { 200: "Leases" },
  },
  "POST /pulse": {
    summary:
      "Send a worker heartbeat. Repeat it every second: the leases of the worker end soon after its last heartbeat.",
    parameters: ["SlctWorker"],
    responses: { 200: "Alive" },
  },
  "GET /state": {
    summary: "List and count states by prefix, type, status, label, time, or the channel they wait on.",
    parameters: [...page, "type", "status", "label", "since", "changedBefore", "chanFilter", "order", "counts", "data"],
    responses: { 200: "States" },
  },
  "PUT /state/{id}/pause": {
    summary: "Stop delivering a state to workers. Its selects still get results.",
    parameters: stateMutation,
    body: "PauseBody",
    responses: { 200: "StateAnswer" },
    errors: [...body, "not_found", "version_mismatch"],
  },
  "PUT /state/{id}/resume": {
    summary: "Deliver a paused state again, optionally to another callback. Its attempts count from 1 again.",
    parameters: stateMutation,
    body: "ResumeBody",
    responses: { 200: "StateAnswer" },
    errors: [...body, ...held, "busy", "callback_blocked", "not_ready"],
  },
  "POST /state/resume": {
    summary: "Resume many paused states, a page at a time.",
    parameters: ["SlctMinIndex"],
    body: "ResumeAllBody",
    responses: { 200: "Resumed" },
    errors: [...body, "callback_blocked", "not_ready"],
  },
  "GET /channel": { summary: "List channels.", parameters: [...page, "before"], responses: { 200: "Channels" } },
  "DELETE /channel": {
    summary:
      "Delete unused channels by prefix, or by the time of their close. Repeat the request with the cursor until that is null.",
    parameters: ["prefix", "before", "cursor", "limit", "SlctMinIndex"],
    responses: { 200: "ChannelsDeleted" },
  },
  "GET /channel/{chan}": {
    summary: "Read the counts and the owners of a channel.",
    parameters: ["chan", "closedValue", ...read],
    responses: { 200: "Channel" },
    errors: ["not_found"],
  },
  "GET /channel/{chan}/buffer": {
    summary: "Read a page of the values in the buffer, without receiving them. A page ends after 1 MiB.",
    parameters: ["chan", "from", "limit", ...read],
    responses: { 200: "BufferOut" },
    errors: ["not_found"],
  },
  "PUT /channel/{chan}": {
    summary: "Make a channel with a buffer.",
    parameters: ["chan", ...mutation],
    body: "BufferBody",
    responses: { 200: "Channel", 201: "Channel" },
    errors: [...body, "exists", "closed"],
  },
  "DELETE /channel/{chan}": {
    summary: "Delete a channel that has no values and no waiters.",
    parameters: ["chan", ...mutation],
    responses: { 200: "ChannelDeleted" },
    errors: ["not_found", "busy"],
  },
  "POST /channel/{chan}/close": {
    summary: "Close a channel. Current and later receivers get Value.",
    parameters: ["chan", ...mutation],
    body: "CloseBody",
    responses: { 200: "Channel" },
    errors: [...body, "closed"],
  },
  "POST /channel/{chan}/send": {
    summary: "Send one value.",
    parameters: ["chan", "wait", ...mutation],
    body: "SendBody",
    responses: { 200: "Result" },
    errors: [...body, "not_ready"],
  },
  "POST /channel/{chan}/recv": {
    summary: "Receive one value.",
    parameters: ["chan", "wait", ...mutation],
    body: "EmptyBody",
    responses: { 200: "Result" },
    errors: [...body, "not_ready"],
  },
  "POST /select": {
    summary: "Run one select without a state.",
    parameters: ["wait", ...mutation],
    body: "PlainSelectBody",
    bodyRequired: true,
    responses: { 200: "Result" },
    errors: [...body, "not_ready"],
  },
  "POST /batch": {
    summary: "Change many states and channels, in order. Each request has its own response.",
    parameters: [...mutation, "SlctWorker"],
    body: "BatchBody",
    bodyRequired: true,
    responses: { 200: "BatchAnswer" },
    errors: body,
  },
  "POST /batch/lines": {
    summary: "Send many independent requests that may wait. Each gets a line of JSON when it is ready.",
    parameters: ["SlctMinIndex", "SlctWorker"],
    body: "LinesBody",
    bodyRequired: true,
    responses: { 200: "BatchLines" },
    errors: body,
  },
  "POST /session": {
    summary: "Open a session, in which a worker in any language runs workflows. It lasts as long as the response.",
    parameters: ["SessionWorker"],
    body: "SessionBody",
    bodyRequired: true,
    responses: { 200: "SessionLines" },
    errors: ["bad_json", "unsupported_media_type", "not_found"],
  },
  "POST /session/{id}": {
    summary: "Send messages to a session, one request at a time. After any error, open a new session.",
    parameters: ["session"],
    body: "SessionMessages",
    bodyRequired: true,
    responses: {},
    noContent: "The host has taken the messages.",
    errors: ["bad_json", "unsupported_media_type", "not_found"],
  },
  "GET /events": {
    summary: "Read the changes of states and channels in order, as a page or as server-sent events.",
    parameters: ["afterIndex", "prefix", "wait", "limit", "LastEventId", ...read],
    responses: { 200: ["Events", "EventStream"] },
    errors: ["compacted"],
  },
  "GET /state/{id}/why": {
    summary: "Explain what a state waits for, who could unblock it, and whether it is in a deadlock.",
    parameters: ["id", ...read],
    responses: { 200: "Why" },
    errors: ["not_found"],
  },
  "GET /state/{id}/history": {
    summary: "List the last 100 changes of a state, the newest first.",
    parameters: ["id", "cursor", "limit", ...read],
    responses: { 200: "History" },
    errors: ["not_found"],
  },
  "GET /channel/{chan}/traffic": {
    summary:
      "Read the last 8 senders and receivers of a channel, its last 50 transfers, and counts for its last 60 busy minutes.",
    parameters: ["chan", ...read],
    responses: { 200: "Traffic" },
  },
  "GET /channel/{chan}/waiters": {
    summary: "List the senders and then the receivers that wait at a channel, in their order.",
    parameters: ["chan", "cursor", "limit", ...read],
    responses: { 200: "Waiters" },
  },
  "GET /channel/{chan}/values": {
    summary: "List the values in the buffer, the oldest first: the first 1,024 bytes of each, and its sender.",
    parameters: ["chan", "cursor", "limit", ...read],
    responses: { 200: "Values" },
  },
  "GET /findings": {
    summary: "List deadlocks, waits that nobody serves, full buffers, failed states, and runs that have a problem.",
    parameters: [...page, "older"],
    responses: { 200: "Findings" },
  },
  "GET /waits": {
    summary: "List the waiting cases in groups of similar channel names, with their counts and usual waits.",
    parameters: [...page],
    responses: { 200: "Groups" },
  },
  "GET /timers": {
    summary: "List timers, NotBefore times, and the ends of leases and delays, the next one first.",
    parameters: [...page],
    responses: { 200: "Timers" },
  },
  "GET /limits": {
    summary: "List the limits that programs have created for their takes.",
    parameters: [...page],
    responses: { 200: "TakeLimits" },
  },
  "GET /workers": {
    summary: "List the workers that have polled in the last five minutes, with their workflows and activities.",
    parameters: ["prefix", ...read],
    responses: { 200: "Workers" },
  },
  "GET /queues": {
    summary:
      "Count the pending runs, the running runs and the workers of each type. Backlog is the sum of these runs, for autoscalers.",
    parameters: ["prefix", "types", ...read],
    responses: { 200: "Queues" },
  },
  "GET /value": { summary: "Ask whether this node has a store for large values.", responses: { 200: "ValueStore" } },
  "POST /value/sweep": {
    summary: "Delete the large values that no record has named for --values-keep. The leader also does so daily.",
    parameters: ["dryRun"],
    responses: { 200: "Sweep" },
    errors: ["no_store"],
  },
  "PUT /value/{key}": {
    summary: "Store a large value. A reference with the key of the response can then stand for it in a run.",
    parameters: ["valueHash", "valueNamespace"],
    takesBytes: true,
    responses: { 201: "ValueKey" },
    errors: ["unsupported_media_type", "no_store"],
  },
  "GET /value/{key}": {
    summary: "Download a large value, as it was stored.",
    parameters: ["valueKey"],
    responses: { 200: "ValueBytes" },
    errors: ["not_found", "no_store"],
  },
  "GET /token": {
    summary:
      "Read the name and the rights of your token. The header Slct-Cluster-Id names the cluster, and Slct-Retention-Ms has its retention time.",
    responses: { 200: "Token" },
  },
  "GET /cluster": { summary: "List the nodes of the cluster.", responses: { 200: "Cluster" } },
  "POST /cluster/members": {
    summary: "Add a node that was started with --join. It votes once it has caught up.",
    body: "MemberBody",
    bodyRequired: true,
    responses: { 200: "Member", 201: "Member" },
    errors: [...body, "bad_id", "exists", "busy", "too_many"],
  },
  "PUT /cluster/members/{node}": {
    summary: "Change the addresses of a node.",
    parameters: ["node"],
    body: "AddressBody",
    bodyRequired: true,
    responses: { 200: "Member" },
    errors: [...body, "bad_id", "not_found", "busy", "not_ready"],
  },
  "DELETE /cluster/members/{node}": {
    summary: "Remove a node. Its ID cannot be used again.",
    parameters: ["node"],
    responses: { 200: "MemberRemoved" },
    errors: ["not_found", "busy", "not_ready", "too_many"],
  },
  "POST /cluster/transfer": {
    summary: "Make another voting node the leader.",
    body: "TransferBody",
    bodyRequired: true,
    responses: { 200: "Leader" },
    errors: [...body, "bad_id", "not_found", "busy", "not_ready"],
  },
  "GET /cluster/backup": {
    summary: "Download all records of this node at one log index, as a file for `slct restore`.",
    parameters: [...read],
    responses: { 200: "Archive" },
  },
  "GET /healthz": {
    summary:
      "Check that the node's process is alive. The header Slct-Ready says whether it knows a leader and has caught up. Only the leader sends Slct-Leader.",
    responses: { 200: "Alive" },
  },
  "GET /readyz": { summary: "Check that the node knows a leader and has caught up.", responses: { 200: "Ready" } },
  "GET /metrics": { summary: "Read the metrics, in the text format of Prometheus.", responses: { 200: "MetricsText" } },
  "GET /openapi.json": { summary: "Read the description of this API, as OpenAPI 3.1.", responses: { 200: "Document" } },
};
