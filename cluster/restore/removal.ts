/**
 * Removes the continuous backup of a cluster that no longer runs, and its large values.
 *
 * A stopped cluster cannot be told from a dead one. It uploads a new backup when it returns, but its large values would
 * be lost. So the values are deleted only if a restored cluster has replaced it, or if the user names their store. Each
 * stays as long as another backup needs it.
 */
import type { ObjectStore } from "../object-store/store.ts";
import type { Key } from "../../protocol/large-values.ts";
import { keys } from "../../select/keys.ts";
import type { Meta, Settings } from "../../select/types.ts";
import { ancestorsOf } from "./contents.ts";
import { ahead, forEachAhead } from "../backup/ahead.ts";
import { readSnapshot } from "../backup/download.ts";
import { BackupError, ignoreBackupError } from "../backup/errors.ts";
import { findAll, findBackup, type Found, type Search } from "../backup/find.ts";
import { BackupFolder } from "../backup/folder.ts";
import { anchorName, backupPrefixes, proofsPrefix, type SnapshotId } from "../backup/names.ts";
import { hasResponse, questionName } from "../backup/presence.ts";
import { deleteAll } from "../backup/retention.ts";
import { decodeRecord } from "../store/record.ts";
import { listCopies } from "../values/copies.ts";
import {
  idOf,
  keyAt,
  makerOf,
  ownerAt,
  ownerText,
  takenPrefixOf,
  valuesPrefixOf,
  type Owner,
} from "../values/names.ts";
import { keysOfEntry, keysOfRecord } from "../values/scan.ts";

export interface Removal extends Search {
  readonly clusterId: string;
  /** Removes also the backup of a cluster that nobody has restored. */
  readonly isForced: boolean;
  /**
   * The store in which a forced removal also deletes the values of such a cluster. Force alone does not, because the
   * cluster may only have moved its backup to another URL.
   */
  readonly abandonedStore: ObjectStore | undefined;
  /** Further stores that may have values of the cluster, besides the one that its backup names. */
  readonly valuesTo: readonly (string | undefined)[];
  readonly open: (url: string) => ObjectStore;
}

export interface Removed {
  /** Objects of the backup. */
  readonly objects: number;
  readonly values: number;
  /** How many large values have stayed, for each reason. A reason completes the phrase "because …". */
  readonly kept: ReadonlyMap<string, number>;
  /** Values have stayed only because another backup could not be read. */
  readonly isUnfinished: boolean;
}

/** What the backup of a cluster says about its large values. */
interface Survey {
  readonly owner: Owner;
  readonly settings: Partial<Settings>;
  /** The IDs of the values that the backup names. */
  readonly named: ReadonlySet<number>;
  /** The IDs of those values that are not in the backup's own folder. */
  readonly lacking: ReadonlySet<number>;
  /** The clusters from which this cluster was restored, or whose values it names. */
  readonly sources: ReadonlySet<string>;
}

interface Others {
  readonly surveys: readonly Survey[];
  /** Why a backup could not be read, by its cluster. */
  readonly doubts: ReadonlyMap<string, string>;
}

const objectsAtOnce = 16;

/** @throws BackupError if it refuses, and has then deleted nothing; StoreError */
export async function removeBackup(removal: Removal): Promise<Removed> {
  const { store, clusterId, isForced, signal } = removal;
  const folder = new BackupFolder({ ...removal, prefix: `${clusterId}/` });
  const newest = (await folder.snapshots()).at(-1);
  const settings = newest && (await settingsOf(folder, newest).catch(ignoreBackupError));
  const backups = (await findAll(removal)).filter((one) => one.clusterId !== clusterId);
  const { heir, unreadable } = newest ? await findHeir(folder, backups) : {};
  // An older snapshot may not name the store of the values, but a restored cluster usually keeps that store.
  const stores = storesOf(removal, settings?.valuesTo || heir?.settings.valuesTo);
  const valueStores: ObjectStore[] = [];
  for (const one of stores) if (await hasObjects(one, valuesPrefixOf(clusterId), signal)) valueStores.push(one);
  if (valueStores.length === 0 && !(await hasObjects(store, `${clusterId}/`, signal))) await findBackup(removal);
  const { mark } = folder;
  const asked = valueStores.map((valueStore) => ({
    store: valueStore,
    key: valuesPrefixOf(clusterId) + questionName,
    signal,
  }));
  const [isWritten, ...areUsed] = await Promise.all([
    isStillWritten(folder, newest),
    ...asked.map((mailbox) => hasResponse(mailbox, { mark })),
  ]);
  const isUsed = areUsed.includes(true);
  if (isWritten || (isUsed && newest === undefined))
    throw new BackupError(`cluster ${clusterId} still runs, and uses ${folder.url}. Stop all its nodes first`);
  if (backups.length === 0 && newest !== undefined && !isForced)
    throw new BackupError(
      `${folder.url} is the only backup at this URL. Restore it, and start the new cluster with this --backup-to. ` +
        `If you do not need its data, or the new cluster backs up elsewhere, add --force`,
    );
  const isReplaced = heir !== undefined;
  if (unreadable !== undefined && !isForced && !isReplaced)
    throw new BackupError(`cannot tell whether another backup was restored from cluster ${clusterId}: ${unreadable}`);
  if (newest !== undefined && !isForced && !isReplaced)
    throw new BackupError(
      `no other backup at this URL was restored from cluster ${clusterId}, so ${folder.url} may have the only copy of its runs. ` +
        `Check that the new cluster has them. If it has, or you do not need them, add --force`,
    );
  const hasValues = valueStores.length > 0 || (await listCopies(folder).next()).done !== true;
  const others = await surveyAll(hasValues ? backups : []);
  if (!isForced && hasValues && heir !== undefined) await checkCopies(folder, heir.clusterId, others);
  const objects = await deleteObjects(folder);
  const removed = { objects, values: 0, kept: new Map<string, number>() };
  for (const valueStore of valueStores) await deleteValues(valueStore, { removal, mark, others, isUsed }, removed);
  // The object `mounted` stays in a store that the cluster may use again. Without it, the cluster would take that store
  // for an unmounted one.
  const unused = stores.filter((one) => isReplaced || one === store || isAbandoned(one, removal));
  for (const one of isUsed ? [] : unused) {
    for await (const { key } of one.list(`${clusterId}/${proofsPrefix}`, { signal })) await one.delete(key, { signal });
    await one.delete(`${clusterId}/${anchorName}`, { signal });
  }
  return { ...removed, isUnfinished: [...others.doubts.values()].some((doubt) => removed.kept.has(doubt)) };
}

function isAbandoned({ url }: ObjectStore, { isForced, abandonedStore }: Removal): boolean {
  return isForced && url === abandonedStore?.url;
}

interface Succession {
  readonly heir?: { readonly clusterId: string; readonly settings: Settings };
  /** Why a backup cannot be read that may belong to a cluster which was restored from this one. */
  readonly unreadable?: string;
}

/** Finds a cluster among these that was restored from `folder`. A node that has started empty is no heir. */
async function findHeir(folder: BackupFolder, backups: readonly Found[]): Promise<Succession> {
  const own = ownerText({ clusterId: folder.clusterId ?? "", mark: folder.mark ?? "" });
  let succession: Succession = {};
  for (const { clusterId, folder: other, newest } of backups) {
    try {
      const settings = await settingsOf(other, newest);
      if (settings && ancestorsOf(settings).includes(own)) return { heir: { clusterId, settings } };
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      succession = { unreadable: error.message };
    }
  }
  return succession;
}

/** The store of the backup and those of the values, each once. */
function storesOf({ store, valuesTo, open }: Removal, stored: string | undefined): ObjectStore[] {
  const named = [...valuesTo, stored].flatMap((url) => (url ? [open(url)] : []));
  return [...new Map([...named, store].map((one) => [one.url, one])).values()];
}

async function hasObjects(store: ObjectStore, prefix: string, signal: AbortSignal): Promise<boolean> {
  return (await store.list(prefix, { signal })[Symbol.asyncIterator]().next()).done !== true;
}

/**
 * A running cluster answers a question in the folder of its backup. Not every node does, so this also watches whether
 * the log there grows.
 */
async function isStillWritten(folder: BackupFolder, newest: SnapshotId | undefined): Promise<boolean> {
  const end = await folder.lastLog(newest?.index ?? 0);
  if (await hasResponse(folder.mailbox, { mark: folder.mark })) return true;
  return (await folder.lastLog(end?.last ?? newest?.index ?? 0)) !== undefined;
}

async function settingsOf(folder: BackupFolder, id: SnapshotId): Promise<Settings | undefined> {
  for await (const part of readSnapshot(folder, id)) {
    const [, meta] = (part.kind === "records" ? part.records : []).find(([name]) => name === keys.meta) ?? [];
    if (meta !== undefined) return (decodeRecord(meta) as Meta).settings;
  }
  return undefined;
}

async function surveyAll(backups: readonly Found[]): Promise<Others> {
  const surveys: Survey[] = [];
  const doubts = new Map<string, string>();
  for (const { clusterId, folder } of backups) {
    try {
      surveys.push(await survey(clusterId, folder));
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      doubts.set(clusterId, `the backup of cluster ${clusterId} may need them, and cannot be read: ${error.message}`);
    }
  }
  return { surveys, doubts };
}

/**
 * Finds the values that a backup names. Inherited values are in its oldest snapshot, and today's values are in the
 * newest snapshot and the log behind it.
 */
async function survey(clusterId: string, folder: BackupFolder): Promise<Survey> {
  const snapshots = await folder.snapshots();
  const named = new Set<number>();
  const sources = new Set<string>();
  let settings: Partial<Settings> = {};
  const note = (found: readonly Key[]) => {
    for (const key of found) {
      named.add(idOf(key));
      sources.add(ownerText(makerOf(key)));
    }
  };
  for (const id of new Set([...snapshots.slice(0, 1), ...snapshots.slice(-1)])) {
    for await (const part of readSnapshot(folder, id)) {
      for (const [name, stored] of part.kind === "records" ? part.records : []) {
        if (name === keys.meta) settings = (decodeRecord(stored) as Meta).settings;
        note(keysOfRecord(name, stored));
      }
    }
  }
  const log = folder.logBehind(snapshots.at(-1)?.index ?? 0);
  for await (const { entries } of ahead(log, objectsAtOnce, (range) => folder.getLog(range)))
    note(entries.flatMap(keysOfEntry));
  const owner = { clusterId, mark: folder.mark ?? "" };
  const lacking = new Set(named);
  for await (const { key, isHead } of listCopies(folder)) if (isHead) lacking.delete(idOf(key));
  for (const id of await takenBy(owner, folder.store, folder.mailbox.signal)) lacking.delete(id);
  return { owner, settings, named, lacking, sources: new Set([...sources, ...ancestorsOf(settings)]) };
}

async function takenBy(owner: Owner, store: ObjectStore, signal: AbortSignal): Promise<Set<number>> {
  const ids = new Set<number>();
  for await (const { key: name } of store.list(takenPrefixOf(owner), { signal })) {
    const key = keyAt(name);
    if (key !== undefined) ids.add(idOf(key));
  }
  return ids;
}

/** A restored cluster needs a moment to upload its values. Until then they are only on its disks, and in this backup. */
async function checkCopies(folder: BackupFolder, heirId: string, { surveys, doubts }: Others): Promise<void> {
  const doubt = doubts.get(heirId);
  if (doubt !== undefined) throw new BackupError(`${folder.url} has large values, but ${doubt}`);
  const own = ownerText({ clusterId: folder.clusterId ?? "", mark: folder.mark ?? "" });
  const heirs = surveys.filter(({ settings }) => ancestorsOf(settings).includes(own));
  for await (const { key } of listCopies(folder)) {
    const heir = heirs.find(({ lacking }) => lacking.has(idOf(key)));
    if (heir === undefined) continue;
    throw new BackupError(
      `the backup of cluster ${heir.owner.clusterId} still lacks large values that ${folder.url} has. ` +
        `Give its nodes --values-to, and wait until slct status shows that their backup is up to date`,
    );
  }
}

/** @returns the number of deleted objects */
async function deleteObjects(folder: BackupFolder): Promise<number> {
  let count = 0;
  async function* namesBelow(prefix: string): AsyncGenerator<string> {
    for await (const { name } of folder.list(prefix)) {
      count++;
      yield name;
    }
  }
  for (const prefix of backupPrefixes) await deleteAll(folder, namesBelow(prefix));
  return count;
}

interface Judged {
  readonly removal: Removal;
  /** The mark of the cluster whose backup is removed. It is undefined if that backup is gone. */
  readonly mark: string | undefined;
  readonly others: Others;
  /** A running cluster has answered a question in the folder of the values, and so still uses them. */
  readonly isUsed: boolean;
}

async function deleteValues(
  valueStore: ObjectStore,
  judged: Judged,
  removed: { values: number; kept: Map<string, number> },
) {
  const { clusterId, signal } = judged.removal;
  const taken = new Map<Survey, ReadonlySet<number>>();
  for (const other of judged.others.surveys) taken.set(other, await takenBy(other.owner, valueStore, signal));
  await forEachAhead(valueStore.list(valuesPrefixOf(clusterId), { signal }), objectsAtOnce, async ({ key: name }) => {
    const owner = ownerAt(name);
    if (owner === undefined) return;
    const key = keyAt(name);
    const reason = reasonToKeep(owner, valueStore, judged) ?? (key && reasonOfNeed(owner, key, taken));
    if (reason === undefined) await valueStore.delete(name, { signal });
    if (key === undefined) return;
    if (reason === undefined) removed.values++;
    else removed.kept.set(reason, (removed.kept.get(reason) ?? 0) + 1);
  });
}

/** Why all values of this owner stay. */
function reasonToKeep(
  owner: Owner,
  valueStore: ObjectStore,
  { removal, mark, others, isUsed }: Judged,
): string | undefined {
  const { clusterId } = removal;
  if (isUsed) return `cluster ${clusterId} still runs, and uses them`;
  if (mark !== undefined && ownerText(owner) !== ownerText({ clusterId, mark }))
    return "they belong to another cluster of the same ID";
  const [doubt] = others.doubts.values();
  if (doubt !== undefined) return doubt;
  if (isAbandoned(valueStore, removal)) return undefined;
  if (others.surveys.some(({ sources }) => sources.has(ownerText(owner)))) return undefined;
  return (
    `no backup at this URL was restored from cluster ${clusterId}, which may only be stopped. ` +
    `If it will never run again, repeat this command with --force --values-to ${valueStore.url}`
  );
}

/** @param taken the values that each other cluster has taken over in the same store */
function reasonOfNeed(owner: Owner, key: Key, taken: ReadonlyMap<Survey, ReadonlySet<number>>): string | undefined {
  const id = idOf(key);
  for (const [other, ids] of taken) {
    // The cluster that has made a value reads it in its own folder.
    if (ownerText(makerOf(key)) === ownerText(other.owner)) continue;
    // A restore normally copies the values to the new cluster. Otherwise that cluster reads them here until it has
    // taken them over.
    const hasOwn = ids.has(id) || (ancestorsOf(other.settings).includes(ownerText(owner)) && !other.lacking.has(id));
    if (other.named.has(id) && !hasOwn)
      return `cluster ${other.owner.clusterId} or its backup needs them. Repeat this command after its next sweep`;
  }
  return undefined;
}
