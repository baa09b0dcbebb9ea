/**
 * The seeds of the random tests. They are fixed, so that a commit always gives the same result. The variable
 * `SEED_OFFSET` is added to each of them, and `.ci/run --fresh` sets it to a new number.
 */
import { inject } from "vitest";

const offset = Number(process.env["SEED_OFFSET"] ?? 0);
if (!Number.isSafeInteger(offset) || offset < 0) throw new Error("SEED_OFFSET must be a whole number, such as 100000");

/**
 * The seeds from `first` to `last`, including both. `--mode core` plays only the first half, so a test lists a seed that
 * has found a fault by itself.
 */
export function seedsFrom(first: number, last: number): number[] {
  if (last < first) throw new Error(`there are no seeds from ${first} to ${last}`);
  const count = last - first + 1;
  return Array.from({ length: inject("isCore") ? Math.ceil(count / 2) : count }, (_, at) => offset + first + at);
}
