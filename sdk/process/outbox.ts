/**
 * What steps have published and the service does not have yet. It is stored with the process, under its lock.
 */
import { SlctError } from "../values/errors.js";
import { batchMax, type Stored, type RunningData, type Batch, type Publisher } from "../../protocol/run.js";
import { streamChannel } from "../../protocol/names.js";
import type { Outgoing } from "../interpreter/commit.js";

interface Unsent {
  readonly stream: string;
  readonly item: Batch[number];
  readonly length: number;
  readonly resolve: () => void;
}

const streamsMax = 100;
const unsentMax = { values: 10_000, length: 512 * 1024 } as const;
const nothing: Outgoing = { published: new Map() };

export class Outbox {
  #streams: RunningData["streams"];
  readonly #names: Set<string>;
  readonly #unsent: Unsent[] = [];
  #length = 0;
  #lastAttempt: number;
  /** After a retry a step counts its attempts from 1 again. Readers must see them go up. */
  readonly #attemptsBefore: number;

  constructor({ streams, lastAttempt = 0, retried }: Pick<RunningData, "streams" | "lastAttempt" | "retried">) {
    this.#lastAttempt = lastAttempt;
    this.#attemptsBefore = retried?.attempts ?? 0;
    this.#streams = streams;
    this.#names = new Set(Object.keys(streams ?? {}));
  }

  get size(): number {
    return this.#unsent.length;
  }

  /** @throws SlctError `too_large` */
  add(stream: string, { value, dates }: Stored, stepAttempt: number, by: Publisher): Promise<void> {
    const { length } = JSON.stringify(value);
    if (!this.#names.has(stream) && this.#names.size >= streamsMax)
      throw new SlctError("too_large", `a process has at most ${streamsMax} streams`);
    if (this.size >= unsentMax.values || this.#length + length > unsentMax.length) {
      const most = `${unsentMax.values} values with ${unsentMax.length} characters`;
      throw new SlctError("too_large", `at most ${most} can wait to be stored: await publish`);
    }
    this.#names.add(stream);
    this.#length += length;
    const attempt = this.#attemptsBefore + stepAttempt;
    this.#lastAttempt = Math.max(this.#lastAttempt, attempt);
    const item: Unsent["item"] = [value, attempt, dates ?? [], by];
    return new Promise((resolve) => this.#unsent.push({ stream, item, length, resolve }));
  }

  outgoing(id: string): Outgoing {
    if (this.#names.size === 0) return nothing;
    const before = new Map(Object.entries(this.#streams ?? {}));
    const counts = new Map(before);
    const published = new Map<string, Batch>();
    for (const { stream, item } of this.#unsent) {
      const offset = counts.get(stream) ?? 0;
      const chan = streamChannel(id, stream, Math.max(before.get(stream) ?? 0, offset - (offset % batchMax)));
      published.set(chan, [...(published.get(chan) ?? []), item]);
      counts.set(stream, offset + 1);
    }
    return { published, streams: Object.fromEntries(counts), lastAttempt: this.#lastAttempt };
  }

  /** To be called when the service has stored them. */
  stored({ published, streams }: Outgoing): void {
    this.#streams = streams;
    for (const batch of published.values()) this.release(batch.length);
  }

  /** Lets the steps go on that wait for the first values. */
  release(count = this.size): void {
    for (const { length, resolve } of this.#unsent.splice(0, count)) {
      this.#length -= length;
      resolve();
    }
  }
}
