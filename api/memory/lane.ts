/**
 * Lets only a few reads at a time build their responses. One write can wake thousands of waiting requests, and without
 * a lane each of them would have its copy of the data before the first one is sent.
 */
import { setImmediate as nextTurn } from "node:timers/promises";

/** After responses of this size, the lane lets the event loop run. Meanwhile the responses are sent, or dropped. */
const bytesPerTurn = 256 * 1024;

export class Lane {
  /** The reads that wait, in two stacks, because a long array is slow to shift. */
  #next: (() => void)[] = [];
  #later: (() => void)[] = [];
  #free: number;
  #bytes = 0;

  /** @param width how many reads may run at a time */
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
    if (this.#next.length === 0) {
      const empty = this.#next;
      this.#next = this.#later.reverse();
      this.#later = empty;
    }
    const enter = this.#next.pop();
    if (enter) enter();
    else this.#free += 1;
  }
}
