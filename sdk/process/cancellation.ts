/**
 * What interrupts a process, or a `p.scope` in it, once: a cancellation, or the end of its time.
 *
 * Each thread is told once: at its open wait, or else at its next wait or step. After that it can wait again, to clean up.
 */
import type * as web from "../values/web.js";

/** The main function of a process, or what `p.go` or `p.scope` has started. */
export interface Thread {
  readonly cancellation: Cancellation;
  /** It knows of the cancellation, or began after it. */
  knowsOfEnd: boolean;
}

export class Cancellation {
  readonly #controller = new AbortController();
  /** Scopes that are interrupted together with this one. */
  readonly #parts = new Set<Cancellation>();
  /** Threads that do not wait are told later. Not so in processes that release 0.1.0 has cancelled. */
  tellsLater = false;
  /** Its threads go on until they end, also if the process fails. */
  readonly isProtected: boolean;

  constructor(isProtected = false) {
    this.isProtected = isProtected;
  }

  get signal(): web.AbortSignal {
    return this.#controller.signal;
  }

  /** For a scope. One that begins after the cancellation cleans up, so nothing interrupts it but the end of its time. */
  part(ignores: boolean): Cancellation {
    const isApart = ignores || this.signal.aborted;
    const part = new Cancellation(isApart || this.isProtected);
    if (!isApart) this.#parts.add(part);
    return part;
  }

  leave(part: Cancellation): void {
    this.#parts.delete(part);
  }

  begin(error: Error, tellsLater: boolean): void {
    if (this.signal.aborted) return;
    this.tellsLater = tellsLater;
    this.#controller.abort(error);
    for (const part of this.#parts) part.begin(error, tellsLater);
  }

  newThread(): Thread {
    return { cancellation: this, knowsOfEnd: this.tellsLater };
  }

  isUntold({ knowsOfEnd }: Thread): boolean {
    return this.tellsLater && !knowsOfEnd;
  }
}
