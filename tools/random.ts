/**
 * The random numbers of all tests, from a seed: a failure repeats with its seed.
 *
 * The simulator gives each concern a stream of its own and draws what it decides per message or per write by that
 * number. Then leaving one fault out does not shift the others, which shrinking a failed run depends on.
 */

/** A well-mixed 32-bit number; the same for the same arguments. */
export function mix(a: number, b: number): number {
  let h = (a ^ Math.imul(b, 0x9e3779b1)) >>> 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return (h ^ (h >>> 16)) >>> 0;
}

/** The seed of the stream `name`. */
export function streamSeed(seed: number, name: string): number {
  let h = mix(seed, name.length + 1);
  for (let at = 0; at < name.length; at += 1) h = mix(h, name.charCodeAt(at));
  return h;
}

/** Uniform in [0, 1), from numbers alone. */
export function drawAt(seed: number, number: number): number {
  return mix(seed, number) / 2 ** 32;
}

/** Exponential with the given mean, from one uniform draw. */
export function exponential(mean: number, draw: number): number {
  return -mean * Math.log(1 - draw);
}

/** mulberry32: 32 bits of state, good enough to pick commands and faults. */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  /** Uniform in [0, 1). */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let t = this.#state;
    t = Math.imul(t ^ (t >>> 15), t | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  }

  /** An integer, 0 ≤ n < `below`. */
  below(below: number): number {
    return Math.floor(this.next() * below);
  }

  /** An integer, `least` ≤ n ≤ `most`. */
  integer(least: number, most: number): number {
    return least + this.below(most - least + 1);
  }

  /** Any number, `least` ≤ x < `most`. */
  between(least: number, most: number): number {
    return least + this.next() * (most - least);
  }

  exponential(mean: number): number {
    return exponential(mean, this.next());
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  /** @throws Error when the list is empty */
  pick<T>(list: readonly T[]): T {
    if (list.length === 0) throw new Error("nothing to choose from");
    return list[this.below(list.length)] as T;
  }

  /** Undefined when the list is empty. */
  any<T>(list: readonly T[]): T | undefined {
    return list[this.below(list.length)];
  }

  shuffled<T>(list: readonly T[]): T[] {
    const left = [...list];
    return Array.from(list, () => left.splice(this.below(left.length), 1)[0] as T);
  }

  bytes(length: number): Buffer {
    return Buffer.from(Array.from({ length }, () => this.below(256)));
  }

  /** A generator of its own, so that the draws of one concern do not shift those of another. */
  fork(name: string): Random {
    return new Random(streamSeed(this.#state, name));
  }
}
