/**
 * The snapshots of a node: sends them to members that are behind, receives them, serves backups, and says how far the
 * log may be cut.
 */
import type { Logger } from "pino";
import { keys } from "../../select/keys.ts";
import type { Meta } from "../../select/types.ts";
import { versionOf } from "../../select/version.ts";
import { encodeConfiguration } from "../../raft/configuration.ts";
import type { Raft } from "../../raft/raft.ts";
import type { Configuration, Index, NodeId } from "../../raft/types.ts";
import type { ArchiveHeader } from "./archive-format.ts";
import { Backups } from "./backups.ts";
import { readConfiguration } from "../members/configuration.ts";
import type { NodeConfig } from "../config.ts";
import type { ReplicaContext } from "../replica-context.ts";
import type { Incoming } from "./incoming.ts";
import type { Install } from "./install.ts";
import { cutIndex, type Need } from "./kept-log.ts";
import { SnapshotSource } from "./source.ts";
import { SnapshotTarget } from "./target.ts";
import type { LogStore, ReadView, Store } from "../storage.ts";
import type { SnapshotNotice } from "../links.ts";

/** The disk, as snapshots use it. */
export interface SnapshotStorage {
  readonly incoming: Incoming;
  /** Makes the next start install the snapshot that has arrived. Durable when it returns. */
  intend(install: Install): void;
}

export interface SnapshotsOptions {
  readonly context: ReplicaContext;
  readonly config: NodeConfig;
  readonly raft: Raft;
  readonly log: LogStore;
  readonly store: Store;
  readonly storage: SnapshotStorage;
  /** The records are lost: the node applies nothing until it has a snapshot. */
  readonly needsSnapshot: boolean;
  /** The founding members of the cluster. */
  readonly first: Configuration;
  readonly logger: Pick<Logger, "info" | "warn">;
  /** On a disk that is nearly low, the log is kept for no member. */
  readonly isDiskTight: () => boolean;
}

export class Snapshots {
  readonly backups: Backups;
  readonly #options: SnapshotsOptions;
  readonly #source: SnapshotSource;
  readonly #target: SnapshotTarget;
  #compacting: Promise<void> | undefined;

  constructor(options: SnapshotsOptions) {
    const { context, config, raft, log, store, storage, needsSnapshot, first, logger } = options;
    const { id: self, clusterId } = config;
    const { time } = context.environment;
    this.#options = options;
    const send = (to: NodeId, notice: SnapshotNotice) => context.links.send(to, { kind: "snapshot", ...notice });
    const header = (view: ReadView) => snapshotHeader(view, { clusterId, first });
    this.backups = new Backups({ store, header, time });
    this.#source = new SnapshotSource({ store, raft, send, time, logger, header });
    this.#target = new SnapshotTarget({
      self,
      clusterId,
      raft,
      send,
      time,
      logger,
      incoming: storage.incoming,
      wantedFrom: needsSnapshot ? Math.max(1, log.firstIndex() - 1) : undefined,
      pull: (from, path, signal) => context.links.pull(from, path, signal),
      onArrived: (snapshot) => {
        raft.step(snapshot);
        context.wake();
        return raft.installing;
      },
    });
  }

  /** A snapshot is arriving, or is about to be installed. */
  get arriving(): boolean {
    return this.#target.busy;
  }

  /** The number of transfers to other members. */
  get sending(): number {
    return this.#source.count;
  }

  /** Begins to send snapshots to members that need one, according to Raft. */
  begin(ids: readonly NodeId[]): void {
    for (const id of ids) this.#source.begin(id);
  }

  onNotice(from: NodeId, notice: SnapshotNotice): void {
    if (notice.step === "offer") this.#target.onNotice(from, notice);
    else this.#source.onNotice(from, notice);
  }

  onLink(to: NodeId): void {
    this.#source.onLink(to);
  }

  pull(by: NodeId, path: string): AsyncIterable<Uint8Array> | undefined {
    return this.#source.pull(by, path);
  }

  /** Raft accepts the snapshot that has arrived. The node will restart to install it. */
  onInstall(install: Install): void {
    this.#options.storage.intend(install);
    this.#options.logger.info({ event: "snapshot.intended", ...install }, "a snapshot is to be installed");
  }

  tick(): void {
    this.#source.tick();
    this.#target.tick();
  }

  /** Compacts the log up to the flushed index, unless members or `others` need more of it. */
  compactLog(others: readonly Need[]): void {
    const { context, config, log, store, isDiskTight } = this.#options;
    const bytesFrom = (index: Index) => log.bytesFrom(index);
    const needs = [...this.#source.needs, ...others];
    const cutTo = cutIndex(needs, { flushedIndex: store.flushedIndex, isTight: isDiskTight(), bytesFrom });
    this.#compacting ??= log
      .compact(cutTo, config.logTailBytes)
      .catch((error: unknown) => context.onFatal(error))
      .finally(() => (this.#compacting = undefined));
  }

  async close(): Promise<void> {
    this.backups.close();
    this.#source.close();
    await this.#target.close();
    await this.#compacting;
  }
}

/** The header for an archive of `view`, without index and term. */
export function snapshotHeader(
  view: ReadView,
  { clusterId, first }: { readonly clusterId: string; readonly first: Configuration },
): Omit<ArchiveHeader, "index" | "term"> {
  const meta = view.get(keys.meta) as Meta | undefined;
  const configuration = encodeConfiguration(readConfiguration(view) ?? first);
  return { clusterId, nowMs: meta?.nowMs ?? 0, configuration, version: versionOf(meta) };
}
