/**
 * The status and the title of each error code, and its explanation for error-page.ts and docs/api/errors.md.
 */
import type { ErrorCode } from "../protocol/errors.ts";

interface Problem {
  readonly status: number;
  readonly title: string;
  /** `meaning` and `remedy` are Markdown, with links relative to docs/api/. */
  readonly meaning: string;
  readonly remedy: string;
}

export const problems = {
  bad_json: {
    status: 400,
    title: "The body is not strict JSON",
    meaning: "The body is missing, is not JSON in UTF-8, or has a key twice, even in another letter case.",
    remedy: "Correct the request.",
  },
  bad_request: {
    status: 400,
    title: "The request breaks a rule of the protocol",
    meaning:
      "A field or parameter is missing, misspelt, of the wrong type, or in conflict with another one. The status is 405 for a wrong method, 408 if the request arrives too slowly, 411 for an upload without `Content-Length`, and 417 for an unknown `Expect`.",
    remedy: "Correct what `detail` names.",
  },
  bad_id: {
    status: 400,
    title: "Not a valid name",
    meaning:
      "A name in the path is too long, is reserved, or has control characters. The ID of a run must be a type, a slash and a key. The ID of a node must have 1 to 64 letters, digits, dots, dashes or underscores.",
    remedy: "Choose another name.",
  },
  unsafe_number: {
    status: 400,
    title: "A number would lose digits",
    meaning:
      "An integer is beyond ±(2^53−1), or a number is too large for a double. The input and the signals of a run cannot have any number that a double would round.",
    remedy: "Send the number as a string.",
  },
  too_deep: {
    status: 400,
    title: "The body is nested too deeply",
    meaning: "The body has more than 64 levels, or a value of a run has more than 58.",
    remedy: "Flatten it, or send a part as a string.",
  },
  too_many: {
    status: 400,
    title: "Too many items",
    meaning: "There are too many JSON values, selects, cases, list items, nodes or unread signals.",
    remedy: "Split the request or the workflow.",
  },
  too_large: {
    status: 413,
    title: "The request is too large",
    meaning:
      "The body exceeds [its maximum](../guarantees.md#maximum-sizes). The status is 431 for more than 100 headers, or more than 16 KiB of them.",
    remedy: "Send the data as a [large value](runs.md#large-values).",
  },
  unsupported_media_type: {
    status: 415,
    title: "Only plain application/json is understood",
    meaning: "The body is compressed, or is not sent as `application/json`.",
    remedy: "Set `Content-Type`, and do not compress the body.",
  },
  unauthorized: {
    status: 401,
    title: "Credentials are missing or wrong",
    meaning:
      "The cluster has [tokens](../security.md#tokens), and yours is missing or unknown, or your [sign-in](../sign-in.md) has expired. A callback handler of the SDK responds with this code to a call without a valid signature.",
    remedy: "Check the token, or the secret of the handler.",
  },
  forbidden: {
    status: 403,
    title: "Not allowed",
    meaning:
      "The token may not use this name or route, or a [web page](../security.md#web-pages) of another site sent the request.",
    remedy: "Read `detail`, and give the token the missing right or allow the site.",
  },
  not_found: {
    status: 404,
    title: "Not found",
    meaning: "The run, state, channel, node, large value or route does not exist.",
    remedy: "Check the path. Write a `/` in an ID as `%2F`.",
  },
  lock_error: {
    status: 409,
    title: "The state is not held by this lock",
    meaning:
      "The field `reason` has the cause. `exists`: a state has this ID already. `missing`: the request needs a `Lock`, or another client has the lease. `stale` or `expired`: your lease has ended. The response also has `Version` and `LockUntil`.",
    remedy: "After `stale` or `expired`, drop your work and poll again, because another worker may have the state.",
  },
  version_mismatch: {
    status: 412,
    title: "The state has another version",
    meaning:
      "The state does not meet the condition in `If-Match`, `If-None-Match` or `If`. `Version` is its current version.",
    remedy: "Read the state, and decide again.",
  },
  callback_blocked: {
    status: 400,
    title: "This callback address may not be called",
    meaning: "The address of the callback is local, private or reserved.",
    remedy: "Use a public address, or allow this one with `--callback-allow`.",
  },
  already_resolved: {
    status: 409,
    title: "The select resolved before it could be cancelled",
    meaning: "A select in `Cancel` has a result already. The response has it as `Result`.",
    remedy: "Handle the result. The next poll returns it too.",
  },
  result_not_processed: {
    status: 422,
    title: "A delivered result was not removed",
    meaning: "A commit repeats selects whose results were delivered to you. `Selects` names them.",
    remedy: "Leave them out.",
  },
  select_dropped: {
    status: 422,
    title: "An unresolved select is missing or changed",
    meaning: "A commit leaves out or changes selects that have no result. `Selects` names them.",
    remedy: "Repeat them unchanged, or name them in `Cancel`.",
  },
  exists: {
    status: 409,
    title: "It exists already",
    meaning:
      "The run was started with another input. Or the channel has another size or has waiters, a state in a strict `Spawn` exists, or the node has other addresses or was removed earlier.",
    remedy: "Use the existing one, or choose another name.",
  },
  closed: {
    status: 409,
    title: "The channel is closed",
    meaning: "The channel is closed already.",
    remedy: "Use another channel, if you still need one.",
  },
  ended: {
    status: 409,
    title: "The run has ended",
    meaning: "The run has ended, so you cannot signal, cancel, terminate or resume it.",
    remedy: "The field `Status` says how. After `failed`, retry the run and send again.",
  },
  not_failed: {
    status: 409,
    title: "The run has not failed",
    meaning:
      "You have retried a run that has not failed. With `Now`, no step of the run waits for its next attempt either.",
    remedy: "Resume a paused run. Reset or fork a run that has ended.",
  },
  plan_changed: {
    status: 409,
    title: "The dry run is out of date",
    meaning: "The repair names the `Plan` of a dry run, and would now do something else. The run is unchanged.",
    remedy: "Make the dry run again, read it, and name its `Plan`.",
  },
  owed: {
    status: 409,
    title: "The run owes a compensation",
    meaning:
      "A [compensation](../sdk/failed-runs.md#failed-compensations) of the run has failed, so you cannot restart the run, or delete it without `force`.",
    remedy: "Retry or settle that compensation. Or reverse its work by hand, and delete the run with `force`.",
  },
  refused: {
    status: 422,
    title: "The run has refused the request",
    meaning: "The workflow has refused a [request](../sdk/waiting.md#requests). `reason` has the code that it gave.",
    remedy: "Read `detail`.",
  },
  invalid_value: {
    status: 422,
    title: "The value does not fit its schema",
    meaning: "The value of a request does not fit the schema of the workflow.",
    remedy: "Correct the value.",
  },
  unanswered: {
    status: 409,
    title: "The run has not answered the request",
    meaning: "The run took a request, but the branch or the loop iteration ended without a reply.",
    remedy: "Call `reply` or `refuse` in the workflow.",
  },
  encoded: {
    status: 409,
    title: "A codec hides the data of the run",
    meaning: "The run has a codec, so the nodes cannot read its data.",
    remedy: "Use a client that has the codec.",
  },
  busy: {
    status: 409,
    title: "It is in use",
    meaning:
      "The state is paused, another client has the lease of the run, or the channel has values or waiters. For a change of the nodes: another change is not committed yet, or this node is the last voter.",
    remedy: "Try again later.",
  },
  not_ready: {
    status: 409,
    title: "Nothing was ready",
    meaning:
      "No sender or receiver came within `wait`. With the `reason` `stopping`, a node that stops has ended the wait early. Or the node cannot be removed or cannot lead now.",
    remedy: "Try again with a longer `wait`, or after `stopping` at another node. Remove unreachable nodes first.",
  },
  overloaded: {
    status: 503,
    title: "Too much work at once",
    meaning:
      "The node has too many requests, connections or backups, its disk is too slow, or it has an [alarm](../operations.md#alarms). The status is 429 if the [token](../security.md#tokens) exceeds its limits.",
    remedy: "Try again after `Retry-After`.",
  },
  no_leader: {
    status: 503,
    title: "No leader can be reached",
    meaning: "This node reaches no majority, is not ready yet, or is stopping.",
    remedy: "Try again at another node, after `Retry-After`.",
  },
  no_store: {
    status: 503,
    title: "The store for large values cannot be used",
    meaning:
      "The store for [large values](runs.md#large-values) is down, is full or refuses the request, the nodes do not share it, or the cluster has none.",
    remedy: "Repair what `detail` names, and try again after `Retry-After`.",
  },
  no_issuer: {
    status: 503,
    title: "The issuer cannot be used",
    meaning:
      "The node lacks the key of your ID token, and cannot fetch it from the [issuer](../sign-in.md#when-the-issuer-is-down). Tokens of programs never get this code.",
    remedy: "Try again after `Retry-After`, or use a token of the tokens file.",
  },
  timeout: {
    status: 504,
    title: "Not finished in time",
    meaning: "The node accepted the request, but does not know its outcome. It may still take effect.",
    remedy: "Retry with the same `Request-Id` or `Lock`.",
  },
  compacted: {
    status: 410,
    title: "Older than what is kept",
    meaning: "The node no longer has these events.",
    remedy: "List the states, and then follow the events from the `Slct-Index` of that response.",
  },
  internal: {
    status: 500,
    title: "Internal error",
    meaning: "slct has a bug. The log of the node has the details.",
    remedy: "Report it, with the lines of the log.",
  },
} as const satisfies Record<ErrorCode, Problem>;
