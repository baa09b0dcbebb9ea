/**
 * A store in the memory of this process, for the cluster of `slct/testing`.
 */
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { checkKey, compareKeys, isInRange } from "./keys.ts";
import { StoreError, type CallOptions, type ObjectStore } from "./store.ts";

export interface MemoryStore extends ObjectStore {
  /** While it is true, every call fails as `unreachable`. The objects stay. */
  isDown: boolean;
}

export function openMemory(): MemoryStore {
  const objects = new Map<string, Uint8Array>();

  async function begin({ signal }: CallOptions = {}, key?: string): Promise<void> {
    await Promise.resolve();
    signal?.throwIfAborted();
    if (key !== undefined) checkKey(key);
    if (store.isDown) throw new StoreError("unreachable", "Cannot reach memory: the test has taken this store down.");
  }

  const store: MemoryStore = {
    url: "memory",
    isDown: false,
    put: (key, bytes, options) => begin(options, key).then(() => void objects.set(key, new Uint8Array(bytes))),
    get: (key, options) => begin(options, key).then(() => objects.get(key)?.slice()),
    size: (key, options) => begin(options, key).then(() => objects.get(key)?.length),
    delete: (key, options) => begin(options, key).then(() => void objects.delete(key)),
    async putStream(key, { chunks }, options) {
      await begin(options, key);
      await store.put(key, await buffer(chunks), options);
    },
    async getStream(key, options) {
      const bytes = await store.get(key, options);
      return bytes && { bytes: bytes.length, chunks: Readable.from([bytes]) };
    },
    async *list(prefix, options = {}) {
      await begin(options);
      const range = { prefix, after: options.after ?? "" };
      const listed = [...objects].map(([key, { length }]) => ({ key, bytes: length }));
      yield* listed.filter(({ key }) => isInRange(key, range)).sort((a, b) => compareKeys(a.key, b.key));
    },
    async *folders(options) {
      await begin(options);
      yield* new Set([...objects.keys()].flatMap((key) => key.split("/").slice(0, -1).slice(0, 1)));
    },
  };
  return store;
}
