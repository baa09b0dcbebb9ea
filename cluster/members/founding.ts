/**
 * Decides when a node may take part in the first election of its cluster.
 *
 * An empty directory does not show whether the cluster is new or the disk was lost. Only a member that still has its data
 * knows, and it refuses the empty node. With `--founding all` the node therefore waits until every member has accepted it.
 * Once any node has an entry, the cluster exists, and a majority is enough.
 */
import type { Logger } from "pino";
import type { Index, Message, NodeId } from "../../raft/types.ts";
import type { Identity } from "../disk/identity.ts";
import type { LogStore } from "../storage.ts";

export interface FoundingOptions {
  readonly identity: Pick<Identity, "nodeId" | "members" | "restored">;
  readonly needsAll: boolean;
  readonly log: Pick<LogStore, "lastIndex">;
  /** Whether the member has accepted a link from this node. */
  readonly isUp: (id: NodeId) => boolean;
  /** Whether a member is known to have other data. */
  readonly hasConflict: () => boolean;
  readonly logger: Pick<Logger, "info">;
}

export class Founding {
  readonly #options: FoundingOptions;
  /** The end of the log before the first election. */
  readonly #startIndex: Index;
  #said = "";

  constructor(options: FoundingOptions) {
    this.#options = options;
    this.#startIndex = options.identity.restored?.index ?? 0;
  }

  /** Whether this node must not begin an election yet. */
  waits(): boolean {
    const { identity, needsAll, log, isUp, hasConflict, logger } = this.#options;
    if (log.lastIndex() > this.#startIndex) return false;
    if (identity.restored === undefined && hasConflict()) return true;
    if (!needsAll) return false;
    const missing = identity.members.flatMap(({ id }) => (id === identity.nodeId || isUp(id) ? [] : id)).join(", ");
    if (missing !== "" && missing !== this.#said)
      logger.info({ event: "founding" }, `a new cluster is founded when all members have met: waiting for ${missing}`);
    this.#said = missing;
    return missing !== "";
  }

  /** Whether the message asks for a vote in the first election, and it is too early for that. */
  isEarly(message: Message): boolean {
    return message.type === "RequestVote" && message.lastLogIndex <= this.#startIndex && this.waits();
  }
}
