/**
 * Watches one replay of code that has a bug. tracing.ts explains what the replays find out together.
 *
 * JavaScript tells neither whether an exception is passing through a `finally`, nor when an error was made. But an error
 * has frames only if `Error.stackTraceLimit` was above 0 at that moment. So a replay can show one bit of a clock there.
 */
import type { Scope } from "../interpreter/for-code.js";
import { bugsIn, isOutcome } from "./thrown.js";

export class BugTracer {
  /** The operations that the code has asked for, in order, each with its scope and the number of earlier defers. */
  readonly asked: { readonly op: string; readonly scope: Scope; readonly defers: number }[] = [];
  /** For each scope that a bug has left, by its path: whether that error and each of its causes has frames. */
  readonly bugs = new Map<string, readonly boolean[]>();
  /** Whether a bug is an `Error`, and not another value such as a string. */
  hasError = false;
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

  noteOperation(op: string, scope: Scope, defers: number): void {
    this.asked.push({ op, scope, defers });
    if (this.#ticks.has(op)) this.#time += 1;
    this.#showTime();
  }

  /** Call it when the code of a scope has thrown. */
  noteError({ path }: Scope, thrown: unknown): void {
    if (isOutcome(thrown)) return;
    this.hasError ||= thrown instanceof Error;
    this.bugs.set(path, bugsIn(thrown).map(hasFrames));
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
