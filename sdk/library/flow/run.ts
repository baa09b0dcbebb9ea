/**
 * The state of one execution of a flow, and its rules: which steps may start, what follows when one ends, and what to
 * compensate.
 *
 * This file does no I/O. Its functions change the {@link FlowRun} that they get, which the workflow keeps as the carry
 * of its loop.
 */
import { Failure, readError, writeError } from "../../values/errors.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import { traceIn, withoutTrace } from "../../../runs/format/values/trace.ts";
import { noStep } from "./graph.ts";
import { bytesOf, type FlowReply, type MessageData, type StoredInput } from "./message.ts";
import type { FlowStatus } from "./status.ts";
import type { FlowStep } from "./step.ts";

/** A larger response stays with the run of its step, because the flow is stored as a whole at each event. */
const storedBytesMax = 4096;
/** The result of a run is stored twice in one request, which has at most 4 MiB. */
const outputBytesMax = 2 * 1024 * 1024 - 16 * 1024;

export interface StepRun {
  step: FlowStep;
  status: FlowStatus;
  /** How often the step was started. */
  begun: number;
  /** The ID of the step's run. While the flow names that run, the service keeps its result. */
  process?: string;
  /** The source of the step's idempotency keys, which stay the same when it is started again. */
  keys?: string;
  response?: FlowReply;
  error?: WrittenError;
  /** If this step is a fallback, the ID of the failed step that it replaces. */
  standsFor?: string;
  /** The step has not succeeded, but may have had its effect. */
  maybeDone?: true;
  /** The position of the step's end among the ends of all steps that may need a compensation. */
  ended?: number;
  undo?: "running" | "done" | WrittenError;
  /** How often the step was compensated before it was started again by hand. */
  undone?: number;
}

export interface FlowRun {
  readonly request: MessageData;
  /** The steps, in the order in which they were added. */
  steps: StepRun[];
  status: FlowStatus;
  /** The flow is ending with an error: running steps are cancelled, and finished ones are compensated. */
  ending?: { readonly status: "failure" | "aborted"; readonly error: WrittenError };
  /** When the timeout ends, unix ms. */
  readonly endAt?: number;
  readonly onFailure: "undo" | "suspend";
  /** The highest {@link StepRun.ended}. */
  ends: number;
  /** The channel for commands is closed, so the flow no longer listens to it. */
  isDeaf?: true;
}

/** Takes the steps that may start now. They count as running from now on. */
export function beginSteps(run: FlowRun): readonly StepRun[] {
  if (run.ending || run.status !== "running") return [];
  const due = run.steps
    .filter((one) => one.status === "pending" && !isUnneeded(run, one))
    .filter(({ step }) => step.requires.every((id) => replyOf(run, id) !== undefined));
  for (const one of due) {
    one.status = "running";
    one.begun += 1;
  }
  return due;
}

export function inputOf(run: FlowRun, { step, standsFor }: StepRun, flow: string): StoredInput {
  // A fallback gets the same input as the step that it replaces.
  const responses = originOf(run, step.id).step.requires.map((id) => [id, replyOf(run, id)]);
  const error = standsFor === undefined ? undefined : find(run, standsFor).error;
  return {
    flow,
    step: step.id,
    request: run.request,
    responses: Object.fromEntries(responses) as StoredInput["responses"],
    ...(standsFor !== undefined && error && { failed: { step: standsFor, error } }),
  };
}

/** Records the end of a step. */
export function endStep(run: FlowRun, id: string, outcome: MessageData | Failure): void {
  const one = find(run, id);
  if (!(outcome instanceof Failure)) {
    const bytes = bytesOf(outcome);
    const from = bytes > storedBytesMax ? one.process : undefined;
    return succeed(run, one, from === undefined ? outcome : { from, bytes });
  }
  if (outcome.maybeDone || outcome.code === "cancelled") {
    one.maybeDone = true;
    one.ended = run.ends += 1;
  }
  if (run.ending) {
    one.status = "aborted";
    return;
  }
  one.status = "failure";
  // The endpoint of a fallback gets this error, and so do the details of the flow's own error. So it loses its trace.
  const { class: name, frames, ...whole } = writeError(outcome);
  one.error = withoutTrace(whole);
  const fallback = one.step.fallback;
  if (fallback !== undefined) find(run, fallback).standsFor = id;
  else if (run.onFailure === "suspend" || run.status === "suspend") run.status = "suspend";
  else {
    const details = { Step: id, Error: { ...one.error } };
    const message = `step ${id}: ${outcome.message}`;
    endRun(run, "failure", readError({ message, code: "step_failed", details, class: name, frames }));
  }
}

/** Begins to stop and compensate the flow. */
export function endRun(run: FlowRun, status: "failure" | "aborted", error: Failure): void {
  if (run.ending) return;
  run.ending = { status, error: writeError(error) };
  run.status = "running";
  for (const one of run.steps) if (one.status === "pending") one.status = "aborted";
}

/**
 * Takes the next step to compensate, beginning with the one that finished last. When the flow ends, every step that may
 * have had an effect is compensated. Before that, only steps whose fallback takes over are. Returns undefined while
 * another compensation runs.
 */
export function beginCompensation(run: FlowRun): StepRun | undefined {
  if (run.status === "suspend" || run.steps.some(({ undo: compensation }) => compensation === "running"))
    return undefined;
  const isOver = run.ending !== undefined && !isRunning(run);
  const [last] = run.steps
    .filter(({ step, undo: compensation }) => step.compensate !== undefined && compensation === undefined)
    .filter((one) => (one.maybeDone && isReplaced(one)) || (isOver && (one.maybeDone || one.status === "success")))
    .sort((a, b) => (b.ended ?? 0) - (a.ended ?? 0));
  if (last) last.undo = "running";
  return last;
}

export function endCompensation(run: FlowRun, id: string, outcome: MessageData | Failure): void {
  const one = find(run, id);
  one.undo = outcome instanceof Failure ? withoutTrace(writeError(outcome)) : "done";
  if (one.undo === "done" && one.status === "success") one.status = "aborted";
}

/** Whether a step runs. When the flow ends, it is being stopped. */
export function isRunning(run: FlowRun): boolean {
  return run.steps.some(({ status }) => status === "running");
}

/** Why a step has failed, and why it could not be compensated. */
export function errorOf({ error, undo: compensation }: StepRun): string | undefined {
  const texts = [error?.message, typeof compensation === "object" && `undoing it: ${compensation.message}`];
  return texts.filter(Boolean).join("; ") || undefined;
}

/** The effect of a step that has begun. Undefined if it certainly had none. */
export function effectOf({
  status,
  maybeDone,
  undo: compensation,
}: StepRun): "done" | "undone" | "unknown" | undefined {
  if (compensation === "done") return "undone";
  return status === "success" ? "done" : maybeDone && "unknown";
}

/** The result or the error of the flow, if it has ended. The flow gets its last status then. */
export function outcomeOf(run: FlowRun): { readonly [step: string]: FlowReply } | Failure | undefined {
  const isBusy = isRunning(run) || run.steps.some(({ undo: compensation }) => compensation === "running");
  if (isBusy || run.status === "suspend") return undefined;
  const outcome = run.ending ? failureOf(run, run.ending.error) : outputOf(run);
  if (outcome !== undefined) run.status = run.ending?.status ?? "success";
  return outcome;
}

/** Begins to compensate a flow whose result would be too large to store. */
export function checkOutput(run: FlowRun): void {
  if (run.ending || run.status === "suspend") return;
  const sizes = Object.values(outputOf(run) ?? {}).map((one) => ("from" in one ? one.bytes : bytesOf(one)));
  const bytes = sizes.reduce((sum, one) => sum + one, 0);
  if (bytes <= outputBytesMax) return;
  const message = `the answers of the last steps have ${bytes} bytes, more than ${outputBytesMax}`;
  endRun(run, "failure", new Failure(message, { code: "too_large" }));
}

/** The responses of the steps that no other step requires, if all steps have ended. */
function outputOf(run: FlowRun): { readonly [step: string]: FlowReply } | undefined {
  const isOver = run.steps.every((one) => replyOf(run, one.step.id) !== undefined || isUnneeded(run, one));
  if (!isOver) return undefined;
  const required = run.steps.flatMap(({ step }) => step.requires);
  const last = run.steps
    .filter((one) => !isUnneeded(run, one) && one.standsFor === undefined)
    .filter(({ step }) => !required.includes(step.id));
  return Object.fromEntries(last.map(({ step }) => [step.id, replyOf(run, step.id) as FlowReply]));
}

/** Whether the step has failed, and its fallback has taken over. */
export function isReplaced({ step, status }: StepRun): boolean {
  return status === "failure" && step.fallback !== undefined;
}

/** @param response the step's response, or the run that has it */
export function succeed(run: FlowRun, one: StepRun, response: FlowReply): void {
  delete one.maybeDone;
  run.ends += 1;
  Object.assign(one, { status: "success", response, ended: run.ends });
}

/** The response of a step, or of its fallback. A step that was compensated still has its response. */
function replyOf(run: FlowRun, id: string): FlowReply | undefined {
  const { step, status, response } = find(run, id);
  return status === "failure" && step.fallback !== undefined ? replyOf(run, step.fallback) : response;
}

/** Whether a step is a fallback that is not needed, because its step has not failed. */
function isUnneeded(run: FlowRun, { step, status, standsFor }: StepRun): boolean {
  return status === "pending" && standsFor === undefined && run.steps.some((one) => one.step.fallback === step.id);
}

/** The first step in a chain of fallbacks. */
function originOf(run: FlowRun, id: string): StepRun {
  const one = find(run, id);
  return one.standsFor === undefined ? one : originOf(run, one.standsFor);
}

function failureOf(run: FlowRun, error: WrittenError): Failure {
  const broken = run.steps.flatMap(({ step, undo: compensation }) =>
    typeof compensation === "object" ? [`; undoing ${step.id}: ${compensation.message}`] : [],
  );
  const { message, code, details } = error;
  return readError({ message: message + broken.join(""), code, details, ...traceIn(error) });
}

/** @throws Failure `no_step` */
export function find(run: FlowRun, id: string): StepRun {
  const one = run.steps.find(({ step }) => step.id === id);
  if (one === undefined) throw noStep(id);
  return one;
}
