/**
 * Creates the data directory of a node from a backup. The node belongs to a new cluster that begins with the records of
 * the archive.
 *
 * All nodes of the new cluster are created from the same archive, cluster id and members, so they begin with the same
 * state: the records, a log that continues behind them, and one step from the old cluster to the new one. This step
 * removes the waiting requests of old clients, forgets the old members, ends the leases of runs, holds the cluster, and notes the restore.
 * It changes the seed of lock tokens, so that no future lock of the old cluster is valid in the new one. The new seed
 * also depends on the archive, so nodes that were restored from different archives refuse each other
 * (members/cluster-mark.ts).
 */
import { createHash, randomUUID } from "node:crypto";
import { createReadStream, existsSync } from "node:fs";
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { VersionedMachine } from "../machine.ts";
import { decodeConfiguration } from "../../raft/configuration.ts";
import type { Address, Configuration, NodeId } from "../../raft/types.ts";
import { dueOf, keys } from "../../select/keys.ts";
import { holdsKey, readHolds } from "../../select/leases/holds.ts";
import type { Hold } from "../../select/leases/pending.ts";
import { readRestore, restoreKey, type Restore } from "../../select/restore.ts";
import { dataOf } from "../../select/states/data.ts";
import { isWorkflowRun } from "../../select/states/run-state.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import type { Meta, State } from "../../select/types.ts";
import { makeDirectory, move, ownValuesName, readIfThere, replaceFile, syncDirectory } from "../disk/directory.ts";
import { identityName, openIdentity, unfinishedName } from "../disk/identity.ts";
import { giveToOwner, lostAndFound } from "../disk/owner.ts";
import { isRunning, thisProcess } from "../disk/scratch.ts";
import { isMissing } from "../disk/storage-error.ts";
import { SegmentLog } from "../log/segment-log.ts";
import { seedOf as markOf } from "../members/cluster-mark.ts";
import { configurationKey, forgetting } from "../members/configuration.ts";
import { LevelStore } from "../store/level-store.ts";
import { loadIndexes, recordsBetween } from "../store/load-indexes.ts";
import { ArchiveError, type ArchiveHeader, type ArchivePart, type ArchiveTrailer } from "./archive-format.ts";
import { readArchive } from "./archive.ts";
import { readAttached } from "./attached-values.ts";
import { incomingName, LevelIncoming } from "./incoming.ts";
import { storeName } from "./install.ts";

/** An archive that was read to its end and is valid. */
export interface Inspected {
  readonly file: string;
  readonly header: ArchiveHeader;
  readonly trailer: ArchiveTrailer;
  /** The members of the old cluster. */
  readonly configuration: Configuration;
}

export interface NewNode {
  /** A new or empty directory. */
  readonly dataDir: string;
  readonly id: NodeId;
  /** Must differ from that of the archive. */
  readonly clusterId: string;
  /** All members of the new cluster. */
  readonly members: readonly Address[];
  readonly logSegmentBytes: number;
}

const logName = "log";
/** What a restore writes, besides the large values. The file that marks it as unfinished is removed last. */
const writtenNames = [identityName, `${identityName}.tmp`, logName, incomingName, storeName, unfinishedName];
/** What an embedded node leaves if it refuses to start next to its backup. */
const refusedStartNames = ["node.log", "node.log.1", "process-lock"];
const namesShownMax = 5;
const readBytes = 1024 * 1024;
const overlayBytesMax = 32 * 1024 * 1024;

/**
 * Reads and checks a whole archive. Writes nothing.
 * @throws ArchiveError when it is not a valid archive; errors of the file system
 */
export async function inspectArchive(
  file: string,
  onRecord?: (key: string, stored: Buffer) => void,
): Promise<Inspected> {
  let header: ArchiveHeader | undefined;
  for await (const part of partsOf(file)) {
    if (part.kind === "header") header = part.header;
    if (part.kind === "records") for (const [key, stored] of part.records) onRecord?.(key, stored);
    if (part.kind !== "trailer" || header === undefined) continue;
    const configuration = decodeConfiguration(header.configuration);
    if (configuration === undefined) throw new ArchiveError(`${file}: an archive without members`);
    return { file, header, trailer: part.trailer, configuration };
  }
  throw new ArchiveError(`${file}: the archive was cut off`);
}

/**
 * Creates the directory, or fills an empty one for its owner. It is durable when this resolves. After a failure, nothing is left of it.
 * @param addValues puts the large values into the directory
 * @throws Error when the directory is not empty, or the cluster id is the old one; as {@link inspectArchive}
 */
export async function restoreNode(archive: Inspected, node: NewNode, addValues?: () => Promise<void>): Promise<void> {
  const { dataDir, id, clusterId, members, logSegmentBytes } = node;
  const { header } = archive;
  if (clusterId === header.clusterId)
    throw new Error(
      `the backup is of cluster ${clusterId}: a restored cluster needs a name of its own, in --cluster-id`,
    );
  await checkUnused(dataDir);
  await makeDirectory(dataDir);
  const index = header.index + 1;
  const madeNames = existsSync(join(dataDir, ownValuesName)) ? writtenNames : [ownValuesName, ...writtenNames];
  try {
    replaceFile(join(dataDir, unfinishedName), thisProcess);
    // A restore that was killed may have left these.
    await removeAll(dataDir, writtenNames.slice(0, -1));
    const log = await SegmentLog.open({
      dir: join(dataDir, logName),
      clusterId,
      nodeId: id,
      segmentBytes: logSegmentBytes,
    });
    try {
      const hardState = { currentTerm: header.term, votedFor: null, commitIndex: 0 };
      await log.append({ hardState, entries: [] });
      await log.reset(index, header.term);
    } finally {
      await log.close();
    }
    await copyRecords(archive, dataDir);
    await beginNewCluster(archive, node);
    await addValues?.();
    openIdentity(dataDir, clusterId, id, members, { backup: fingerprintOf(archive), index });
    await rm(join(dataDir, unfinishedName));
    await syncDirectory(dataDir);
    giveToOwner(dataDir);
  } catch (error) {
    await removeAll(dataDir, madeNames);
    throw error;
  }
}

async function removeAll(dir: string, names: readonly string[]): Promise<void> {
  for (const name of names) await rm(join(dir, name), { recursive: true, force: true });
}

async function* partsOf(file: string): AsyncGenerator<ArchivePart> {
  try {
    const archiveBytes = (await readAttached(file))?.archiveBytes ?? Infinity;
    if (archiveBytes === 0) throw new ArchiveError("it has only large values. Give the file without .values");
    yield* readArchive(createReadStream(file, { highWaterMark: readBytes, end: archiveBytes - 1 }));
  } catch (error) {
    throw error instanceof ArchiveError ? new ArchiveError(`${file}: ${error.message}`) : error;
  }
}

/** Large values may be there already, and the files of a restore that was killed. @throws Error for anything else */
export async function checkUnused(dir: string): Promise<void> {
  const restorer = readIfThere(join(dir, unfinishedName));
  if (restorer !== undefined && restorer !== thisProcess && isRunning(restorer))
    throw new Error(`another restore into ${dir} is running. Wait for its end`);
  const ignored = [
    lostAndFound,
    ...refusedStartNames,
    ownValuesName,
    `${unfinishedName}.tmp`,
    ...(restorer === undefined ? [] : writtenNames),
  ];
  const found = await readdir(dir).catch((error: unknown) => {
    if (isMissing(error)) return [];
    throw error;
  });
  const names = found.filter((name) => !ignored.includes(name)).sort();
  const shown = names.slice(0, namesShownMax).join(", ") + (names.length > namesShownMax ? ", …" : "");
  if (names.length > 0) throw new Error(`${dir} is not empty, and nothing is restored over what is there: ${shown}`);
}

async function copyRecords({ file, header, trailer }: Inspected, dataDir: string): Promise<void> {
  const incoming = new LevelIncoming(dataDir);
  try {
    await incoming.open("restore");
    for await (const part of partsOf(file)) if (part.kind === "records") await incoming.add(part.records);
    // This also finds a file that was replaced since it was inspected.
    await incoming.complete(header, trailer);
  } finally {
    await incoming.close();
  }
  await move(join(dataDir, incomingName), join(dataDir, storeName));
  await syncDirectory(dataDir);
}

/** Takes the step from the old cluster to the new one, at the index behind the archive. It is the same on all nodes. */
async function beginNewCluster(archive: Inspected, node: NewNode): Promise<void> {
  const { header, configuration } = archive;
  const { dataDir, clusterId } = node;
  const onError = (error: unknown) => {
    throw error;
  };
  const store = await LevelStore.open({ dir: join(dataDir, storeName), overlayBytesMax, onError });
  const index = header.index + 1;
  try {
    const machine = new VersionedMachine(store);
    await loadIndexes(store, machine);
    const meta = store.get(keys.meta) as Meta | undefined;
    if (meta !== undefined) {
      for (const { id } of configuration.members) machine.apply({ index, nowMs: meta.nowMs, command: forgetting(id) });
      const seed = seedOf(archive, meta.seed, clusterId);
      // The keys of the old cluster's large values name their owner by its ID and the beginning of its mark.
      const origin = `${header.clusterId}~${markOf(store).slice(0, 8)}`;
      const restoredFrom = `${meta.settings.restoredFrom ?? ""} ${origin}`.trim();
      const settings = { ...meta.settings, restoredFrom, isRestored: true };
      store.put(keys.meta, { ...(store.get(keys.meta) as Meta), seed, settings } satisfies Meta);
      await endLeasesOfRuns(store, meta.nowMs);
      if (beginsHeld(meta)) {
        const hold: Hold = {
          scope: "",
          sinceMs: meta.nowMs,
          reason: "it was restored from a backup",
          isOfRestore: true,
        };
        store.put(holdsKey, { holds: [hold, ...readHolds(store).filter(({ scope }) => scope !== "")] });
      }
      const earlier = readRestore(store);
      const salt = earlier?.salt ?? meta.seed;
      store.put(restoreKey, { ...restoreOf(archive, node, { atMs: meta.nowMs, earlier }), salt } satisfies Restore);
    }
    store.del(configurationKey);
    store.advance(index, header.term);
  } catch (error) {
    await store.close().catch(() => undefined);
    throw error;
  }
  await store.close();
}

/** A backup without an open state has nothing that could run again. */
export function beginsHeld({ counts: { waiting, pending, running, paused } }: Pick<Meta, "counts">): boolean {
  return waiting + pending + running + paused > 0;
}

/**
 * Describes this restore. Its mark tells programs that the data has changed, so all nodes must get the same one. A
 * cluster of one node gets a random mark, which differs even if a restore is repeated.
 */
function restoreOf(
  archive: Inspected,
  { clusterId, members }: NewNode,
  { atMs, earlier }: { readonly atMs: number; readonly earlier: Restore | undefined },
): Restore {
  const origin = members.length === 1 ? randomUUID() : `${clusterId} ${fingerprintOf(archive)}`;
  const mark = createHash("sha256").update(origin).digest("hex").slice(0, 16);
  return { mark, index: archive.header.index, atMs, ...(earlier && { earlierMark: earlier.mark }) };
}

/** Equal for two archives only if they have the same records at the same place in the log. */
function fingerprintOf({ header, trailer }: Inspected): string {
  return `${header.term}-${header.index}-${trailer.hash}`;
}

/** The mark that the cluster `clusterId` will have if it is restored from this archive, which has `seed`. */
export function restoredMarkOf(archive: Inspected, seed: Uint8Array, clusterId: string): string {
  return markOf({ get: () => ({ seed: seedOf(archive, seed, clusterId) }) });
}

/** A new seed of the same length. Without the old one it cannot be computed. */
function seedOf(archive: Inspected, seed: Uint8Array, clusterId: string): Uint8Array {
  const origin = `${clusterId} ${fingerprintOf(archive)}`;
  return createHash("sha256").update(seed).update(origin).digest().subarray(0, seed.length);
}

/**
 * Ends the leases of the runs in a restored store. Their workers may still be running, and may have got signals and step
 * results that the restore has removed. With a valid lock they would write these back.
 *
 * The leases of tasks and of plain states stay, because their holders only finish the work that the backup has given them.
 *
 * The first leader then expires these leases as those of workers that have died.
 */
async function endLeasesOfRuns(store: LevelStore, nowMs: number): Promise<void> {
  const untilMs = Math.floor(nowMs) - 1;
  const leases: [string, Deadline & { readonly kind: "lease" }][] = [];
  for await (const [key, record] of recordsBetween(store, "t\0", "t\u0001")) {
    const deadline = record as Deadline;
    if (deadline.kind === "lease" && dueOf(key) > untilMs) leases.push([key, deadline]);
  }
  for (const [key, deadline] of leases) {
    const state = store.get(keys.state(deadline.state)) as State | undefined;
    if (state?.lock?.deadlineKey !== key) continue;
    if (!isWorkflowRun(state, dataOf(store, state))) continue;
    const seq = Number(key.slice(key.lastIndexOf("\0") + 1));
    const deadlineKey = keys.deadline(untilMs, seq);
    store.del(key);
    store.put(deadlineKey, deadline);
    store.put(keys.state(state.id), { ...state, lock: { ...state.lock, untilMs, deadlineKey } } satisfies State);
  }
}
