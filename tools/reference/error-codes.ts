/**
 * What each error code of the SDK means. The compiler demands a row for each code that the SDK adds to `SlctErrorCode`. The code of
 * a `Failure` is any string, so test/check/reference.test.ts compares this table with the codes in the sources.
 */
import type { ErrorCode } from "../../protocol/errors.ts";
import type { SlctErrorCode } from "../../sdk/client.ts";

export interface CodeRow {
  readonly classes: readonly ("SlctError" | "Failure")[];
  readonly meaning: string;
  readonly advice: string;
  /** What happens to a run whose code does not catch it. Absent if workflow code never gets it. */
  readonly run: string | undefined;
}

const rowOf =
  (...classes: CodeRow["classes"]) =>
  (meaning: string, advice = none, run?: string): CodeRow => ({ classes, meaning, advice, run });
const [error, failure, both] = [rowOf("SlctError"), rowOf("Failure"), rowOf("SlctError", "Failure")];

/** The advice for a code whose meaning already says what to do. */
const none = "";
const fails = "fails";
const pauses = "is paused";

/** Codes that the service does not have. */
const own = {
  unreachable: error(
    "No node has responded in time. A change may have been applied.",
    "Repeat the call with the same `requestId`.",
  ),
  bad_answer: error(
    "The response is not from slct, but for example from a proxy (see `status`). Or the state is not a run, or no codec can read it.",
    "Check the endpoint and the codec.",
  ),
  node_too_old: error(
    "The cluster version of the node is too low. A client checks that before its first write.",
    "[Upgrade](../upgrades.md) the nodes.",
  ),
  journal_mismatch: error(
    "The code asks for something other than the journal has. The message names both.",
    "[Mark the change](../sdk/changing-code.md#if-the-new-code-does-not-fit), deploy, and resume the run.",
    pauses,
  ),
  not_durable: both(
    "A [value cannot be stored](../sdk/values.md), or workflow code has done something that a replay cannot repeat.",
    "Convert the value, or move the call into a step.",
    "is paused",
  ),
  bug: error(
    "Workflow code has thrown an error that is not a `Failure`. The message has the line.",
    "Correct the code, deploy it, and resume the run.",
    pauses,
  ),
  unknown_process: error("The worker lacks the workflow or its version.", none, "waits for another worker"),
} satisfies Record<Exclude<SlctErrorCode, ErrorCode>, CodeRow>;

/** Codes of the service that the SDK also throws by itself. */
const shared = {
  compacted: error(
    "The node no longer has the events after your index, or the cluster was restored from a backup.",
    "Read the states again, and then follow the new events.",
  ),
  bad_id: error("A name or an ID is empty, too long, or has a forbidden character.", none, "is paused"),
  bad_request: error("An argument or an option is wrong, or a repair does not fit the run.", none, "is paused"),
  busy: error("Another program holds the run, or a cancelled child has not ended yet.", "Repeat the call later."),
  closed: error(
    "The channel is closed, the promise is settled, or the run was cancelled before.",
    "Catch it if this can happen. A select reports a closed channel as `ok: false`.",
    fails,
  ),
  encoded: error("A codec hides the run, and the client lacks it."),
  ended: both(
    "The run or the object has ended, so it takes no signal, request or message.",
    "Read its result, or start a new run. If `details.Status` is `failed`, retry the run and send again.",
    fails,
  ),
  exists: both(
    "The channel has another buffer, the run was started with another input or `request`, or a flow has a step twice.",
    none,
    "is paused",
  ),
  forbidden: error(
    "The token lacks a right, or a proxy refuses the request.",
    none,
    "is paused if its [commit is always refused](../sdk/workers.md#when-a-commit-is-refused)",
  ),
  invalid_value: both(
    "A value does not fit its schema. `details.Issues` has the reasons.",
    none,
    "fails for a wrong input. It [skips a wrong signal or request](../sdk/values.md#schemas), and is paused for any other wrong value",
  ),
  lock_error: error(
    "The worker has lost the lease of the run. The `signal` of a step aborts with it.",
    "Stop the work of the step.",
    "continues on another worker, unless it was terminated",
  ),
  no_leader: error(
    "The node has no leader, or is behind.",
    "Repeat the call. The client tries the other endpoints by itself.",
  ),
  not_failed: error("A retry has found no failure.", "Resume a paused run. Reset or fork one that has ended."),
  plan_changed: error(
    "A repair would do something else than the dry run that `ifPlan` names.",
    "Make the dry run again, read it, and name its plan.",
  ),
  owed: error(
    "A restart would delete a run whose compensation has failed.",
    "Retry or settle that compensation. Or undo its work by hand, and delete the run.",
  ),
  not_found: both(
    "The run, the step or the schedule does not exist, or retention has deleted it.",
    "Check the ID and the namespace.",
    fails,
  ),
  not_ready: error(
    "Nothing has happened within `wait`, or a bug has paused the awaited run.",
    "Wait again, or ask `slct run why`.",
    fails,
  ),
  overloaded: error("The node or its host has too much work, or the token is at its limits.", "Repeat the call later."),
  refused: failure("The other run has refused a request, and has given no code of its own.", none, fails),
  timeout: both(
    "A `Failure` says in `details.Kind` what took too long: `step`, `heartbeat`, `call`, `scope` or `run`. `details.Details` is the last heartbeat. An `SlctError` means that the outcome of a call is unknown.",
    "Raise the timeout, or retry the run. Repeat a call with the same `requestId`.",
    fails,
  ),
  too_large: both(
    "A value, a commit or the number of open waits exceeds its [maximum](../guarantees.md#maximum-sizes).",
    "Store less, or switch on [large values](../sdk/values.md#large-values).",
    "is paused",
  ),
  too_many: error(
    "The inbox is full, or a commit has too many JSON values.",
    "Send later, or store fewer values.",
    pauses,
  ),
  unanswered: error(
    "The other run has taken a request, and its branch or loop iteration has ended without a reply.",
    "Call `reply` or `refuse` in that workflow.",
    fails,
  ),
  unauthorized: error(
    "The token is unknown, or a callback has no valid signature.",
    "Check the token, or the `secrets` of `serve`.",
  ),
} satisfies Partial<Record<ErrorCode, CodeRow>>;

const ofRuns = {
  failed: failure("The error had no code.", none, fails),
  cancelled: failure(
    "The run was cancelled, by a caller or by a [full limit](workflows.md#full). `details` is the reason.",
    "Clean up, and throw it again.",
    "ends as `cancelled`. A caller of that run fails",
  ),
  terminated: failure(
    "The awaited run was terminated. The message is the reason.",
    "Retry the caller, which starts the child again.",
    fails,
  ),
  deleted: failure("The awaited run was deleted before its end.", "Check what it has done, and start it again.", fails),
  gone: failure(
    "The run that was started or asked is deleted, or a later run has its ID, and its result is not kept.",
    "Check what it has done. Then retry the caller, for a child with `from` at its call.",
    fails,
  ),
  deadlock: failure("The called object waits for this caller.", "Use `spawn` in place of `call`.", fails),
  unknown_handler: failure(
    "The object has no handler with this name.",
    "Deploy the handler before its callers.",
    fails,
  ),
  no_state: failure("A machine went to a state that does not exist.", none, fails),
  worker_died: failure(
    "A step with `attempts: 1` may have begun, and its result was never stored. The timeline also shows this code for any attempt that a crash has lost.",
    "Find out whether the effect has happened. Then settle the step, or retry the run.",
    fails,
  ),
  attempt_lost: failure(
    "Only in timelines: the worker has stopped, released or paused the run during an attempt.",
    "The step executes again.",
  ),
  reset: failure("Only in timelines: a reset has sent the run back."),
  unfinished_fork: failure(
    "A fork was interrupted while it copied a long journal.",
    "Repeat the fork with the same `id`.",
    "counts as failed until then",
  ),
  bad_time: failure("`retryAt` has got an invalid time.", none, fails),
  bad_promise: failure("A promise was settled with neither `{ value }` nor `{ error }`.", none, fails),
};

const ofAgents = {
  model: failure(
    "A model call of an agent has failed without an HTTP status. With a status, that number is the code.",
    "See [model calls](../sdk/agents.md#model-calls-and-tool-calls).",
    fails,
  ),
  tool_context: failure("The context of a tool does not fit its `contextSchema`.", none, fails),
  tool_changed: failure(
    "A deployment has removed or changed a tool before its call ended.",
    "The model gets the error.",
  ),
};

const ofFlows = {
  step_failed: failure("A step of a flow has failed. `details` is `{ Step, Error }`.", none, fails),
  aborted: failure("The flow was aborted. `details` is the reason.", "Check `effects` in its status.", fails),
  http_status: failure("An HTTP step of a flow was refused with `details.Status`.", none, fails),
  bad_message: failure("A body or a header in a flow is malformed or too large.", none, fails),
  callback_blocked: failure(
    "An HTTP step of a flow has a private, local or reserved address.",
    "List its host in `allow` of `flowWorkflows`.",
    fails,
  ),
  no_client: failure(
    "A flow has an HTTP step, and the worker has no `fetch`.",
    "Use `flowWorkflows({ fetch })`.",
    fails,
  ),
  bad_step: failure("A step of a flow is invalid, or the flow has too many."),
  bad_endpoint: failure("The endpoint of a step of a flow is invalid."),
  cycle: failure("Steps of a flow require each other."),
  no_step: failure("The flow has no such step, and none is registered."),
  no_flow: failure("No flow is saved with this name."),
  required: failure("You cannot remove this step of a flow, because the steps in `details.By` require it."),
  begun: failure("You cannot remove or change this step of a flow, because it has begun."),
  over: failure("The flow has ended, or is ending."),
  not_begun: failure("The flow waits for its `startAt`."),
  bad_command: failure("The worker does not know this command for a flow.", "Upgrade the worker."),
  no_status: failure("Flows have no status with this name or number."),
};

export const codeRows: Readonly<Record<string, CodeRow>> = { ...own, ...shared, ...ofRuns, ...ofAgents, ...ofFlows };
