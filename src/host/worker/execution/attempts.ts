/**
 * The attempts of steps that one worker runs, from the order until the worker may forget the outcome.
 *
 * They belong to a run and not to an execution: when the code of a run is replayed after a refusal, its steps continue.
 */
import { countsAttempt, pausesStep } from "../../../../sdk/interpreter/for-code.ts";
import type { RunningData } from "../../../../runs/format/run.ts";
import { restoreOf } from "../../../../sdk/client/runs/access.ts";
import type { Run } from "../../../../sdk/interpreter/for-code.ts";
import type { StepContext } from "../../../../sdk/workflow/context.ts";
import { Failure, isSlctError, remoteError, writeError } from "../../../../sdk/values/errors.ts";
import { failureOf, writtenErrorOf } from "../protocol/errors.ts";
import type { Link } from "../session/link.ts";
import type { AttemptMessage, AttemptOrder, Ended, Refused } from "../protocol/messages.ts";
import { wrong } from "../protocol/schemas.ts";
import { fromWire } from "../protocol/values.ts";
import { weightOf } from "../session/weight.ts";

/** Characters that one attempt has published and that wait for room in its stream. */
const waitingLengthMax = 4 * 1024 * 1024;
/** What a waiting value costs besides its text. */
const valueWeight = 200;

type Attempt = Pick<StepContext, "idempotencyKey" | "attempt">;

/**
 * Makes an ID that no other attempt has, even if a retry or a restore has repeated a step with its key. After a restore
 * that step may have other arguments, so it must not get the result that the worker has kept. The ID ends with a space
 * and the ID of the run.
 */
export function attemptId(
  { id, restore }: { readonly id: string; readonly restore: string | undefined },
  { retried }: Pick<RunningData, "retried">,
  step: Attempt,
): string {
  const inCluster = restore === undefined ? "" : `@${restore}`;
  return `${step.idempotencyKey}.${retried?.round ?? 0}.${step.attempt}${inCluster} ${id}`;
}

/** Undefined if the attempt has begun in a cluster that was not restored. */
export function restoreIn(attempt: string): string | undefined {
  return /^[^ @]*@(\S+) /.exec(attempt)?.[1];
}

export interface Order {
  readonly run: Run;
  /** Tells the worker which function to run. */
  readonly subject: Pick<AttemptOrder, "Run" | "Op" | "Task">;
  /** The name that the journal has for the step. */
  readonly entry: string;
  /** The line of the user's code that has called the step. */
  readonly place?: string | undefined;
  /** The idempotency key for the function, if that is not the step's own. */
  readonly key?: string | undefined;
  /** Gets the message with which the attempt has ended, even if it has failed. */
  readonly onEnded?: (ended: Ended) => void;
}

/** The context of an attempt, with the further methods that the SDK's worker offers only to a host. */
interface HostedStep extends StepContext {
  /** The limits `timeout` and `heartbeat` no longer apply to this attempt. */
  endLimits(): void;
  /** They apply again, from now. */
  restartLimits(): void;
  /** Tells a rate that the function of a task has begun. */
  readonly onBegun?: (() => void) | undefined;
}

interface Held {
  executions: number;
  /** Attempts whose end is not stored. */
  ended: { readonly n: number; readonly entry: string }[];
}

export class Attempts {
  /** Characters of published values that wait. */
  weight = 0;
  /** The client of the session, which knows whether the cluster was restored. */
  client: object | undefined;
  /** Gets the number of tasks whose functions continue although the host no longer waits for them. */
  onOverdue: (count: number) => void = () => undefined;
  readonly #overdue = new Set<number>();
  /** The IDs of the attempts that the worker has from earlier sessions. */
  readonly #kept: ReadonlySet<string>;
  readonly #link: Link;
  /** The attempts of each run that has an execution, by the ID of the run. */
  readonly #held = new Map<string, Held>();

  constructor(link: Link, kept: readonly string[]) {
    this.#link = link;
    this.#kept = new Set(kept);
  }

  /** Whether the worker has this attempt from an earlier session. */
  isKept(run: Run, step: Attempt): boolean {
    return this.#kept.has(this.#idOf(run, step));
  }

  #idOf({ origin, data }: Run, step: Attempt): string {
    return attemptId({ id: origin.id, restore: restoreOf(this.client) }, data, step);
  }

  /** @returns the message with the result. @throws the error of the attempt */
  async run(order: Order, step: StepContext): Promise<Ended> {
    const { signal } = step;
    const stream = new Publications(step, order.place, (change) => (this.weight += change));
    let n = 0;
    const abort = () => {
      this.#link.send({ Is: "abort", N: n });
      if (order.subject.Task && isSlctError(signal.reason) && !(signal.reason instanceof Failure))
        this.onOverdue(this.#overdue.add(n).size);
    };
    if (this.isKept(order.run, step)) (step as HostedStep).onBegun?.();
    const ended = await new Promise<Ended>((resolve, fail) => {
      const refuse = ({ kind, problem }: Refused) => {
        const message = `The host refuses \`${kind}\` of the step: ${problem}`;
        stream.refuse(new Failure(message, { code: "bad_request" }), kind === "ended" ? undefined : abort);
        if (kind === "ended") resolve({ Is: "ended" });
        return kind === "ended";
      };
      const take = (message: AttemptMessage | Refused) => {
        if (message.Is === "refused") return refuse(message);
        if (message.Is === "ended") resolve(message);
        else if (message.Is === "heartbeat") takeHeartbeat(step as HostedStep, message);
        else if (message.Is === "returned") (step as HostedStep).endLimits();
        else stream.add(message, { onStored: () => this.#link.send({ Is: "stored", N: n }), onRefused: abort });
        return message.Is === "ended";
      };
      n = this.#link.ask((N) => lineOf({ N, ID: this.#idOf(order.run, step) }, order, step), {
        fail,
        take: (message) => {
          if (message.Is === "turns" || message.Is === "fields" || message.Is === "input")
            throw wrong(`question ${message.N} needs ended, not ${message.Is}`);
          return take(message);
        },
      });
      if (signal.aborted) abort();
      signal.addEventListener("abort", abort);
    }).finally(() => signal.removeEventListener("abort", abort));
    if (this.#overdue.delete(n)) this.onOverdue(this.#overdue.size);
    const refusal = await stream.done;
    this.#noteEnd(order, n);
    order.onEnded?.(ended);
    if (refusal) throw refusal;
    if (ended.Error === undefined) return ended;
    if (signal.aborted && !ended.Final) throw signal.reason;
    if (ended.RetryAfter !== undefined) step.retryAfter(ended.RetryAfter);
    const error = ended.Final ? failureOf(ended.Error) : remoteError(writtenErrorOf(ended.Error));
    if (ended.Counts) countsAttempt(error);
    throw error;
  }

  /** An execution of this run has begun. */
  opened(id: string): void {
    const held = this.#held.get(id) ?? { executions: 0, ended: [] };
    held.executions += 1;
    this.#held.set(id, held);
  }

  /** The service has stored a commit of this run. It has the end of each attempt that the run has got. */
  stored(run: Run): void {
    const { id } = run.origin;
    const held = this.#held.get(id);
    if (held === undefined || run.commits.partialCommits.length > 0) return;
    held.ended = held.ended.filter(({ n, entry }) => {
      const step = run.open.get(entry);
      const isOnItsWay = step?.kind === "step" && step.state === "running";
      if (!isOnItsWay) this.#link.send({ Is: "saved", N: n });
      return isOnItsWay;
    });
  }

  closed(id: string): void {
    const held = this.#held.get(id);
    if (held === undefined || --held.executions > 0) return;
    this.#held.delete(id);
    for (const { n } of held.ended) this.#link.send({ Is: "saved", N: n });
  }

  #noteEnd({ run, entry }: Order, n: number): void {
    const held = this.#held.get(run.origin.id);
    if (held) held.ended.push({ n, entry });
    else this.#link.send({ Is: "saved", N: n });
  }
}

function takeHeartbeat(step: HostedStep, { Value, Queued, Begun }: Extract<AttemptMessage, { Is: "heartbeat" }>): void {
  if (Begun) step.onBegun?.();
  else if (Queued === undefined) step.heartbeat(fromWire(Value));
  else if (Queued) step.endLimits();
  else if (!step.signal.aborted) step.restartLimits();
}

function lineOf({ N, ID }: { readonly N: number; readonly ID: string }, order: Order, step: StepContext): string {
  const { subject, key: Key = step.idempotencyKey } = order;
  const { attempt: Attempt, lastDetails: LastDetails } = step;
  const AwaitsBegin = (step as HostedStep).onBegun && true;
  return JSON.stringify({ Is: "attempt", N, ...subject, ID, Attempt, Key, LastDetails, AwaitsBegin });
}

/** Passes the values of one attempt to its streams in their order, as fast as there is room. */
class Publications {
  /** Resolves when all values so far are passed on, with the error if one of them was refused. */
  done: Promise<Error | undefined> = Promise.resolve(undefined);
  readonly #step: StepContext;
  readonly #place: string | undefined;
  readonly #onWeight: (change: number) => void;
  #waiting = 0;
  #refusal: Error | undefined;

  constructor(step: StepContext, place: string | undefined, onWeight: (change: number) => void) {
    this.#place = place;
    this.#step = step;
    this.#onWeight = onWeight;
  }

  /** Fails the attempt with this error, unless an earlier one has done so. Only a `Failure` can fail the run. */
  refuse(error: unknown, onFirst: (() => void) | undefined): void {
    if (this.#refusal !== undefined) return;
    const { message, code = "bad_request" } = writeError(error);
    const place = this.#place === undefined ? "" : ` (${this.#place})`;
    const isFinal = error instanceof Failure;
    this.#refusal = isFinal ? new Failure(message + place, { code, maybeDone: true }) : new Error(message + place);
    if (!isFinal) pausesStep(this.#refusal);
    this.done = this.done.then(() => this.#refusal);
    onFirst?.();
  }

  add(
    { Stream, Value = null, Confirm, WithResult = false }: AttemptMessage & { readonly Is: "publish" },
    { onStored, onRefused }: { readonly onStored: () => void; readonly onRefused: () => void },
  ): void {
    const text = JSON.stringify(Value);
    const length = text.length;
    const weight = weightOf(text) + valueWeight;
    const refuse = (error: unknown) => this.refuse(error, onRefused);
    if (this.#waiting + length > waitingLengthMax) {
      const message = `more than ${waitingLengthMax} characters of published values wait: await publish at times`;
      refuse({ message, code: "too_large" });
    }
    const weigh = (sign: number) => {
      this.#waiting += sign * length;
      this.#onWeight(sign * weight);
    };
    const publish = async () => {
      const options = { buffered: !Confirm, withResult: WithResult };
      if (this.#refusal === undefined) await this.#step.publish(Stream, fromWire(Value), options);
    };
    weigh(1);
    this.done = this.done.then(async () => {
      await publish().catch(refuse);
      weigh(-1);
      if (Confirm) onStored();
      return this.#refusal;
    });
  }
}
