/**
 * Runs one attempt of a step.
 */
import type { Json } from "../../protocol/answers.js";
import { durationMs, isLimit, type Duration } from "../values/duration.js";
import { Failure, SlctError } from "../values/errors.js";
import { topicName } from "../values/topics.js";
import { intercept } from "../values/intercept.js";
import { checkPlain, lostKind, store, toPlainJson } from "../values/json.js";
import type { Stored } from "../../protocol/run.js";
import type { StepContext } from "../process/context.js";
import type { Execution } from "../process/execution.js";
import type { Log } from "../process/log.js";
import type { NextAttempt, OpenStep, StepResult } from "../process/step.js";
import type { Subject } from "./logger.js";
import type { Attempted } from "./reports.js";
import type { Runtime } from "./runtime.js";

export interface StepEnd {
  readonly op: string;
  readonly result: StepResult;
  /** To be called when the code has got the result. Returns what the line about the end of the process should name. */
  readonly report: (isRetried: boolean, execution: Execution) => Subject;
}

export interface Attempt {
  readonly attempt: number;
  readonly execution: Execution;
  /** Aborts this attempt. */
  readonly controller: AbortController;
  readonly runtime: Runtime;
  readonly process: Subject;
  /** Sends the details of a heartbeat. */
  readonly report: (details: Json) => void;
  readonly lastDetails: Json | undefined;
  readonly publish: (stream: string, value: Stored) => Promise<void>;
}

/** Never rejects. */
export async function runAttempt(step: OpenStep, given: Attempt): Promise<StepEnd> {
  const { process, attempt, runtime } = given;
  const subject = Object.assign({}, process, { step: step.label.replace(/^step /, ""), attempt });
  const begunMs = runtime.clock.now();
  const result = await attemptOnce(step, given, runtime.reports.logOf(subject).lines);
  const tookMs = runtime.clock.now() - begunMs;
  const report: StepEnd["report"] = (isRetried, execution) => {
    const how = howEnded(result, isRetried, { ...given, execution, step });
    runtime.reports.attempted(subject, { seconds: tookMs / 1000, ...how });
    return how.isLast ? subject : process;
  };
  return { op: step.op, result, report };
}

function howEnded(
  result: StepResult,
  isRetried: boolean,
  { execution: { program }, controller, step }: Attempt & { readonly step: OpenStep },
): Omit<Attempted, "seconds"> {
  if (!("thrown" in result)) return { result: "done", isLast: false };
  const { thrown } = result;
  if (step.aborted && (thrown === step.aborted || controller.signal.reason === step.aborted))
    return { result: "cancelled", isLast: false };
  const isLast = !program.signal.aborted && program.hasFailed && program.causes.includes(step.op);
  return { result: isRetried ? "retried" : "failed", thrown, isLast };
}

async function attemptOnce(step: OpenStep, given: Attempt, log: Log): Promise<StepResult> {
  const { attempt, execution, controller, runtime, report, lastDetails } = given;
  let details: Json | undefined;
  let next: NextAttempt | undefined;
  const limits = new Limits(step, runtime, controller, () => details);
  const heartbeat = (said: Json = null) => {
    limits.heard();
    try {
      details = toPlainJson(said, `heartbeat of ${step.label}`);
      report(details);
    } catch (error) {
      // The step works all the same, and the lock is extended without its details.
      runtime.warn((error as Error).message);
    }
  };
  try {
    if (step.aborted) throw step.aborted;
    const idempotencyKey = execution.idempotencyKey(step.op);
    const retryAfter = (pause: Duration) => void (next = { After: durationMs(pause) });
    const retryAt = (time: number | string | Date) => {
      const At = new Date(time).getTime();
      if (Number.isNaN(At)) throw new Failure(`no time: ${String(time)}`, { code: "bad_time" });
      next = { At };
    };
    const publish: StepContext["publish"] = (stream, value) => {
      const stored = store(value, "what is published", "not_durable");
      checkPlain(stored.value, "what is published");
      return given.publish(topicName(stream), stored);
    };
    const more = { retryAfter, retryAt, publish, headers: { ...execution.program.headers } };
    const context = { attempt, signal: controller.signal, idempotencyKey, heartbeat, lastDetails, ...more, log };
    const value = await Promise.race([intercepted(step, context, given), limits.exceeded]);
    return checked(value, step, execution);
  } catch (thrown) {
    return { thrown, ...(details !== undefined && { details }), ...(next && { next }) };
  } finally {
    limits.end();
  }
}

function intercepted(step: OpenStep, context: StepContext, { runtime, execution, process }: Attempt): unknown {
  if (runtime.interceptors.length === 0) return step.run(context);
  const name = step.label.replace(/^step /, "");
  const task = execution.task?.activity === name ? execution.task : undefined;
  const call = { ...context, id: process.processId, name, input: task?.input };
  return intercept(runtime.interceptors, task ? "activity" : "step", call, () => step.run(context));
}

/** The limits of an attempt: its time, and the time between two heartbeats. */
class Limits {
  /** Rejects when the attempt exceeds a limit. */
  readonly exceeded: Promise<never>;
  /** To be called at each heartbeat. */
  heard: () => void = () => undefined;
  #cancel: (() => void)[] = [];

  constructor(
    { label, options }: OpenStep,
    { clock }: Runtime,
    controller: AbortController,
    said: () => Json | undefined,
  ) {
    const { timeout, heartbeat } = options;
    this.exceeded = new Promise<never>((_, reject) => {
      const set = (limit: Duration, kind: "step" | "heartbeat", what: string) =>
        clock.after(durationMs(limit), () => {
          const details = { Kind: kind, Details: said() ?? null };
          const error = new SlctError("timeout", `${label} ${what} longer than ${limit}`, { details });
          // Reject before the abort, so that an error that the step throws because of it does not count.
          reject(error);
          controller.abort(error);
        });
      if (isLimit(timeout)) this.#cancel.push(set(timeout, "step", "took"));
      if (!isLimit(heartbeat)) return;
      let cancel = set(heartbeat, "heartbeat", "was silent for");
      this.#cancel.push(() => cancel());
      this.heard = () => {
        cancel();
        cancel = set(heartbeat, "heartbeat", "was silent for");
      };
    });
    this.exceeded.catch(() => undefined);
  }

  end(): void {
    this.heard = () => undefined;
    for (const cancel of this.#cancel) cancel();
  }
}

/**
 * The result as JSON. `() => seen.add(key)` returns a whole Set, which nobody needs: it is an error only if it is used.
 * @throws Failure, because another attempt would not give JSON either
 */
function checked(value: unknown, { label }: OpenStep, { program }: Execution): StepResult {
  const what = `the result of ${label}`;
  const kind = lostKind(value);
  if (kind !== undefined && typeof value === "object") {
    return { value: {}, lost: `${what} is ${kind}, which JSON cannot hold` };
  }
  try {
    return program.values.stored(value, what);
  } catch (cause) {
    throw new Failure((cause as Error).message, { code: "not_durable", maybeDone: true, cause });
  }
}
