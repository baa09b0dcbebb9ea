/**
 * The cluster of a random test: nodes, their disks, and the messages and snapshots in flight. `storm.ts` decides what
 * happens when. {@link Invariants} checks every step.
 */

import type { InstallSnapshot, Message, NodeId } from "../../raft/types.ts";
import { noConfiguration } from "../../raft/configuration.ts";
import { Invariants } from "./invariants.ts";
import { brief } from "./messages.ts";
import { TestNode, type Applied, type NodeSetup } from "./node.ts";
import { SnapshotTransfers } from "./snapshots.ts";

export class StormCluster {
  readonly nodes: TestNode[];
  readonly transfers = new SnapshotTransfers();
  readonly counts = { reads: 0, changes: 0, installs: 0, repairs: 0, handOvers: 0 };
  readonly leaders = new Set<string>();
  queue: Message[] = [];
  /** Hash of all messages that were sent, to compare runs. */
  trace = 0;
  readonly #shared: NodeSetup;
  readonly #invariants: Invariants;
  readonly #down = new Set<NodeId>();
  /** The applied records of each node as they are on disk. The node continues from them after a crash. */
  readonly #flushed = new Map<NodeId, Required<Applied>>();
  /** Key: `node:context` of a read. Value: the last index that any node had committed when the read began. */
  readonly #asked = new Map<string, number>();
  readonly #contexts = new Map<NodeId, number>();

  constructor(ids: readonly NodeId[], shared: NodeSetup) {
    this.#shared = shared;
    this.nodes = ids.map((id) => new TestNode({ ...shared, id }));
    this.#invariants = new Invariants(this.nodes);
    for (const node of this.nodes) this.flush(node);
  }

  /** The last index that is committed on any node. */
  get committed(): number {
    return this.#invariants.committed;
  }

  get down(): readonly TestNode[] {
    return this.nodes.filter((node) => this.isDown(node));
  }

  isDown({ id }: TestNode): boolean {
    return this.#down.has(id);
  }

  node(id: NodeId): TestNode {
    return this.nodes.find((node) => node.id === id) as TestNode;
  }

  /** Starts a node with an empty disk and no configuration. */
  join(id: NodeId): void {
    const node = new TestNode({ ...this.#shared, id, configuration: noConfiguration });
    this.nodes.push(node);
    this.flush(node);
    this.#invariants.started(node);
  }

  /** Runs `act`, unless the node is down. */
  ifRunning(node: TestNode, act: () => void): void {
    if (this.isDown(node)) return;
    act();
    this.#invariants.stepped(node);
    if (node.raft.role === "leader") this.leaders.add(`${node.id} t${node.raft.term}`);
  }

  deliver(message: Message): void {
    const node = this.node(message.to);
    this.ifRunning(node, () => {
      this.#invariants.delivered(node, message);
      node.raft.step(message);
    });
  }

  take(node: TestNode): void {
    if (!node.raft.hasReady()) return;
    const ready = node.take();
    this.#invariants.taken(node, ready);
    this.#send(node, ready.messages);
    for (const to of ready.snapshotsTo) this.sendSnapshot(node, to);
    for (const { context, index } of ready.reads) {
      if (index === 0) continue;
      this.counts.reads += 1;
      const least = this.#asked.get(`${node.id}:${context}`) ?? Infinity;
      if (index < least) throw new Error(`a read at ${index} misses ${least}, committed before it was asked`);
    }
  }

  persist(node: TestNode): void {
    const ready = node.writing;
    if (ready === undefined) return;
    this.#send(node, node.persist());
    if (ready.install === undefined) return;
    this.counts.installs += 1;
    this.flush(node);
    this.transfers.stop(node.id);
    this.#invariants.started(node);
  }

  read(node: TestNode): void {
    const context = (this.#contexts.get(node.id) ?? 0) + 1;
    this.#contexts.set(node.id, context);
    this.#asked.set(`${node.id}:${context}`, this.committed);
    node.raft.readIndex(context);
  }

  flush(node: TestNode): void {
    if (this.isDown(node)) return;
    const { appliedIndex, configuration, needsSnapshot } = node;
    this.#flushed.set(node.id, { appliedIndex, configuration, needsSnapshot });
  }

  /** Compacts the log up to `tail` entries before the flushed records. */
  compact(node: TestNode, tail: number): void {
    if (!this.isDown(node)) node.disk.compact((this.#flushed.get(node.id)?.appliedIndex ?? 0) - tail);
  }

  /**
   * @param written whether the disk has completed the last write
   * @param lost whether the applied records are damaged at the next start
   */
  crash(node: TestNode, { written, lost }: { readonly written: boolean; readonly lost: boolean }): void {
    if (node.writing !== undefined && written) node.write();
    this.#down.add(node.id);
    this.transfers.stop(node.id);
    const { configuration } = this.#flushed.get(node.id) as Required<Applied>;
    if (lost) this.#flushed.set(node.id, { appliedIndex: 0, configuration, needsSnapshot: true });
    node.needsSnapshot ||= lost;
  }

  restart(node: TestNode): void {
    this.#down.delete(node.id);
    node.restart(this.#flushed.get(node.id));
    this.#invariants.started(node);
  }

  /** Begins a transfer. It fails at once if the node has no applied records. */
  sendSnapshot(node: TestNode, to: NodeId): void {
    if (node.needsSnapshot || node.appliedIndex === 0) node.raft.snapshotFailed(to);
    else this.transfers.begin(node, to);
  }

  /**
   * Ends a transfer and tells its sender.
   *
   * @param whole whether the snapshot has arrived
   * @param again whether the same snapshot arrives once more later
   */
  arrive(one: InstallSnapshot, { whole, again }: { readonly whole: boolean; readonly again: boolean }): void {
    const [node, sender] = [this.node(one.to), this.node(one.from)];
    const { needsSnapshot } = node;
    if (whole) this.ifRunning(node, () => node.raft.step(one));
    if (whole && needsSnapshot) this.counts.repairs += 1;
    if (!again) this.transfers.end(one);
    this.ifRunning(sender, () => sender.raft.snapshotFailed(one.to));
  }

  /** Delivers messages until none is left. A node ignores members whose removal it has applied. */
  deliverAll(): void {
    for (let quiet = false; !quiet;) {
      quiet = true;
      for (const node of this.nodes) {
        while (node.writing !== undefined || node.raft.hasReady()) {
          this.ifRunning(node, () => {
            if (node.writing === undefined) this.take(node);
            this.persist(node);
          });
        }
      }
      const { queue } = this;
      this.queue = [];
      for (const message of queue) {
        quiet = false;
        const node = this.node(message.to);
        if (!node.configuration.removed.includes(message.from)) this.deliver(message);
      }
    }
  }

  #send(node: TestNode, messages: readonly Message[]): void {
    for (const message of messages) {
      this.#invariants.sent(node, message);
      for (const char of brief(message)) this.trace = (Math.imul(this.trace, 31) + char.charCodeAt(0)) | 0;
      this.queue.push(message);
    }
  }
}
