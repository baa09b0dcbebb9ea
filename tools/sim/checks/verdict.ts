/**
 * Keeps the first violation of a run. Checks are called from the code of the nodes, which must not see their errors.
 */
import { Violation } from "./violation.ts";

export class Verdict {
  #violation: Violation | undefined;

  get violation(): Violation | undefined {
    return this.#violation;
  }

  report(error: unknown): void {
    this.#violation ??=
      error instanceof Violation
        ? error
        : new Violation("unexpected error", error instanceof Error ? (error.stack ?? error.message) : String(error));
  }

  /** Records an error of `run` instead of throwing it. The run ends after the current event. */
  guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.report(error);
    }
  }
}
