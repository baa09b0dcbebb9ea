/**
 * The handle of a run: the verbs of the client for one ID, with the types of its workflow.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { RetryOut, RunOut } from "../../../protocol/http/runs.ts";
import type { Channel, SchemaInput, SchemaOutput } from "../../values/channel.ts";
import { ignoring, SlctError } from "../../values/errors.ts";
import { shown, text } from "../../values/options.ts";
import { runIdOf } from "../../values/reference.ts";
import {
  requestOf,
  signalOf,
  type Declarations,
  type Shape,
  type Untyped,
  type WorkflowRef,
} from "../../values/shape.ts";
import type { Started } from "../../values/start.ts";
import type { Topic } from "../../values/topics.ts";
import type { Access } from "./access.ts";
import { checkedVerbs } from "../checks.ts";
import { inboxVerbs, type AskOptions, type StartAndTellOptions, type TellOptions } from "./inboxes.ts";
import {
  repairVerbs,
  type RepairOptions,
  type ResetOptions,
  type ResumeOptions,
  type Settlement,
  type SettleOptions,
} from "./repairs.ts";
import type { MutationOptions } from "../http/request.ts";
import type { RetryRunOptions } from "./repairs.ts";
import type { StartOptions } from "./starts.ts";
import { runVerbs, type ForkOptions, type GetRunOptions, type RunCalls } from "./runs.ts";
import { endVerbs } from "./workflows.ts";
import type { CancelOptions, ResultOptions, VarsOptions, WorkflowCalls } from "./workflows.ts";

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
   * @see docs/sdk/waiting.md#signals
   */
  tell<K extends keyof D["signals"] & string>(
    name: K,
    value: SchemaInput<D["signals"][K]>,
    options?: TellOptions,
  ): Promise<void>;
  tell<T>(name: Channel<T, unknown>, value: T, options?: TellOptions): Promise<void>;
  /**
   * Sends a request to `p.request(name)`, and waits for the reply.
   * @throws Failure if the code refuses it; SlctError `not_ready` if the run has not taken it, and never will;
   *   `timeout` if the run has taken it; `invalid_value`, `unanswered`, `ended`, `not_found`
   * @see docs/sdk/waiting.md#requests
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
   * @see docs/sdk/children.md#cancellation
   */
  cancel(reason?: Json, options?: CancelOptions): Promise<boolean>;
  /**
   * Ends the run at once, without compensations.
   * @returns false if it had ended in another way
   * @see docs/sdk/failed-runs.md#cancel-or-terminate
   */
  terminate(reason?: string, options?: MutationOptions): Promise<boolean>;
  /**
   * Resumes a paused run.
   * @returns false if it is not paused
   * @throws SlctError `plan_changed`; `bad_request` if `accept` lacks a name, or if the run cannot set work aside
   * @see docs/sdk/failed-runs.md#resume-after-a-bug
   */
  resume(options?: ResumeOptions): Promise<boolean>;
  /**
   * Continues a failed run. It repeats what has failed with the same idempotency keys. With `from`, or after
   * compensations, work is repeated with new keys, and so has its effect again.
   *
   * ```ts
   * const { Totals, Plan } = await client.previewRetry(run);
   * if (Totals.every(({ Keys }) => Keys === "same")) await run.retry({ ifPlan: Plan });
   * ```
   * @returns false if there is nothing to retry
   * @throws SlctError `bad_request` if the retry could repeat, lose or wrongly reverse work; `plan_changed` if the dry
   *   run of `ifPlan` is out of date; `not_found`, `encoded`, `too_large`, `busy`
   * @see docs/sdk/failed-runs.md#retry
   */
  retry(options?: RetryRunOptions & RepairOptions): Promise<boolean>;
  /**
   * Sends the run back to a step, or to `start`. Nothing is compensated, and the steps get new idempotency keys.
   * @see docs/sdk/failed-runs.md#reset-and-fork
   */
  reset(step: string | undefined, options?: ResetOptions): Promise<RetryOut>;
  /**
   * Gives a running, retrying or failed step, or a called activity, its outcome: `{ value }` or `{ error }`.
   * @see docs/sdk/failed-runs.md#settle-a-step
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
   * @see docs/sdk/failed-runs.md#reset-and-fork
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
