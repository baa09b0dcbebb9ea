/**
 * Tells which body of a run executes now. A body is a function that gets a `p`, with all the functions that it calls: the
 * workflow, a scope, a branch, an item, an iteration or a compensation.
 */
import type { Scope } from "../../interpreter/for-code.ts";

export interface Body {
  readonly scope: Scope;
  /** The body that has begun this one. */
  readonly caller: Body | undefined;
  /** Its caller does not wait for it, and stops it at its own end. */
  readonly isBranch: boolean;
  state: "running" | "returned" | "thrown";
}

/** An edge platform without this module of Node.js has no bodies, and so no guard. */
const hooks = (globalThis as { process?: Partial<typeof process> }).process?.getBuiltinModule?.("node:async_hooks");
const storage = hooks && new hooks.AsyncLocalStorage<Body | undefined>();

/** Undefined outside of workflow code. */
export function currentBody(): Body | undefined {
  return storage?.getStore();
}

/** Calls `code`. It and all that continues it belong to `body`. */
export function inBody<T>(body: Body | undefined, code: () => T): T {
  return storage ? storage.run(body, code) : code();
}

/** Executes code whose result the workflow does not get, such as a logger. It has the real clock, and may do I/O. */
export function unwatched<T>(code: () => T): T {
  return inBody(undefined, code);
}
