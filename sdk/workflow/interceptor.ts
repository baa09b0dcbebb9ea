/**
 * Hooks around what a worker runs.
 */
import type { ClientInterceptor, Hook } from "../values/intercept.js";
import type { ProcessHeaders } from "../../runs/format/run.js";
import type { ProcessContext, StepContext } from "./context.js";

/** What all hooks of a worker get. */
export interface Intercepted {
  /** ID of the process. */
  readonly id: string;
  /** Name of the process, handler, step, activity or inbox. */
  readonly name: string;
  /** Undefined for a step. */
  readonly input: unknown;
  readonly headers: ProcessHeaders;
}

/** A run of the code of a process, or of a handler of an object. Changes of its `headers` are stored. */
export interface ProcessCall extends Intercepted {
  readonly p: ProcessContext;
  /** The code has begun before, and now runs again to restore the process. */
  readonly isReplay: boolean;
}

/** An attempt of a step or an activity. */
export interface StepCall extends Intercepted, Omit<StepContext, "headers"> {}

/** For `worker({ interceptors })` and `createClient({ interceptors })`. The first one of the list is the outermost. */
export interface Interceptor extends ClientInterceptor {
  /** It is process code: it runs at every replay, and may await only `next` and what `p` gives. */
  readonly process?: Hook<ProcessCall>;
  readonly step?: Hook<StepCall>;
  readonly activity?: Hook<StepCall>;
  /** A process takes a message from an inbox. `headers` are those of the sender. A replay does not call it. */
  readonly message?: (message: Intercepted, p: Pick<ProcessContext, "headers">) => void;
}
