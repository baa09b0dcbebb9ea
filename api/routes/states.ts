/**
 * The routes for states, their leases and their events.
 */
import { readEvents } from "../handlers/states/events.ts";
import {
  listLeases,
  lockState,
  pauseState,
  pollStates,
  takeWorkerHeartbeat,
  unlockState,
} from "../handlers/states/lease.ts";
import { resumeState, resumeStates } from "../handlers/states/resume.ts";
import { listStates } from "../handlers/states/search.ts";
import { deleteState, getJournal, getState, patchState, putState } from "../handlers/states/state.ts";
import { bodyErrors, mutation, page, read, type Rows } from "./route.ts";

const stateMutation = ["id", "IfMatch", ...mutation] as const;
const held = ["not_found", "lock_error", "version_mismatch"] as const;
const resolved = ["already_resolved", "exists", "closed"] as const;

export const stateRoutes: Rows = {
  "GET /state/poll": {
    right: "names",
    handler: pollStates,
    leftToNextRoute: ["PUT", "PATCH", "DELETE"],
    unsafeGet: true,
    summary:
      "Take pending states that have no callback, or wait for one. Higher priorities come first, then older states.",
    parameters: ["prefix", "wait", "max", "lease", "serves", "SlctWorker", "SlctMinIndex"],
    responses: { 200: "HandOuts" },
    description: [
      "Workers share a burst. Polls that wait get its states in turns. A poll with `wait` or `serves` takes only its part of the pending states, if other workers have polled for that prefix in the last seconds.",
      "",
      "Within an item of `serves`, write `,` as `%2C` and `%` as `%25` before you encode the query.",
    ],
  },
  "GET /state/{id}": {
    right: "names",
    handler: getState,
    summary: "Read a state, or wait for a status or a newer version.",
    parameters: ["id", "wait", "until", "after", "holder", "IfNoneMatch", ...read],
    responses: { 200: "State" },
    tagged: true,
    errors: ["not_found"],
    description: [
      "`until=done` waits like `ended`, but reports a failed state as `done`. The `ETag` is the version, so `If-None-Match` can give 304. A state that is deleted and created again begins with the `Version` 1.",
    ],
  },
  "PUT /state/{id}": {
    right: "names",
    handler: putState,
    summary: "Create a state, or with a Lock commit its next version.",
    parameters: [...stateMutation, "SlctLock", "SlctWorker", "wait", "lease"],
    body: "PutBody",
    bodyRequired: true,
    responses: { 200: "PutOrHandOut", 201: "PutOrHandOut" },
    tagged: true,
    errors: [...bodyErrors, ...held, ...resolved, "result_not_processed", "select_dropped", "owed", "callback_blocked"],
    description: [
      "docs/states.md#commit has the rules of a commit. With `?wait=30&lease=30`, the response is the state with its next result, as from a poll. If the state ends or gets no result in time, you get the usual response.",
      "",
      "The whole request takes effect, or nothing does. Its fields apply in this order: `Cancel`, `Make`, `Close`, `Journal`, `Own`, the new selects, `Spawn`, `Disown`.",
      "",
      "With `Send`, you get 400 `too_many` if the buffer is full. You get 409 `ended` if the state has ended, or if the first channel in the request's `AtEnd` is closed.",
      "",
      "Nodes set `AtEnd` and `ResumeOn` for runs, which they recognise by a select `cancel` on the channel `ID/cancel`, and by `ID/result` in `Own`.",
      "",
      "`Own` makes a state an owner of channels, whoever makes or closes them. When the last owner is deleted, the channel is deleted with its values. Its waiters keep waiting, and lists may show it for some more days.",
      "",
      "- A channel can have 100 owners. Beyond that, an owner that has ended makes room for the next. `Owners` shows only the states that the token may read.",
      "- After `Disown`, the state counts as an owner for one more retention time.",
      "- A state also owns the channels of the states that it creates with `Spawn`. So it can read the result of a child that ended long ago.",
      "- A new state with the ID of an earlier one finds that state's channels empty. But a channel that was closed before either state existed stays closed, so you can cancel an order that does not exist yet.",
    ],
  },
  "PATCH /state/{id}": {
    right: "names",
    handler: patchState,
    summary: "Commit only the fields that change.",
    parameters: [...stateMutation, "SlctLock", "SlctWorker", "wait", "lease"],
    body: "PatchBody",
    bodyRequired: true,
    responses: { 200: "PutOrHandOut" },
    tagged: true,
    errors: [...bodyErrors, ...held, ...resolved, "result_not_processed", "callback_blocked"],
    description: [
      "This commit removes the selects that you got with a result, keeps the others, and adds those in `Add`.",
      "",
      'The other rules are those of `PUT`. A `PATCH` with only `If` and `Close` needs no lock. `{"Force": true, "If": {"Life": 812, "Is": "open"}, "Failed": true}` ends the state that you have read, even if a worker has its lease, and no later one with its ID.',
    ],
  },
  "GET /state/{id}/journal": {
    right: "names",
    handler: getJournal,
    summary: "Read a page of the journal of a state. A page ends after 1 MiB.",
    parameters: ["id", "from", "limit", ...read],
    responses: { 200: "JournalOut" },
    tagged: true,
    errors: ["not_found"],
    description: [
      "The last page reaches `JournalLength`. While `JournalID` stays the same, no entry was dropped, and the entries that you have read are still valid.",
    ],
  },
  "DELETE /state/{id}": {
    right: "names",
    handler: deleteState,
    summary: "Delete a state, and withdraw its selects.",
    parameters: [...stateMutation, "SlctLock", "force"],
    body: "HolderBody",
    responses: { 200: "StateDeleted" },
    errors: [...bodyErrors, ...held, "owed"],
    description: ["The request needs the lock, unless it has `force`."],
  },
  "POST /state/{id}/lock": {
    right: "names",
    handler: lockState,
    summary: "Extend your lease. Without a Lock, take the lease of this state and get it as from a poll.",
    parameters: [...stateMutation, "SlctLock", "SlctWorker"],
    body: "LockBody",
    responses: { 200: "LeaseOrHandOut" },
    errors: [...bodyErrors, ...held],
    description: [
      "You can take a state that has no result or has ended. You get 409 `lock_error` if another client has the lease, and 409 `busy` if the state is paused.",
    ],
  },
  "DELETE /state/{id}/lock": {
    right: "names",
    handler: unlockState,
    summary: "Release a state unchanged.",
    parameters: [...stateMutation, "SlctLock", "delay"],
    body: "HolderBody",
    responses: { 200: "StateAnswer" },
    errors: [...bodyErrors, ...held],
    description: ["A release does not count as an attempt."],
  },
  "GET /leases": {
    right: "names",
    handler: listLeases,
    unsafeGet: true,
    summary: "List the leases of a worker with their locks, for example after the response to a poll was lost.",
    parameters: [...page, "SlctWorker"],
    responses: { 200: "Leases" },
    description: ["The token needs the right to write the prefix."],
  },
  "POST /pulse": {
    right: "heartbeat",
    handler: takeWorkerHeartbeat,
    summary:
      "Send a worker heartbeat. Repeat it every second: the leases of the worker end soon after its last heartbeat.",
    parameters: ["SlctWorker"],
    responses: { 200: "Alive" },
    description: [
      "- All leases of the name end 3.5 s after its last heartbeat. They end after 2 s if a connection that has carried several heartbeats closes, as it does in a crash.",
      "- A heartbeat extends no lease, and writes nothing to the log.",
      "- A node watches up to 10,000 workers, and responds to further ones with 503.",
      "- With tokens, a heartbeat covers the states that its token may write. If two workers with one name may both write a state, its lease stays while either sends heartbeats.",
      "- A node that is not ready counts the heartbeat, but responds with 503. Send the next one to another node.",
    ],
  },
  "GET /state": {
    right: "names",
    handler: listStates,
    summary: "List and count states by prefix, type, status, label, time, or the channel they wait on.",
    parameters: [...page, "type", "status", "label", "since", "changedBefore", "chanFilter", "order", "counts", "data"],
    responses: { 200: "States" },
    description: [
      "In a namespace, write `prefix=shop:` or `type=shop:order`. If you sort by time, a state that changes between two pages moves in that order.",
      "",
      "- An index serves any combination of a namespace or type, a status, one label and, if you sort by time, a range of time. The node checks other conditions state by state, at most 10,000 for a page.",
      "- `Minutes` leaves out deleted states.",
      "- Counts with several labels, a time or another prefix visit at most about 100,000 states. Beyond that, `Complete` is false.",
      "- After a restore or a snapshot, a node rebuilds its index. Meanwhile counts, lists by time, `/findings`, `/waits`, `/workers` and `/queues` get 503 `overloaded`.",
    ],
  },
  "PUT /state/{id}/pause": {
    right: "names",
    handler: pauseState,
    summary: "Stop delivering a state to workers. Its selects still get results.",
    parameters: stateMutation,
    body: "PauseBody",
    responses: { 200: "StateAnswer" },
    errors: [...bodyErrors, "not_found", "version_mismatch"],
    description: [
      "The owner of its lease can still commit. To give a paused state a new `Callback`, send it with `resume`, or in a `PATCH` without a lock.",
    ],
  },
  "PUT /state/{id}/resume": {
    right: "names",
    handler: resumeState,
    summary: "Deliver a paused state again, optionally to another callback. Its attempts count from 1 again.",
    parameters: stateMutation,
    body: "ResumeBody",
    responses: { 200: "StateAnswer" },
    errors: [...bodyErrors, ...held, "busy", "callback_blocked", "not_ready"],
  },
  "POST /state/resume": {
    right: "names",
    handler: resumeStates,
    leftToNextRoute: ["GET", "PUT", "PATCH", "DELETE"],
    summary: "Resume many paused states, a page at a time.",
    parameters: ["SlctMinIndex"],
    body: "ResumeAllBody",
    responses: { 200: "Resumed" },
    errors: [...bodyErrors, "callback_blocked", "not_ready"],
  },
  "GET /events": {
    right: "names",
    handler: readEvents,
    summary: "Read the changes of states and channels in order, as a page or as server-sent events.",
    parameters: ["afterIndex", "prefix", "wait", "limit", "LastEventId", ...read],
    responses: { 200: ["Events", "EventStream"] },
    errors: ["compacted"],
    description: [
      "`state.resolved` is a new result, `state.handed_out` a delivery, and `state.put_back` a commit. `state.changed` is a checkpoint or the end of a `delay`, and `state.released` the end of a lease without a commit. A send makes no event.",
      "",
      "- In a browser, call `addEventListener` with these types, because `onmessage` gets nothing.",
      "- A node keeps the last 65,536 events, and 10,000 of them over a restart. An older index gets 410 `compacted`, and so does an index that the cluster has not reached, as after a restore. Then list the states, and follow the events from the `Slct-Index` of that response.",
      '- A stream that reconnects with `Last-Event-ID` continues at any node. If events are missing, it gets an event `error` with `"code":"compacted"`, and then the remaining ones. The keep-alive messages of a stream have an ID too.',
    ],
  },
};
