/**
 * The parts from which a replica is made, and its rooms: the subfolders of cluster/. Each room is built after those
 * that it needs. A room calls back only through the context, so nothing here waits for something that is built later.
 */
import type { Logger } from "pino";
import type { Registry } from "prom-client";
import type { Command } from "../select/command.js";
import type { Engine } from "../select/machine.js";
import { keys } from "../select/keys.js";
import type { StateDelivery } from "../select/outcome.js";
import type { Meta, State } from "../select/types.js";
import { noConfiguration, votersOf } from "../raft/configuration.js";
import { Raft } from "../raft/raft.js";
import type { DirectoryLocation } from "./backup/claim.js";
import { ContinuousBackup } from "./backup/continuous.js";
import type { BackupTarget } from "./backup/uploader.js";
import { Callbacks } from "./callbacks/callbacks.js";
import { raftLimits, type NodeConfig, type RaftLimits } from "./config.js";
import type { EventsFile } from "./disk/events-file.js";
import type { Identity } from "./disk/identity.js";
import type { Instances } from "./disk/instances.js";
import { Refusals } from "./disk/refusals.js";
import type { Environment } from "./environment.js";
import type { FileStatus } from "./health/file-alarms.js";
import { Health, type Upkeep } from "./health/health.js";
import type { ReplicaContext } from "./replica-context.js";
import type { Peers } from "./links.js";
import { seedOf } from "./members/cluster-mark.js";
import { firstConfiguration, readConfiguration } from "./members/configuration.js";
import { Members } from "./members/members.js";
import { storedSettings, withStoredKeep } from "./members/protection.js";
import { createMetrics, gaugesOf, type Measured, type Metrics } from "./metrics.js";
import type { PeersOptions } from "./peers/mesh.js";
import type { Leadership } from "./requests/proposals.js";
import { Requests } from "./requests/requests.js";
import { snapshotHeader, Snapshots, type SnapshotStorage } from "./snapshots/snapshots.js";
import type { LogStore, Store } from "./storage.js";
import { BackupUpload } from "./values/backup-upload.js";
import { Sweeper } from "./values/sweeper.js";
import type { Restore } from "../select/restore.js";
import { secretsOf } from "./values/owner.js";
import type { ValuesTarget } from "./values/value-store.js";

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
  /** Absent: the node takes no part in a continuous backup. */
  readonly backup?: BackupTarget | undefined;
  /** Absent: the node has no store for large values. */
  readonly largeValues?: ValuesTarget | undefined;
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
  readonly backup: ContinuousBackup | undefined;
  readonly sweeper: Sweeper | undefined;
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
    diskFreeBytes: () => health.status().diskFreeBytes,
  });
  const members = new Members({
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
  const given = { config, hooks: withStoredTimes(hooks, config, store), opened };
  return { ...rooms, backup: createBackup(context, given, rooms), sweeper: createSweeper(context, given, rooms) };
}

interface Given {
  readonly config: NodeConfig;
  readonly hooks: NodeHooks;
  readonly opened: Opened;
}

function withStoredTimes(hooks: NodeHooks, config: NodeConfig, store: Store): NodeHooks {
  const { backup, largeValues } = hooks;
  const known = { given: config.protection, store };
  return {
    ...hooks,
    backup: backup && withStoredKeep(backup, "backupKeepMs", known),
    largeValues: largeValues && withStoredKeep(largeValues, "valuesKeepMs", known),
  };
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
  { config, hooks, opened }: Given,
  { raft, health, members }: Pick<Rooms, "raft" | "health" | "members">,
): ContinuousBackup | undefined {
  const { backup: target, logger } = hooks;
  const { identity, log, store } = opened;
  const { id: self, clusterId } = config;
  if (target === undefined) return undefined;
  const first = firstConfiguration(identity.members);
  const { time } = context.environment;
  const stampMs = () => context.stampMs();
  const stores = hooks.largeValues?.stores;
  const owner = () => ({ clusterId, mark: seedOf(store), ...secretsOf(store) });
  return new ContinuousBackup({
    target,
    self,
    clusterId,
    raft,
    log,
    store,
    logger,
    place: opened.place,
    isRestored: () => identity.restored !== undefined || storedSettings(store).restoredFrom !== undefined,
    lostKeyFile: () =>
      (config.protection?.backupKeyFile === undefined && storedSettings(store).backupKeyFile) || undefined,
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
  { config, hooks, opened: { store } }: Given,
  { raft, requests, members }: Pick<Rooms, "raft" | "requests" | "members">,
): Sweeper | undefined {
  const { largeValues: target, backup, logger } = hooks;
  if (target === undefined) return undefined;
  const others = () => members.board.others().map((status) => status.backup);
  return new Sweeper({
    target,
    store,
    logger,
    owner: () => ({ clusterId: config.clusterId, mark: seedOf(store), ...secretsOf(store) }),
    isOnDuty: () => raft.leader === config.id && members.catchUp.done && store.get(keys.meta) !== undefined,
    fresh: () => requests.reads.fresh({ stale: false, minIndex: 0 }, context.leadership()),
    backups: () => [context.backup?.status(), ...others()].filter((status) => status !== undefined),
    backup,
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
