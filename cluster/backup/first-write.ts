/**
 * What a node checks before it first writes to its backup, besides the objects that are there (log-upload.ts).
 */
import type { Logger } from "pino";
import type { NodeId } from "../../raft/types.ts";
import { Claim, type DirectoryLocation } from "./claim.ts";
import { findAll } from "./find.ts";
import type { BackupFolder } from "./folder.ts";

export interface AdmissionParts {
  readonly folder: BackupFolder;
  readonly self: NodeId;
  readonly mark: string;
  /** Absent: the node has no data directory. */
  readonly place: DirectoryLocation | undefined;
  readonly isRestored: () => boolean;
  readonly logger: Pick<Logger, "warn">;
  readonly signal: AbortSignal;
}

const clustersShownMax = 5;

export class Admission {
  readonly #parts: AdmissionParts;
  readonly #claim: Claim | undefined;

  constructor(parts: AdmissionParts) {
    const { folder, self, mark, place } = parts;
    this.#parts = parts;
    this.#claim = place && new Claim(folder, { node: self, mark }, place);
  }

  /**
   * @param isNew whether the folder has no backup yet
   * @throws BackupError, StoreError
   */
  async admit(isNew: boolean): Promise<void> {
    const { isRestored } = this.#parts;
    await this.#claim?.make();
    if (isNew && !isRestored()) await this.#warnOfOthers();
  }

  /**
   * Warns if the URL has backups of other clusters, because this node's data directory may have been lost. Clusters may
   * share a URL, so that is no reason to refuse.
   */
  async #warnOfOthers(): Promise<void> {
    const { folder, logger, signal } = this.#parts;
    const { store, clusterId } = folder;
    // The credentials may allow only the folder of this cluster.
    const found = await findAll({ store, keys: [], signal }).catch(() => []);
    const others = found.map((one) => one.clusterId).filter((id) => id !== clusterId);
    if (others.length === 0) return;
    const names = others.slice(0, clustersShownMax).join(", ") + (others.length > clustersShownMax ? ", …" : "");
    logger.warn(
      { event: "backup.others" },
      `cluster ${clusterId} begins a new backup at ${store.url}, which already has a backup of ${names}. ` +
        `This cluster has none of that data. If it replaces a lost one, stop it, empty its directory, and run: ` +
        `slct restore --from ${store.url} --from-cluster ID`,
    );
  }
}
