/**
 * Hooks around what a worker runs.
 */
import type { ClientInterceptor, Hook } from "../values/intercept.ts";
import type { RunHeaders } from "../../runs/format/run.ts";
import type { RunContext, StepContext } from "./context.ts";

/** What all hooks of a worker get. */
export interface Intercepted {
  /** The ID of the run. */
  readonly id: string;
  /** The name of the workflow, handler, step, activity or inbox. */
  readonly name: string;
  /** The input of the call. It is undefined for a step. */
  readonly input: unknown;
  readonly headers: RunHeaders;
}

/** An execution of the code of a workflow, or of a handler of an object. Changes to its `headers` are stored. */
export interface WorkflowCall extends Intercepted {
  readonly p: RunContext;
  /** The code has begun before, and now executes again to restore the run. */
  readonly isReplay: boolean;
}

/** An attempt of a step or an activity. */
export interface StepCall extends Intercepted, Omit<StepContext, "headers"> {}

/**
 * Hooks for `worker({ interceptors })` and `createClient({ interceptors })`. The first one of the list is the
 * outermost.
 */
export interface Interceptor extends ClientInterceptor {
  /**
   * Wraps the code of a workflow or of an object's handler. It gets `id`, `name`, `input`, `headers`, `p` and
   * `isReplay`. The hook is workflow code itself: it executes in every replay, and may await only `next` and what `p`
   * gives.
   */
  readonly workflow?: Hook<WorkflowCall>;
  /** Wraps each attempt of a step. It gets `id`, `name`, `headers`, and all that the step gets. */
  readonly step?: Hook<StepCall>;
  /** Wraps each attempt of an activity. It gets the same as the hook `step`, and the `input`. */
  readonly activity?: Hook<StepCall>;
  /** Called when a run takes a message from an inbox, but not in a replay. `headers` are those of the sender. */
  readonly message?: (message: Intercepted, p: Pick<RunContext, "headers">) => void;
}
