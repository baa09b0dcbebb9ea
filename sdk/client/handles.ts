/**
 * The handle of a run: the verbs of the client for one ID, with the types of its workflow.
 */
import type { Json } from "../../protocol/responses.js";
import type { RetryOut, RunOut } from "../../protocol/runs.js";
import type { Channel, SchemaInput, SchemaOutput } from "../values/channel.js";
import { ignoring, SlctError } from "../values/errors.js";
import { shown, text } from "../values/options.js";
import { runIdOf } from "../values/reference.js";
import { requestOf, signalOf, type Declarations, type Shape, type Untyped, type WorkflowRef } from "../values/shape.js";
import type { Started } from "../values/start.js";
import type { Topic } from "../values/topics.js";
import type { Access } from "./access.js";
import { checkedVerbs } from "./checks.js";
import { inboxVerbs, type AskOptions, type StartAndTellOptions, type TellOptions } from "./inboxes.js";
import {
  repairVerbs,
  type RepairOptions,
  type ResetOptions,
  type ResumeOptions,
  type Settlement,
  type SettleOptions,
} from "./repairs.js";
import type { MutationOptions } from "./request.js";
import type { RetryRunOptions } from "./repairs.js";
import type { StartOptions } from "./starts.js";
import { runVerbs, type ForkOptions, type GetRunOptions, type RunCalls } from "./runs.js";
import { endVerbs } from "./workflows.js";
import type { CancelOptions, ResultOptions, VarsOptions, WorkflowCalls } from "./workflows.js";

/** One run. Making a handle sends no request, and its JSON has only its fields. */
export interface RunHandle<Output = Json, D extends Shape = Untyped> {
  /** The ID of the run: `workflow/key`. */
  readonly id: string;
  /** Reads the status, input, output, open steps and waits. @throws SlctError `not_found` */
  get(options?: GetRunOptions): Promise<RunOut>;
  /**
   * Waits for the end of the run, and returns its result.
   * @throws Failure if the run has failed; SlctError `not_ready` after `wait`, or if a bug has paused it
   */
  result(options?: ResultOptions): Promise<Output>;
  /** Reads `p.vars`. It needs no worker. */
  vars(options?: VarsOptions<Partial<D["vars"]>>): Promise<Partial<D["vars"]>>;
  /**
   * Waits until the variable `until` is set.
   * @throws SlctError `not_ready` after `wait`; `ended` if the run ends first
   */
  vars<K extends keyof D["vars"] & string>(
    options: ResultOptions & {
      /** Waits until the variable with this name is set. */
      readonly until: K;
    },
  ): Promise<Partial<D["vars"]> & Required<Pick<D["vars"], K>>>;
  /**
   * Stores a signal for `p.inbox(name)`.
   * @throws SlctError `ended`, `not_found`, `invalid_value`, `too_many`
   * @remarks
   * - `details.Status` of the error `ended` is `failed` if a retry can continue the run.
   * - A run buffers 10,000 unread signals of each name. Then this call throws `too_many`, and a workflow that sends
   *   blocks.
   * - The namespace, the ID of the run and the name of the signal have at most 250 bytes together.
   * - For a computed name, give `channel<T>(name, schema)` to this call and to `p.inbox`.
   */
  tell<K extends keyof D["signals"] & string>(
    name: K,
    value: SchemaInput<D["signals"][K]>,
    options?: TellOptions,
  ): Promise<void>;
  tell<T>(name: Channel<T, unknown>, value: T, options?: TellOptions): Promise<void>;
  /**
   * Sends a request to `p.request(name)`, and waits for the reply.
   * @throws Failure if the code refuses it; SlctError `not_ready` if the run has not taken it, and never will; `timeout` if the
   *   run has taken it: repeat it with the same `requestId`; `invalid_value`, `unanswered`, `ended`, `not_found`
   * @remarks
   * - Requests with the same name and `requestId` take effect once, and get the same reply for the retention time. So
   *   use a new ID for a new value, and after a reset. If you gave no ID, the error `timeout` has it in
   *   `details.RequestID`.
   * - A waiting run takes one request even without a worker, or while it is paused. That caller gets `timeout`, and
   *   further ones get `not_ready`.
   * - `unanswered` means that the loop iteration has ended without a reply, or that a repair has dropped the request.
   * - After `ended`, a retry of the run continues with the request if the run had taken it.
   * - A caller that lacks the codec of the run gets `encoded`. The request then has no effect, unless the error has the
   *   `reason` `taken`.
   */
  ask<K extends keyof D["requests"] & string>(
    name: K,
    value: SchemaInput<D["requests"][K]["input"]>,
    options?: AskOptions,
  ): Promise<SchemaOutput<D["requests"][K]["output"]>>;
  /**
   * Asks the code of the run to stop.
   *
   * @returns false if there is nothing to cancel
   * @remarks
   * - The open wait of each branch throws the `Failure` `cancelled` once. After that, the branch can wait and execute
   *   steps to clean up. If a step completes although its `signal` has aborted, the next wait or step throws.
   * - A paused run is resumed for its cancellation. The callers of the run get what its code returns or throws.
   * - A cancellation or a timeout also ends a run whose code has a bug. The error then has the bug as its cause, and no
   *   more code executes. If the run has called `p.defer` or has begun to clean up, that counts as a failed
   *   compensation.
   */
  cancel(reason?: Json, options?: CancelOptions): Promise<boolean>;
  /**
   * Ends the run at once, without compensations.
   * @returns false if it had ended in another way
   * @remarks
   * The run needs no worker, and keeps its timeline. Its callers get the `Failure` `terminated`. Its children continue,
   * but the activities that it has called are cancelled.
   */
  terminate(reason?: string, options?: MutationOptions): Promise<boolean>;
  /**
   * Resumes a paused run.
   * @returns false if it is not paused
   * @remarks
   * A bug that passes through a `finally` or a `catch` executes their steps before it pauses the run. A resume with
   * corrected code drops these steps, and continues where the bug was. For example, `lock`, a bug and `unlock` are
   * followed by `charge` and another `unlock`, which has a new idempotency key. The worker logs the names of the
   * dropped steps. If they have reversed earlier work, reset the run to that work instead.
   *
   * - Correct only the bug. If the same deployment adds a step before finished steps, the run is paused as
   *   `code_changed`. Such a change needs a new version. The worker can miss it in a branch that still waited while
   *   the bug passed a `finally` in another one, and then executes those steps again.
   * - The resume drops all work between the bug and the pause, even if the code has caught the bug and thrown it later.
   * - A loop there begins again. A child, an activity or a message outside of a loop keeps its result if the code starts
   *   it at the same position with the same input, and the worker warns.
   * - If the `finally` of another branch still waits, resume the run again after that wait.
   * - In some cases the worker cannot tell which steps to drop. The run is then paused as `code_changed`, and needs a
   *   reset to the first step of the `finally`. This happens if the corrected `try` has no step or wait, if the
   *   `finally` first waits for earlier work, or if the run has met the bug in several plain functions at once. It also
   *   happens in the retry of a run whose timeout has ended a wait in that `finally`, and can happen if the bug is in
   *   a scope, a branch or a map within the `try`, or has thrown something other than an `Error`.
   */
  resume(options?: ResumeOptions): Promise<boolean>;
  /**
   * Continues a failed run. With `now`, its steps in backoff try at once.
   * @returns false if there is nothing to retry
   * @remarks
   * A retry, a settlement, a reset and a fork all send a run back to a point of its journal. These rules hold for all
   * of them. A step with a new idempotency key has its effect a second time, so make the dry run first.
   *
   * **Where a repair goes back to**
   *
   * - A retry goes back to the failure, with the same idempotency keys. Finished work that did not depend on the
   *   failure stays, and the failed step gets all its attempts again. Failures that the code has handled stay too, such
   *   as those in a `Promise.allSettled`.
   * - A retry of a run that has compensated goes back to its first step, with new keys.
   * - A retry of a run with a failed compensation only finishes that compensation, with the same keys. The run then
   *   ends with its first error.
   * - If a bug had kept that run from compensating, corrected code gets its cancellation or timeout. Code that catches
   *   it, does more work and returns completes the run, as it would without the bug.
   * - A call or a Python step that had followed the timeout of its run keeps its key only for the same input.
   * - A settlement goes back to the failure, with the same keys.
   * - A retry with `from`, a reset and a fork go back to the step that you name, with new keys.
   *
   * The retry finds the failed step through the `cause` of the run's error. Without a cause, it repeats no step, and
   * warns of that. Use `from` then, and also if a `catch` has reversed earlier steps. If you retry only a child, its
   * caller keeps the failure that it has received. You cannot retry objects, their messages or flows. If your program
   * dies during a retry, repeat the call.
   *
   * **What happens to the dropped part**
   *
   * - A step, a timer or a send happens again.
   * - A signal or a value from a channel returns to the run in its order, so do not send it again. If the value itself
   *   has caused the failure, such as a rejected approval, give `dropSignals`. If no operation has failed, that retry
   *   drops only the last value, which may be that of a promise. If a step has rejected the value, also give `from`
   *   with the `Op` of the wait. If a child has received it, retry that child first. A retry that drops nothing warns.
   *   A fork gets no values back, and an agent asks again for an approval.
   * - A value that the dropped part has sent itself does not return, because the code sends it again.
   * - If the repair drops the start of a run that has sent signals, or of a run above it, these signals are dropped,
   *   whether they were read or not. The successor sends them again. The signals of a child that stays return.
   * - A request that the run has accepted returns, unless you give `dropSignals`. Its caller keeps the first reply. The
   *   caller of any other request gets `unanswered` if it still waits.
   * - A promise for which the run has waited opens again, even if its value came too late or before the wait. A promise
   *   that the code makes after the point has a new ID. Once the run awaits the new promise, a client that settles the
   *   old ID gets the error `closed`. If the run has a codec, this holds only during that wait.
   * - A child is cancelled with the runs below it, and the run waits until they have compensated. The children that
   *   their compensations have spawned are not cancelled. A child with your own `id` stays. If that child has ended
   *   with an error, it is deleted, and starts again. A run that has outlived its completed parent stays too, with a
   *   warning. If the run itself has started an open child with an ID from `p.uuid()`, that child is cancelled too, or
   *   the repair is refused until you cancel it. Cancel such a child yourself if another child or a finished iteration
   *   has started it, or if a step has made its ID. Otherwise it continues next to its successor.
   *   A fork does not cancel a child of its original while the original or another fork is open or has completed.
   * - With new keys, a random number or a UUID gets a new value.
   * - A loop begins again, and the values of its finished iterations return too. Their children are dropped like any
   *   other.
   *
   * **What happens to the part that stays**
   *
   * - The run gets the result of a child that is open or has completed.
   * - A child that has failed, or was cancelled or terminated, is retried by these rules if the code still waits for
   *   it. It keeps its ID. If it still compensates, the run first waits for that.
   * - A child or an activity that began after the failure continues only if its start did not depend on that failure.
   *   Otherwise it stays as it is, like a call in a `catch`, until the code makes that start again. A child with your
   *   own `id` then continues with its finished steps, unless the run or a later child has sent it values, which the
   *   code would send twice. In place of any other, a new one does the work. It has the same keys, unless the old one
   *   has compensated or has followed a timeout, or new code has moved its steps. The dry run lists this work in
   *   `MaybeAgain`, and lists in `Deleted` the runs that may make way. A retry gets `too_large` if more than 1,000 such
   *   children have your own `id` or have compensated. Give `from` with the first failure then.
   * - A retry or a settlement also retries a failed run that is not a child, if the failure has come from a signal or a
   *   request to that run, or from the wait for its result. The dry run lists its steps.
   * - For a message that its object has taken, the run gets the first result. Only a message whose handler has failed
   *   is sent again, and the steps of the handler then get new keys.
   * - An activity without a result, or a child that had not begun, starts again with the same keys. An activity that
   *   has waited for its completion executes again with the same token, and its timeouts begin again.
   * - A branch that held a permit takes it again before it does anything else.
   * - In a fork, a `p.defer` belongs to the original, and the fork does not call it. So a fork from a step has the
   *   compensation of that step only if the code registers it after the step.
   * - The timeout of the run begins again. It is the timeout of the version in which the run continues, unless its
   *   start gave one. If the code has caught the timeout, what has followed from that is dropped, and the dry run lists
   *   it.
   *
   * **Refusals**
   *
   * A repair that could repeat, lose or wrongly reverse work is refused with `bad_request`, and changes nothing. The
   * message names the way out. The option `force` accepts the risk in these cases:
   *
   * - The run is a child, and a later repair of its caller has dropped its call. Repair the child that the caller has
   *   started since.
   * - The run is a fork or an activity of a chat's turn that has a later turn, or a child of such a turn that has not
   *   completed. Check what the later turns have done.
   * - The run still compensates, or was terminated meanwhile. Wait for its end, or reverse the work by hand. A fork or
   *   a restart of the terminated run only warns.
   * - The last retry has only finished a compensation. Give `from` to do the work again.
   * - The repair would keep a result that a compensation may have reversed. Go back to the first step. With `force`,
   *   finished compensations do not execute again.
   * - A child with your own `id` has been reversed by a compensation, or is one, and would not run again. This holds at
   *   any depth. Delete that child with `slct state rm`, or with `client.deleteState` and its option `force`. The code
   *   does not say what a compensation reverses. So the repair only warns if no `p.defer` stands next to the child. It
   *   also warns if it cannot see all runs below it, because of a loop, `keep: "result"`, retention, a codec or its
   *   token, or because they are more than 1,000. A restart only warns.
   * - The run is a flow that has compensated a step. Execute the flow with a new ID, or fork it.
   * - The repair would delete a child that has received signals from others, or has accepted their requests. Give
   *   `dropSignals`, and send them to the new child. The dry run lists them, or says that its list is incomplete. It
   *   also lists the child's unanswered requests and resolved promises, which cause no refusal.
   * - A cancelled child has executed steps in a `catch` or a `finally`. Go back to its call.
   * - The repair would repeat an aborted step with `attempts: 1`. Settle that step, even in a cancelled or
   *   terminated child.
   * - Finished loop iterations have received more than 2 KiB of values, or about a dozen small ones, which they do not
   *   keep. Give `dropSignals`, and send the values again.
   * - A failed iteration had calls or messages, and more than 256 KiB of journal. Go back to a step before the loop.
   *
   * `force` does not help in these cases:
   *
   * - The run is a turn of a chat that has a later turn. Repair the last turn, or send a new message.
   * - The repair would repeat work whose compensation has failed, in this run or in one below it. Retry or settle that
   *   compensation. `force` counts only if no retry can finish it, or if a deleted run hides whether it is below.
   * - A child that must continue is deleted, has no journal, or is a flow that has failed. Go back to its call, or
   *   settle the call.
   * - Somebody has started a later run with the ID of an unfinished child. If that run has failed, delete it.
   *   Otherwise fork the caller at the call, and the fork gets the result of that run.
   *
   * A retry is also refused until a child that a compensation has spawned has completed. The retry of a fork is refused
   * if it would repeat steps that the fork has copied, or keep results that its original has compensated since.
   *
   * Sometimes only the worker finds the reason, for example when a cancelled child fails to compensate after the
   * repair. It then pauses the run with the problem `refused`. Follow its message, and resume or reset the run.
   *
   * **Failed compensations**
   *
   * - The run stays `failed` or `cancelled`, with the problem `owed`. A retry of its parent finishes the compensation
   *   too.
   * - The problem stays until you retry or settle the compensation, or delete the run by hand. The retention time
   *   begins only then, and a termination does not end the problem.
   * - A restart, a reset and a fork are refused meanwhile. So is the restart of a run above it, unless that has
   *   completed.
   * - Changed code must still fail at the same point. Otherwise the run is paused with `code_changed`: deploy the
   *   earlier code, and resume it. You can always correct the function of a step.
   *
   * **The dry run and the record**
   *
   * The dry run lists a child that continues with its steps. A child or a loop that starts again has one line for all
   * its work. `MaybeAgain` lists the work that may or may not run again, depending on your code. One kind is what has
   * followed the failure, such as the steps of a `catch`. The other is a child with your own `id`, which starts again
   * only if the code now gives it another ID. A key follows the position of its step. So the work of a `finally` is
   * listed with the same key, but gets a new one if the retry does more work before it.
   *
   * The timeline shows the last 100 repairs. This is not an audit log, because a token that may write the run can forge
   * these records. Without the codec of a run, a client can only resume it.
   *
   * With `now`, the next attempt of all steps in backoff starts at once, in up to 10,000 children, activities and
   * objects that the run awaits. That attempt counts like any other. A paused run stays paused, and a failed one is
   * retried.
   */
  retry(options?: RetryRunOptions & RepairOptions): Promise<boolean>;
  /**
   * Sends the run back to a step, or to `start`. Nothing is compensated, and the steps get new idempotency keys.
   * @remarks
   * The run goes back to the first step or call of this name, or to this `Op`. Name an activity as `pay` or
   * `tasks.pay`. With the `Op` of a loop, that loop begins again. The rules of `run.retry` say what is repeated.
   *
   * - All branches go back. A step counts as later if it has ended later. For example, if the first item of a `p.map`
   *   ended after the fourth, a reset to the fourth repeats the first too.
   * - The reset ends a pause and a cancellation. Unread signals stay, even those of a terminated run.
   * - A run that has not begun keeps its `startAt`.
   * - The caller of the run keeps waiting, or keeps the result that it has received.
   * - With `version`, the code must fit the input and the results that stay, because `migrate` does not convert them.
   *   If it does not fit, the run is paused.
   * - You cannot reset a task, an object, or a run that has kept no journal. The step must not be in a finished loop
   *   iteration, nor come after the failure or the cancellation of the run.
   */
  reset(step: string | undefined, options?: ResetOptions): Promise<RetryOut>;
  /**
   * Gives a running, retrying or failed step, or a called activity, its outcome.
   * @remarks
   * With `{ value }`, the step returns that value. With `{ error }`, it throws a `Failure` and gets no further attempt.
   * Nothing checks the type of the value, and an attempt that has begun may still have its effect.
   *
   * - After a retrying step is settled, the run continues at once, even if it was paused.
   * - If the step is running, the worker loses the run, and the `signal` of the step aborts.
   * - A failed run is retried by the rules of `run.retry`, but this step does not execute again.
   * - If the run has aborted steps with `attempts: 1`, it is retried when you have settled the last of them. A
   *   cancelled run keeps the outcome for the retry of its caller.
   * - A failed compensation counts as finished when you settle it. If it has failed at a signal, a send or a close,
   *   settle the `Op` of the run's problem with any value. The compensation then continues without that operation.
   * - Name a called activity as `pay` or `tasks.pay`. The caller gets the outcome, and an open task is cancelled.
   * - If several steps have the name, give the `Op` that the error lists. For a step of a child, settle the child. If
   *   that cannot continue, settle its call.
   * - Other running steps of the run start again with the same keys. If one of them has `attempts: 1`, the settlement
   *   is refused.
   * - If a failed run has begun the step after its timeout, as in a `finally`, the settlement needs `force`. The run
   *   continues from before that timeout, so it may execute the step in spite of your outcome.
   * - You cannot settle a failure that the code has handled or compensated. Reset or retry the run instead.
   */
  settle(step: string, outcome: Settlement, options?: SettleOptions): Promise<RetryOut>;
}

/** The handle that the start of a `workflow()` returns. */
export interface StartedRun<Output = Json, D extends Shape = Untyped> extends RunHandle<Output, D>, Started<Output> {}

/** The calls of a client that return a handle. */
export interface HandleCalls {
  /** The handle of the run with this ID, such as `order/17`. The compiler does not check its signals and requests. */
  run<Output = Json>(id: string): RunHandle<NoInfer<Output>>;
  /** The handle of the run of `workflow` with this key. @throws SlctError `bad_id` */
  run<Output, D extends Shape = Untyped>(workflow: WorkflowRef<never, Output, D>, key: string): RunHandle<Output, D>;

  start<Output, D extends Shape = Untyped>(
    workflow: WorkflowRef<null, Output, D> | WorkflowRef<undefined, Output, D>,
  ): Promise<StartedRun<Output, D>>;
  /** Starts a run by the name of its workflow. The first worker takes its newest version, and applies its schema to the input. */
  start<Output = Json>(name: string, input?: unknown, options?: StartOptions): Promise<StartedRun<Output>>;
  /**
   * Starts a run, unless one with the same workflow and key exists.
   * @throws SlctError `exists` if that one was started for another `request`
   */
  start<Input, Output, D extends Shape = Untyped>(
    workflow: WorkflowRef<Input, Output, D> | string,
    input: Input,
    options?: StartOptions,
  ): Promise<StartedRun<Output, D>>;

  startAndTell<Input, Output = Json, T = Json, D extends Shape = Untyped>(
    workflow: WorkflowRef<Input, Output, D> | string,
    input: Input,
    name: string extends keyof D["signals"] ? Topic<T, unknown> : Channel<T, unknown>,
    value: T,
    options: StartAndTellOptions,
  ): Promise<StartedRun<Output, D>>;
  /**
   * Sends a signal to the run of `workflow` with the key `options.id`. If there is none, it is started with `input` and the
   * signal in one write. A run that exists keeps its input and options.
   * @throws SlctError `ended` without `ifEnded`; `invalid_value`; `too_many` if the inbox is full
   * @remarks
   * Concurrent callers get one run. With `ifEnded: "restart"`, an ended run is deleted with its result. If it had
   * failed, the new run first gets its unread signals.
   */
  startAndTell<Input, Output, D extends Shape, K extends keyof D["signals"] & string>(
    workflow: WorkflowRef<Input, Output, D>,
    input: Input,
    name: K,
    value: SchemaInput<D["signals"][K]>,
    options: StartAndTellOptions,
  ): Promise<StartedRun<Output, D>>;

  /**
   * Starts a new run with the input and the first steps of another one, which stays as it is.
   * @throws SlctError `not_found`, `exists`; `bad_request` if the run cannot be forked at `from`
   * @remarks
   * The fork has the input, the labels and the priority of the original, and its results before `from`. The rules of
   * `run.retry` say what is repeated.
   *
   * - The compensations from before the point stay with the original, even one that is meant for a repeated step. If
   *   the original executes one, the fork is paused before its next step. Its worker also warns while the original is
   *   open, and when the fork ends with an error. Terminate an original that the fork replaces.
   * - Later children get new IDs, and those of the original continue. A child with your own `id` is not repeated.
   *   Both runs then have a compensation that the code registers for it, so the fork and its dry run give a warning.
   *   A run is paused before it compensates a child that the other one has compensated, or that its original or a
   *   completed fork has used. That is certain only if the run itself calls the child, and `p.defer` directly follows.
   * - Both runs also have a compensation that the code registers after the point for a copied step. No run is paused
   *   for that. The worker of the fork warns when it finds that one of the two runs has compensated.
   * - A plain retry of the original or of its parent needs `force` once the fork has completed, or has finished the
   *   failed step. A retry of the fork needs `force` once the repaired original has done that work. A settlement needs
   *   `force` if the other run has done later work.
   * - The fork has its own inboxes and promises, so send it the later signals again. It shares named channels with
   *   the original, unless their names contain `p.info.key` or `p.info.id`.
   * - If the fork skips the step that has passed on the ID of a promise, nobody knows the fork's ID for it. If the
   *   original has awaited that promise, the fork and its dry run give a warning with the new ID. Resolve that ID
   *   yourself, or fork from that step.
   * - You cannot fork at a point where a child or an activity was open, even if it was cancelled later. Nor can you
   *   fork in a finished loop iteration, or after the run has made a private channel or settled its own promise.
   * - Objects, schedules and runs without a journal cannot be forked.
   */
  fork<Output = Json>(
    run: string | Pick<Started<Output>, "id" | "~output">,
    options?: ForkOptions,
  ): Promise<StartedRun<Output>>;
}

type Given = WorkflowRef<unknown, unknown> | string;
type Verbs = ReturnType<typeof verbsFor>;

/** @param calls the checked calls of the client that start a run or preview its retry */
export function handleCalls(access: Access, calls: WorkflowCalls & RunCalls): HandleCalls {
  const verbs = { ...checkedVerbs(verbsFor(access), access.warn), previewRetry: calls.previewRetry.bind(calls) };
  const handle = (workflow: Given, fields: { readonly id: string }) =>
    withVerbs(fields, bound(verbs, fields.id, declaredBy(workflow)));
  const handles = {
    run: (workflow: Given, key?: string) => handle(workflow, { id: idOf(workflow, key) }),
    start: async (workflow: Given, input?: unknown, options?: StartOptions) =>
      handle(workflow, await calls.start(workflow, input, options)),
    async fork(run: string, options?: ForkOptions) {
      const forked = await calls.fork(run, options);
      return handle(forked.id, forked);
    },
    async startAndTell(
      workflow: Given,
      input: unknown,
      name: Topic<unknown>,
      value: unknown,
      options: StartAndTellOptions,
    ) {
      const signal = signalOf(declaredBy(workflow), name);
      return handle(workflow, await calls.startAndTell(workflow, input, signal, value, options));
    },
  };
  return handles as unknown as HandleCalls;
}

function idOf(workflow: Given, key: string | undefined): string {
  if (text.fits(workflow)) return workflow as string;
  if (key !== undefined && typeof workflow === "object") return runIdOf(workflow.name, key);
  throw new SlctError("bad_id", `client.run: needs the ID of a run, or a workflow and a key, not ${shown(workflow)}`);
}

function declaredBy(workflow: Given): Declarations {
  return typeof workflow === "string" ? {} : workflow;
}

/** The verbs of all runs. Each takes the ID of its run first. */
function verbsFor(access: Access) {
  return {
    ...runVerbs(access),
    ...endVerbs(access),
    ...inboxVerbs(access),
    ...repairVerbs(access),
  };
}

/**
 * Adds the verbs to a handle. They are not enumerable, because programs serialize, store and compare what `start`
 * returns. They are not inherited or given by a proxy either, because `deepStrictEqual` and `structuredClone` need a
 * plain object.
 */
function withVerbs(fields: { readonly id: string }, verbs: Omit<RunHandle, "id">): RunHandle {
  const handle = { ...fields };
  for (const [name, value] of Object.entries(verbs))
    Object.defineProperty(handle, name, { value, writable: true, configurable: true });
  return handle as RunHandle;
}

function bound(
  verbs: Verbs & Pick<RunCalls, "previewRetry">,
  id: string,
  declared: Declarations,
): Omit<RunHandle, "id"> {
  type Vars = Untyped["vars"];
  return {
    get: (options) => verbs.get(id, options),
    result: (options) => verbs.result(id, options),
    vars({ until, ...options }: ResultOptions & { readonly until?: string | ((vars: Vars) => unknown) } = {}) {
      const isReached = typeof until === "string" ? (vars: Vars) => Object.hasOwn(vars, until) : until;
      return verbs.vars<never>(id, { ...options, ...(isReached && { until: isReached }) });
    },
    tell: (name: Topic<unknown>, value: unknown, options?: TellOptions) =>
      verbs.tell(id, signalOf(declared, name), value, options),
    ask: (name, value, options) => verbs.ask(id, requestOf(declared, name, "input"), value, options),
    cancel: (reason, options) => verbs.cancel(id, reason, options),
    terminate: (reason, options) => verbs.terminate(id, reason, options),
    resume: (options) => verbs.resume(id, options),
    retry: async ({ dryRun, ...options } = {}) =>
      dryRun ? Boolean(await verbs.previewRetry(id, options).catch(ignoring("not_failed"))) : verbs.retry(id, options),
    reset: (step, options) => verbs.reset(id, step, options),
    settle: (step, outcome, options) => verbs.settle(id, step, outcome, options),
  };
}
