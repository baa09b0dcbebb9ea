/**
 * Opens one member: storage, cores, peers, loop; and closes it in the opposite order.
 *
 * The log is replayed from the index that the applied store has on disk. Any error of storage or of an invariant goes to
 * `onFatal`, and nothing is acknowledged afterwards.
 */
import { existsSync, realpathSync, statSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { VersionedMachine } from "./machine.ts";
import { invariant } from "../protocol/frozen/invariant.ts";
import type { NodeHooks, OpenLinks } from "./assemble.ts";
import type { DirectoryLocation } from "./backup/claim.ts";
import type { NodeConfig } from "./config.ts";
import { handOverName } from "./disk/directory.ts";
import { EventsFile } from "./disk/events-file.ts";
import {
  checkFinished,
  correctAddresses,
  findIdentity,
  keepSeed,
  openIdentity,
  readIdentity,
  type Identity,
} from "./disk/identity.ts";
import { Instances, strangerText } from "./disk/instances.ts";
import { foreignOwnerText } from "./disk/owner.ts";
import { Refusals } from "./disk/refusals.ts";
import { spaceOf } from "./health/disk-space.ts";
import { SegmentLog } from "./log/segment-log.ts";
import { firstConfiguration, readConfiguration } from "./members/configuration.ts";
import { removedText } from "./members/members.ts";
import { contradictionOf, hasAddress, type KnownMembers } from "./members/start-check.ts";
import { openPeers } from "./peers/mesh.ts";
import { Replica } from "./replica.ts";
import { RestartingNode } from "./restarting-node.ts";
import { LevelIncoming } from "./snapshots/incoming.ts";
import { intendInstall } from "./snapshots/install.ts";
import { openStore, reportDamage } from "./snapshots/open-store.ts";
import type { SnapshotStorage } from "./snapshots/snapshots.ts";
import type { LevelStore } from "./store/level-store.ts";
import { loadIndexes } from "./store/load-indexes.ts";

/** The configuration does not fit the data directory: starting again changes nothing. */
export class StartError extends Error {
  override readonly name = "StartError";
}

/**
 * Opens the node as `api/` sees it, which lasts while one replica replaces another.
 * @throws Error as {@link openNode}
 */
export function serveNode(config: NodeConfig, hooks: NodeHooks, openLinks?: OpenLinks): Promise<RestartingNode> {
  return RestartingNode.open({
    id: config.id,
    open: (onRestart) => openNode(config, { ...hooks, onRestart }, openLinks),
    scrape: () => hooks.registry.metrics(),
    onFatal: hooks.onFatal,
  });
}

/**
 * @param openLinks another way to reach the members than over the network
 * @throws Error with a clear message when the data directory is damaged, in use, or belongs to another node
 */
export async function openNode(
  config: NodeConfig,
  hooks: NodeHooks,
  openLinks: OpenLinks = openPeers,
): Promise<Replica> {
  try {
    return await openReplica(config, hooks, openLinks);
  } catch (error) {
    const text = error instanceof StartError ? undefined : foreignOwnerText(config.dataDir);
    throw text === undefined ? error : new StartError(text, { cause: error });
  }
}

async function openReplica(config: NodeConfig, hooks: NodeHooks, openLinks: OpenLinks): Promise<Replica> {
  const { id, clusterId, dataDir, overlayBytesMax } = config;
  checkFinished(dataDir);
  const known = findIdentity(dataDir, clusterId, id);
  const log = await SegmentLog.open({
    dir: join(dataDir, "log"),
    clusterId,
    nodeId: id,
    segmentBytes: config.logSegmentBytes,
    mustExist: known !== undefined,
  });
  let store: LevelStore | undefined;
  try {
    // The identity counts the starts of the node. Without that count, the node could mistake the requests of an earlier
    // start for its own.
    invariant(known !== undefined || log.lastIndex() === 0, `${dataDir} has a log, but its identity.json is missing`);
    let identity = openIdentity(dataDir, clusterId, id, config.join ? [] : config.members);
    const instances = new Instances(dataDir);
    const refusals = new Refusals(dataDir);
    checkRefusals(id, refusals);
    const onError = (error: unknown) => {
      reportDamage(dataDir, error);
      hooks.onFatal(error);
    };
    const hasOthers = instances.entries().length > 0 || config.members.length > 1;
    const found = await openStore({ dataDir, log, overlayBytesMax, hasOthers, onError, logger: hooks.logger });
    ({ store } = found);
    invariant(
      store.appliedIndex <= log.lastIndex(),
      `the log ends at ${log.lastIndex()}, but ${store.appliedIndex} is applied: log files are missing`,
    );
    const applied = readConfiguration(store);
    if (applied?.removed.includes(id) === true) throw new Error(removedText(id));
    // As long as the members have never changed, their addresses are in no log.
    const isAlone = !identity.members.some(hasAddress);
    const given = config.members.filter((member) => isAlone || hasAddress(member));
    if (applied === undefined) identity = correctAddresses(dataDir, identity, given);
    const configuration = applied ?? firstConfiguration(identity.members);
    if (!config.join) checkMembers(config, { configuration, founders: identity.members }, hooks.logger);
    const machine = new VersionedMachine(store);
    await loadIndexes(store, machine);
    const records = store;
    const upkeep = { space: () => spaceOf(dataDir), verify: records.verify.bind(records) };
    const snapshots: SnapshotStorage = {
      incoming: new LevelIncoming(dataDir),
      intend: (install) => intendInstall(dataDir, install),
    };
    const { needsSnapshot } = found;
    const events = new EventsFile(dataDir);
    const opened = { identity, instances, refusals, log, store, machine, upkeep, snapshots, events, needsSnapshot };
    const replica = new Replica(config, hooks, {
      ...opened,
      place: placeOf(dataDir, identity),
      keepSeed: (seed) => keepSeed(dataDir, identity, seed),
    });
    await replica.start(openLinks);
    return replica;
  } catch (error) {
    await Promise.allSettled([store?.close(), log.close()]);
    throw error;
  }
}

/** @throws StartError when a member has refused this directory for good, also if that member is away now */
function checkRefusals(id: string, refusals: Refusals): void {
  if (refusals.by("removed").length > 0) throw new StartError(removedText(id));
  const [by] = refusals.by("instance");
  if (by !== undefined) throw new StartError(`${strangerText(id, by)}. This refusal is stored in ${refusals.file}`);
}

/** @throws StartError when `--members` describes another cluster than the directory */
function checkMembers(
  { id: self, dataDir, members: flag }: NodeConfig,
  known: Pick<KnownMembers, "configuration" | "founders">,
  logger: NodeHooks["logger"],
): void {
  const contradiction = contradictionOf({ self, dataDir, flag, ...known });
  if (contradiction?.isFatal === true) throw new StartError(contradiction.message);
  if (contradiction !== undefined) logger.warn({ event: "members" }, contradiction.message);
}

/**
 * Describes where a data directory is, so that a copy of the directory does not write to the backup of the original.
 */
function placeOf(dataDir: string, { instance }: Identity): DirectoryLocation {
  // The top directories of all volumes have the same number, so this takes the directory of the log.
  const statsOf = (dir: string) => statSync(join(dir, "log"), { bigint: true });
  const own = statsOf(dataDir);
  const hasTwinAt = (dir: string) => {
    try {
      const { dev, ino } = statsOf(dir);
      const isOther = dev !== own.dev || ino !== own.ino;
      return isOther && readIdentity(dir)?.instance === instance && !existsSync(join(dir, handOverName));
    } catch (error) {
      // A directory of another user may well be the original.
      return (error as NodeJS.ErrnoException).code === "EACCES";
    }
  };
  return { host: hostname(), path: realpathSync(dataDir), inode: String(own.ino), hasTwinAt };
}
