/**
 * A cluster in memory. It delivers messages in order until none is left, except over links that the test has cut.
 * {@link Invariants} checks every step.
 */

import { noConfiguration } from "../../raft/configuration.ts";
import type { MemberChange, MemberChanged, Message, NodeId } from "../../raft/types.ts";
import { Invariants } from "./invariants.ts";
import { brief } from "./messages.ts";
import { TestNode, type NodeSetup } from "./node.ts";
import { snapshotOf } from "./snapshots.ts";

export class Network {
  readonly nodes = new Map<NodeId, TestNode>();
  readonly invariants: Invariants;
  readonly queue: Message[] = [];
  /** Messages delivered since the last {@link transcript}. */
  delivered: Message[] = [];
  /** Snapshots that leaders requested for followers, as `leader>follower`. */
  readonly asked: string[] = [];
  /** Messages for which it returns false are lost. */
  allow: (message: Message) => boolean = () => true;
  readonly #list: TestNode[];
  readonly #cuts = new Set<string>();

  /** @param size number of equal nodes `n1…`, or one set-up per node */
  constructor(size: number | readonly NodeSetup[], shared: NodeSetup = {}) {
    const setups = typeof size === "number" ? Array.from({ length: size }, () => ({})) : size;
    const voters = setups.map((_, at) => `n${at + 1}`);
    setups.forEach((setup, at) => {
      const id = `n${at + 1}`;
      this.nodes.set(id, new TestNode({ ...shared, ...setup, id, voters }));
    });
    this.#list = [...this.nodes.values()];
    this.invariants = new Invariants(this.#list);
  }

  /** Starts a node with an empty disk and no configuration. The cluster does not know it yet. */
  join(id: NodeId, setup: NodeSetup = {}): TestNode {
    const node = new TestNode({ ...setup, id, configuration: noConfiguration });
    this.nodes.set(id, node);
    this.#list.push(node);
    this.invariants.started(node);
    return node;
  }

  /** Proposes a membership change at node `id` and delivers all messages that follow. */
  change(id: NodeId, change: MemberChange): MemberChanged {
    const changed = this.node(id).raft.changeMembers(change);
    this.settle();
    return changed;
  }

  /** Starts a new node, adds it as a learner, lets it catch up, and promotes it to a voter. */
  enlist(leader: NodeId, id: NodeId): TestNode {
    const node = this.join(id);
    this.change(leader, { kind: "add", member: { id, peer: "", api: "" } });
    this.tick(leader, 2);
    const promoted = this.change(leader, { kind: "promote", id });
    if (!promoted.ok) throw new Error(`${id} was not promoted: ${promoted.reason}`);
    return node;
  }

  /** Delivers a snapshot of the applied state of `from` to `to`. */
  carrySnapshot(from: NodeId, to: NodeId): void {
    this.node(to).raft.step(snapshotOf(this.node(from), to));
    this.settle();
  }

  node(id: NodeId): TestNode {
    const node = this.nodes.get(id);
    if (node === undefined) throw new Error(`no node ${id}`);
    return node;
  }

  /** Cuts the link in both directions. */
  cut(a: NodeId, b: NodeId): void {
    this.#cuts.add(`${a}>${b}`).add(`${b}>${a}`);
  }

  isolate(...ids: readonly NodeId[]): void {
    for (const id of ids) for (const other of this.nodes.keys()) if (other !== id) this.cut(id, other);
  }

  heal(): void {
    this.#cuts.clear();
    this.allow = () => true;
  }

  /** Lets every node finish its work. Messages that they send are queued. */
  pump(): void {
    for (const node of this.nodes.values()) {
      this.invariants.stepped(node);
      while (node.raft.hasReady()) this.#turn(node);
    }
  }

  /** Delivers messages until none is left. */
  settle(): void {
    this.pump();
    for (let message = this.queue.shift(); message !== undefined; message = this.queue.shift()) {
      this.deliver(message);
    }
  }

  deliver(message: Message): void {
    this.delivered.push(message);
    const node = this.node(message.to);
    this.invariants.delivered(node, message);
    node.raft.step(message);
    this.pump();
  }

  campaign(id: NodeId): void {
    this.node(id).raft.campaign();
    this.settle();
  }

  propose(id: NodeId, ...data: readonly string[]): void {
    this.node(id).raft.propose(data.map((one) => new TextEncoder().encode(one)));
    this.settle();
  }

  tick(id: NodeId, times = 1): void {
    for (let at = 0; at < times; at += 1) {
      this.node(id).raft.tick();
      this.settle();
    }
  }

  tickAll(times = 1): void {
    for (let at = 0; at < times; at += 1) for (const id of this.nodes.keys()) this.tick(id);
  }

  restart(id: NodeId): void {
    const node = this.node(id);
    node.restart({ appliedIndex: 0 });
    this.invariants.started(node);
  }

  /** One text per node: `n1 leader t1`. */
  roles(): string[] {
    return [...this.nodes.values()].map(({ id, raft }) => `${id} ${raft.role} t${raft.term}`);
  }

  /** The terms of the entries in the log of each node. */
  logs(): number[][] {
    return [...this.nodes.values()].map((node) => node.terms);
  }

  commits(): number[] {
    return [...this.nodes.values()].map((node) => node.raft.commitIndex);
  }

  leaders(): NodeId[] {
    return [...this.nodes.values()].filter((node) => node.raft.role === "leader").map((node) => node.id);
  }

  /** The messages delivered since the last call, each as a short line. */
  transcript(): string[] {
    const lines = this.delivered.map(brief);
    this.delivered = [];
    return lines;
  }

  #turn(node: TestNode): void {
    const ready = node.take();
    this.invariants.taken(node, ready);
    for (const to of ready.snapshotsTo) this.asked.push(`${node.id}>${to}`);
    this.#send(node, ready.messages);
    this.#send(node, node.persist());
    if (ready.install !== undefined) this.invariants.started(node);
    this.invariants.stepped(node);
  }

  #send(node: TestNode, messages: readonly Message[]): void {
    for (const message of messages) {
      this.invariants.sent(node, message);
      if (!this.nodes.has(message.to)) continue;
      if (this.#cuts.has(`${message.from}>${message.to}`) || !this.allow(message)) continue;
      this.queue.push(message);
    }
  }
}
