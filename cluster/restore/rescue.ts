/**
 * Makes a backup from the data directory of a stopped node, for a cluster that has lost its majority for good.
 *
 * A rescue applies the whole log, even the entries that the node does not know to be committed, because any of them may
 * have been acknowledged. Consul and rqlite recover in the same way. It works on a copy, so the last directory of a
 * cluster stays as it is, even after a crash or when the disk is full.
 */
import { constants, existsSync } from "node:fs";
import { access, cp, mkdir, mkdtemp, readdir, rm, symlink } from "node:fs/promises";
import { basename, join, resolve } from "node:path";
import type { Index, NodeId, Term } from "../../raft/types.ts";
import { invariant } from "../../protocol/frozen/invariant.ts";
import { ownValuesName } from "../disk/directory.ts";
import { readIdentity, type Identity } from "../disk/identity.ts";
import { lockDirectory, lockName, type DirectoryLock } from "../disk/lock.ts";
import { lostAndFound } from "../disk/owner.ts";
import { scratchPrefix } from "../disk/scratch.ts";
import { StorageError } from "../disk/storage-error.ts";
import { SegmentLog } from "../log/segment-log.ts";
import { firstConfiguration } from "../members/configuration.ts";
import { Replay, saveArchive } from "./replay.ts";
import { openStore } from "../snapshots/open-store.ts";
import type { LogStore } from "../storage.ts";
import type { LevelStore } from "../store/level-store.ts";

/** The end of the log. Of several survivors, the one with the highest term, then index, has the most. */
export interface Rescued {
  readonly nodeId: NodeId;
  readonly term: Term;
  readonly index: Index;
  /** The entries at the end of the log that the node did not know to be committed. */
  readonly unconfirmed: number;
}

const segmentBytes = 1024 * 1024;
const readBytes = 1024 * 1024;
const overlayBytesMax = 32 * 1024 * 1024;
const ignore = () => undefined;

/**
 * @param file the archive. The copy of the directory is made next to it, and removed at the end
 * @throws Error when the node runs, has no data, or its log or records are damaged
 */
export async function rescue({ dataDir, file }: { readonly dataDir: string; readonly file: string }): Promise<Rescued> {
  const identity = readIdentity(dataDir);
  if (identity === undefined)
    throw new Error(`${dataDir} is not the data directory of a node: it has no identity.json`);
  const work = await mkdtemp(`${file}.`);
  const copy = join(work, "copy");
  try {
    await copyStopped({ dataDir, work, copy });
    return await archiveAll(identity, { copy, file });
  } catch (error) {
    // The reader has to find the damaged file, and the copy is gone by then.
    if (error instanceof Error) error.message = error.message.replaceAll(copy, dataDir);
    throw error;
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

async function copyStopped({ dataDir, work, copy }: Readonly<Record<"dataDir" | "work" | "copy", string>>) {
  const lock = await lockThroughLink(dataDir, work);
  const left = [lockName, lostAndFound, ownValuesName, basename(work)];
  const filter = (path: string) => !left.includes(basename(path)) && !basename(path).startsWith(scratchPrefix);
  const options = { recursive: true, dereference: true, mode: constants.COPYFILE_FICLONE, filter };
  try {
    for (const name of await readdir(dataDir)) await cp(join(dataDir, name), join(copy, name), options);
  } finally {
    await lock?.release();
  }
}

/**
 * Takes the lock of the node without a write to its directory: files that root made there would stop the node's next start.
 * @returns undefined if no node can hold it: the file is missing, or its file system is read-only
 */
async function lockThroughLink(dataDir: string, work: string): Promise<DirectoryLock | undefined> {
  const logDir = resolve(dataDir, "log");
  const held = join(logDir, lockName, "LOCK");
  if (!existsSync(held) || (await isReadOnly(held))) return undefined;
  try {
    // Windows lets only privileged users make a link.
    if (process.platform === "win32") return await lockDirectory(logDir);
    await mkdir(join(work, lockName));
    await symlink(held, join(work, lockName, "LOCK"));
    return await lockDirectory(work);
  } catch (error) {
    if (!(error instanceof StorageError && error.kind === "in_use")) throw error;
    throw new Error(`${dataDir} is in use: stop its node first`, { cause: error });
  }
}

function isReadOnly(file: string): Promise<boolean> {
  return access(file, constants.W_OK).then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === "EROFS",
  );
}

async function archiveAll(identity: Identity, { copy, file }: Readonly<Record<"copy" | "file", string>>) {
  const { clusterId, nodeId } = identity;
  const first = firstConfiguration(identity.members);
  const log = await SegmentLog.open({ dir: join(copy, "log"), clusterId, nodeId, segmentBytes, mustExist: true });
  let store: LevelStore | undefined;
  try {
    const index = log.lastIndex();
    if (index === 0) throw new Error(`${copy} has no data: node ${nodeId} has never had an entry in its log`);
    // A store that has failed also rejects the read view below.
    const options = { dataDir: copy, log, overlayBytesMax, onError: ignore, logger: { info: ignore, warn: ignore } };
    ({ store } = await openStore({ ...options, hasOthers: false }));
    const confirmed = Math.max(log.hardState.commitIndex, store.appliedIndex);
    await applyAll(log, store);
    await saveArchive(store, file, { clusterId, first });
    return { nodeId, term: store.appliedTerm, index, unconfirmed: index - confirmed };
  } finally {
    await Promise.allSettled([store?.close(), log.close()]);
  }
}

async function applyAll(log: LogStore, store: LevelStore): Promise<void> {
  const lastIndex = log.lastIndex();
  invariant(store.appliedIndex <= lastIndex, `the log ends at ${lastIndex}, but ${store.appliedIndex} is applied`);
  const replay = await Replay.open(store);
  while (store.appliedIndex < lastIndex)
    await replay.apply(log.entries(store.appliedIndex + 1, lastIndex + 1, readBytes));
}
