/**
 * Runs one attempt of a step.
 */
import {
  brokenBy,
  droppedWarning,
  hasFailed,
  interruptionOf,
  thrownBy,
  type NextAttempt,
  type OpenStep,
  type Run,
  type Span,
  type StepResult,
} from "../../interpreter/for-worker.js";
import { durationText } from "../../../protocol/duration.js";
import type { Json } from "../../../protocol/http/responses.js";
import type { Clock } from "../../client/clock.js";
import { durationMs, isLimit, type Duration } from "../../values/duration.js";
import type { Coding } from "../../values/codecs/coding.js";
import { Failure, SlctError } from "../../values/errors.js";
import { readable, writeThrown } from "../../values/frames.js";
import { withGetter } from "../../values/getter.js";
import { topicName } from "../../values/topics.js";
import { intercept } from "../../values/intercept.js";
import { fromStored, inputOf, inRun, store, storeResult } from "../../values/stored/json.js";
import type { StepContext } from "../../workflow/context.js";
import { lookOfStep } from "../../workflow/steps/catch-up.js";
import { codingOfStep } from "../../workflow/steps/room.js";
import type { Runner } from "../../workflow/replay/runner.js";
import type { Log } from "../../workflow/log.js";
import type { Subject } from "../telemetry/logger.js";
import type { Publish } from "./publishing.js";
import type { Attempted } from "../telemetry/reports.js";
import type { Runtime } from "../runtime.js";
import { keyOfStep } from "../../workflow/operations/message-keys.js";

export interface StepEnd {
  readonly op: string;
  readonly result: StepResult;
  readonly span: Span;
  /**
   * Reports the attempt. Call it when the code has got the result. It returns the subject for the log line about the
   * end of the run.
   */
  readonly report: (isRetried: boolean, runner: Runner) => Subject;
}

export interface Attempt {
  readonly attempt: number;
  readonly runner: Runner;
  /** Aborts this attempt. */
  readonly controller: AbortController;
  readonly runtime: Runtime;
  readonly workflow: Subject;
  /** Sends the details of a heartbeat. */
  readonly report: (details: Json) => void;
  readonly lastDetails: Json | undefined;
  readonly publish: Publish;
  /** How the result will be written. */
  readonly coding: Coding;
  readonly hold: (ms: number, limit: string | undefined) => void;
  /** Holds the limits that the step has as options. */
  readonly holdStep: (ms: number) => void;
  readonly look: (isForced: boolean) => Promise<void>;
  /** It is set if a rate waits for the attempt. A host calls it when its worker has begun the function of a task. */
  readonly onBegun: (() => void) | undefined;
}

/** Runs the function of the step once. It never rejects: an error is part of the result. */
export async function runAttempt(step: OpenStep, given: Attempt): Promise<StepEnd> {
  const { workflow, attempt, runtime } = given;
  const subject = Object.assign({}, workflow, { step: step.name, attempt });
  const begunMs = runtime.clock.now();
  const result = await attemptOnce(step, given, runtime.reports.logOf(subject).lines);
  const tookMs = runtime.clock.now() - begunMs;
  if (step.isDropped && !step.isHeld && "value" in result && !brokenBy(given.runner.run)) noteDropped(step, given);
  const report: StepEnd["report"] = (isRetried, runner) => {
    const how = howEnded(result, isRetried, { controller: given.controller, runner, step });
    runtime.reports.attempted(subject, { seconds: tookMs / 1000, ...how });
    return how.isLast ? subject : workflow;
  };
  return { op: step.op, result, span: { t: Math.round(begunMs), ms: Math.max(0, Math.round(tookMs)) }, report };
}

function noteDropped(step: OpenStep, { runtime, runner }: Attempt): void {
  const { id, workflow } = runner.run.origin;
  const text = droppedWarning(step);
  runtime.warn(`run ${id}: ${text}`, `${workflow.name} ${text}`);
}

function howEnded(
  result: StepResult,
  isRetried: boolean,
  { runner: { run }, controller, step }: Pick<Attempt, "runner" | "controller"> & { readonly step: OpenStep },
): Omit<Attempted, "seconds"> {
  if (!("thrown" in result)) return { result: "done", isLast: false };
  const { thrown } = result;
  if (step.aborted && (thrown === step.aborted || controller.signal.reason === step.aborted))
    return { result: "cancelled", isLast: false };
  const isLast = !interruptionOf(run) && hasFailed(run) && (thrownBy(run) ?? []).includes(step.op);
  if (step.isExhausted) return { result: "failed", thrown, isLast, isExhausted: true };
  return { result: isRetried ? "retried" : "failed", thrown, isLast };
}

async function attemptOnce(step: OpenStep, given: Attempt, log: Log): Promise<StepResult> {
  const { attempt, runner, controller, report } = given;
  const lastDetails = fromStored<Json | undefined>(given.lastDetails, runner.instance.values.bare);
  let details: Json | undefined;
  let next: NextAttempt | undefined;
  const limits = new Limits(step, given, () => details);
  const heartbeat = (said: Json = null) => {
    limits.heard();
    details = storeResult(said, inRun).value;
    report(details);
  };
  try {
    const key = keyOfStep(runner.instance, { op: step.op, is: step.is, input: step.call?.args });
    if (step.aborted && !runner.instance.remote?.hasBegun({ idempotencyKey: key, attempt })) throw step.aborted;
    if (step.aborted) controller.abort(step.aborted);
    const retryAfter = (pause: Duration) => {
      next = { After: durationMs(pause) };
      if (step.take) given.holdStep(next.After);
    };
    const retryAt = (time: number | string | Date) => {
      const At = new Date(time).getTime();
      if (Number.isNaN(At)) throw new Failure(`no time: ${String(time)}`, { code: "bad_time" });
      next = { At };
      if (step.take) given.holdStep(At - given.runtime.clock.now());
    };
    const holdQueue: StepContext["holdQueue"] = (pause, limit) => {
      next = { After: durationMs(pause) };
      given.hold(durationMs(pause), limit);
    };
    const publish: StepContext["publish"] = (stream, value, options = {}) => {
      const stored = store(value, "what is published", "not_durable");
      return given.publish(topicName(stream), stored, options);
    };
    const { remote } = runner.instance;
    const more = {
      idempotencyKey: key,
      retryAfter,
      retryAt,
      holdQueue,
      publish,
      headers: { ...runner.run.headers },
      // The worker of a host may have to wait for a thread before the function, and to upload the result after it.
      ...(remote && { endLimits: () => limits.end(), restartLimits: () => limits.restart() }),
      ...(remote && runner.run.origin.workflow.task && { remote, onBegun: given.onBegun }),
      [codingOfStep]: given.coding,
      [lookOfStep]: given.look,
    };
    // Node.js makes the signal when it is first read, which is slow, and most steps do not read it.
    const context = withGetter({ attempt, heartbeat, lastDetails, ...more, log }, "signal", () => controller.signal);
    const value = await withinLimits(intercepted(step, context, given), limits, given);
    return runner.instance.values.result(value);
  } catch (caught) {
    const thrown = readable(caught);
    return { thrown, error: writeThrown(thrown), ...(details !== undefined && { details }), ...(next && { next }) };
  } finally {
    limits.end();
  }
}

/** The function may continue after a limit, and no compensation of the run must overtake it. */
function withinLimits(running: unknown, { exceeded }: Limits, { runtime, runner: { run } }: Attempt): Promise<unknown> {
  exceeded.catch(() => {
    if (!isCompensating(run)) runtime.overdue.add(run.origin.id, running, runtime.clock.now());
  });
  return Promise.race([running, exceeded]);
}

/** Whether the compensations of the run have begun. They may have come to their end in the same turn. */
export function isCompensating({ phase }: Run): boolean {
  return phase.is !== "stopping" && "causes" in phase && phase.causes !== undefined;
}

function intercepted(step: OpenStep, context: StepContext, { runtime, runner, workflow }: Attempt): unknown {
  const code = runner.instance.codeOf(step);
  const { interceptors } = runtime.surroundings;
  if (interceptors.length === 0) return code.run(context);
  const { name } = step;
  const task = taskOf(runner.run, name);
  const call = { ...context, id: workflow.runId, name, input: task?.input };
  return intercept(interceptors, task ? "activity" : "step", call, () => code.run(context));
}

/** The input of the task. Undefined unless the run is a task of this activity. */
function taskOf({ origin, data }: Run, activity: string): { readonly input: unknown } | undefined {
  const task = origin.workflow.task && (inputOf(data) as { readonly activity: string; readonly input: unknown });
  return task?.activity === activity ? task : undefined;
}

/** The limits of an attempt: its time, and the time between two heartbeats. */
class Limits {
  /** Rejects when the attempt exceeds a limit. */
  readonly exceeded: Promise<never>;
  /** Call this at each heartbeat. It starts the heartbeat's timer again. */
  heard: () => void = () => undefined;
  readonly #start: () => void;
  #cancel: (() => void)[] = [];

  constructor(step: OpenStep, { runner, controller, runtime: { clock } }: Attempt, said: () => Json | undefined) {
    const { timeout, heartbeat } = runner.instance.codeOf(step).options;
    const { promise, reject } = Promise.withResolvers<never>();
    this.exceeded = promise;
    const after: Clock["after"] = (ms, run) => clock.afterLimit?.(this, ms, run) ?? clock.after(ms, run);
    const set = (limit: Duration, kind: "step" | "heartbeat", what: string) =>
      after(durationMs(limit), () => {
        const details = { Kind: kind, Details: fromStored(said() ?? null, runner.instance.values.bare) };
        const error = new SlctError("timeout", `${step.is} ${what} longer than ${durationText(limit)}`, { details });
        // Reject before the abort, so that an error that the step throws because of it does not count.
        reject(error);
        controller.abort(error);
      });
    const setLimits = () => {
      if (isLimit(timeout)) this.#cancel.push(set(timeout, "step", "took"));
      if (!isLimit(heartbeat)) return;
      let cancel = set(heartbeat, "heartbeat", "was silent for");
      this.#cancel.push(() => cancel());
      this.heard = () => {
        cancel();
        cancel = set(heartbeat, "heartbeat", "was silent for");
      };
    };
    this.#start = () => {
      try {
        setLimits();
      } catch (error) {
        reject(error);
      }
      if (clock.mayHang && runner.run.phase.is === "compensating")
        this.#cancel.push(clock.mayHang(this, () => runner.instance.unawaited.isWaiting));
    };
    this.exceeded.catch(() => undefined);
    this.#start();
  }

  restart(): void {
    this.end();
    this.#start();
  }

  end(): void {
    this.heard = () => undefined;
    for (const cancel of this.#cancel.splice(0)) cancel();
  }
}
