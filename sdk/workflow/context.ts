/**
 * The types of `p`, through which the code of a workflow waits and acts. A replay repeats all of it.
 *
 * Receives, sends, timers and promises are cases. They do nothing until they are awaited, or given to `p.select`
 * together with others.
 */
import type { Restored } from "../values/stored/classes.js";
import type { StepLimits } from "./steps/limits.js";
import type { Json } from "../../protocol/http/responses.js";
import type { Case, CaseOptions, ComputedCases, Fired, Received, Selected, Sent } from "../values/cases.js";
import type { Channel, ChannelLike, EndOf, SchemaInput, SchemaOutput, StandardSchema } from "../values/channel.js";
import type { Duration } from "../values/duration.js";
import type { Failure } from "../values/errors.js";
import type { Need, Place, Taken } from "../values/take.js";
import type { Topic } from "../values/topics.js";
import type { RunHeaders, StepNotes } from "../../runs/format/run.js";
import type { DefinitionRef } from "../values/reference.js";
import type { Shape, Untyped, WorkflowRef } from "../values/shape.js";
import type { RunOptions } from "../values/start.js";
import type * as web from "../values/web.js";
import type { Log } from "./log.js";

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
  /** The result gets `receiver`, a durable promise of the receiver's ID. It needs cluster version 5. */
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
   * @remarks
   * The signal does not fail if its run is missing. It waits for the retention time, counted from the last signal for
   * that ID. A run that starts in this time gets it, and otherwise it is deleted. Meanwhile `slct findings` lists it as
   * `undelivered`, with its owner `ID/~signals`. The node logs a warning when the first signal waits, and when it
   * deletes the signals.
   */
  tell<K extends keyof D["signals"] & string>(name: K, value: SchemaInput<D["signals"][K]>): Promise<void>;
  tell<T>(name: Channel<T, unknown>, value: T): Promise<void>;
  /**
   * Sends a request, and waits for the reply.
   * @param options `wait` is the time for the run to take the request, default 10 s. The reply may take longer
   * @throws Failure if its code refuses, or `gone`; SlctError `not_ready`, `ended`, `unanswered`, `invalid_value`
   * @remarks
   * - A run that does not exist gives `not_ready`. If the reply does not come, the caller gets the problem `stuck`.
   * - This call does not wake a run of an older version, so choose a `wait` that outlasts a deployment.
   * - The caller gets the reply even if the other run has been deleted or restarted since. If that happened without a
   *   reply, the caller gets the `Failure` `gone`.
   * - If `gone` or a refusal fails the caller, its retry sends a new request.
   */
  ask<K extends keyof D["requests"] & string>(
    name: K,
    value: SchemaInput<D["requests"][K]["input"]>,
    options?: { readonly wait?: Duration },
  ): Promise<SchemaOutput<D["requests"][K]["output"]>>;
  /**
   * Waits for the result of the run.
   * @remarks
   * For a child of this run, the first call gives the result of that child. Otherwise it gives the result of the run
   * that has the ID now, or gets it next.
   */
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
   * the step is retried for about an hour, and then pauses its run.
   * @remarks
   * - The default is the number of attempts whose backoffs add up to an hour: at least 10, and at most 36,000.
   * - An attempt does not count if it has called {@link StepContext.retryAfter}, or is lost with its worker.
   * - With 1, every attempt counts. A lost one fails the step with `worker_died`, which can cost one more write.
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
   * @remarks
   * With `pause`, the other running steps come to their end, and the run is paused with the problem `out_of_attempts`.
   * For an activity, the task is paused. A retry with `now` works like a resume, and you can also settle the step. A
   * cancellation or the timeout of the run ends the step, unless it is a compensation. A `Failure` and the errors of
   * `never` still fail the step.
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
  /**
   * The time for the scope. Then its open waits throw the Failure `timeout` and its steps are aborted. It can still
   * clean up. Default: no limit.
   */
  readonly timeout?: Duration;
  /**
   * With `ignore`, the scope continues to its end if the run is cancelled or fails. The code after it then gets the
   * error.
   */
  readonly cancel?: "ignore";
}

/** The options of `p.map`. */
export interface MapOptions {
  /** How many items run at once: 1 to 1,000, default 10. */
  readonly concurrency?: number;
}

/** The argument of the function of a step. */
export interface StepContext {
  /**
   * A key that is the same for every attempt of this step, and different for all other steps. Pass it on, so that the
   * other side can recognize a repeated request.
   */
  readonly idempotencyKey: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** Aborts when the run is cancelled, the attempt times out, or the worker loses the lease of the run. */
  readonly signal: web.AbortSignal;
  /**
   * Reports that the attempt still makes progress. The next attempt gets `details` as {@link lastDetails}, on any
   * worker. Call it as often as you like: the worker sends one a second.
   */
  heartbeat(details?: Json): void;
  /** The `details` of the last heartbeat of the previous attempt. */
  readonly lastDetails: Json | undefined;
  /**
   * Sets the backoff before the next attempt, as a provider has asked. Call it before the step throws. That attempt does
   * not count against `attempts`. After 10,000 such attempts, the run is paused. If the step has a `rate` or a
   * `concurrency`, nothing passes those limits with the keys of this step for that time, which is at most a day.
   */
  retryAfter(pause: Duration): void;
  /** Like {@link retryAfter}, for a point in time: unix ms, a date, or RFC 3339. */
  retryAt(time: number | string | Date): void;
  /**
   * Like {@link retryAfter}. It also lets no other run pass the limits of this run, and those of the takes around this
   * step, for that time, which is at most a day.
   * @param limit the name of the only limit to hold
   * @remarks
   * The hold affects only the keys of this run, and runs that have already passed still start.
   */
  holdQueue(pause: Duration, limit?: string): void;
  /**
   * Appends a value to a stream of the run, for `client.subscribe`. It resolves when the value is stored, or when the
   * worker has lost the run. Values that you do not await are collected for 50 ms.
   * @throws SlctError `too_large` if too many values wait to be stored
   * @remarks
   * With `buffered`, the call waits while 1,000 values or 65,536 characters wait to be stored. Any call throws
   * `too_large` if 10,000 values or 524,288 characters would wait. An activity publishes under the ID of its task,
   * which is `p.spawn(activity, input).id`.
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
   * Waits until one of the cases fires. The other cases are withdrawn, and steps and branches among them are aborted.
   * @remarks
   * - A case that is `false`, `null` or `undefined` is left out. A list of cases adds `index` to the result, which is
   *   the position in the list as you wrote it. If all cases are left out, the select throws a `TypeError`.
   * - A send on a closed channel throws `closed`. A timer and `otherwise()` give their time as `at`.
   * - The earlier event also wins between a timer and a branch that is a case. After an outage, a branch first gets the
   *   signals that came before the timer of another branch. But a timer does not wait for a step.
   * - The result of a step or a branch that loses is dropped. Waiting for it afterwards is a bug, which pauses the run.
   *   If the run fails later, a branch that has lost gets the result of its last step, so that it can call `p.defer`.
   * - `Promise.race` and `Promise.any` take only operations of `p`, and pause the run for a function. They withdraw a
   *   receive or a send that loses. All other losers continue. If a timer or a value has won, they are stopped at the end of
   *   their scope, iteration or run. Otherwise that waits for their steps and calls.
   * - A select has at most 1,024 cases. A run has at most 1,023 open waits besides its calls, and the next one pauses
   *   it with `too_large`.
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
   * @remarks
   * `from` is null if a client has sent the value, and at a private channel of this run. An ID has its namespace only if
   * that is not the namespace of this run.
   */
  recv<T = Json, End = Json | undefined>(chan: ChannelLike<never, T, End>, options?: CaseOptions): Receiving<T, End>;
  /**
   * Sends a value.
   * @throws SlctError when awaited: `closed`, `invalid_value`
   * @remarks
   * With `receipt: true`, the result has `receiver`, which you can await or select like a promise.
   *
   * - It resolves when the receiver's code has got the value, and that is stored. Until then the value can return to its
   *   channel and go to another receiver. It does not say that any work on the value has succeeded.
   * - It rejects with the `Failure` `unread` if the receiver ends or is deleted with the value before that. If that
   *   error fails the run, its retry sends the value again.
   * - Await it with the `p` of the send, so in a loop within the same iteration.
   * - A send that has begun without the option has no receipt, and the wait for it pauses the run. So new code needs
   *   `p.since` before the send.
   * - A fork cannot begin between a send and its receipt.
   */
  send<T = Json>(
    chan: ChannelLike<T, unknown>,
    value: T,
    options: SendOptions & { readonly receipt: true },
  ): SendingWithReceipt;
  send<T = Json>(chan: ChannelLike<T, unknown>, value: T, options?: SendOptions): Sending;
  /**
   * Receives the next signal with this name, even if it came long before.
   * @remarks
   * A sender without the schema, such as a webhook, can store a signal that does not fit it. The run then refuses the
   * signal, drops its value, and waits for the next one. The timeline shows it as `refused`, and the worker logs a
   * warning. A timer of the same select keeps its time.
   *
   * - If the workflow declares the signal, your code never sees the wrong value.
   * - With `channel(name, schema)`, `p.inbox` and `p.recv` first throw `invalid_value`. The run refuses the value if
   *   your code does not catch that. Either handle this error, or let it pass at once. If a `catch` or a `finally`
   *   executes a step and then lets it pass, the run is paused.
   * - At a plain channel, a machine or a service is paused and keeps the value. Correct the schema or catch the error, and
   *   resume the run. The verdict of an asynchronous schema is stored, so there you must catch the error, or make the
   *   schema synchronous.
   * - With an asynchronous schema, the steps, the branches and the `p.idle` of the same select begin again.
   * - In a handler of an object, an invalid value fails only that message.
   * - A signal that the codec cannot decode is not refused. The run has the problem `given_back` until a worker has the
   *   key.
   */
  inbox<T = Json>(name: Topic<never, T>): Incoming<T>;
  /**
   * Waits for a permit of each of 1 to 16 limits, and gets all or none. The run holds the permit until {@link free}, or
   * until the run, the `p.scope`, the item of a map or the iteration ends in which it has taken it. It needs cluster
   * version 3.
   * ```ts
   * const permit = await p.take("db", { limit: "tokens", weight: 800 });
   * ```
   * @remarks
   * - Name a limit as a string, or as `{ limit, key, weight }`. Each key has its own count and its own queue.
   * - A select has at most one take, and then no `otherwise`. Another case that is ready at once wins, so use
   *   `p.after(1)` to try a limit without waiting.
   * - A run that is paused while it waits lets others pass. A run that fails or is cancelled frees its permits before
   *   its compensations begin.
   * - Free each take, even that of a rate, because a run can hold at most 1,000.
   * - After a retry, a reset or a fork, each branch takes the permits again that it held at that point. Until then it
   *   starts no step, child or activity, and it sends and receives nothing. Other branches continue, and so does a
   *   child workflow that the branch had started before. To limit such a child, let it take the permit itself.
   * - A take around a step costs two more writes.
   */
  take(...needs: readonly (string | Need)[]): Taking;
  /** Frees a permit. A rate still counts it for one period. A second call has no effect. */
  free(place: Place): void;
  /** A timer that starts when it is awaited or selected. It starts again with every select. */
  after<Text extends string>(duration: CheckedDuration<Text>): Timer;
  /**
   * A timer that starts at this call. Use it for one deadline across several selects.
   * @remarks
   * The timer starts when a worker executes this call, and not at `p.now()`. For example, a signal comes at 9:00 while
   * no worker runs, and a worker continues the run at 11:00. Then `p.now()` shows 9:00, and `p.deadline("5m")` is at
   * 11:05.
   */
  deadline<Text extends string>(duration: CheckedDuration<Text>): Timer;
  /**
   * A timer for `p.select` that starts at this call. It loses to any case that fires before the next commit of the run.
   * So a run that returns on it leaves no unread signals in the inboxes of that select.
   * @remarks
   * If steps follow the quiet time, select once more with `p.idle(0)` before you return.
   */
  idle<Text extends string>(duration: CheckedDuration<Text>): Running<void>;
  /** A timer for a point in time: unix ms, a date, or RFC 3339. It fires at once if that time has passed. */
  at(time: number | string | Date): Timer;
  /** Waits for this time. @throws Failure `cancelled` if the run is cancelled meanwhile */
  sleep<Text extends string>(duration: CheckedDuration<Text>): Promise<void>;
  /** Receives values until the channel is closed and empty. */
  range<T = Json>(chan: ChannelLike<never, T>): AsyncIterable<T>;

  /**
   * Starts a branch: `run` executes concurrently with the rest of the workflow, and must use the `p` that it gets. The
   * branch ends with its run, scope or loop iteration.
   * @remarks
   * If nothing awaits a branch, its `Failure` is thrown at the open waits of the code that has started it, and aborts the
   * steps of that code. If that code has ended or is in a loop, the run fails.
   *
   * A branch can be stopped after it has received a signal, for example by the end of its loop iteration. The same
   * rules hold for a value of a named channel.
   *
   * - The signal returns if the branch has not changed `p.vars` since, and has not begun its next step, send or take.
   *   The next receive of the run gets it before later signals.
   * - The signal does not return if the branch has changed `p.vars`, has begun a step, or waits for a timer, because it
   *   may have had its effect. The finding `unread` lists the run, which shows the last 100 such signals as unread. Check
   *   what the branch has done before you send one again. The end of the run lists such a value of a shared channel.
   * - The signal counts as handled if the branch has finished its work and sleeps, or waits for the next such signal.
   * - It also counts as handled if the branch waits for another signal, value or promise, has returned the signal to
   *   other code, or finishes a step in a `catch` or `finally`, and if the whole run is cancelled. If no step had
   *   followed it by then, the finding `unread` lists the run.
   *
   * A run cannot see local variables. If code outside of the branch reads one, change it only after the step, because a
   * signal that returns is received again.
   */
  go<T>(run: (p: RunContext) => PromiseLike<T>): Running<T>;

  /**
   * Executes `body` with its own `p`, timeout and rule for cancellation. Its branches and calls end with it. The
   * children that it has spawned are cancelled, unless `body` returns.
   * @throws Failure `timeout` when its time is over
   * @remarks
   * The children that a `p.loop` inside the scope has spawned are not cancelled. A scope or a map never cancels a child
   * that another run has started with the same `id`.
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
   * @remarks
   * - `each` also gets the index of the item. You can change `concurrency` while a map is open. New code that changes
   *   the items needs `p.since`.
   * - After the first `Failure`, running steps are aborted and called runs are cancelled. The map throws when those
   *   steps have ended.
   * - A map that loses a select is stopped. To reply to requests while a map is open, wait for them in a branch.
   * - The timeline shows a map as one record, such as `1,200 of 5,000 done, 100 running`, with the failed and retrying
   *   steps below it. `slct run show --full` shows all items.
   * - A worker that takes over the run reads about 100 bytes and the result of each finished step.
   */
  map<T, R>(
    items: Iterable<T>,
    each: (item: T, p: RunContext, index: number) => PromiseLike<R>,
    options?: MapOptions,
  ): Running<R[]>;

  /**
   * Executes a function with side effects, and stores its result. The function executes at least once, and only after
   * everything before it is stored. An error is retried as `options.retry` says, except for a {@link Failure}. The
   * result keeps its type, except that an instance of a class without a form comes back as its fields or its `toJSON`.
   * @remarks
   * - A step may return what cannot be stored, as `() => fetch(url)` does. The run is paused if the code uses that part.
   * - If a result is too large to be stored, the run is paused, and repeats the step when you resume it.
   * - A write has only the new results. An input above 4 KiB is written once, and a large loop state only where it has
   *   changed. So the thousandth step costs as much as the first. Only activities write the input
   *   each time.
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
   * @remarks
   * The service keeps the result of a child until its parent ends, even if the child existed before this call. If a
   * loop iteration has started the child, the result stays for the retention time after that iteration. To keep it
   * longer, put the ID of the child into the loop state.
   *
   * `result` and `p.call` give the result of the run that this run has started last with this ID. If a new run takes
   * that ID before the parent awaits the result, the parent gets the `Failure` `gone`. A retry or a reset of the child
   * does not count as a new run.
   *
   * A run can start thousands of calls, spawns or steps at once. The worker stores them in several commits, and each
   * child starts once even if the worker crashes in between.
   *
   * - All steps begin at once on one worker. To protect another system, use `p.map`, or an activity with a limit.
   * - A run with 1,024 or more open waits watches only its 256 oldest calls at a time. All children execute, but if
   *   call 5,000 fails first, `Promise.all` rejects late.
   * - Other waits, such as sleeps, receives and signals to other runs, have a maximum of 1,023. For 5,000 timers, start
   *   a child for each.
   * - A handler of an object stores up to 500 children in one commit. If that commit is too large, the message fails.
   */
  spawn<Output, Input = never>(workflow: DefinitionRef<Input, Output>, ...missing: MissingInput<Input>): Child<Output>;
  spawn<Input, Output>(workflow: DefinitionRef<Input, Output>, input: Input, options?: SpawnOptions): Child<Output>;
  /**
   * Starts a child workflow or an activity, and waits for its result.
   * @remarks
   * A cancellation or a timeout of this run cancels the child, unless a scope with `cancel: "ignore"` has called it. If
   * the code does not await the child at that moment, that happens before the compensations. The run does not wait for
   * the end of the child. Use `p.spawn` for a child that must continue.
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
   * @remarks
   * A program that may reach the cluster can settle the promise by closing the channel with its ID. It sends
   * `POST /channel/{id}/close` with `{"Value": {"value": "granted"}}`, or with
   * `{"Value": {"error": {"message": "no", "code": "refused"}}}` to reject it. The first request counts, and a second
   * one gets 409 `closed`.
   */
  promise<T = Json>(): Awaiting<T>;
  /** Resolves a promise, given its ID. @throws SlctError `closed` if it is settled already */
  resolve(promise: string, value: unknown): void;
  /** Rejects a promise, given its ID. @throws SlctError `closed` if it is settled already */
  reject(promise: string, error: Error): void;

  /**
   * Executes `body` until it returns `p.done(value)`. Each iteration gets the value that the previous one has returned,
   * the loop state. The journal of finished iterations is dropped. `body` must use the `p` that it gets.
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
   * Marks a change that came with `version`. It is false only for a run of an earlier version that had already passed
   * this point when `migrate` moved it. `slct run check` tells when you can delete the call.
   * ```ts
   * if (p.since(2)) await p.step("screen", screen);
   * ```
   * @param version the version of the workflow, or a lower one. A higher one pauses the run
   * @remarks
   * - A call inside a step pauses the run.
   * - In a loop, use the `p` of the iteration. With the outer `p`, an old run keeps the old branch in all iterations.
   * - A retry keeps the old branch. A reset, a fork or a retry with `from` takes the new branch if it goes back before
   *   this call.
   * - Versions of the same form have an order: `2` < `10`, and `1.9` < `1.10`. Other strings have none.
   */
  since(version: number | string): boolean;

  /**
   * The variables: a small JSON object that clients and the console can read. It is stored with each commit.
   * @remarks
   * - An invalid value pauses the run at its next wait, or fails the message of an object.
   * - Change the variables only in the code of the workflow. A step that changes one pauses the run until you correct it.
   * - Once a loop and parallel code have changed the same variable, a repair of the run needs `force`.
   * - A replay has what a loop has changed. A branch next to the loop also sees the values in between, as long as they
   *   differ by at most 2 KiB from those of its last turn. Let the loop send it a larger value.
   * - A worker warns if a replay gives a variable another value than the run had.
   * - An object that a loop puts into the variables can be a copy in a replay, so compare such objects by ID.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- no interface is assignable to Json
  readonly vars: Record<string, any>;
  /** Aborts when the run is cancelled. */
  readonly signal: web.AbortSignal;
  /**
   * Registers a compensation, which executes if the run fails or is cancelled. Compensations execute in reverse order,
   * after all branches have stopped. It is refused in a loop and in a handler of an object. If a compensation spawns a
   * child, a retry of the run is refused until that child has completed.
   * @remarks
   * - Before the first compensation, the `signal` of each running step aborts, and the compensations wait for its end.
   * - The last compensation waits for the steps, activities and signals that a compensation has begun and not awaited,
   *   even in a helper function. If nothing catches their error, it counts as a failed compensation. It stops branches and
   *   the losers of a race. A function that still waits for a timer or a value pauses the run.
   * - That wait ends after one minute. The `signal` of such a step then aborts, and work that has not succeeded counts as
   *   a failed compensation, even if it has a `catch`. Put optional work that may never end into `p.go`.
   * - If a compensation fails, the others still execute, and the run ends with its first error. `run.retry` finishes
   *   the failed one.
   * - A compensation never waits for a limit. So a retry that only finishes one needs no permit, and can execute beside
   *   the runs that hold the permits.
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
   * @remarks
   * The journal does not record these lines, so you can add and remove them while runs are open.
   */
  readonly log: Log;
}

/** Options of `step.publish`. */
export interface PublishOptions {
  /**
   * The call resolves as soon as there is room for more values. Await it: then a fast source waits for a slow service.
   */
  readonly buffered?: boolean;
  /**
   * The value is stored in the same write as the result of the step, and not at all if the attempt fails or is lost. So
   * it is in the stream exactly once. The call resolves at once.
   */
  readonly withResult?: boolean;
}

/** A string, but no string fits it while `T` is a type parameter. */
type NameIfKnown<T> = T extends infer Known ? (Known extends never ? never : string) : never;
