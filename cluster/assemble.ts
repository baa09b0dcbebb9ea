/**
 * The parts from which a replica is made, and its rooms: the subfolders of cluster/. Each room is built after those
 * that it needs. A room calls back only through the context, so nothing here waits for something that is built later.
 */
import type { Logger } from "pino";
import type { Registry } from "prom-client";
import type { Command } from "../select/command.ts";
import type { Engine } from "../select/machine.ts";
import { keys } from "../select/keys.ts";
import type { StateDelivery } from "../select/outcome.ts";
import type { Meta, State } from "../select/types.ts";
import { noConfiguration, votersOf } from "../raft/configuration.ts";
import { Raft } from "../raft/raft.ts";
import type { DirectoryLocation } from "./backup/claim.ts";
import { ContinuousBackup } from "./backup/continuous.ts";
import { Callbacks } from "./callbacks/callbacks.ts";
import { raftLimits, type NodeConfig, type RaftLimits } from "./config.ts";
import type { EventsFile } from "./disk/events-file.ts";
import type { Identity } from "./disk/identity.ts";
import type { Instances } from "./disk/instances.ts";
import { Refusals } from "./disk/refusals.ts";
import type { Environment } from "./environment.ts";
import type { FileStatus } from "./health/file-alarms.ts";
import { Health, type Upkeep } from "./health/health.ts";
import type { ReplicaContext } from "./replica-context.ts";
import type { Peers } from "./links.ts";
import { seedOf } from "./members/cluster-mark.ts";
import { firstConfiguration, readConfiguration } from "./members/configuration.ts";
import { Members } from "./members/members.ts";
import { createMetrics, gaugesOf, type Measured, type Metrics } from "./metrics.ts";
import type { PeersOptions } from "./peers/mesh.ts";
import type { Leadership } from "./requests/proposals.ts";
import { Requests } from "./requests/requests.ts";
import { Admin } from "./settings/admin.ts";
import { isSame } from "./settings/rules.ts";
import { ClusterSettings } from "./settings/settings.ts";
import { StoreWork } from "./settings/store-work.ts";
import type { StoreAccess, Stores } from "./settings/stores.ts";
import { snapshotHeader, Snapshots, type SnapshotStorage } from "./snapshots/snapshots.ts";
import type { LogStore, Store } from "./storage.ts";
import { BackupUpload } from "./values/backup-upload.ts";
import { Sweeper } from "./values/sweeper.ts";
import type { Restore } from "../select/restore.ts";
import type { Owner } from "./values/names.ts";
import { secretOf } from "./values/owner.ts";

/** What the program around a node gives to it, and the functions with which the node informs that program. */
export interface NodeHooks {
  readonly version: string;
  readonly logger: Logger;
  readonly registry: Registry;
  /** The files that the program reads again while the node runs. */
  readonly files?: () => FileStatus;
  /** The text of the alarm `store_failing`. Undefined while the stores work. */
  readonly storeProblem?: () => string | undefined;
  /** Renders a delivery as the JSON of the API, for callbacks. */
  readonly render: (delivery: StateDelivery, restore: Restore | undefined) => Buffer;
  /** Turns the state that a callback has returned into a commit. @throws SlctError */
  readonly parseReturned: (sent: State, body: Buffer) => Command | Promise<Command>;
  /** The node must end: nothing that was in flight is acknowledged. */
  readonly onFatal: (error: unknown) => void;
  /** The node has to be closed and opened again: opening installs a snapshot. Default: it ends. */
  readonly onRestart?: () => void;
  /** The node was removed from the cluster: it should end, in order. Default: {@link onFatal}. */
  readonly onRemoved?: () => void;
  /** Absent: the node takes no part in a continuous backup, and has no large values. */
  readonly stores?: StoreAccess | undefined;
  /** Clocks and chance, if not those of the system. */
  readonly environment?: Environment;
  /** Other limits of the consensus core than the usual. */
  readonly raftLimits?: Partial<RaftLimits>;
}

/** The storage and the engine of a node, after they have been opened. */
export interface Opened {
  readonly identity: Identity;
  readonly instances: Instances;
  /** The refusals by other members. Absent: they are kept in memory. */
  readonly refusals?: Refusals;
  /** Stores `Identity.seed`; absent: nothing is on a disk. */
  readonly keepSeed?: (seed: string) => void;
  /** Where the data directory is; absent: nothing is on a disk. */
  readonly place?: DirectoryLocation;
  readonly log: LogStore;
  readonly store: Store & { readonly congested: boolean };
  readonly machine: Engine;
  /** Checks of the disk; absent: nothing is on a disk. */
  readonly upkeep?: Upkeep;
  readonly snapshots: SnapshotStorage;
  readonly events?: EventsFile;
  /** The records are lost, the log is not: see `RaftOptions.needsSnapshot`. */
  readonly needsSnapshot: boolean;
}

/** Opens the links to the other members; nothing arrives before it has resolved. */
export type OpenLinks = (options: PeersOptions) => Promise<Peers & { queuedBytes(): number }>;

/** The replica, as the rooms see it. */
export interface RoomsContext extends ReplicaContext, Measured {
  leadership(): Leadership;
  /** This node was removed from the cluster, for good. */
  onRemoved(text: string): void;
}

export interface Rooms {
  readonly raft: Raft;
  readonly health: Health;
  readonly requests: Requests;
  readonly snapshots: Snapshots;
  readonly members: Members;
  readonly callbacks: Callbacks;
  readonly settings: ClusterSettings;
  readonly admin: Admin | undefined;
  readonly backup: StoreWork<ContinuousBackup>;
  readonly sweeper: StoreWork<Sweeper>;
  readonly metrics: Metrics;
}

const lostText = "the records of this node are lost; they come from the leader";

export function assemble(context: RoomsContext, config: NodeConfig, hooks: NodeHooks, opened: Opened): Rooms {
  const { identity, log, store, needsSnapshot } = opened;
  const { logger } = hooks;
  const metrics = createMetrics(hooks.registry, gaugesOf(context));
  const raft = createRaft(config, opened, { random: context.environment.random, limits: hooks.raftLimits });
  const health = createHealth(context, { config, hooks, opened }, { raft, metrics });
  const requests = new Requests({
    context,
    config,
    epoch: identity.epoch,
    raft,
    log,
    store,
    metrics,
    health,
    events: opened.events?.read(store.appliedIndex),
    leadership: () => context.leadership(),
  });
  const snapshots = new Snapshots({
    context,
    config,
    raft,
    log,
    store,
    needsSnapshot,
    logger,
    storage: opened.snapshots,
    first: firstConfiguration(identity.members),
    isDiskTight: () => health.isDiskTight,
  });
  const members: Members = new Members({
    context,
    config,
    identity,
    log,
    store,
    instances: opened.instances,
    refusals: opened.refusals ?? new Refusals(),
    keepSeed: opened.keepSeed,
    version: hooks.version,
    raft,
    health,
    timers: requests.timers,
    snapshots,
    backupStatus: () => context.backup?.status(),
    settingsStatus: () => kept.settings.status(),
    logger,
    metrics,
    onRemoved: (text) => context.onRemoved(text),
  });
  const callbacks = new Callbacks({
    context,
    config,
    epoch: identity.epoch,
    newRef: () => requests.waits.newRef(),
    hooks,
    ended: metrics.callbacks,
  });
  const rooms = { raft, health, requests, snapshots, members, callbacks, metrics };
  const kept = createSettings(context, { config, hooks, opened }, rooms);
  return { ...rooms, ...kept };
}

interface Given {
  readonly config: NodeConfig;
  readonly hooks: NodeHooks;
  readonly opened: Opened;
}

/** Builds the settings, and the rooms whose stores they name. */
function createSettings(
  context: RoomsContext,
  given: Given,
  rooms: Pick<Rooms, "raft" | "health" | "requests" | "members">,
): Pick<Rooms, "settings" | "admin" | "backup" | "sweeper"> {
  const { config, hooks, opened } = given;
  const { identity, store } = opened;
  const { health, requests, members } = rooms;
  const { stores: access } = hooks;
  const fresh = () => requests.reads.fresh({ stale: false, minIndex: 0 }, context.leadership());
  const settings = new ClusterSettings({
    context,
    config,
    store,
    access,
    fresh,
    isFirstStart: identity.epoch === 1 && identity.members.length > 0,
    isCaughtUp: () => members.catchUp.done,
    mark: () => seedOf(store),
    others: () => members.board.others(),
    isAlone: () => rooms.raft.configuration.members.every(({ id }) => id === config.id),
    onWritten: () => members.board.tellAll(),
    alarms: health.alarms,
  });
  const inForce = () => settings.storesInForce;
  const backup = new StoreWork(inForce, (stores) =>
    createBackup(context, { ...given, stores }, { ...rooms, settings }),
  );
  const sweeper = new StoreWork(inForce, (stores) =>
    createSweeper(context, { ...given, stores }, { ...rooms, settings }),
  );
  const admin =
    access &&
    new Admin({
      settings,
      config,
      access,
      store,
      fresh,
      owner: () => ownerOf(config, store),
      previewSweep: async (times) => (await sweeper.current())?.sweep(true, times),
      stampMs: () => context.stampMs(),
      time: context.environment.time,
    });
  return { settings, admin, backup, sweeper };
}

export function ownerOf({ clusterId }: Pick<NodeConfig, "clusterId">, store: Pick<Store, "get">): Owner {
  return { clusterId, mark: seedOf(store), secret: secretOf(store) };
}

function createHealth(
  context: ReplicaContext,
  given: Given,
  { raft, metrics }: Pick<Rooms, "raft" | "metrics">,
): Health {
  const { config, hooks, opened } = given;
  const { store, needsSnapshot } = opened;
  const { logger } = hooks;
  const health = new Health({
    ...opened.upkeep,
    self: config.id,
    files: hooks.files,
    storeProblem: hooks.storeProblem,
    others: () => raft.configuration.members.map(({ id }) => id).filter((id) => id !== config.id),
    voters: () => votersOf(raft.configuration),
    store,
    logTimeMs: logTimeOf(store),
    time: context.environment.time,
    logger,
    diskFreeMin: config.diskFreeMin,
    timeoutMs: config.electionTicks * config.tickMs,
    observeStall: (seconds) => metrics.stallSeconds.observe(seconds),
    onError: (error) => context.onFatal(error),
  });
  // This alarm ends when the node restarts with a snapshot of another member.
  if (needsSnapshot) health.alarms.raise("store_damaged", lostText);
  return health;
}

function createBackup(
  context: ReplicaContext,
  { config, hooks: { logger }, opened, stores: { backup: target, values } }: Given & { readonly stores: Stores },
  { raft, health, members, settings }: Pick<Rooms, "raft" | "health" | "members" | "settings">,
): ContinuousBackup | undefined {
  const { identity, log, store } = opened;
  const { id: self, clusterId } = config;
  if (target === undefined) return void health.alarms.clear("backup_behind");
  const first = firstConfiguration(identity.members);
  const { time } = context.environment;
  const stampMs = () => context.stampMs();
  const stores = values?.stores;
  const owner = () => ownerOf(config, store);
  return new ContinuousBackup({
    target,
    self,
    clusterId,
    raft,
    log,
    store,
    logger,
    place: opened.place,
    isRestored: () => identity.restored !== undefined || settings.current.restoredFrom !== undefined,
    values:
      stores &&
      ((folder, signal) => new BackupUpload({ folder, stores, owner: owner(), store, stampMs, time, signal })),
    mark: () => seedOf(store),
    others: () => members.board.others(),
    header: (view) => snapshotHeader(view, { clusterId, first }),
    stateHash: () => health.consistency.latest,
    stampMs,
    time,
    alarms: health.alarms,
  });
}

function createSweeper(
  context: RoomsContext,
  { config, hooks: { logger }, opened: { store }, stores }: Given & { readonly stores: Stores },
  { raft, requests, members, settings }: Pick<Rooms, "raft" | "requests" | "members" | "settings">,
): Sweeper | undefined {
  const { values: target, backup, backupKeepMs } = stores;
  const { valuesTo, earlierValuesTo: copied = [] } = settings.current;
  if (target === undefined) return undefined;
  const others = () => members.board.others().map((status) => status.backup);
  return new Sweeper({
    target,
    store,
    logger,
    owner: () => ownerOf(config, store),
    isOnDuty: () => raft.leader === config.id && members.catchUp.done && store.get(keys.meta) !== undefined,
    fresh: () => requests.reads.fresh({ stale: false, minIndex: 0 }, context.leadership()),
    backups: () => [context.backup?.status(), ...others()].filter((status) => status !== undefined),
    backup,
    backupKeepMs,
    onCopied: () =>
      settings.change((now) => {
        const earlierValuesTo = now.earlierValuesTo?.filter((url) => !copied.includes(url)) ?? [];
        return isSame(now.valuesTo, valuesTo) ? { earlierValuesTo } : {};
      }),
    stampMs: () => context.stampMs(),
    time: context.environment.time,
  });
}

/** Log time of the last applied entry, ms. */
export function logTimeOf(store: Pick<Store, "get">): number {
  return (store.get(keys.meta) as Meta | undefined)?.nowMs ?? 0;
}

function createRaft(
  config: NodeConfig,
  { log, store, identity, needsSnapshot }: Opened,
  { random, limits }: { readonly random: () => number; readonly limits: Partial<RaftLimits> | undefined },
): Raft {
  // Without its records a node does not know which configuration was in force where its log begins.
  const configuration = needsSnapshot
    ? noConfiguration
    : (readConfiguration(store) ?? firstConfiguration(identity.members));
  return new Raft({
    id: config.id,
    electionTicks: config.electionTicks,
    heartbeatTicks: config.heartbeatTicks,
    log,
    hardState: log.hardState,
    appliedIndex: store.appliedIndex,
    configuration,
    needsSnapshot,
    random,
    ...raftLimits,
    ...limits,
  });
}
