/**
 * Keeps the errors of workflow code from ending the program: a rejection that nothing awaits yet, and what a listener throws.
 *
 * Node.js reports them right after the microtasks of a turn, and only workflow code runs in a turn. So they go to the run, and
 * the listeners of the program, which may exit, do not get them. A timer or a `fetch` that the code starts fails later, so these
 * functions are replaced during the turn.
 */
import { Swap, type Callable } from "./swap.js";

export interface Escapes {
  rejected(promise: object, reason: unknown): void;
  /** The code awaits a promise after its rejection. @returns whether `rejected` has had it */
  handled(promise: object): boolean;
  threw(error: unknown): void;
}

type Emit = (this: unknown, name: string, ...args: unknown[]) => boolean;

const program = (globalThis as { process?: { emit?: Emit } }).process;

/** Those of the turn that runs. */
let active: Escapes | undefined;

const swaps = [
  new Swap(globalThis, "setTimeout", withCaughtCallback),
  new Swap(globalThis, "setInterval", withCaughtCallback),
  new Swap(globalThis, "fetch", withCaughtRejection),
];

/** @returns the function that ends it */
export function catchEscapes(escapes: Escapes): () => void {
  const real = program?.emit;
  if (program === undefined || real === undefined) return () => undefined;
  program.emit = function (name, ...args) {
    return isTaken(escapes, name, args) || real.call(this, name, ...args);
  };
  active = escapes;
  for (const swap of swaps) swap.apply();
  return () => {
    for (const swap of swaps) swap.undo();
    active = undefined;
    program.emit = real;
  };
}

function withCaughtCallback(real: Callable): Callable {
  return function (callback, ...others) {
    const escapes = active;
    if (escapes === undefined || typeof callback !== "function") return real.call(this, callback, ...others);
    const call = async (args: unknown[]) => await (callback as Callable)(...args);
    const caught = (...args: unknown[]) => void call(args).catch((error: unknown) => escapes.threw(error));
    return real.call(this, caught, ...others);
  };
}

/** Code that awaits the response still gets the error. */
function withCaughtRejection(real: Callable): Callable {
  return function (...args) {
    const response = real.apply(this, args);
    if (active && response instanceof Promise) response.catch(() => undefined);
    return response;
  };
}

function isTaken(escapes: Escapes, name: string, [first, second]: readonly unknown[]): boolean {
  if (name === "rejectionHandled") return escapes.handled(first as object);
  if (name === "unhandledRejection") escapes.rejected(second as object, first);
  // With `--unhandled-rejections=strict` a rejection comes as an exception first.
  else if (name === "uncaughtException" && second !== "unhandledRejection") escapes.threw(first);
  return name === "unhandledRejection" || name === "uncaughtException";
}
