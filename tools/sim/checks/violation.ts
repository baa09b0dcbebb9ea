/**
 * A broken invariant, with its name, so that the report can tell which check found a planted bug.
 */
export class Violation extends Error {
  override readonly name = "Violation";
  /** Name of the broken invariant. */
  readonly invariant: string;

  constructor(invariant: string, details: string) {
    super(`${invariant}: ${details}`);
    this.invariant = invariant;
  }
}

/** Call it only where `details` is cheap to build, because it is built even if the condition holds. */
export function check(condition: boolean, invariant: string, details: string): asserts condition {
  if (!condition) throw new Violation(invariant, details);
}
