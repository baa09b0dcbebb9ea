/**
 * The backup of one cluster in an object store: reads, writes and lists its objects. It decides nothing.
 */
import { setMaxListeners } from "node:events";
import type { ObjectStore } from "../object-store/store.ts";
import { invariant } from "../../protocol/frozen/invariant.ts";
import type { Entry, Index, Term } from "../../raft/types.ts";
import { decode, encode } from "../codec.ts";
import type { StateMark } from "../links.ts";
import { BackupError, DamageError } from "./errors.ts";
import {
  logName,
  logNameBefore,
  logPrefix,
  objectEntriesMax,
  parseLogName,
  parseSnapshotName,
  partName,
  snapshotName,
  snapshotsPrefix,
  type LogRange,
  type SnapshotId,
} from "./names.ts";
import { questionName, type Mailbox } from "./presence.ts";
import { envelopeOf, seal, unseal, type BackupKey, type Envelope } from "./seal.ts";

export interface FolderOptions {
  readonly store: ObjectStore;
  /** The prefix of all keys: the cluster ID and a `/`, or nothing if the store is that folder. */
  readonly prefix: string;
  /** The first one encrypts, and all decrypt. */
  readonly keys: readonly BackupKey[];
  /**
   * The mark of the cluster. Objects with another mark are refused. Default: the mark of the first object that is read.
   */
  readonly mark?: string;
  /** Ends all calls. */
  readonly signal: AbortSignal;
}

export interface ListedLog extends LogRange {
  readonly bytes: number;
}

export interface LogContent {
  readonly entries: readonly Entry[];
  /** The hash that the records had at one of these entries. */
  readonly stateHash: StateMark | undefined;
}

export interface SnapshotContent {
  readonly parts: number;
  /** The size of all parts, as they are stored. */
  readonly bytes: number;
  /** When the snapshot was taken, in unix ms. In an idle cluster, that is much later than its log time. */
  readonly takenMs: number;
}

interface Opened {
  readonly content: Buffer;
  readonly envelope: Envelope;
}

type StoredEntry = readonly [term: Term, isConfiguration: boolean, data: Uint8Array];
type StoredLog = readonly [entries: readonly StoredEntry[], stateHash: StateMark | null];

export class BackupFolder {
  readonly #options: FolderOptions;
  #mark: string | undefined;

  constructor(options: FolderOptions) {
    this.#options = options;
    this.#mark = options.mark;
    // Each call that is under way listens, and Node.js would warn from the eleventh on.
    setMaxListeners(0, options.signal);
  }

  get url(): string {
    return this.urlOf("").slice(0, -1);
  }

  /** Undefined if the store is the folder of the cluster itself. */
  get clusterId(): string | undefined {
    return this.#options.prefix.slice(0, -1) || undefined;
  }

  /** The identity of the key that encrypts new objects. */
  get keyId(): string | undefined {
    return this.#options.keys[0]?.identity;
  }

  /** The identities of all keys that decrypt. */
  get keyIds(): string[] {
    return this.#options.keys.map(({ identity }) => identity);
  }

  /** Undefined until an object has been read. */
  get mark(): string | undefined {
    return this.#mark;
  }

  get store(): ObjectStore {
    return this.#options.store;
  }

  /** The object through which others ask the node that uploads whether it still runs. */
  get mailbox(): Mailbox {
    const { store, prefix, signal } = this.#options;
    return { store, key: prefix + questionName, signal };
  }

  urlOf(name: string): string {
    return `${this.#options.store.url}/${this.#options.prefix}${name}`;
  }

  /** The objects that begin at `first` or later. */
  async *logFrom(first: Index): AsyncGenerator<ListedLog> {
    for await (const { name, bytes } of this.list(logPrefix, logNameBefore(Math.max(0, first)))) {
      const range = parseLogName(name);
      if (range !== undefined) yield { ...range, bytes };
    }
  }

  /** The objects that have entries behind `index`. */
  async *logBehind(index: Index): AsyncGenerator<ListedLog> {
    for await (const object of this.logFrom(index + 1 - objectEntriesMax)) if (object.last > index) yield object;
  }

  /** The object that reaches furthest. Undefined if none has entries behind `index`. */
  async lastLog(index: Index): Promise<ListedLog | undefined> {
    let last: ListedLog | undefined;
    for await (const object of this.logBehind(index)) if (object.last >= (last?.last ?? 0)) last = object;
    return last;
  }

  /** @returns the size of the object */
  putLog(range: LogRange, { entries, stateHash }: LogContent): Promise<number> {
    const stored = entries.map(({ term, kind, data }): StoredEntry => [term, kind === "configuration", data]);
    return this.put(logName(range), encode([stored, stateHash ?? null] satisfies StoredLog));
  }

  /** @throws BackupError, like all methods that read an object */
  async getLog(range: LogRange): Promise<LogContent> {
    const [stored, stateHash] = decode((await this.#get(logName(range))).content) as StoredLog;
    const entries = stored.map(([term, isConfiguration, data], position): Entry => {
      const index = range.first + position;
      return isConfiguration ? { index, term, kind: "configuration", data } : { index, term, data };
    });
    return { entries, stateHash: stateHash ?? undefined };
  }

  /** The complete snapshots, oldest first. */
  async snapshots(): Promise<SnapshotId[]> {
    const ids: SnapshotId[] = [];
    for await (const { name } of this.list(snapshotsPrefix)) {
      const id = parseSnapshotName(name);
      if (id !== undefined) ids.push(id);
    }
    return ids;
  }

  /** Makes the snapshot complete. */
  async putSnapshot(id: SnapshotId, content: SnapshotContent): Promise<void> {
    await this.put(snapshotName(id), encode(content));
  }

  async getSnapshot(id: SnapshotId): Promise<SnapshotContent & Envelope> {
    const { content, envelope } = await this.#get(snapshotName(id));
    return { ...(decode(content) as SnapshotContent), ...envelope };
  }

  /** @returns the size of the object */
  putPart(id: SnapshotId, number: number, content: Uint8Array): Promise<number> {
    return this.put(partName(id, number), content);
  }

  async getPart(id: SnapshotId, number: number): Promise<Buffer> {
    return (await this.#get(partName(id, number))).content;
  }

  async *list(under: string, after?: string): AsyncGenerator<{ readonly name: string; readonly bytes: number }> {
    const { store, prefix, signal } = this.#options;
    const listed = store.list(prefix + under, { signal, after: after === undefined ? undefined : prefix + after });
    for await (const { key, bytes } of listed) yield { name: key.slice(prefix.length), bytes };
  }

  delete(name: string): Promise<void> {
    const { store, prefix, signal } = this.#options;
    return store.delete(prefix + name, { signal });
  }

  /** @returns the size of the object */
  async put(name: string, content: Uint8Array): Promise<number> {
    const { store, prefix, keys, mark, signal } = this.#options;
    invariant(mark !== undefined, "only a node of the cluster writes to its backup");
    const bytes = await seal(content, { name, mark, key: keys[0] });
    await store.put(prefix + name, bytes, { signal });
    return bytes.length;
  }

  /** @returns the content of an object; undefined if it is missing */
  async find(name: string): Promise<Buffer | undefined> {
    return (await this.#read(name))?.content;
  }

  async #get(name: string): Promise<Opened> {
    const opened = await this.#read(name);
    if (opened === undefined) throw new DamageError(`${this.urlOf(name)} is missing`);
    return opened;
  }

  async #read(name: string): Promise<Opened | undefined> {
    const { store, prefix, keys, signal } = this.#options;
    const place = { name, url: this.urlOf(name) };
    const found = await store.get(prefix + name, { signal });
    if (found === undefined) return undefined;
    const bytes = Buffer.from(found.buffer, found.byteOffset, found.byteLength);
    const envelope = envelopeOf(bytes, place);
    this.#mark ??= envelope.mark;
    if (envelope.mark !== this.#mark) {
      const foreign = `${place.url} belongs to another cluster of the same ID`;
      // For a restore, a foreign object counts as damage, because it stands where an object of the cluster should be.
      if (this.#options.mark === undefined) throw new DamageError(foreign);
      throw new BackupError(
        `${foreign}. Give each cluster its own --cluster-id, or run: slct config set backup-to URL`,
      );
    }
    return { content: await unseal(bytes, place, keys), envelope };
  }
}
