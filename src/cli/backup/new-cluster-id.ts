/**
 * Checks that the cluster ID of a restore is new. A cluster cannot back up to the folder of an earlier one with its ID.
 */
import type { Contents } from "../../../cluster/backup/offline/contents.js";
import { BackupFolder } from "../../../cluster/backup/folder.js";
import { openObjectStore } from "../../../cluster/object-store/open.js";
import { restoredMarkOf, type NewNode } from "../../../cluster/snapshots/restore.js";
import { ConfigError } from "../../node/config/config.js";
import { variableOf } from "../../node/config/options.js";
import { isStoreUrl, type Source } from "./continuous.js";
import { noteOf } from "../errors.js";

/** A restore must also work while the store is down, so it does not wait longer for this check. */
const lookMsMax = 5000;

/** @throws ConfigError if the new cluster could certainly make no backup */
export async function checkNewId(
  contents: Contents,
  source: Source,
  { node: { clusterId }, variables }: { readonly node: NewNode; readonly variables: Readonly<Record<string, string>> },
): Promise<void> {
  const backupTo = variables[variableOf("backupTo")];
  const url = backupTo ?? source.url;
  // The restore itself refuses the ID of the old cluster.
  if (!isStoreUrl(url) || contents.seed === undefined || clusterId === contents.header.clusterId) return;
  const folder = await backupAt({ ...source, url }, clusterId).catch((error: unknown) => {
    process.stderr.write(noteOf(`warning: cannot check that the ID ${clusterId} is new: ${(error as Error).message}`));
  });
  if (folder?.mark === undefined) return;
  const advice = "a cluster ID that you have never used";
  if (backupTo !== undefined && folder.mark !== restoredMarkOf(contents, contents.seed, clusterId))
    throw new ConfigError([`${folder.url} is the backup of another cluster with this ID: give the new one ${advice}`]);
  // The other nodes of this restore may run already, and have made that backup.
  process.stderr.write(
    noteOf(
      `warning: a cluster ${clusterId} has run before, and has its backup at ${folder.url}`,
      `Unless this node belongs to that cluster, restore again with ${advice}`,
    ),
  );
}

async function backupAt({ url, env, signal }: Source, clusterId: string): Promise<BackupFolder> {
  const folder = new BackupFolder({
    store: openObjectStore(url, env),
    prefix: `${clusterId}/`,
    keys: [],
    signal: AbortSignal.any([signal, AbortSignal.timeout(lookMsMax)]),
  });
  const newest = (await folder.snapshots()).at(-1);
  // The folder learns the mark even from an object that it cannot decrypt.
  if (newest !== undefined) await folder.getSnapshot(newest).catch(() => undefined);
  return folder;
}
