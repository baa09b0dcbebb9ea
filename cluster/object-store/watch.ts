/**
 * Notices that a store of a node hangs or fails, and when it works again.
 *
 * After a failed call, a probe repeats a call of the same kind until one succeeds. While the store hangs, all other calls
 * are refused at once. A call that is aborted ends at once, even if the store cannot interrupt it.
 */
import { setTimeout as pause } from "node:timers/promises";
import { HangError, StoreError, type CallOptions, type ObjectStore } from "./store.ts";

export interface WatchedStore extends ObjectStore {
  /** The error of the last probe, or of the call that hung. Undefined while the store works. */
  readonly failure: StoreError | undefined;
  /** Ends the probes. */
  close(): void;
}

export interface WatchOptions {
  /** The folder of this cluster, with its final `/`. A refusal of other keys says nothing about the store. */
  readonly prefix: string;
  /** The pause between two probes. */
  readonly probeMs?: number;
}

type Probe = (signal: AbortSignal) => Promise<unknown>;

interface Call {
  /** Absent if a refusal of this call is normal, as that of a delete in a bucket with Object Lock. */
  readonly key?: string;
  readonly signal: AbortSignal | undefined;
  readonly probe: Probe;
}

/** The name of the object that a probe writes and deletes. */
export const probeName = "probe";
/** A full disk may still take an empty file, so a probe is as large as the failed write, up to this size. */
const probeBytesMax = 4 * 1024 * 1024;

export function watchStore(store: ObjectStore, options: WatchOptions): WatchedStore {
  const watch = new Watch(options);
  const probeKey = options.prefix + probeName;
  const writing = (key: string, bytes: number, { signal }: CallOptions = {}): Call => ({
    key,
    signal,
    async probe(signal) {
      await store.put(probeKey, new Uint8Array(Math.min(bytes, probeBytesMax)), { signal });
      await store.delete(probeKey, { signal }).catch(ignoreRefusal);
    },
  });
  const reading = (key: string, { signal }: CallOptions = {}): Call => ({
    key,
    signal,
    probe: async (signal) => firstOf((await store.getStream(key, { signal }))?.chunks),
  });
  return {
    url: store.url,
    get failure() {
      return watch.failure;
    },
    close: () => watch.close(),
    put: (key, bytes, how) => watch.run(writing(key, bytes.length, how), () => store.put(key, bytes, how)),
    putStream: (key, upload, how) =>
      watch.run(writing(key, upload.bytes, how), () => store.putStream(key, upload, how)),
    get: (key, how) => watch.run(reading(key, how), () => store.get(key, how)),
    async getStream(key, how) {
      const call = reading(key, how);
      const found = await watch.run(call, () => store.getStream(key, how));
      return found && { bytes: found.bytes, chunks: watch.each(call, found.chunks) };
    },
    size: (key, { signal } = {}) =>
      watch.run({ key, signal, probe: (signal) => store.size(key, { signal }) }, () => store.size(key, { signal })),
    delete: (key, { signal } = {}) =>
      watch.run({ signal, probe: writing(key, 0).probe }, () => store.delete(key, { signal })),
    list(key, how = {}) {
      const probe: Probe = (signal) => firstOf(store.list(key, { ...how, signal }));
      return watch.each({ key, signal: how.signal, probe }, store.list(key, how));
    },
    folders: ({ signal } = {}) =>
      watch.each({ signal, probe: (signal) => firstOf(store.folders({ signal })) }, store.folders({ signal })),
  };
}

class Watch {
  failure: StoreError | undefined;
  readonly #prefix: string;
  readonly #probeMs: number;
  /** Ends the probes that run now. */
  #probing: AbortController | undefined;
  #isClosed = false;

  constructor({ prefix, probeMs = 2000 }: WatchOptions) {
    this.#prefix = prefix;
    this.#probeMs = probeMs;
  }

  async run<T>(call: Call, work: () => Promise<T>): Promise<T> {
    call.signal?.throwIfAborted();
    if (this.failure instanceof HangError) throw new HangError(this.failure.message);
    const watched = work().catch((error: unknown) => {
      if (error instanceof StoreError) this.#onFailure(call, error);
      throw error;
    });
    return untilAborted(watched, call.signal);
  }

  async *each<T>(call: Call, items: AsyncIterable<T>): AsyncGenerator<T> {
    const reader = items[Symbol.asyncIterator]();
    try {
      for (let next; (next = await this.run(call, () => reader.next())).done !== true;) yield next.value;
    } finally {
      // This would wait for a read that hangs.
      reader.return?.().catch(() => undefined);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#probing?.abort();
  }

  #onFailure({ key, probe }: Call, error: StoreError): void {
    if (this.#isClosed || this.failure instanceof HangError) return;
    if (error instanceof HangError) this.failure = error;
    else if (this.#probing !== undefined || error.kind === "bad_url" || !key?.startsWith(this.#prefix)) return;
    this.#probing?.abort();
    this.#probing = new AbortController();
    const isOwn = key?.startsWith(this.#prefix) === true;
    void this.#probeUntilWell(isOwn ? probe : (signal) => probe(signal).catch(ignoreRefusal), this.#probing.signal);
  }

  /** The first probe also tells a failure of the store from one of the upload, whose sender may have left. */
  async #probeUntilWell(probe: Probe, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const attempt = new AbortController();
      const failure = await probe(AbortSignal.any([signal, attempt.signal])).then(
        () => undefined,
        (error: unknown) => (error instanceof StoreError ? error : undefined),
      );
      attempt.abort();
      if (signal.aborted) return;
      this.failure = failure;
      if (failure === undefined) break;
      await pause(this.#probeMs, undefined, { signal, ref: false }).catch(() => undefined);
    }
    if (!signal.aborted) this.#probing = undefined;
  }
}

function ignoreRefusal(error: unknown): void {
  if (error instanceof HangError) throw error;
}

async function firstOf(items: AsyncIterable<unknown> | undefined): Promise<void> {
  const reader = items?.[Symbol.asyncIterator]();
  await reader?.next();
  await reader?.return?.();
}

async function untilAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return work;
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const onAbort = () => reject(signal.reason);
  signal.addEventListener("abort", onAbort);
  try {
    return await Promise.race([work, aborted]);
  } finally {
    signal.removeEventListener("abort", onAbort);
  }
}
