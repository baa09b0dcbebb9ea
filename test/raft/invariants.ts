/**
 * Applies the simulator's checks of Raft to the nodes of these tests, at each step of a node.
 */
import { MemoryLog } from "../../raft/memory-log.ts";
import type { Index, Message, Ready } from "../../raft/types.ts";
import { RaftChecks } from "../../tools/sim/checks/raft-checks.ts";
import type { Watched } from "../../tools/sim/checks/watched.ts";
import type { TestNode } from "./node.ts";

export class Invariants {
  readonly #watched: Watched[] = [];
  readonly #byNode = new Map<TestNode, Watched>();
  readonly #checks = new RaftChecks(this.#watched);

  constructor(nodes: readonly TestNode[]) {
    for (const node of nodes) this.started(node);
  }

  /** The last index that is committed on any node. */
  get committed(): Index {
    return this.#checks.committed.length - 1;
  }

  /** Call it after each start of a node: the first, a restart, or the start of a new node with the same ID and an empty disk. */
  started(node: TestNode): void {
    if (!this.#byNode.has(node)) {
      const at = this.#watched.findIndex(({ id }) => id === node.id);
      const watched = watch(node, this.#watched[at]);
      this.#watched.splice(at < 0 ? this.#watched.length : at, 1, watched);
      this.#byNode.set(node, watched);
    }
    this.#checks.started(this.#of(node));
  }

  /** Call it when the node has taken `ready`, before it writes any of it. */
  taken(node: TestNode, ready: Ready): void {
    this.#checks.appending(this.#of(node), ready);
    for (const { index, term } of ready.committed) this.#checks.applying(this.#of(node), index, term);
  }

  sent(node: TestNode, message: Message): void {
    this.#checks.sent(this.#of(node), message);
  }

  /** Call it before the node processes the message. */
  delivered(node: TestNode, message: Message): void {
    this.#checks.delivered(this.#of(node), message);
  }

  stepped(node: TestNode): void {
    this.#checks.stepped(this.#of(node));
  }

  #of(node: TestNode): Watched {
    const watched = this.#byNode.get(node);
    if (watched === undefined) throw new Error(`${node.id} was not started`);
    return watched;
  }
}

/** @param before the node that had this ID and lost its disk */
function watch(node: TestNode, before: Watched | undefined): Watched {
  return {
    id: node.id,
    get raft() {
      return node.raft;
    },
    disk: {
      log: node.disk,
      get hardState() {
        return node.hardState;
      },
      get mark() {
        return { index: node.appliedIndex };
      },
      get configuration() {
        return node.configuration;
      },
      get lacksRecords() {
        return node.appliedIndex < node.disk.firstIndex() - 1;
      },
      get isSpoiled() {
        return node.needsSnapshot;
      },
      wipes: before === undefined ? 0 : before.disk.wipes + 1,
      wiped: before?.disk.log ?? new MemoryLog(),
    },
  };
}
