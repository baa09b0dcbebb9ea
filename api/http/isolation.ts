/**
 * Notices that this node is cut off: it has not been ready for longer than an election takes.
 *
 * A balancer keeps only new connections away from such a node. So the node ends its waits and closes its connections,
 * and its clients reach another node even if they know only one address.
 */
import type { Server } from "node:http";
import type { Node } from "../../cluster/node.ts";

export const cutOffReason = "This node knows no leader or is not caught up.";

/** The node must be unready at this many looks in a row. Looks are counted, so a pause of the process is only one. */
const looksMin = 6;

export class Isolation {
  readonly #node: Pick<Node, "ready">;
  readonly #lookMs: number;
  readonly #watchers = new Set<() => void>();
  #unreadyLooks = 0;

  constructor(node: Pick<Node, "ready">, unreadyMsMax = 3000) {
    this.#node = node;
    this.#lookMs = unreadyMsMax / looksMin;
  }

  get isCutOff(): boolean {
    return this.#unreadyLooks >= looksMin && !this.#node.ready();
  }

  /** Calls `onCutOff` once, when the node is cut off. The returned function ends the watch. */
  watch(onCutOff: () => void): () => void {
    this.#watchers.add(onCutOff);
    return () => this.#watchers.delete(onCutOff);
  }

  /** Looks at the node while the server has a port, because a server in memory must not depend on real time. */
  guard(server: Server): void {
    server.on("listening", () => {
      const timer = setInterval(() => this.#look(server), this.#lookMs).unref();
      server.once("close", () => clearInterval(timer));
    });
  }

  #look(server: Server): void {
    this.#unreadyLooks = this.#node.ready() ? 0 : this.#unreadyLooks + 1;
    if (this.#unreadyLooks < looksMin) return;
    // Later responses close their connections themselves.
    if (this.#unreadyLooks === looksMin) server.closeIdleConnections();
    for (const onCutOff of this.#watchers) onCutOff();
    this.#watchers.clear();
  }
}
