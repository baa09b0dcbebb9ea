/**
 * The types of `p`, through which the code of a workflow waits and acts. A replay repeats all of it.
 *
 * Receives, sends, timers and promises are cases. They do nothing until they are awaited, or given to `p.select`
 * together with others.
 */
import type { Restored } from "../values/stored/classes.ts";
import type { StepLimits } from "./steps/limits.ts";
import type { Json } from "../../protocol/http/responses.ts";
import type { Case, CaseOptions, ComputedCases, Fired, Received, Selected, Sent } from "../values/cases.ts";
import type { Channel, ChannelLike, EndOf, SchemaInput, SchemaOutput, StandardSchema } from "../values/channel.ts";
import type { Duration } from "../values/duration.ts";
import type { Failure } from "../values/errors.ts";
import type { Need, Place, Taken } from "../values/take.ts";
import type { Topic } from "../values/topics.ts";
import type { RunHeaders, StepNotes } from "../../runs/format/run.ts";
import type { DefinitionRef } from "../values/reference.ts";
import type { Shape, Untyped, WorkflowRef } from "../values/shape.ts";
import type { RunOptions } from "../values/start.ts";
import type * as web from "../values/web.ts";
import type { Log } from "./log.ts";

/** A value that can be awaited like a promise. It does nothing until it is awaited. */
export interface Awaitable<T> extends Pick<Promise<T>, "then" | "catch" | "finally"> {}

/** The result of a receive in a run. `from` is the ID of the run that has sent the value, or null for a client. */
export type ReceivedInRun<T, End = Json | undefined> =
  | { readonly ok: true; readonly value: T; readonly from: string | null }
  | Extract<Received<never, End>, { readonly ok: false }>;

/**
 * A receive. `await` gives the value, or throws the {@link SlctError} `closed` when the channel is closed and empty.
 */
export interface Receiving<T, End = Json | undefined> extends Case<ReceivedInRun<T, End>>, Awaitable<T> {}
/** A send. It does nothing until it is awaited or selected, and is done when somebody has received the value. */
export interface Sending extends Case<Sent>, Awaitable<void> {}
/** The result of a send with `receipt: true`. */
export interface SentWithReceipt extends Sent {
  /**
   * The ID of the run that has the value for good, or null for a client. It rejects with the {@link Failure} `unread` if
   * that run has ended before its code had dealt with the value.
   */
  readonly receiver: Awaiting<string | null>;
}
/** A send with `receipt: true`. `await` gives `{ receiver }` as soon as the send is done. */
export interface SendingWithReceipt extends Case<SentWithReceipt>, Awaitable<Pick<SentWithReceipt, "receiver">> {}
/** The options of `p.send`. */
export interface SendOptions extends CaseOptions {
  /** The result gets `receiver`, a durable promise of the receiver's ID. */
  readonly receipt?: boolean;
}
/** A timer. It does nothing until it is awaited or selected. It uses the clock of the log and never fires early. */
export interface Timer extends Case<Fired>, Awaitable<void> {}
/** A take. It does nothing until it is awaited or selected. `await` gives its permit. */
export interface Taking extends Case<Taken>, Awaitable<Place> {}

/** The next message of an inbox. `await` gives its value; a select also gives its sender. */
export interface Incoming<T> extends Case<Signalled<T>>, Awaitable<T> {}

/** A signal that the run has taken. */
export interface Signalled<T> {
  readonly ok: true;
  readonly value: T;
  /**
   * The name of the token or the person that has sent it, as the node has verified it. Null if no node has: the cluster
   * has no tokens, a workflow has sent it, or it was sent straight to the channel.
   */
  readonly by: string | null;
  /** The headers of the sender, which can say anything. */
  readonly headers: RunHeaders;
}

/**
 * A request that the run has taken. Only the first reply counts. It is stored together with what the code does next.
 * @remarks
 * The caller gets `unanswered` if the branch, scope or iteration that has taken the request ends without a reply. The
 * code after a branch or a scope can still reply before its next wait. To reply later, return the request from there.
 */
export interface Asked<T, Answer> extends Signalled<T> {
  readonly reply: (answer: Answer) => void;
  /** The caller gets a {@link Failure} with this message. Its default code is `refused`. */
  readonly refuse: (message: string, code?: string) => void;
}

/** The next request with one name. The run takes it only while this is awaited or selected. */
export interface Requested<T, Answer> extends Case<Asked<T, Answer>>, Awaitable<Asked<T, Answer>> {}

/** Another run, as a workflow sees it. Made by `p.run`. */
export interface OtherRun<Output, D extends Shape> {
  /** The ID of the run: `workflow/key`. */
  readonly id: string;
  /**
   * Stores a signal for the run.
   * @throws SlctError `ended`
   * @see docs/sdk/waiting.md#signals
   */
  tell<K extends keyof D["signals"] & string>(name: K, value: SchemaInput<D["signals"][K]>): Promise<void>;
  tell<T>(name: Channel<T, unknown>, value: T): Promise<void>;
  /**
   * Sends a request, and waits for the reply.
   * @param options `wait` is the time for the run to take the request, default 10 s. The reply may take longer
   * @throws Failure if its code refuses, or `gone`; SlctError `not_ready`, `ended`, `unanswered`, `invalid_value`
   * @remarks
   * - A run that does not exist gives `not_ready`. This call does not wake a run of an older version, so choose a
   *   `wait` that outlasts a deployment.
   * - If the other run is deleted without a reply, the caller gets `gone`. After `gone` or a refusal, a retry of the
   *   caller sends a new request.
   */
  ask<K extends keyof D["requests"] & string>(
    name: K,
    value: SchemaInput<D["requests"][K]["input"]>,
    options?: { readonly wait?: Duration },
  ): Promise<SchemaOutput<D["requests"][K]["output"]>>;
  /** Waits for the result of this run's child with that ID, or else of the run that has the ID now or gets it next. */
  result(): Awaiting<Output>;
  /**
   * Cancels the run.
   * @throws SlctError `closed` if it was cancelled before
   */
  cancel(reason?: Json): void;
}

/** How a promise was settled. */
export type Settled<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: Failure };

/**
 * A step or a branch that runs. If another case of a select fires, it is aborted: the `signal` of a step aborts, a
 * branch stops at its next wait, and nobody gets the result.
 */
export interface Running<T> extends Case<Settled<T>>, Promise<T> {
  /** Aborts the step or branch. Only `p.select` calls this. */
  readonly "~abort": () => void;
}

/** A durable promise. `await` gives its value, or throws its {@link Failure}. */
export interface Awaiting<T> extends Case<Settled<T>>, Awaitable<T> {
  /** The name of the promise's channel. Closing the channel settles the promise. */
  readonly id: string;
}

/** A run that this run has spawned. It continues when this run ends. */
export interface Child<T> {
  /** The ID of the child. */
  readonly id: string;
  readonly result: Awaiting<T>;
  /** Repeats the child with the same idempotency keys, if you pass it on: `p.spawn(workflow, input, { keys })`. */
  readonly keys: string;
}

/** The options of a child. */
export interface SpawnOptions extends RunOptions {
  /** The key of the child. If a run with this key exists, it is not started again. Default: a new key for each call. */
  readonly id?: string;
  /** The `keys` of an earlier child. The steps of this child then get the same idempotency keys. */
  readonly keys?: string;
}

/** When a failed attempt is repeated. The pauses grow from `first` by `factor` up to `max`. */
export interface RetryPolicy {
  /**
   * The most attempts, including the first one. It may be `Infinity`. After the last one, the step fails. By default,
   * the step is retried for about an hour, with 10 to 36,000 attempts, and then pauses its run.
   */
  readonly attempts?: number;
  /** The backoff after the first attempt. Jitter shortens each backoff by up to 20 %. Default 1 s. */
  readonly first?: Duration;
  /** The longest backoff. Default 1 min. */
  readonly max?: Duration;
  /** Each backoff is this many times as long as the one before. Default 2. */
  readonly factor?: number;
  /**
   * The errors that are not retried: a list of values of their `code`, or a function that tests an error. A
   * {@link Failure} is never retried.
   */
  readonly never?: readonly string[] | ((error: unknown) => boolean);
  /**
   * What follows the last attempt: the step `fail`s, or its run gets a `pause`. A resume gives the step all its
   * attempts again. Default: `fail` with `attempts` and in a compensation, and otherwise `pause`.
   */
  readonly exhausted?: "fail" | "pause";
}

/** Retries and limits of a step. */
export interface StepOptions {
  /** The number of attempts and the backoff between them. */
  readonly retry?: RetryPolicy;
  /** The time for one attempt. Then the attempt fails, and its `signal` aborts. Default: no limit, but a step without a heartbeat for an hour is the finding `stalled`. */
  readonly timeout?: Duration;
  /** The longest time between two calls of `step.heartbeat`. Then the attempt fails. Default: no limit. */
  readonly heartbeat?: Duration;
}

/** The options of `p.step`. */
export interface NotedStepOptions<T> extends StepOptions, StepLimits {
  /**
   * Says how the timeline shows the result. It must not be async. If it throws, the worker warns and stores no notes.
   */
  readonly notes?: (result: T) => StepNotes;
}

/** The options of `p.scope`. */
export interface ScopeOptions {
  /** The time for the scope. Default: no limit. */
  readonly timeout?: Duration;
  /** With `ignore`, the scope continues to its end if the run is cancelled or fails. */
  readonly cancel?: "ignore";
}

/** The options of `p.map`. */
export interface MapOptions {
  /** How many items run at once: 1 to 1,000, default 10. */
  readonly concurrency?: number;
}

/** The argument of the function of a step. */
export interface StepContext {
  /** A key that is the same for every attempt of this step, and different for all other steps. */
  readonly idempotencyKey: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** Aborts when the run is cancelled, the attempt times out, or the worker loses the lease of the run. */
  readonly signal: web.AbortSignal;
  /**
   * Reports that the attempt still makes progress. The next attempt gets `details` as {@link lastDetails}, on any
   * worker. The worker sends at most one a second.
   */
  heartbeat(details?: Json): void;
  /** The `details` of the last heartbeat of the previous attempt. */
  readonly lastDetails: Json | undefined;
  /**
   * Sets the backoff before the next attempt, as a provider has asked. Call it before the step throws. That attempt
   * does not count against `attempts`. After 10,000 such attempts, the run is paused. It also holds the limits of the
   * step, for at most a day.
   */
  retryAfter(pause: Duration): void;
  /** Like {@link retryAfter}, for a point in time: unix ms, a date, or RFC 3339. */
  retryAt(time: number | string | Date): void;
  /**
   * Like {@link retryAfter}. It also lets no other run pass the limits of this run, and those of the takes around this
   * step, for that time, which is at most a day.
   * @param limit the name of the only limit to hold
   */
  holdQueue(pause: Duration, limit?: string): void;
  /**
   * Appends a value to a stream of the run, for `client.subscribe`. It resolves when the value is stored, or when the
   * worker has lost the run. Values that you do not await are collected for 50 ms.
   * @throws SlctError `too_large` if too many values wait to be stored
   * @see docs/sdk/streams.md#publish
   */
  readonly publish: <T = Json>(stream: Topic<T, unknown>, value: T, options?: PublishOptions) => Promise<void>;
  /** The headers of the run. */
  readonly headers: Readonly<RunHeaders>;
  /** Writes to the `logger` of the worker, in every attempt. */
  readonly log: Log;
}

/** The identity of a run. */
export interface RunInfo {
  /** The ID of the run: `name/key`. */
  readonly id: string;
  /** The name of the workflow. */
  readonly name: string;
  /** The key of the run, such as `17` in `order/17`. */
  readonly key: string;
  /** The version of the workflow. */
  readonly version: string;
  /** The time at which the run started, in unix ms. */
  readonly startedAt: number;
  /**
   * The number of task deliveries since the last commit, including this one. A replay may give another number, so do
   * not branch on it.
   */
  readonly attempt: number;
}

/**
 * A {@link Duration}, but not a literal that cannot be one, such as "1 month". `Text` is inferred only from literals,
 * so every other string passes.
 */
type CheckedDuration<Text extends string> = [WrongText<Text>] extends [never]
  ? Duration
  : `${Text}` & { readonly "needs a number and one of the units": "ms s m h d w" };

type WrongText<Text extends string> = Text extends unknown
  ? Record<never, never> extends Record<Text, 0>
    ? never
    : Lowercase<Text> extends `${string}${"mo" | "year"}${string}`
      ? Text
      : Text extends `${string}${0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9}${string}` | ""
        ? never
        : Text
  : never;

/** Makes the compiler report a missing argument if a workflow needs an input. */
type MissingInput<Input> = [Input] extends [never]
  ? []
  : null extends Input
    ? []
    : undefined extends Input
      ? []
      : [input: never];

/** Ends a loop. Made by {@link LoopContext.done}. */
export interface LoopDone<R> {
  readonly done: true;
  readonly value: R;
}

/** The `p` for the body of a loop. */
export interface LoopContext extends RunContext {
  /** Return its result from the body to end the loop with `value`. */
  done(): LoopDone<void>;
  done<R>(value: R): LoopDone<R>;
}

/**
 * `p`: all that the code of a workflow may wait for and do. The service stores the results, so that a replay repeats
 * them.
 * @throws SlctError from what is awaited. `journal_mismatch` pauses the run. `not_durable` usually fails it, but pauses
 *   it for a promise that is not from `p`, and for a wrong value in `p.vars`
 */
export interface RunContext {
  /**
   * Waits until one of the cases fires. The others are withdrawn or aborted.
   * @see docs/sdk/waiting.md#select
   */
  select<C extends ComputedCases>(
    cases: C,
    options?: {
      /**
       * Which case fires if several are ready: a `random` one that came before any overdue timer (default), or the
       * first in `order`.
       */
      readonly choice?: "random" | "order";
    },
  ): Promise<Selected<C>>;
  /**
   * Receives a value. A select also gives its sender as `from`.
   * @throws SlctError when awaited: `closed` if the channel is closed and empty, `invalid_value`
   */
  recv<T = Json, End = Json | undefined>(chan: ChannelLike<never, T, End>, options?: CaseOptions): Receiving<T, End>;
  /**
   * Sends a value.
   * @throws SlctError when awaited: `closed`, `invalid_value`
   * @see docs/sdk/waiting.md#senders-and-receipts
   */
  send<T = Json>(
    chan: ChannelLike<T, unknown>,
    value: T,
    options: SendOptions & { readonly receipt: true },
  ): SendingWithReceipt;
  send<T = Json>(chan: ChannelLike<T, unknown>, value: T, options?: SendOptions): Sending;
  /**
   * Receives the next signal with this name, even if it came long before.
   * @see docs/sdk/waiting.md#signals
   */
  inbox<T = Json>(name: Topic<never, T>): Incoming<T>;
  /**
   * Waits for a permit of each of 1 to 16 limits, and gets all or none.
   * ```ts
   * const permit = await p.take("db", { limit: "tokens", weight: 800 });
   * ```
   * @see docs/sdk/limits.md#limit-a-part-of-a-workflow
   */
  take(...needs: readonly (string | Need)[]): Taking;
  /** Frees a permit. A rate still counts it for one period. A second call has no effect. */
  free(place: Place): void;
  /** A timer that starts when it is awaited or selected. It starts again with every select. */
  after<Text extends string>(duration: CheckedDuration<Text>): Timer;
  /** A timer that starts at this call. Use it for one deadline across several selects. */
  deadline<Text extends string>(duration: CheckedDuration<Text>): Timer;
  /**
   * A timer for `p.select` that starts at this call. It loses to any case that fires before the next commit of the run.
   *
   */
  idle<Text extends string>(duration: CheckedDuration<Text>): Running<void>;
  /** A timer for a point in time: unix ms, a date, or RFC 3339. It fires at once if that time has passed. */
  at(time: number | string | Date): Timer;
  /** Waits for this time. @throws Failure `cancelled` if the run is cancelled meanwhile */
  sleep<Text extends string>(duration: CheckedDuration<Text>): Promise<void>;
  /** Receives values until the channel is closed and empty. */
  range<T = Json>(chan: ChannelLike<never, T>): AsyncIterable<T>;

  /**
   * Starts a branch: `run` executes concurrently with the rest of the workflow, and must use the `p` that it gets.
   * @see docs/sdk/children.md#branches
   */
  go<T>(run: (p: RunContext) => PromiseLike<T>): Running<T>;

  /**
   * Executes `body` with its own `p`, timeout and rule for cancellation.
   * @throws Failure `timeout` when its time is over
   * @see docs/sdk/children.md#scopes-typescript
   */
  scope<T>(body: (p: RunContext) => PromiseLike<T>, options?: ScopeOptions): Running<T>;

  /**
   * Executes `each` for all items, some at a time, and gives the results in the order of the items. `each` must use the
   * `p` that it gets.
   * ```ts
   * const sums = await p.map(rows, (row, p) => p.step("book", () => book(row)), { concurrency: 100 });
   * ```
   * @throws the first Failure of an item, after the other running items have stopped; RangeError for a wrong
   *   concurrency
   * @see docs/sdk/children.md#many-items
   */
  map<T, R>(
    items: Iterable<T>,
    each: (item: T, p: RunContext, index: number) => PromiseLike<R>,
    options?: MapOptions,
  ): Running<R[]>;

  /**
   * Executes a function with side effects, and stores its result. The function executes at least once, and only after
   * everything before it is stored.
   * @see docs/sdk/guide.md#steps
   */
  step<T>(
    name: NameIfKnown<T>,
    run: (step: StepContext) => Promise<T> | T,
    options?: NotedStepOptions<T>,
  ): Running<Restored<T>>;
  /** In a generic function, the compiler cannot tell what comes back, and takes the type of the result. */
  step<T>(name: string, run: (step: StepContext) => Promise<T> | T, options?: NotedStepOptions<T>): Running<T>;

  /**
   * Starts a child workflow or an activity, and does not wait for it. It begins with the next commit of this run.
   * @see docs/sdk/children.md#children
   */
  spawn<Output, Input = never>(workflow: DefinitionRef<Input, Output>, ...missing: MissingInput<Input>): Child<Output>;
  spawn<Input, Output>(workflow: DefinitionRef<Input, Output>, input: Input, options?: SpawnOptions): Child<Output>;
  /**
   * Starts a child workflow or an activity, and waits for its result.
   * @see docs/sdk/children.md#children
   */
  call<Output, Input = never>(
    workflow: DefinitionRef<Input, Output>,
    ...missing: MissingInput<Input>
  ): Awaiting<Output>;
  call<Input, Output>(workflow: DefinitionRef<Input, Output>, input: Input, options?: SpawnOptions): Awaiting<Output>;
  /** The handle of the run with this ID, such as `order/17`. The compiler does not check its signals and requests. */
  run<Output = Json>(id: string): OtherRun<NoInfer<Output>, Untyped>;
  /** The handle of the run of `workflow` with this key. */
  run<Output, D extends Shape = Untyped>(workflow: WorkflowRef<never, Output, D>, key: string): OtherRun<Output, D>;

  /** Makes a private channel with a unique name. Other runs can use it if you give them that name. */
  chan<T = Json, End = Json | undefined>(buffer?: number): Channel<T, T, End>;
  chan<T>(buffer: number, schema: StandardSchema<unknown, T>): Channel<T>;
  /** Gives a channel a buffer for `buffer` values. @throws SlctError `exists` if it has another one; `closed` */
  make(chan: ChannelLike<never, unknown>, buffer: number): void;
  /** Closes a channel. Current and later receivers get `value`. @throws SlctError `closed` if it is closed already */
  close<End>(chan: ChannelLike<never, unknown, End>, value?: EndOf<End>): void;

  /**
   * Makes a promise. Anyone who knows its ID can settle it: with {@link resolve}, `client.resolve`, or curl.
   * @see docs/sdk/waiting.md#promises
   */
  promise<T = Json>(): Awaiting<T>;
  /** Resolves a promise, given its ID. @throws SlctError `closed` if it is settled already */
  resolve(promise: string, value: unknown): void;
  /** Rejects a promise, given its ID. @throws SlctError `closed` if it is settled already */
  reject(promise: string, error: Error): void;

  /**
   * Executes `body` until it returns `p.done(value)`. Each iteration gets the carry that the previous one has
   * returned. `body` must use the `p` that it gets.
   */
  loop<Carry, R = void>(
    carry: Carry,
    body: (carry: Carry, p: LoopContext) => PromiseLike<Carry | LoopDone<R>>,
  ): Promise<R>;

  /** The time of the run's last event, such as the end of a step, in unix ms. It stands still while code executes. */
  now(): number;
  /** A random number in [0, 1), which is the same in each replay. */
  random(): number;
  /** A random UUID of version 4, which is the same in each replay. */
  uuid(): string;

  /**
   * Marks a change that came with `version`. It is false only for an older run that had already passed this point.
   * ```ts
   * if (p.since(2)) await p.step("screen", screen);
   * ```
   * @param version the version of the workflow, or a lower one. A higher one pauses the run
   * @see docs/sdk/changing-code.md#mark-a-change
   */
  since(version: number | string): boolean;

  /**
   * The variables: a small JSON object that clients and the console can read. It is stored with each commit.
   * @remarks
   * A branch next to a loop sees the variables that the loop changes in a replay only while they differ by at most 2
   * KiB from those of its last turn. Let the loop send it a larger value. An object from a loop can be a copy in a
   * replay, so compare such objects by ID.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- no interface is assignable to Json
  readonly vars: Record<string, any>;
  /** Aborts when the run is cancelled. */
  readonly signal: web.AbortSignal;
  /**
   * Registers a compensation, which executes if the run fails or is cancelled.
   * @see docs/sdk/guide.md#compensation
   */
  defer(compensate: () => PromiseLike<unknown>): void;
  /** The identity of the run. */
  readonly info: RunInfo;
  /**
   * The headers of the run's start, or in an object those of the message. The run passes them on to all that it starts
   * and signals.
   */
  readonly headers: Readonly<RunHeaders>;
  /**
   * Writes to the `logger` of the worker, and stays silent during a replay. Only lines since the last commit can appear
   * twice, after a crash or a pause.
   */
  readonly log: Log;
}

/** Options of `step.publish`. */
export interface PublishOptions {
  /** The call resolves as soon as there is room for more values. */
  readonly buffered?: boolean;
  /**
   * The value is stored in the same write as the result of the step, and not at all if the attempt fails or is lost.
   */
  readonly withResult?: boolean;
}

/** A string, but no string fits it while `T` is a type parameter. */
type NameIfKnown<T> = T extends infer Known ? (Known extends never ? never : string) : never;
