/**
 * The text of the alarm `store_failing`, and the watch over the stores from which it comes.
 */
import { anchorName } from "../../cluster/backup/names.ts";
import { HangError, type ObjectStore } from "../../cluster/object-store/store.ts";
import { watchStore, type WatchedStore } from "../../cluster/object-store/watch.ts";
import { withoutKeys } from "../../cluster/values/names.ts";

type Flag = "--values-to" | "--backup-to";

/** The status that members exchange has limited room for a string. */
const textLengthMax = 1000;

export class StoreAlarm {
  readonly #prefix: string;
  readonly #stores = new Map<Flag, WatchedStore>();

  constructor(clusterId: string) {
    this.#prefix = `${clusterId}/`;
  }

  /** Undefined while all stores work. A backup that only fails has its own alarm. */
  get problem(): string | undefined {
    const texts = [...this.#stores].flatMap(([flag, { url, failure }]) => {
      const hangs = failure instanceof HangError;
      if (failure === undefined || (flag === "--backup-to" && !hangs)) return [];
      return [`the store of ${flag}, ${url}, ${hangs ? "hangs" : "fails"}. ${withoutKeys(failure.message)}`];
    });
    return texts.join(" ").slice(0, textLengthMax) || undefined;
  }

  /** The store replaces the earlier one of this flag. @returns the store that the node must use */
  watch(flag: Flag, store: ObjectStore): ObjectStore {
    const watched = watchStore(store, { prefix: this.#prefix });
    this.forget(flag);
    this.#stores.set(flag, watched);
    return watched;
  }

  forget(flag: Flag): void {
    this.#stores.get(flag)?.close();
    this.#stores.delete(flag);
  }

  /** Makes one call to each store, so that a problem shows before the first request. It does not wait. */
  touch(): void {
    for (const store of this.#stores.values()) store.size(this.#prefix + anchorName).catch(() => undefined);
  }
}
