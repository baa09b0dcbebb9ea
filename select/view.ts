/**
 * Synchronous access to the records of the state machine, by key.
 *
 * The engine reads single keys only, because LevelDB has no synchronous iterator. Records are immutable: `get` may
 * return the same object to many callers, and a caller must not change a record after `put`. Keys: keys.ts.
 */
export interface View {
  get(key: string): unknown;
  /** @param isNew there has never been a record under this key, so the store need not look for one */
  put(key: string, value: unknown, isNew?: boolean): void;
  del(key: string): void;
  /** Takes all changes of one entry at once, and may keep the maps. A view without this method gets them one by one. */
  take?(changes: Changes): void;
}

export interface Changes {
  /** A value of undefined deletes the record. */
  readonly writes: Map<string, unknown>;
  /** Keys under which there has never been a record. */
  readonly created: ReadonlySet<string>;
}

/** A view in memory, for tests and for the test harness of the SDK. */
export class MapView implements View {
  readonly #records = new Map<string, unknown>();

  get size(): number {
    return this.#records.size;
  }

  get(key: string): unknown {
    return this.#records.get(key);
  }

  put(key: string, value: unknown): void {
    this.#records.set(key, value);
  }

  del(key: string): void {
    this.#records.delete(key);
  }

  /** Records whose key starts with `prefix`, in the order of their keys. */
  entries(prefix = ""): [key: string, value: unknown][] {
    return this.entriesWhere((key) => key.startsWith(prefix));
  }

  /** Sorts only the records that match, so a small range of a large view is cheap. */
  entriesWhere(matches: (key: string) => boolean): [key: string, value: unknown][] {
    const keys: string[] = [];
    for (const key of this.#records.keys()) if (matches(key)) keys.push(key);
    return keys.sort().map((key) => [key, this.#records.get(key)]);
  }

  [Symbol.iterator](): IterableIterator<[key: string, value: unknown]> {
    return this.entries()[Symbol.iterator]();
  }
}
