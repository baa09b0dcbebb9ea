/**
 * The production store in a simulated process. It reports each entry, and decides when to flush, so that flushes do not
 * depend on real time.
 */
import { readConfiguration } from "../../../cluster/members/configuration.ts";
import type { Incoming } from "../../../cluster/snapshots/incoming.ts";
import type { ReadView, Store } from "../../../cluster/storage.ts";
import type { LevelStore } from "../../../cluster/store/level-store.ts";
import type { Configuration, Index, Term } from "../../../raft/types.ts";
import type { Work } from "./real-work.ts";
import type { StoreHost } from "./store.ts";

/** The last entry whose changes were flushed to the disk, and the members at that entry. */
export interface Flushed {
  readonly index: Index;
  readonly configuration: Configuration | undefined;
}

export class RealStore implements Store {
  readonly #level: LevelStore;
  readonly #host: StoreHost;
  readonly #work: Work;
  #writes: [string, unknown][] = [];
  /** Entries since the last flush began. */
  #entries = 0;
  #isFlushing = false;
  readonly #figures: { views: number };
  flushed: Flushed;
  /** Whether the process has closed the store. */
  isClosed = false;

  constructor(level: LevelStore, host: StoreHost, work: Work, figures: { views: number }) {
    this.#level = level;
    this.#host = host;
    this.#work = work;
    this.#figures = figures;
    this.flushed = this.#applied();
  }

  get appliedIndex(): Index {
    return this.#level.appliedIndex;
  }

  get appliedTerm(): Term {
    return this.#level.appliedTerm;
  }

  get flushedIndex(): Index {
    return this.flushed.index;
  }

  get congested(): boolean {
    return this.#host.isCongested();
  }

  get(key: string): unknown {
    return this.#level.get(key);
  }

  put(key: string, value: unknown, isNew?: boolean): void {
    this.#level.put(key, value, isNew);
    this.#writes.push([key, value]);
  }

  del(key: string): void {
    this.#level.del(key);
    this.#writes.push([key, undefined]);
  }

  advance(index: Index, term: Term): void {
    const writes = this.#writes;
    this.#writes = [];
    this.#level.advance(index, term);
    this.#host.onAdvanced(index, term, writes);
    if (++this.#entries < this.#host.flushEntries || this.#isFlushing) return;
    this.#isFlushing = true;
    // Ignores errors, because the store reports them itself.
    const ended = (): unknown => (this.#isFlushing = false);
    this.flush().then(ended, ended);
  }

  flush(): Promise<void> {
    return this.#flushing(() => this.#level.flush());
  }

  range(options: Parameters<Store["range"]>[0]): ReturnType<Store["range"]> {
    return this.#work(() => this.#level.range(options));
  }

  stateHash(): ReturnType<Store["stateHash"]> {
    return this.#flushing(() => this.#level.stateHash());
  }

  sizeBytes(): Promise<number> {
    return this.#work(() => this.#level.sizeBytes());
  }

  async readView(): Promise<ReadView> {
    this.#figures.views += 1;
    return viewOf(await this.#flushing(() => this.#level.readView()), this.#work);
  }

  close(): Promise<void> {
    return this.#flushing(async () => {
      await this.#level.close();
      this.isClosed = true;
    });
  }

  #applied(): Flushed {
    return { index: this.#level.appliedIndex, configuration: readConfiguration(this.#level) };
  }

  /** Runs work that begins with a flush. */
  async #flushing<T>(run: () => Promise<T>): Promise<T> {
    const applied = this.#applied();
    this.#entries = 0;
    const result = await this.#work(run, this.#host.flushMs());
    if (applied.index > this.flushed.index) this.flushed = applied;
    return result;
  }
}

function viewOf(view: ReadView, work: Work): ReadView {
  const { index, term, records, hash } = view;
  return {
    index,
    term,
    records,
    hash,
    get: (key) => view.get(key),
    pages: (after) => piecesOf(view.pages(after), work),
    close: () => work(() => view.close()),
  };
}

async function* piecesOf<T>(pieces: AsyncIterableIterator<T>, work: Work): AsyncGenerator<T> {
  try {
    for (;;) {
      const next = await work(() => pieces.next());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await work(async () => pieces.return?.());
  }
}

/** @param writeMs how long a write takes in simulated time */
export function incomingOf(incoming: Incoming, work: Work, writeMs: () => number): Incoming {
  return {
    open: (id) => work(() => incoming.open(id), writeMs()),
    add: (records) => work(() => incoming.add(records), writeMs()),
    complete: (header, trailer, signal) => work(() => incoming.complete(header, trailer, signal), writeMs()),
    close: () => work(() => incoming.close()),
    discard: () => work(() => incoming.discard()),
  };
}
