/**
 * The large values of one cluster in one store, as the sweep lists and deletes them, and its note there.
 */
import type { ObjectStore } from "../object-store/store.ts";
import type { Key } from "../../protocol/large-values.ts";
import { forEachAhead } from "../backup/ahead.ts";
import { copiesPrefix } from "../backup/names.ts";
import { copiedKeyOf } from "./copies.ts";
import { idOf, noteName, ownKeyOf, valuesPrefixOf, type Owner } from "./names.ts";
import { decodeNote, encodeNote, type Note } from "./note.ts";

export interface ListedValue {
  readonly name: string;
  readonly id: number;
  /** The time of its upload, unix ms. */
  readonly atMs: number;
  readonly bytes: number;
}

const deletesAtOnce = 8;

interface Layout {
  readonly prefix: string;
  /** Undefined for an object that is no value of this cluster. */
  readonly keyOf: (name: string) => Key | undefined;
}

export class ValuesFolder {
  readonly #store: ObjectStore;
  readonly #layout: Layout;
  readonly #note: string;
  readonly #options: { readonly signal: AbortSignal };

  static ofValues(store: ObjectStore, owner: Owner, signal: AbortSignal): ValuesFolder {
    const layout = { prefix: valuesPrefixOf(owner.clusterId), keyOf: (name: string) => ownKeyOf(owner, name) };
    return new ValuesFolder(store, owner, layout, signal);
  }

  /** The copies in the continuous backup. Each of their parts is listed. */
  static ofCopies(store: ObjectStore, owner: Owner, signal: AbortSignal): ValuesFolder {
    return new ValuesFolder(store, owner, { prefix: `${owner.clusterId}/${copiesPrefix}`, keyOf: copiedKeyOf }, signal);
  }

  private constructor(store: ObjectStore, owner: Owner, layout: Layout, signal: AbortSignal) {
    this.#store = store;
    this.#layout = layout;
    this.#note = noteName(layout.prefix, owner);
    this.#options = { signal };
  }

  get noteUrl(): string {
    return `${this.#store.url}/${this.#note}`;
  }

  /** Only those that this cluster has stored. */
  async *values(): AsyncGenerator<ListedValue, void> {
    for await (const { key: name, bytes } of this.#store.list(this.#layout.prefix, this.#options)) {
      const key = this.#layout.keyOf(name);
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
    await forEachAhead(this.values(), deletesAtOnce, remove);
  }

  /** Undefined if it is missing or damaged. */
  async readNote(): Promise<Note | undefined> {
    const bytes = await this.#store.get(this.#note, this.#options);
    return bytes && decodeNote(bytes);
  }

  async writeNote(note: Note): Promise<void> {
    await this.#store.put(this.#note, await encodeNote(note), this.#options);
  }
}
