/**
 * The `slct` command of 0.4.0 and before throws for a `Problem` whose code it does not know. So a node sends the problem
 * `stuck` in a field of its own.
 */
import type { RunOut } from "../runs.js";

/** Moves the problem `stuck` to `Problem`, where today's readers expect it. */
export function withStuckAsProblem({ Stuck, ...run }: RunOut): RunOut {
  return Stuck ? { ...run, Problem: Stuck } : run;
}
