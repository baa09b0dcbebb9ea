/**
 * Lets a few reads at a time make their answers. One write can wake thousands of waiting requests, and without a lane each of them
 * would have its copy of the data before the first one is sent.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

/** After answers of this size, others get a turn. Meanwhile the answers are sent, or dropped. */
const bytesPerTurn = 256 * 1024;

export class Lane {
  /** Those that wait, in two stacks: a long array is slow to shift. */
  #next: (() => void)[] = [];
  #later: (() => void)[] = [];
  #free: number;
  #bytes = 0;

  /** @param width reads at a time */
  constructor(width: number) {
    this.#free = width;
  }

  /** @param read must not wait for other nodes or for clients, unless the lane is only for requests that do */
  async run<T extends { readonly body: Buffer | string } | undefined>(read: () => T | Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((enter) => this.#later.push(enter));
    try {
      const response = await read();
      this.#bytes += response?.body.length ?? 0;
      return response;
    } finally {
      if (this.#bytes < bytesPerTurn) this.#leave();
      else void this.#leaveLater();
    }
  }

  async #leaveLater(): Promise<void> {
    await nextTurn();
    this.#bytes = 0;
    this.#leave();
  }

  #leave(): void {
    if (this.#next.length === 0) [this.#next, this.#later] = [this.#later.reverse(), this.#next];
    const enter = this.#next.pop();
    if (enter) enter();
    else this.#free += 1;
  }
}
