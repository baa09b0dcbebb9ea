/**
 * Watches one replay of code that has a bug. tracing.ts explains what the replays find out together.
 *
 * JavaScript tells neither whether an exception is passing through a `finally`, nor when an error was made. But an error
 * has frames only if `Error.stackTraceLimit` was above 0 at that moment. So a replay can show one bit of a clock there.
 */
import type { Scope } from "../interpreter/for-code.js";
import { isOutcome } from "./thrown.js";

/** The most errors that are followed from one through `cause`. */
const causesMax = 10;

export class BugTracer {
  /** The operations that the code has asked for, in order, each with its scope. */
  readonly asked: { readonly op: string; readonly scope: Scope }[] = [];
  /** For each scope that a bug has left, by its path: whether that error and each of its causes has frames. */
  readonly bugs = new Map<string, readonly boolean[]>();
  /** The operations whose errors have ended the run. */
  causes: readonly string[] = [];
  readonly #ticks: ReadonlySet<string>;
  readonly #bit: number | undefined;
  /** The clock begins at 1, so that a value which never has frames has no valid time. */
  #time = 1;
  /** The program's own limit, while a turn has replaced it. */
  #ownLimit: { readonly value: unknown } | undefined;

  /**
   * @param ticks the operations that advance the clock
   * @param bit the bit of the clock that this replay shows. Without it, all errors have their frames
   */
  constructor(ticks: ReadonlySet<string> = new Set(), bit?: number) {
    this.#ticks = ticks;
    this.#bit = bit;
  }

  noteOperation(op: string, scope: Scope): void {
    this.asked.push({ op, scope });
    if (this.#ticks.has(op)) this.#time += 1;
    this.#showTime();
  }

  /** Call it when the code of a scope has thrown. */
  noteError({ path }: Scope, thrown: unknown): void {
    if (isOutcome(thrown)) return;
    const errors = [thrown];
    for (const error of errors) {
      const cause = error instanceof Error ? error.cause : undefined;
      if (cause instanceof Error && !isOutcome(cause) && errors.length < causesMax) errors.push(cause);
    }
    this.bugs.set(path, errors.map(hasFrames));
  }

  /** Call it when a turn begins. Only the code of this run may execute until {@link endTurn}. */
  beginTurn(): void {
    if (this.#bit !== undefined) this.#ownLimit = { value: Reflect.get(Error, "stackTraceLimit") };
    this.#showTime();
  }

  endTurn(): void {
    if (this.#ownLimit) Reflect.set(Error, "stackTraceLimit", this.#ownLimit.value);
    this.#ownLimit = undefined;
  }

  #showTime(): void {
    if (this.#ownLimit) Reflect.set(Error, "stackTraceLimit", (this.#time >> (this.#bit ?? 0)) & 1);
  }
}

function hasFrames(thrown: unknown): boolean {
  return thrown instanceof Error && /^\s+at /m.test(String(thrown.stack));
}
