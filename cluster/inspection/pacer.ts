/**
 * Does the work of one inspection in steps, and lets other requests run between them.
 */
import type { Reader } from "../inspect/reader.ts";
import type { Steps } from "../../select/txn.ts";
import type { Time } from "../environment.ts";

/** Records that one page examines closely. */
export const examinedMax = 250;

export class Pacer {
  /** The reader counts the work, and so decides when a step ends. */
  readonly reader: Reader;
  readonly #time: Time;

  constructor(reader: Reader, time: Time) {
    this.reader = reader;
    this.#time = time;
  }

  async run<T>(steps: Steps<T>): Promise<T> {
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      await this.#giveWay();
    }
  }

  /**
   * @param examine returns whether the page is full
   * @returns the position of the last record, or null at the end
   */
  async page<T>(
    find: (visit: (record: T, position: string) => boolean) => Promise<string | undefined>,
    examine: (record: T) => Promise<boolean>,
  ): Promise<string | null> {
    const records = new Map<string, T>();
    const last = await find((record, position) => records.set(position, record).size >= examinedMax);
    for (const [position, record] of records) {
      if ((await examine(record)) || this.reader.endsPage()) return position;
      if (this.reader.endsStep()) await this.#giveWay();
    }
    return last ?? null;
  }

  #giveWay(): Promise<void> {
    return new Promise((resolve) => this.#time.soon(resolve));
  }
}
