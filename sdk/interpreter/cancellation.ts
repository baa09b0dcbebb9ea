/**
 * What interrupts a process, or a `p.scope` in it, once: a cancellation, or the end of its time.
 *
 * Each thread is told once: at its open wait, or else at its next wait or step. After that it can wait again, to clean up.
 */

/** The main function of a process, or what `p.go` or `p.scope` has started. */
export interface Branch {
  readonly cancellation: Cancellation;
  /** It knows of the cancellation, or began after it. */
  knowsOfEnd: boolean;
}

export class Cancellation {
  /** Set when it has begun. */
  reason: Error | undefined;
  /** Scopes that are interrupted together with this one. */
  readonly #parts = new Set<Cancellation>();
  /** Threads that do not wait are told later. Not always: see earlier.ts. */
  tellsLater = false;
  /** Its threads go on until they end, also if the process fails. */
  readonly isProtected: boolean;

  constructor(isProtected = false) {
    this.isProtected = isProtected;
  }

  /** For a scope. One that begins after the cancellation cleans up, so nothing interrupts it but the end of its time. */
  part(ignores: boolean): Cancellation {
    const isApart = ignores || this.reason !== undefined;
    const part = new Cancellation(isApart || this.isProtected);
    if (!isApart) this.#parts.add(part);
    return part;
  }

  leave(part: Cancellation): void {
    this.#parts.delete(part);
  }

  /** @returns those that have begun with it: itself and its parts, the outer ones first */
  begin(reason: Error, tellsLater: boolean): Cancellation[] {
    if (this.reason) return [];
    this.reason = reason;
    this.tellsLater = tellsLater;
    return [this, ...[...this.#parts].flatMap((part) => part.begin(reason, tellsLater))];
  }

  newBranch(): Branch {
    return { cancellation: this, knowsOfEnd: this.tellsLater };
  }

  isUntold({ knowsOfEnd }: Branch): boolean {
    return this.tellsLater && !knowsOfEnd;
  }
}

/** The code of a thread has seen that its signal is aborted, or has got an error that says so. */
export function notice(branch: Branch, { reason }: Cancellation): void {
  if (reason !== undefined && reason === branch.cancellation.reason) branch.knowsOfEnd = true;
}
