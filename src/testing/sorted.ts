/**
 * A small list that is always in order. Among equal items, the one that was added first comes first.
 */

export class Sorted<T> {
  readonly #isBefore: (a: T, b: T) => boolean;
  /** The items are in reverse order, because removing the last element of an array is cheap. */
  readonly #items: T[] = [];

  constructor(isBefore: (a: T, b: T) => boolean) {
    this.#isBefore = isBefore;
  }

  get first(): T | undefined {
    return this.#items.at(-1);
  }

  add(item: T): void {
    let low = 0;
    let high = this.#items.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#isBefore(item, this.#items[middle] as T)) low = middle + 1;
      else high = middle;
    }
    this.#items.splice(low, 0, item);
  }

  takeFirst(): T | undefined {
    return this.#items.pop();
  }
}
