/**
 * The applied records on the disk of a node. They remain when the process ends. sim-records.ts keeps them in memory,
 * real-records.ts in a real directory.
 */
import type { Opened } from "../../../cluster/assemble.js";
import type { LogStore } from "../../../cluster/storage.js";
import type { Configuration, Index } from "../../../raft/types.js";
import type { WorkHost } from "./real-work.js";
import type { StoreHost } from "./store.js";

/** The process that uses the records. */
export interface RecordsHost extends StoreHost, WorkHost {
  readonly loop: WorkHost["loop"];
  readonly log: LogStore;
  /** How long a write of an arriving snapshot takes. */
  readonly writeMs: () => number;
  /** The store has failed or is damaged, and no simulated fault is the reason. */
  onDamage(error: unknown): void;
}

export interface OpenRecords extends Pick<Opened, "store" | "snapshots" | "upkeep"> {
  /** A snapshot has replaced the records. */
  readonly isInstalled: boolean;
}

export interface DiskRecords {
  /** The last entry that the records include. */
  readonly mark: { readonly index: Index };
  /** The configuration in the records; undefined before the first membership change. */
  readonly configuration: Configuration | undefined;
  /** Opens the records for a process. Installs a waiting snapshot first. */
  open(host: RecordsHost): Promise<OpenRecords>;
  /** Call it when the process has died. Unwritten changes are lost. */
  crash(): void;
  /** Removes the records. */
  lose(): void;
  /** Removes the records, and the snapshot that is arriving. */
  wipe(): void;
}
