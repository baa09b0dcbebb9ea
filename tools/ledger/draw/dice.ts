/**
 * The random choices from which cases are made.
 */
import { Random } from "../../random.ts";

export class Dice {
  readonly #random: Random;

  constructor(seed: number) {
    this.#random = new Random(seed);
  }

  below(end: number): number {
    return this.#random.below(end);
  }

  pick<const T>(choices: readonly T[]): T {
    return this.#random.pick(choices);
  }

  /** True with this chance. Otherwise it is undefined, so that the JSON of a case leaves the field out. */
  flag(chance: number): true | undefined {
    return this.maybe(chance, true);
  }

  maybe<const T>(chance: number, value: T): T | undefined {
    return this.#random.chance(chance) ? value : undefined;
  }

  /** A list that has the value with this chance, and is empty otherwise. */
  some<const T>(chance: number, value: T): T[] {
    return this.#random.chance(chance) ? [value] : [];
  }
}
