/**
 * The large values of a backup, for the commands that make, test and restore one: where they are read, where they go, and
 * what is said about those that are missing.
 */
import { isCertain, type Contents } from "../../../cluster/restore/contents.ts";
import { forEachAhead } from "../../../cluster/backup/ahead.ts";
import type { BackupFolder } from "../../../cluster/backup/folder.ts";
import { attachValues, readAttached } from "../../../cluster/snapshots/attached-values.ts";
import { copiesSource } from "../../../cluster/values/copies.ts";
import { objectName } from "../../../cluster/values/names.ts";
import type { Need } from "../../../cluster/values/references.ts";
import { copyValue, storesSource, type Copied, type Source } from "../../../cluster/values/sources.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { StoreError, type ObjectStore, type Upload } from "../../../cluster/object-store/store.ts";
import { keyText, type Key } from "../../../protocol/large-values.ts";
import { countText } from "../../../runs/views/phrase.ts";
import { isSlctError } from "../../../sdk/client.ts";
import type { Transport } from "../../../sdk/client/http/transport.ts";
import { localValuesOf } from "../../node/stores.ts";
import { isRefusedByStore } from "../states/download.ts";
import { exitCodeOf, exits, noteOf, Stopped } from "../errors.ts";

/** Where a command looks for values. */
export interface Places {
  /** The parts of the backup. Their errors end the command. */
  readonly inside: readonly Source[];
  /** A store or a cluster, which may be lost. After an error it is not asked again. */
  readonly outside?: Source | undefined;
  readonly signal: AbortSignal;
}

export interface Lack extends Need {
  readonly problem: Exclude<Copied, "copied">;
  readonly isCertain: boolean;
}

export interface Gathered {
  readonly found: number;
  /** How many of the found values exist only in the store outside of the backup. */
  readonly outside: number;
  readonly lacks: readonly Lack[];
  /** The error of the place outside. The values that it was not asked for count as missing. */
  readonly failure: StoreError | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

const transfersAtOnce = 4;
const linesMax = 100;
/** How long a node may need to begin the download of a value. */
const nodeMsMax = 15_000;

// -------------------------------------------------------------------------------------------------------------- sources

export async function sourcesOfFile(file: string): Promise<Source[]> {
  // A backup of a cluster version below 4 can have its values in a second file.
  const attached = await Promise.all([file, `${file}.values`].map(readAttached));
  return attached
    .filter((values) => values !== undefined)
    .map((values) => (key, signal) => Promise.resolve(values.get(keyText(key), signal)));
}

export function sourcesOfFolder(folder: BackupFolder, { owner }: Contents): Source[] {
  const prefix = `${owner.clusterId}/`;
  // The URL may be that of the cluster's own folder.
  const below: Pick<ObjectStore, "getStream"> = {
    getStream: async (name, options) =>
      name.startsWith(prefix) ? folder.store.getStream(name.slice(prefix.length), options) : undefined,
  };
  return [copiesSource(folder), storesSource([folder.clusterId === undefined ? below : folder.store], owner)];
}

export function sourceOfDirectory(dataDir: string, { owner }: Contents): Source {
  return storesSource([localStoreOf(dataDir)], owner);
}

/** The stores that the user names, and the one that the cluster had. Undefined if there is none. */
export function sourceOfStores(named: readonly (string | undefined)[], contents: Contents, env: Environment) {
  const urls = new Set([...named, contents.settings.valuesTo].filter((url): url is string => Boolean(url)));
  const stores = [...urls].map((url) => openObjectStore(url, env));
  return stores.length === 0 ? undefined : storesSource(stores, contents.owner);
}

export function sourceOfNodes(transport: Pick<Transport, "open">): Source {
  async function* chunksOf(body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    try {
      yield* body;
    } catch (cause) {
      throw new StoreError("unreachable", "The connection broke before the end of a large value.", { cause });
    }
  }
  const onRetry = (error: unknown) => {
    if (isRefusedByStore(error)) throw error;
  };
  return async (key, signal) => {
    try {
      const call = { method: "GET", path: `/value/${keyText(key)}`, timeoutMs: nodeMsMax, signal } as const;
      const { headers, body } = await transport.open({ ...call, onRetry });
      return { bytes: Number(headers.get("content-length")), chunks: chunksOf(body ?? []) };
    } catch (error) {
      if (isSlctError(error, "not_found")) return undefined;
      if (isSlctError(error, "no_store") && error.details["reason"] === "not_configured") return undefined;
      // The transport has repeated the request already.
      throw isSlctError(error) ? new StoreError("refused", error.message) : error;
    }
  };
}

function localStoreOf(dataDir: string): ObjectStore {
  return openObjectStore(localValuesOf(dataDir), {});
}

// --------------------------------------------------------------------------------------------------------- destinations

/** Reads every value to its end, which checks its hash. */
export function checkValues(contents: Contents, places: Places): Promise<Gathered> {
  return gather(contents, places, transfersAtOnce, async (_, { chunks }) => {
    const reader = chunks[Symbol.asyncIterator]();
    while ((await reader.next()).done !== true);
  });
}

/** Puts the values into a data directory. Its node moves them to its `--values-to`. */
export function stageValues(contents: Contents, places: Places, dataDir: string): Promise<Gathered> {
  const store = localStoreOf(dataDir);
  return gather(contents, places, transfersAtOnce, (key, value, signal) =>
    store.putStream(objectName(key), value, { signal }).catch((error: unknown) => {
      // `gather` would take a StoreError of the data directory for an error of the store that it reads.
      throw error instanceof StoreError ? new Stopped(exits.io, error.message) : error;
    }),
  );
}

/** Adds the values to the archive of `contents`. */
export function saveValues(contents: Contents, places: Places): Promise<Gathered> {
  return attachValues(contents.file, (attach) =>
    gather(contents, places, 1, (key, value) => attach(keyText(key), value)),
  );
}

async function gather(
  contents: Contents,
  { inside, outside, signal }: Places,
  atOnce: number,
  use: (key: Key, value: Upload, signal: AbortSignal) => Promise<void>,
): Promise<Gathered> {
  const gathered = { found: 0, outside: 0, lacks: [] as Lack[], failure: undefined as StoreError | undefined };
  const copy = (key: Key, sources: readonly Source[]) =>
    copyValue(key, { sources, signal }, (value, life) => use(key, value, life));
  const copyFromOutside = async (key: Key): Promise<Copied> => {
    if (outside === undefined || gathered.failure !== undefined) return "missing";
    try {
      return await copy(key, [outside]);
    } catch (error) {
      if (!(error instanceof StoreError)) throw error;
      gathered.failure = error;
      return "missing";
    }
  };
  await forEachAhead(contents.needs, atOnce, async (need) => {
    const first = await copy(need.key, inside);
    const second = first === "copied" ? undefined : await copyFromOutside(need.key);
    if (second === "copied") gathered.outside++;
    if (second === undefined || second === "copied") {
      gathered.found++;
      return;
    }
    const problem = first === "damaged" ? first : second;
    gathered.lacks.push({ ...need, problem, isCertain: isCertain(need, contents) });
  });
  return gathered;
}

// ---------------------------------------------------------------------------------------------------------------- texts

/** The values without which a run cannot continue or be read. */
export function certainLacks({ lacks }: Gathered): Lack[] {
  return lacks.filter((lack) => lack.isCertain);
}

/**
 * @param outcome what the command has left as it was
 * @throws Stopped if the place outside cannot be read, or a value is certainly lost
 */
export function checkWhole(gathered: Gathered, outcome: string, advice: { unreadable: string; lost: string }): void {
  const { failure } = gathered;
  if (failure !== undefined)
    throw new Stopped(
      exitCodeOf(failure),
      `large values cannot be read: ${failure.message}`,
      outcome,
      advice.unreadable,
    );
  const lost = certainLacks(gathered);
  if (lost.length > 0)
    throw new Stopped(
      exits.data,
      `${countText(lost.length, "large value")} not found`,
      ...linesOf(lost),
      outcome,
      advice.lost,
    );
}

/** Names each value that was not found, with the runs that need it. Empty if all were found. */
export function lacksText(gathered: Gathered, advice: string): string {
  const certain = certainLacks(gathered);
  const doubtful = gathered.lacks.filter((lack) => !lack.isCertain);
  const texts = [
    gathered.failure !== undefined && [`warning: large values cannot be read: ${gathered.failure.message}`],
    certain.length > 0 && [
      `warning: ${countText(certain.length, "large value")} not found`,
      ...linesOf(certain),
      advice,
    ],
    doubtful.length > 0 && [
      "encoded data names keys of other clusters that were not found. They do no harm if they are only text",
      ...linesOf(doubtful),
    ],
  ];
  return texts.map((lines) => (lines ? noteOf(...lines) : "")).join("");
}

function linesOf(lacks: readonly Lack[]): string[] {
  const lines = lacks
    .slice(0, linesMax)
    .map(({ key, holders, problem }) => `${holders.join(", ")}: ${keyText(key)} is ${problem}`);
  return lacks.length > linesMax ? [...lines, `… and ${lacks.length - linesMax} more`] : lines;
}

export function lacksOut(gathered: Gathered) {
  return certainLacks(gathered).map(({ key, holders, problem }) => ({
    Key: keyText(key),
    NeededBy: holders,
    Problem: problem,
  }));
}
