/**
 * The applied records on the disk of a node. They remain when the process ends. sim-records.ts keeps them in memory,
 * real-records.ts in a real directory.
 */
import type { Opened } from "../../../cluster/assemble.ts";
import type { LogStore } from "../../../cluster/storage.ts";
import type { Configuration, Index } from "../../../raft/types.ts";
import type { WorkHost } from "./real-work.ts";
import type { StoreHost } from "./store.ts";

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
