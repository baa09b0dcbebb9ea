/**
 * Keeps the errors of workflow code from ending the program: a rejection that nothing awaits yet, and what a listener throws.
 *
 * Node.js reports them right after the microtasks of a turn, and only workflow code runs in a turn. So they go to the run, and
 * the listeners of the program, which may exit, do not get them.
 */

export interface Escapes {
  rejected(promise: object, reason: unknown): void;
  /** The code awaits a promise after its rejection. @returns whether `rejected` has had it */
  handled(promise: object): boolean;
  threw(error: unknown): void;
}

type Emit = (this: unknown, name: string, ...args: unknown[]) => boolean;

const program = (globalThis as { process?: { emit?: Emit } }).process;

/** @returns the function that ends it */
export function catchEscapes(escapes: Escapes): () => void {
  const real = program?.emit;
  if (program === undefined || real === undefined) return () => undefined;
  program.emit = function (name, ...args) {
    return isTaken(escapes, name, args) || real.call(this, name, ...args);
  };
  return () => {
    program.emit = real;
  };
}

function isTaken(escapes: Escapes, name: string, [first, second]: readonly unknown[]): boolean {
  if (name === "rejectionHandled") return escapes.handled(first as object);
  if (name === "unhandledRejection") escapes.rejected(second as object, first);
  // With `--unhandled-rejections=strict` a rejection comes as an exception first.
  else if (name === "uncaughtException" && second !== "unhandledRejection") escapes.threw(first);
  return name === "unhandledRejection" || name === "uncaughtException";
}
