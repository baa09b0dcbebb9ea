/**
 * Copies into the continuous backup the large values that it lacks. A value in the same store as the backup needs no copy.
 *
 * The values of new entries go first, so a restore to the end of the log has them. The log does not wait for a store that
 * fails or is slow. Those values are copied later, like the ones that a search of all records finds.
 */
import type { ObjectStore } from "../object-store/store.ts";
import type { Key } from "../../protocol/large-values.ts";
import type { Entry } from "../../raft/types.ts";
import { forEachAhead } from "../backup/ahead.ts";
import type { BackupFolder } from "../backup/folder.ts";
import { deleteAll } from "../backup/retention.ts";
import type { ValuesGap, ValuesUpload } from "../backup/uploader.ts";
import type { Time } from "../environment.ts";
import type { Store } from "../storage.ts";
import { copiesSource, listCopies, putCopy } from "./copies.ts";
import { ValuesFolder } from "./folder.ts";
import { idOf, ownName, withoutKeys, type Owner } from "./names.ts";
import { keysOfEntry, namedIn } from "./scan.ts";
import { copyValue, hasAnyValues, storesSource } from "./sources.ts";

export interface BackupUploadParts {
  readonly folder: BackupFolder;
  /** The stores that hold the large values. */
  readonly stores: readonly ObjectStore[];
  readonly owner: Owner;
  readonly store: Pick<Store, "readView">;
  /** The clock that stamps the entries. */
  readonly stampMs: () => number;
  readonly time: Pick<Time, "nowMs" | "after">;
  readonly signal: AbortSignal;
}

const copiesAtOnce = 4;
/** How long the log waits for its values. */
const waitMsMax = 5000;

export class BackupUpload implements ValuesUpload {
  readonly #parts: BackupUploadParts;
  /** The IDs of the values that need no copy: the backup has them, or no store has. */
  #settled = new Set<number>();
  readonly #pending = new Map<number, Key>();
  readonly #copying = new Map<number, Promise<void>>();
  /** The objects of copies with an earlier key, or none. They go when their values have a new copy. */
  readonly #replaced = new Map<number, string[]>();
  #isSearchDue = true;
  /** The upload of the log has continued without its values, and does not wait again until they are copied. */
  #isOvertaken = false;
  /** An earlier leader may have left values behind, so a restore is not known to be whole before the first search. */
  #gap: ValuesGap | undefined = { index: 0, sinceMs: undefined };

  constructor(parts: BackupUploadParts) {
    this.#parts = parts;
  }

  get gap(): ValuesGap | undefined {
    return this.#gap;
  }

  get isDue(): boolean {
    return this.#isSearchDue || this.#gap !== undefined;
  }

  searchAgain(): void {
    this.#isSearchDue = true;
  }

  async uploadFor(entries: readonly Entry[]): Promise<void> {
    const keys = entries.flatMap(keysOfEntry).filter((key) => this.#add(key));
    if (keys.length === 0) return;
    const begunMs = this.#parts.stampMs();
    if (!this.#isOvertaken && (await this.#copyInTime(keys))) return;
    this.#isOvertaken = true;
    this.#widenGap((entries[0]?.index ?? 1) - 1, begunMs);
  }

  async upload(): Promise<void> {
    try {
      if (this.#isSearchDue) await this.#search();
      while (this.#pending.size > 0) await this.#copyAll([...this.#pending.values()]);
      this.#gap = undefined;
      this.#isOvertaken = false;
      const replaced = [...this.#replaced.values()].flat();
      this.#replaced.clear();
      // If this node may not delete, the retention reports that problem.
      await deleteAll(this.#parts.folder, replaced).catch(() => undefined);
    } catch (error) {
      if (error instanceof Error) error.message = withoutKeys(error.message);
      throw error;
    }
  }

  /** @returns whether the value is new, and needs a copy */
  #add(key: Key): boolean {
    const id = idOf(key);
    if (this.#settled.has(id) || this.#pending.has(id)) return false;
    this.#pending.set(id, key);
    return true;
  }

  #widenGap(index: number, sinceMs: number): void {
    this.#gap = { index: Math.min(index, this.#gap?.index ?? index), sinceMs: this.#gap?.sinceMs ?? sinceMs };
  }

  /** Compares all records with the backup. */
  async #search(): Promise<void> {
    const { folder, stores, owner, store, stampMs, time, signal } = this.#parts;
    if (!(await hasAnyValues(stores, signal))) {
      this.#isSearchDue = false;
      return;
    }
    const present = new Set<number>();
    const outdated = new Map<number, string[]>();
    for await (const { id } of ValuesFolder.ofValues(folder.store, owner, signal).values()) present.add(id);
    for await (const { name, key, isHead, isCurrent } of listCopies(folder)) {
      if (!isCurrent) outdated.set(idOf(key), [...(outdated.get(idOf(key)) ?? []), name]);
      else if (isHead) present.add(idOf(key));
    }
    this.#settled = present;
    const view = await store.readView();
    try {
      for await (const key of namedIn(view, time, signal)) {
        if (this.#add(key)) this.#widenGap(0, stampMs());
        const names = outdated.get(idOf(key));
        if (names !== undefined) this.#replaced.set(idOf(key), names);
      }
    } finally {
      await view.close();
    }
    this.#isSearchDue = false;
  }

  #copyInTime(keys: readonly Key[]): Promise<boolean> {
    return new Promise((resolve) => {
      const cancel = this.#parts.time.after(waitMsMax, () => resolve(false));
      // `upload` meets the same failure, and reports it.
      void this.#copyAll(keys)
        .then(() => resolve(true))
        .catch(() => resolve(false))
        .finally(cancel);
    });
  }

  #copyAll(keys: readonly Key[]): Promise<void> {
    return forEachAhead(keys, copiesAtOnce, async (key) => {
      const id = idOf(key);
      if (!this.#pending.has(id)) return;
      const copying = this.#copying.get(id) ?? this.#copy(key).finally(() => this.#copying.delete(id));
      this.#copying.set(id, copying);
      await copying;
    });
  }

  async #copy(key: Key): Promise<void> {
    const { folder, stores, owner, signal } = this.#parts;
    const id = idOf(key);
    // A copy with an earlier key may be the last one that is left.
    const sources = [storesSource(stores, owner), copiesSource(folder)];
    try {
      if ((await folder.store.size(ownName(owner, key), { signal })) === undefined) {
        const copied = await copyValue(key, { sources, signal }, (value) => putCopy(folder, key, value));
        if (copied !== "copied") this.#replaced.delete(id);
      }
      this.#settled.add(id);
      this.#pending.delete(id);
    } catch (error) {
      // The value moves to the end of the queue, so that it cannot keep all others out of the backup.
      this.#pending.delete(id);
      this.#pending.set(id, key);
      throw error;
    }
  }
}
