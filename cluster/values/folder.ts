/**
 * The large values of one cluster in one store, as the sweep lists and deletes them, and its note there.
 */
import type { ObjectStore } from "../../objects/store.js";
import { ahead } from "../backup/ahead.js";
import { idOf, noteName, ownKeyOf, valuesPrefixOf, type Owner } from "./names.js";
import { decodeNote, encodeNote, type Note } from "./note.js";

export interface ListedValue {
  readonly name: string;
  readonly id: number;
  /** The time of its upload, unix ms. */
  readonly atMs: number;
  readonly bytes: number;
}

const deletesAtOnce = 8;

export class ValuesFolder {
  readonly #store: ObjectStore;
  readonly #owner: Owner;
  readonly #options: { readonly signal: AbortSignal };

  constructor(store: ObjectStore, owner: Owner, signal: AbortSignal) {
    this.#store = store;
    this.#owner = owner;
    this.#options = { signal };
  }

  get noteUrl(): string {
    return `${this.#store.url}/${noteName(this.#owner)}`;
  }

  /** Only those that this cluster has stored. */
  async *values(): AsyncGenerator<ListedValue, void> {
    for await (const { key: name, bytes } of this.#store.list(valuesPrefixOf(this.#owner.clusterId), this.#options)) {
      const key = ownKeyOf(this.#owner, name);
      if (key !== undefined) yield { name, id: idOf(key), atMs: key.atMs, bytes };
    }
  }

  async hasValues(): Promise<boolean> {
    const values = this.values();
    const { done } = await values.next();
    await values.return();
    return done !== true;
  }

  async deleteWhere(isDue: (value: ListedValue) => boolean): Promise<void> {
    const remove = async (value: ListedValue) => isDue(value) && this.#store.delete(value.name, this.#options);
    const deletes = ahead(this.values(), deletesAtOnce, remove);
    while ((await deletes.next()).done !== true);
  }

  /** Undefined if it is missing or damaged. */
  async readNote(): Promise<Note | undefined> {
    const bytes = await this.#store.get(noteName(this.#owner), this.#options);
    return bytes && decodeNote(bytes);
  }

  async writeNote(note: Note): Promise<void> {
    await this.#store.put(noteName(this.#owner), await encodeNote(note), this.#options);
  }
}
