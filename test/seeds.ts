/**
 * The seeds of the random tests. They are fixed, so that a commit always gives the same result. The variable
 * `SEED_OFFSET` is added to each of them, and `.ci/run --fresh` sets it to a new number.
 */
const offset = Number(process.env["SEED_OFFSET"] ?? 0);
if (!Number.isSafeInteger(offset) || offset < 0) throw new Error("SEED_OFFSET must be a whole number, such as 100000");

/** The seeds from `first` to `last`, including both. */
export function seedsFrom(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => offset + first + at);
}
