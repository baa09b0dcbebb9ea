/**
 * The handle of a run: the verbs of the client for one ID, with the types of its workflow.
 */
import type { Json } from "../../../protocol/http/responses.js";
import type { RetryOut, RunOut } from "../../../protocol/http/runs.js";
import type { Channel, SchemaInput, SchemaOutput } from "../../values/channel.js";
import { ignoring, SlctError } from "../../values/errors.js";
import { shown, text } from "../../values/options.js";
import { runIdOf } from "../../values/reference.js";
import {
  requestOf,
  signalOf,
  type Declarations,
  type Shape,
  type Untyped,
  type WorkflowRef,
} from "../../values/shape.js";
import type { Started } from "../../values/start.js";
import type { Topic } from "../../values/topics.js";
import type { Access } from "./access.js";
import { checkedVerbs } from "../checks.js";
import { inboxVerbs, type AskOptions, type StartAndTellOptions, type TellOptions } from "./inboxes.js";
import {
  repairVerbs,
  type RepairOptions,
  type ResetOptions,
  type ResumeOptions,
  type Settlement,
  type SettleOptions,
} from "./repairs.js";
import type { MutationOptions } from "../http/request.js";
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
   * - `unanswered` means that the branch or the loop iteration has ended without a reply, or that a repair has dropped
   *   the request.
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
   * The run needs no worker, and keeps its timeline. Its callers get the `Failure` `terminated`. The activities and
   * workflows that it has called are cancelled. Spawned children continue, and so do the workflows that a scope with
   * `cancel: "ignore"` or a compensation has called.
   */
  terminate(reason?: string, options?: MutationOptions): Promise<boolean>;
  /**
   * Resumes a paused run. It keeps all results that its code has got.
   * @returns false if it is not paused
   * @throws SlctError `plan_changed`; `bad_request` if `accept` lacks a name, or if the run cannot set work aside
   * @remarks
   * Correct only the bug. If the code does not ask for work that the run has done, the run is paused again with
   * `code_changed`. That also happens if the bug has passed a `catch` or a `finally` with steps. Read what
   * `client.previewResume` would set aside with `force`. If that work has reversed earlier work, reset the run to the
   * earlier work. Otherwise resume it with `force` or `accept`. See docs/sdk/failed-runs.md.
   */
  resume(options?: ResumeOptions): Promise<boolean>;
  /**
   * Continues a failed run. It repeats what has failed with the same idempotency keys, and keeps all work that the code
   * still asks for. With `from`, or after compensations, work is repeated with new keys, and so has its effect again.
   * With `now`, the steps in backoff of an open run try at once.
   * ```ts
   * const { Totals, Plan } = await client.previewRetry(run);
   * if (Totals.every(({ Keys }) => Keys === "same")) await run.retry({ ifPlan: Plan });
   * ```
   * @returns false if there is nothing to retry
   * @throws SlctError `bad_request` if the retry could repeat, lose or wrongly reverse work, such as after a `catch` with
   *   steps. The message names the way out, and whether `force` or `accept` takes the risk. `plan_changed` if the dry run
   *   of `ifPlan` is out of date; `not_found`, `encoded`, `too_large`, `busy`
   * @remarks
   * The rules of all repairs are in docs/sdk/failed-runs.md.
   */
  retry(options?: RetryRunOptions & RepairOptions): Promise<boolean>;
  /**
   * Sends the run back to a step, or to `start`. Nothing is compensated, and the steps get new idempotency keys.
   * @remarks
   * The run goes back to the first step or call of this name, or to this `Op`. Name an activity as `pay` or
   * `tasks.pay`. With the `Op` of a loop, that loop begins again. docs/sdk/failed-runs.md says what is repeated.
   *
   * - All branches go back. A step counts as later if it has ended later. For example, if the first item of a `p.map`
   *   ended after the fourth, a reset to the fourth repeats the first too.
   * - It needs `force` if it drops the start of an open or completed child with your own `id`.
   * - The reset ends a pause and a cancellation. Unread signals stay, even those of a terminated run.
   * - A run that has not begun keeps its `startAt`.
   * - The caller of the run keeps waiting, or keeps the result that it has received.
   * - With `version`, the code must fit the input and the results that stay, because `migrate` does not convert them.
   *   If it does not fit, the run is paused.
   * - You cannot reset a task, an object, a batch, a debounce, or a run that has kept no journal. The step must not be
   *   in a finished loop iteration, nor come after the failure or the cancellation of the run.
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
   * - A failed run is retried, but this step does not execute again.
   * - If the run has aborted steps with `attempts: 1`, it is retried when you have settled the last of them. A
   *   cancelled run keeps the outcome for the retry of its caller.
   * - A failed compensation counts as finished when you settle it. If it has failed at a signal, a send or a close,
   *   settle the `Op` of the run's problem with any value. The compensation then continues without that operation.
   * - Name a called activity as `pay` or `tasks.pay`. The caller gets the outcome, and an open task is cancelled.
   * - If several steps have the name, give the `Op` that the error lists. For a step of a child, settle the child. If
   *   that cannot continue, settle its call.
   * - Other running steps of the run start again with the same keys. If one of them has `attempts: 1`, the settlement
   *   is refused.
   * - You cannot settle a step that has followed from the failure, as in a `finally`.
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
   * The fork has the input, the labels and the priority of the original, and its results before `from`. The rules in
   * docs/sdk/failed-runs.md say what is repeated.
   *
   * - The compensations from before the point stay with the original, even one that is meant for a repeated step. If
   *   the original executes one, the fork is paused before its next step. Its worker also warns while the original is
   *   open, and when the fork ends with an error. Terminate an original that the fork replaces.
   * - Later children get new IDs, and those of the original continue. If one of those has your own `id`, the
   *   fork needs `force`: it shares that child if the code gives the same ID, and otherwise repeats its work.
   *   A run is paused before it compensates a child that the other one has compensated, or that its original or a
   *   completed fork has used. That holds only for the first 1,000 such children that the run itself starts.
   * - Both runs also have a compensation that the code registers after the point for a copied step. No run is paused
   *   for that. The worker of the fork warns when it finds that one of the two runs has compensated.
   * - A plain retry or a settlement of the original needs `force`, unless the fork has ended with an error and has left
   *   no work. The same holds for the fork once the original has been retried.
   * - The fork has its own inboxes and promises, so send it the later signals again. It shares named channels with
   *   the original, unless their names contain `p.info.key` or `p.info.id`.
   * - If the fork skips the step that has passed on the ID of a promise, nobody knows the fork's ID for it. If the
   *   original has awaited that promise, the fork and its dry run give a warning with the new ID. Resolve that ID
   *   yourself, or fork from that step.
   * - You cannot fork at a point where a child or an activity was open, even if it was cancelled later. Nor can you
   *   fork in a finished loop iteration, or after the run has made a private channel or settled its own promise.
   * - Objects, schedules, batches, debounces and runs without a journal cannot be forked.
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
  const verbs = { ...checkedVerbs(verbsFor(access)), previewRetry: calls.previewRetry.bind(calls) };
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
