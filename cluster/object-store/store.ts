/**
 * What slct asks of a folder or a bucket. Backups, large values and the archive of runs are written against this contract.
 */

export interface ObjectStore {
  /** The URL that was opened, for messages. It has no secret and no final `/`. */
  readonly url: string;
  /** Creates or replaces an object. It is durable when this resolves, and a reader never sees a part of it. */
  put(key: string, bytes: Uint8Array, options?: CallOptions): Promise<void>;
  /** @returns undefined if there is no such object */
  get(key: string, options?: CallOptions): Promise<Uint8Array | undefined>;
  /** The size of an object, without reading it, so also in cold storage. @returns undefined if there is no such object */
  size(key: string, options?: CallOptions): Promise<number | undefined>;
  /**
   * As {@link put}, without the whole object in memory. It is not repeated after a failure, because the chunks are gone.
   * If they end with an error, nothing is stored. transfer.ts repeats a whole transfer.
   */
  putStream(key: string, upload: Upload, options?: CallOptions): Promise<void>;
  /** As {@link get}, and not repeated either. Read the chunks to their end, or abort the signal. */
  getStream(key: string, options?: CallOptions): Promise<Download | undefined>;
  /** The objects whose keys begin with `prefix`, in the order of their UTF-8 bytes. It reads only as far as the caller does. */
  list(prefix: string, options?: ListOptions): AsyncIterable<Listed>;
  /** The first parts of all keys that have a `/`, each once and in no order. It may also name folders that are empty. */
  folders(options?: CallOptions): AsyncIterable<string>;
  /** Does nothing if there is no such object. */
  delete(key: string, options?: CallOptions): Promise<void>;
}

export interface Download {
  /** The size of all chunks together. */
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
}

export interface Upload extends Download {
  /** The hash of all chunks together, in hex. Not every store checks it. */
  readonly sha256: string;
}

export interface CallOptions {
  /** Ends the call and its retries. The call then rejects with the reason of the signal. */
  readonly signal?: AbortSignal | undefined;
}

export interface ListOptions extends CallOptions {
  /** Lists only the keys that sort behind this one, which need not exist. */
  readonly after?: string | undefined;
}

/** Keys are relative to the URL of the store. */
export interface Listed {
  readonly key: string;
  readonly bytes: number;
}

export type StoreErrorKind =
  /** The URL or a key cannot be used. */
  | "bad_url"
  /** Credentials are missing, wrong or expired. */
  | "credentials"
  /** The credentials or the user may not do this. */
  | "denied"
  | "no_bucket"
  /** The disk or the quota is full. */
  | "full"
  /** Until the retries ended, the store did not respond, or said that it is busy. */
  | "unreachable"
  /** Any other refusal. */
  | "refused";

/** The only error of a store. Its message names the store, the cause and what to do. */
export class StoreError extends Error {
  override readonly name = "StoreError";
  readonly kind: StoreErrorKind;
  /** Another attempt can succeed after this time. Undefined if none can. */
  readonly retryAfterMs: number | undefined;

  constructor(kind: StoreErrorKind, message: string, options?: ErrorOptions & { retryAfterMs?: number | undefined }) {
    super(message, options);
    this.kind = kind;
    this.retryAfterMs = options?.retryAfterMs ?? (kind === "unreachable" ? 0 : undefined);
  }
}

/** The store has not responded within its time limit. */
export class HangError extends StoreError {
  constructor(message: string, options?: ErrorOptions) {
    super("unreachable", message, options);
  }
}
