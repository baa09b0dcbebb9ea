/**
 * Reads the journals for one session, within the memory of its host.
 *
 * A stored run can be larger than the heap: a worker in TypeScript, or a host with more memory, may have written it. So each page
 * counts as it arrives, and only one large journal is read at a time.
 */
import type { Json } from "../../../protocol/responses.js";
import type { Client } from "../../../sdk/client.js";
import { accessOf, type Access } from "../../../sdk/client/access.js";
import { readJournal } from "../../../sdk/client/states.js";
import { tooLarge, weightOf } from "./weight.js";

/** Journals that are read at the same time. */
const readsMax = 8;
/** A journal is large from this part of what one run may hold. */
const largePart = 1 / 32;

export class Journals {
  readonly #weightMax: number;
  readonly #onWeight: (change: number) => void;
  readonly #reads = new Semaphore(readsMax);
  readonly #largeReads = new Semaphore(1);
  /** By run: the weight of a large journal, between its read and the begin of its replay. */
  readonly #weights = new Map<string, number>();

  /** @param weightMax the most that one run may hold */
  constructor(weightMax: number, onWeight: (change: number) => void) {
    this.#weightMax = weightMax;
    this.#onWeight = onWeight;
  }

  /** The same client, whose `getJournal` throws `too_large` for a journal that the host cannot hold. */
  limiting(client: Client): Client {
    const access = accessOf(client) as Access;
    const getJournal: Client["getJournal"] = (state, options = {}) =>
      this.#read(state.ID, (onPage) => readJournal(access.requester, state, options, onPage));
    return Object.create(client, { getJournal: { value: getJournal } }) as Client;
  }

  /** The weight of the journal that was just read for this run, or 0 for a small one. The caller counts it from now on. */
  takeWeight(id: string): number {
    const weight = this.#weights.get(id) ?? 0;
    this.#weights.delete(id);
    return weight;
  }

  async #read<T>(id: string, read: (onPage: (entries: readonly Json[]) => Promise<void>) => Promise<T>): Promise<T> {
    let weight = 0;
    let isLarge = false;
    const onPage = async (entries: readonly Json[]) => {
      const more = weightOf(JSON.stringify(entries));
      if (weight + more > this.#weightMax) throw tooLarge(id, this.#weightMax);
      weight += more;
      this.#onWeight(more);
      if (isLarge || weight < this.#weightMax * largePart) return;
      isLarge = true;
      await this.#largeReads.acquire();
    };
    await this.#reads.acquire();
    try {
      const journal = await read(onPage);
      if (isLarge) this.#weights.set(id, weight);
      return journal;
    } finally {
      this.#onWeight(-weight);
      if (isLarge) this.#largeReads.release();
      this.#reads.release();
    }
  }
}

class Semaphore {
  #free: number;
  readonly #waiting: (() => void)[] = [];

  constructor(size: number) {
    this.#free = size;
  }

  async acquire(): Promise<void> {
    if (this.#free > 0) this.#free -= 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
  }

  release(): void {
    const next = this.#waiting.shift();
    if (next) next();
    else this.#free += 1;
  }
}
