/**
 * Steps and flows as plain data, which can be saved, sent and changed.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import { Failure } from "../../values/errors.ts";
import { endpointOf, type Endpoint, type EndpointLike } from "./endpoint.ts";
import { checkGraph, stepsMax } from "./graph.ts";

/** A step of a flow, as plain data. Made by {@link step}. */
export interface FlowStep {
  /** 1–50 letters, digits, `_`, `-` and `.`. */
  readonly id: string;
  readonly endpoint: Endpoint;
  /** IDs of the steps that must succeed before this one starts. */
  readonly requires: readonly string[];
  /** ID of the step that runs if this one fails. Its response replaces the missing one. */
  readonly fallback?: string;
  /** Compensates this step if the flow fails or is aborted. */
  readonly compensate?: Endpoint;
}

/** Where a step is done, which steps it requires, and what happens if it fails. */
export interface FlowStepOptions {
  /**
   * What the step calls: an activity, a workflow, a string, or `{ uri, timeout, heartbeat, retry }`.
   * @remarks
   * - `activity://queue/name` or `queue.name` calls the activity, and `process://name/version` calls the workflow.
   * - `chan://name` sends the input on the channel, and succeeds with `null` when a receiver has taken it.
   * - `http://…` and `https://…` post the input as JSON, with an `Idempotency-Key`. 408, 425, 429, 5xx and broken
   *   connections are retried. The response has at most 1 MiB.
   *
   * The request and the responses are messages `{ header, body }`, and `body.decode(schema?)` gives the value. The
   * input of a step and the result of a flow have at most 2 MiB each.
   */
  readonly endpoint: EndpointLike;
  /** The steps that must succeed before this one starts. */
  readonly requires?: readonly (string | FlowStep)[];
  /**
   * Executes with the same input if this step fails, and its response replaces the missing one. A fallback cannot
   * require a step, nor be required.
   */
  readonly fallback?: string | FlowStep;
  /**
   * The endpoint that reverses this step if the flow fails or is aborted.
   * @remarks
   * - It gets no `response` for a step that was cancelled, timed out, or lost its connection.
   * - Only a step that is refused in its first attempt is not compensated. If it may have had its effect anyway, throw
   *   `new Failure(message, { maybeDone: true })`.
   * - A step with a fallback is compensated when the fallback starts.
   * - Compensations wait for the cancelled steps, but start anyway if none ends for a minute. If one fails, the others
   *   still execute, and the run gets the problem `owed`. Reverse that step by hand.
   */
  readonly compensate?: EndpointLike;
}

/** Steps that run in the order of their requirements. Made by {@link flow}. */
export interface Flow {
  readonly id: string;
  /** A string is the ID of a registered step. */
  readonly steps: readonly (FlowStep | string)[];
}

const idPattern = /^[A-Za-z0-9_.-]{1,50}$/;

/**
 * Makes a step of a flow. `id` has 1–50 letters, digits, `_`, `-` and `.`.
 * ```ts
 * const hotel = step("hotel", { endpoint: bookHotel, compensate: "hotels.cancel", requires: [flight] });
 * ```
 * @throws Failure `bad_step`, `bad_endpoint`
 */
export function step(id: string, { endpoint, requires = [], fallback, compensate }: FlowStepOptions): FlowStep {
  checkId(id, "a step");
  return {
    id,
    endpoint: endpointOf(endpoint),
    requires: [...new Set(requires.map(idOf))],
    ...(fallback !== undefined && { fallback: idOf(fallback) }),
    ...(compensate !== undefined && { compensate: endpointOf(compensate) }),
  };
}

/**
 * Makes a flow of at most 200 steps. `id` has 1–50 letters, digits, `_`, `-` and `.`.
 * ```ts
 * const trip = flow("trip", [flight, hotel, "send-mail"]);
 * ```
 * @throws Failure `bad_step`; `no_step`, `exists` or `cycle` if the steps do not form a graph. With IDs of registered
 * steps, the graph is checked when the flow is saved or executed
 */
export function flow(id: string, steps: readonly (FlowStep | string)[]): Flow {
  checkId(id, "a flow");
  return { id, steps: checkSteps(steps) };
}

/** Checks the graph, unless it has steps that are only known by their IDs. */
export function checkSteps(steps: Flow["steps"]): Flow["steps"] {
  const known = steps.filter((one) => typeof one !== "string");
  if (known.length === steps.length) checkGraph(known);
  return steps;
}

/** Reads steps of unknown origin. @throws Failure `bad_step`, `bad_endpoint` */
export function readSteps(value: unknown): readonly FlowStep[] {
  if (!Array.isArray(value)) throw bad("steps are a list");
  if (value.length > stepsMax) throw bad(`a flow has at most ${stepsMax} steps`);
  return value.map(readStep);
}

/** As {@link readSteps}, for one step. */
export function readStep(value: unknown): FlowStep {
  const { id, endpoint, requires = [], fallback, compensate } = (value ?? {}) as { readonly [name: string]: Json };
  const isText = (some: unknown) => typeof some === "string";
  if (!isText(id)) throw bad("a step has an ID");
  if (!Array.isArray(requires) || !requires.every(isText)) throw bad(`what step ${id} requires are IDs`);
  if (fallback !== undefined && !isText(fallback)) throw bad(`the fallback of step ${id} is an ID`);
  return step(id, {
    endpoint: readEndpoint(id, endpoint),
    requires,
    ...(fallback !== undefined && { fallback }),
    ...(compensate !== undefined && { compensate: readEndpoint(id, compensate) }),
  });
}

/** Reads the steps of a saved flow. A string is the ID of a registered step. */
export function readSaved(steps: readonly Json[]): Flow["steps"] {
  return steps.map((one) => (typeof one === "string" ? one : readStep(one)));
}

/** Describes a step of a flow in one line: `hotel (pending): activity://hotels/book, after flight, or else motel`. */
export function stepText({ id, endpoint, requires, fallback }: FlowStep, status: string): string {
  const after = requires.length > 0 ? `, after ${requires.join(" and ")}` : "";
  return `${id} (${status}): ${endpoint.uri}${after}${fallback === undefined ? "" : `, or else ${fallback}`}`;
}

/** @throws Failure `bad_step` */
export function checkId(id: string, what: string): void {
  if (!idPattern.test(id)) throw bad(`no ID of ${what}: ${JSON.stringify(id)}`);
}

function idOf(one: string | FlowStep): string {
  return typeof one === "string" ? one : one.id;
}

function readEndpoint(id: string, value: Json | undefined): EndpointLike {
  const uri = typeof value === "string" ? value : (value as Partial<Endpoint> | null | undefined)?.uri;
  if (typeof uri !== "string") throw bad(`step ${id} has no endpoint`);
  return value as unknown as EndpointLike;
}

function bad(message: string): Failure {
  return new Failure(message, { code: "bad_step" });
}
