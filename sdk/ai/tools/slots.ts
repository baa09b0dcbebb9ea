/**
 * Limits how many tool calls of one answer execute at a time. A call that waits for a person uses no slot.
 */
export class Slots {
  readonly #count: number;
  readonly #waiting: (() => void)[] = [];
  #used = 0;

  constructor(count: number) {
    this.#count = count;
  }

  get isInUse(): boolean {
    return this.#used > 0;
  }

  async use<T>(work: () => Promise<T>): Promise<T> {
    if (this.#used < this.#count) this.#used += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#used -= 1;
    }
  }
}
