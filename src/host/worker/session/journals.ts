/**
 * Reads the journals for one session, within the memory of its host.
 *
 * A stored run can be larger than the heap: a worker in TypeScript, or a host with more memory, may have written it. So each page
 * counts as it arrives, and only one large journal is read at a time.
 */
import type { Json } from "../../../../protocol/http/responses.ts";
import type { Client } from "../../../../sdk/client.ts";
import { accessOf, type Access } from "../../../../sdk/client/runs/access.ts";
import { onJournalPage, readJournal, type JournalOptions } from "../../../../sdk/client/states/states.ts";
import { lengthOf } from "../../../../sdk/interpreter/for-worker.ts";
import { heldLengthMax } from "../../../../sdk/values/stored/shelf.ts";
import type { JournalEntry } from "../../../../runs/format/run.ts";
import { hasPassingResult, lastingWeightOf, tooLarge, weightOf } from "./weight.ts";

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
    const getJournal: Client["getJournal"] = async (state, options: JournalOptions = {}) => {
      const all: Json[] = [];
      const { [onJournalPage]: take = (entries: readonly Json[]) => Promise.resolve(void all.push(...entries)) } =
        options;
      // A worker reads page by page, and keeps only the newest results in memory. A check before a deployment keeps
      // them all.
      const heldMax = onJournalPage in options ? heldLengthMax : Infinity;
      const read = await this.#read(state.ID, heldMax, (weigh) => {
        const onPage = (entries: readonly Json[]) => weigh(entries).then(() => take(entries));
        return readJournal(access.requester, state, { ...options, [onJournalPage]: onPage });
      });
      return read && all;
    };
    return Object.create(client, { getJournal: { value: getJournal } }) as Client;
  }

  /** The weight of the journal that was just read for this run, or 0 for a small one. The caller counts it from now on. */
  takeWeight(id: string): number {
    const weight = this.#weights.get(id) ?? 0;
    this.#weights.delete(id);
    return weight;
  }

  async #read<T>(
    id: string,
    heldMax: number,
    read: (onPage: (entries: readonly Json[]) => Promise<void>) => Promise<T>,
  ): Promise<T> {
    let weight = 0;
    let isLarge = false;
    let resultsLength = 0;
    // The reader keeps only the newest results, up to `heldMax`. As an estimate of their weight, the same length of the
    // first results counts.
    const heldWeightOf = (entry: JournalEntry) => {
      if (!hasPassingResult(entry) || resultsLength > heldMax) return lastingWeightOf(entry);
      resultsLength += lengthOf(entry);
      return weightOf(JSON.stringify(entry));
    };
    const onPage = async (entries: readonly Json[]) => {
      const more = (entries as unknown as JournalEntry[]).reduce((sum, entry) => sum + heldWeightOf(entry), 0);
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
