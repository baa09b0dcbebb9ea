/**
 * The handle of a run: the verbs of the client for one ID, with the types of its workflow.
 */
import type { Json } from "../../protocol/responses.js";
import type { RetryOut, RunOut } from "../../protocol/runs.js";
import type { Channel, SchemaInput, SchemaOutput } from "../values/channel.js";
import { ignoring } from "../values/errors.js";
import { runIdOf, type ProcessRef } from "../values/reference.js";
import { requestOf, signalOf, type Declarations, type Shape, type Untyped, type WorkflowRef } from "../values/shape.js";
import type { Started } from "../values/start.js";
import type { Topic } from "../values/topics.js";
import type { AskOptions, StartAndTellOptions, TellOptions } from "./inboxes.js";
import type { CancelOptions, WorkflowCalls, ResultOptions, StartOptions, VarsOptions } from "./workflows.js";
import type { RepairOptions, ResetOptions, Settlement, SettleOptions } from "./repairs.js";
import type { MutationOptions } from "./request.js";
import type { RetryRunOptions } from "./retries.js";
import type { GetRunOptions, RunCalls } from "./runs.js";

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
  /** Stores a signal for `p.inbox(name)`. @throws SlctError `ended`, `not_found`, `invalid_value`, `too_many` */
  tell<K extends keyof D["signals"] & string>(
    name: K,
    value: SchemaInput<D["signals"][K]>,
    options?: TellOptions,
  ): Promise<void>;
  /**
   * Sends a request to `p.request(name)`, and waits for the reply.
   * @throws Failure if the code refuses it; SlctError `not_ready` if the run has not taken it, and never will; `timeout` if the
   *   run has taken it: repeat it with the same `requestId`; `invalid_value`, `unanswered`, `ended`, `not_found`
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
   */
  cancel(reason?: Json, options?: CancelOptions): Promise<boolean>;
  /** Ends the run at once, without compensations. @returns false if it had ended in another way */
  terminate(reason?: string, options?: MutationOptions): Promise<boolean>;
  /** Resumes a paused run. @returns false if it is not paused */
  resume(options?: RepairOptions): Promise<boolean>;
  /**
   * Continues a failed run. With `now`, its steps in backoff try at once.
   * @returns false if there is nothing to retry
   */
  retry(options?: RetryRunOptions & RepairOptions): Promise<boolean>;
  /** Sends the run back to a step, or to `start`. Nothing is compensated, and the steps get new idempotency keys. */
  reset(step: string, options?: ResetOptions): Promise<RetryOut>;
  /** Gives a running, retrying or failed step, or a called activity, its outcome. */
  settle(step: string, outcome: Settlement, options?: SettleOptions): Promise<RetryOut>;
}

/** The handle that the start of a `workflow()` returns. */
export interface StartedRun<Output = Json, D extends Shape = Untyped> extends RunHandle<Output, D>, Started<Output> {}

type Verbs<Output> = Omit<RunHandle<Output>, "id">;

/**
 * Code may call the verbs, and yet a plain `Started` fits this type. The keys of `Partial` make the verbs optional, and
 * the compiler adds no `undefined` to a mapped property whose type mentions `void`.
 */
type OptionalVerbs<Output> = {
  [Verb in keyof Partial<Verbs<Output>>]: Verbs<Output>[Verb] | (Verbs<Output>[Verb] & void);
};

/** What the start of a `process()` or of a name returns. It has the verbs of a handle, and any {@link Started} can replace it. */
export interface StartedProcess<Output = unknown> extends Started<Output>, OptionalVerbs<Output> {}

/** A definition or a reference that is not from `workflow()`. */
type UndeclaredRef<Input, Output> = ProcessRef<Input, Output> & { readonly "~shape"?: never };

/** The calls of a client that return a handle. */
export interface HandleCalls {
  /** The handle of the run with this ID, such as `order/17`. It has no types. */
  run(id: string): RunHandle;
  /** The handle of the run of `workflow` with this key. @throws SlctError `bad_id` */
  run<Output, D extends Shape = Untyped>(workflow: WorkflowRef<never, Output, D>, key: string): RunHandle<Output, D>;

  start<Output>(
    workflow: UndeclaredRef<null, Output> | UndeclaredRef<undefined, Output>,
  ): Promise<StartedProcess<Output>>;
  start<Output, D extends Shape = Untyped>(
    workflow: WorkflowRef<null, Output, D> | WorkflowRef<undefined, Output, D>,
  ): Promise<StartedRun<Output, D>>;
  /** Starts a run by the name of its workflow. The first worker takes its newest version, and applies its schema to the input. */
  start<Output = Json>(name: string, input?: unknown, options?: StartOptions): Promise<StartedProcess<Output>>;
  start<Input, Output>(
    workflow: UndeclaredRef<Input, Output>,
    input: Input,
    options?: StartOptions,
  ): Promise<StartedProcess<Output>>;
  /**
   * Starts a run, unless one with the same workflow and key exists.
   * @throws SlctError `exists` if that one was started for another `request`
   */
  start<Input, Output, D extends Shape = Untyped>(
    workflow: WorkflowRef<Input, Output, D> | string,
    input: Input,
    options?: StartOptions,
  ): Promise<StartedRun<Output, D>>;
  // No call needs this overload. But a mock takes its type from the last one, and the compiler explains only that one.
  start<Input, Output>(
    workflow: ProcessRef<Input, Output> | string,
    input: Input,
    options?: StartOptions,
  ): Promise<StartedProcess<Output>>;

  /** Does the same as for a `workflow()`, for a `process()` or a name. The compiler does not check the name of the signal. */
  startAndTell<Input, Output = Json, T = Json>(
    workflow: UndeclaredRef<Input, Output> | string,
    input: Input,
    name: Topic<T, unknown>,
    value: T,
    options: StartAndTellOptions,
  ): Promise<StartedProcess<Output>>;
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
  // This overload repeats the first one, because a mock takes its type from the last one.
  startAndTell<Input, Output = Json, T = Json>(
    workflow: UndeclaredRef<Input, Output> | string,
    input: Input,
    name: Topic<T, unknown>,
    value: T,
    options: StartAndTellOptions,
  ): Promise<StartedProcess<Output>>;
}

type Calls = WorkflowCalls & RunCalls;
type Given = WorkflowRef<unknown, unknown> | string;

export function handleCalls(calls: Calls): HandleCalls {
  const handles = {
    run: (workflow: Given, key = "") =>
      withVerbs(calls, workflow, { id: typeof workflow === "string" ? workflow : runIdOf(workflow.name, key) }),
    start: async (workflow: Given, input?: unknown, options?: StartOptions) =>
      withVerbs(calls, workflow, await calls.start(workflow, input, options)),
    async startAndTell(
      workflow: Given,
      input: unknown,
      name: Topic<unknown>,
      value: unknown,
      options: StartAndTellOptions,
    ) {
      const signal = typeof name === "string" ? signalOf(declaredBy(workflow), name) : name;
      return withVerbs(calls, workflow, await calls.startAndTell(workflow, input, signal, value, options));
    },
  };
  return handles as unknown as HandleCalls;
}

function declaredBy(workflow: Given): Declarations {
  return typeof workflow === "string" ? {} : workflow;
}

/**
 * Adds the verbs to a handle. They are not enumerable, because programs serialize, store and compare what `start`
 * returns. They are not inherited or given by a proxy either, because `deepStrictEqual` and `structuredClone` need a
 * plain object.
 */
function withVerbs(calls: Calls, workflow: Given, fields: { readonly id: string }): RunHandle {
  const handle = { ...fields };
  for (const [name, verb] of Object.entries(verbsOf(calls, fields.id, declaredBy(workflow))))
    Object.defineProperty(handle, name, {
      configurable: true,
      get: () => verb,
      // A program may add a field of its own that has the name of a verb.
      set(this: object, value: unknown) {
        Object.defineProperty(this, name, { value, enumerable: true, writable: true, configurable: true });
      },
    });
  return handle as RunHandle;
}

function verbsOf(calls: Calls, id: string, declared: Declarations): Omit<RunHandle, "id"> {
  type Vars = Untyped["vars"];
  return {
    get: (options) => calls.getRun(id, options),
    result: (options) => calls.result(id, options),
    vars({ until, ...options }: ResultOptions & { readonly until?: string | ((vars: Vars) => unknown) } = {}) {
      const isReached = typeof until === "string" ? (vars: Vars) => Object.hasOwn(vars, until) : until;
      return calls.vars<never>(id, { ...options, ...(isReached && { until: isReached }) });
    },
    tell: (name, value, options) => calls.tell(id, signalOf(declared, name), value, options),
    ask: (name, value, options) => calls.ask(id, requestOf(declared, name, "input"), value, options),
    cancel: (reason, options) => calls.cancel(id, reason, options),
    terminate: (reason, options) => calls.terminate(id, reason, options),
    resume: async (options) => (await calls.resumeRun(id, options).catch(ignoring("ended")))?.Resumed === true,
    retry: async ({ dryRun, ...options } = {}) =>
      dryRun ? Boolean(await calls.previewRetry(id, options).catch(ignoring("not_failed"))) : calls.retry(id, options),
    reset: (step, options) => calls.reset(id, step, options),
    settle: (step, outcome, options) => calls.settle(id, step, outcome, options),
  };
}
