/**
 * Keeps a node from beginning empty next to the backup of its lost data. It would execute finished work again.
 */
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { findAll } from "../../cluster/backup/find.ts";
import { BackupFolder } from "../../cluster/backup/folder.ts";
import type { NodeConfig } from "../../cluster/config.ts";
import { readIdentity } from "../../cluster/disk/identity.ts";
import { openApart } from "../../cluster/object-store/open.ts";
import { StartError } from "../../cluster/start.ts";

type Environment = Readonly<Record<string, string | undefined>>;

export interface EmbeddedBackup {
  readonly dir: string;
  readonly url: string;
  readonly keyFile: string | undefined;
  /** Whether an ID is that of an embedded folder. */
  readonly isEmbeddedId: (clusterId: string) => boolean;
}

/** A node must also start while its store is down, so it does not wait longer for a look. */
const lookMsMax = 5000;
/** A program has no operator who would see an alarm, so its new folder waits longer. */
const embeddedLookMsMax = 30_000;
const commandsMax = 5;

/** A cluster that is founded by a majority can have a backup before its last founder starts. @throws StartError */
export async function checkNewNode(node: NodeConfig, env: Environment): Promise<void> {
  const { dataDir, clusterId, members, given } = node;
  const url = given?.backupTo;
  const isFounder = !node.join && (node.founding === "all" || members.length === 1);
  if (!url || !isFounder || node.isEmbedded === true || readIdentity(dataDir) !== undefined) return;
  const signal = AbortSignal.timeout(lookMsMax);
  const folder = new BackupFolder({ store: openApart(url, env), prefix: `${clusterId}/`, keys: [], signal });
  const snapshots = await untilAborted(folder.snapshots(), signal).catch(() => []);
  if (snapshots.length === 0) return;
  const replace =
    "If other members still have the data, replace this node: let it join under a new ID. Otherwise restore";
  throw new StartError(
    `${dataDir} has no data, but cluster ${clusterId} has a backup at ${folder.url}. ` +
      `${members.length > 1 ? replace : "Restore"} it under a new cluster ID: ` +
      `slct restore --from ${quoted(url)} --from-cluster ${clusterId} --settings FILE. ` +
      `To begin without that data, give the cluster another --cluster-id`,
  );
}

/**
 * Call this when a program names a backup that is new to its folder. Each folder has a random cluster ID, so the backup of
 * any other folder at the URL may be that of its predecessor.
 * @throws Error with the command that restores
 */
export async function checkEmbedded({ dir, url, keyFile, isEmbeddedId }: EmbeddedBackup, env: Environment) {
  const identity = readIdentity(dir);
  if (identity?.restored !== undefined) return;
  const store = openApart(url, env);
  const signal = AbortSignal.timeout(identity === undefined ? embeddedLookMsMax : lookMsMax);
  const found = await untilAborted(findAll({ store, keys: [], signal }), signal).catch((error: unknown) => {
    if (identity !== undefined) return [];
    const cause = signal.aborted ? "It does not respond." : (error as Error).message;
    throw new Error(`its folder is new, and it cannot tell whether ${store.url} has a backup to restore. ${cause}`);
  });
  const others = found.filter(({ clusterId }) => isEmbeddedId(clusterId));
  if (others.length === 0 || others.some(({ clusterId }) => clusterId === identity?.clusterId)) return;
  // Only the wheel for Python has its own Node.js, next to the folder dist, and it has no npx.
  const isInWheel = fileURLToPath(import.meta.url).startsWith(join(dirname(process.execPath), "dist"));
  const command = isInWheel ? "slct" : "npx slct";
  const commands = others
    .toSorted((a, b) => b.newest.timeMs - a.newest.timeMs)
    .slice(0, commandsMax)
    .map(({ clusterId, newest }) => {
      const from = `--from ${quoted(url)}${found.length > 1 ? ` --from-cluster ${clusterId}` : ""}`;
      const key = keyFile ? ` --backup-key-file ${quoted(keyFile)}` : "";
      const age = others.length > 1 ? `  # last snapshot ${new Date(newest.timeMs).toISOString()}` : "";
      return `  ${command} restore ${from}${key} --embedded ${quoted(dir)}${age}\n`;
    });
  throw new Error(
    `${store.url} has the backup of another folder, and this one lacks its runs. ` +
      `To continue them, ${identity === undefined ? "" : "move this folder away, and "}run:\n${commands.join("")}` +
      `If the backup is that of another program, give each program its own backupTo`,
  );
}

/** A folder that hangs does not end its call at the signal. */
function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  signal.addEventListener("abort", () => reject(signal.reason));
  return Promise.race([work, aborted]);
}

function quoted(word: string): string {
  return /^[\w/:.@%+,-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
