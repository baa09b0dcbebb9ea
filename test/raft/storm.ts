/**
 * A random test of Raft cores, determined by a seed. Messages are lost, duplicated and reordered, links are cut, nodes
 * crash and lose unwritten data, members and leaders change, logs are compacted and snapshots installed. Afterwards the
 * faults stop, and all nodes must agree.
 *
 * The simulator (tools/sim) does the same with whole nodes. This test finds bugs of the core sooner: each planted one
 * (tools/sim/bugs) within seconds.
 */

import type { NodeId } from "../../raft/types.ts";
import { votersOf } from "../../raft/configuration.ts";
import { configurationOf } from "./messages.ts";
import { randomOf, type TestNode } from "./node.ts";
import { StormCluster } from "./storm-cluster.ts";

interface Rates {
  readonly drop: number;
  readonly duplicate: number;
  readonly reorder: number;
  readonly crash: number;
  readonly partition: number;
  readonly compact: number;
  readonly change: number;
  readonly transfer: number;
  /** The probability that a crash damages the applied records. */
  readonly lose: number;
}

const queueMax = 80;
const membersMax = 6;
const idsMax = 12;

export class Storm {
  readonly cluster: StormCluster;
  readonly #random: () => number;
  readonly #rates: Rates;
  #cutOff = new Set<NodeId>();
  #proposals = 0;

  constructor(seed: number) {
    const random = randomOf(seed);
    this.#random = random;
    const one = (share: number, most: number): number => (random() < share ? random() * most : 0);
    this.#rates = {
      drop: one(0.6, 0.3),
      duplicate: one(0.6, 0.3),
      reorder: one(0.6, 1),
      crash: one(0.7, 0.01),
      partition: one(0.6, 0.01),
      compact: one(0.7, 0.03),
      change: one(0.7, 0.05),
      transfer: one(0.5, 0.01),
      lose: one(0.4, 0.5),
    };
    const ids = Array.from({ length: 1 + Math.floor(random() * 6) }, (_, at) => `n${at + 1}`);
    const learners = ids.length > 2 && random() < 0.5 ? 2 : 0;
    this.cluster = new StormCluster(ids, {
      random,
      configuration: configurationOf(ids.slice(learners), ids.slice(0, learners)),
      preVote: random() < 0.7,
      checkQuorum: random() < 0.7,
      heartbeatTicks: 2 + Math.floor(random() * 3),
      inflightMax: 1 + Math.floor(random() * 4),
      appendBytesMax: 4 + Math.floor(random() * 60),
      uncommittedBytesMax: 200,
    });
  }

  run(steps: number): void {
    for (let at = 0; at < steps; at += 1) {
      this.#step();
      this.#disturb();
    }
  }

  /** Stops the faults, and waits until all members follow one leader and have applied a new proposal. */
  recover(): void {
    const { cluster } = this;
    const { nodes, transfers } = cluster;
    for (const node of cluster.down) cluster.restart(node);
    let proposed = { term: 0, index: Infinity };
    for (let round = 0; round < 400; round += 1) {
      for (const node of nodes) cluster.ifRunning(node, () => node.raft.tick());
      cluster.deliverAll();
      for (const one of transfers.all) cluster.arrive(one, { whole: true, again: false });
      const leader = this.#latestLeader();
      if (leader === undefined || leader.needsSnapshot) continue;
      for (const node of nodes) if (node.needsSnapshot) cluster.sendSnapshot(leader, node.id);
      if (proposed.term !== leader.raft.term) {
        const outcome = leader.raft.propose([this.#data()]);
        if (outcome.ok) proposed = { term: outcome.term, index: outcome.firstIndex };
      }
      const { commitIndex } = leader.raft;
      const done = leader.raft.configuration.members.every(({ id }) => {
        const { raft, appliedIndex } = cluster.node(id);
        return appliedIndex >= proposed.index && raft.commitIndex === commitIndex && raft.leader === leader.id;
      });
      if (done) return;
    }
    const roles = nodes.map((node) => JSON.stringify(node.raft.status()));
    throw new Error(`no agreement after the storm:\n${roles.join("\n")}`);
  }

  #step(): void {
    const { cluster } = this;
    const node = this.#anyNode();
    const dice = this.#random();
    if (dice < 0.15) {
      cluster.ifRunning(node, () => node.raft.tick());
    } else if (dice < 0.5) {
      for (let more = this.#random() * 4; more > 0; more -= 1) this.#deliver();
    } else if (dice < 0.71) {
      cluster.ifRunning(node, () => cluster.take(node));
    } else if (dice < 0.93) {
      cluster.ifRunning(node, () => cluster.persist(node));
    } else if (dice < 0.97) {
      cluster.ifRunning(node, () => node.raft.propose([this.#data(), this.#data()], node.raft.term));
    } else {
      cluster.ifRunning(node, () => cluster.read(node));
    }
  }

  #disturb(): void {
    const { cluster } = this;
    const { crash, partition, compact, change, transfer } = this.#rates;
    const chance = (rate: number): boolean => this.#random() < rate;
    const node = this.#anyNode();
    if (cluster.isDown(node)) {
      if (chance(0.02)) cluster.restart(node);
    } else if (chance(crash)) {
      cluster.crash(node, { written: chance(0.5), lost: chance(this.#rates.lose) && this.#mayLose(node) });
    }
    if (chance(0.005)) this.#cutOff.clear();
    if (chance(partition)) this.#partition();
    if (chance(0.01)) cluster.flush(this.#anyNode());
    if (chance(compact)) cluster.compact(this.#anyNode(), chance(0.5) ? 0 : 5);
    if (chance(0.02)) this.#endTransfer();
    if (chance(change)) this.#leading((leader) => this.#change(leader));
    if (chance(transfer)) {
      this.#leading((leader) => {
        if (leader.raft.transferTo(this.#anyNode().id).ok) cluster.counts.handOvers += 1;
      });
    }
    if (chance(0.02)) this.#leading((leader) => this.#repair(leader));
  }

  /** At most one node has lost its records, and only while others can restore them. */
  #mayLose({ raft }: TestNode): boolean {
    return votersOf(raft.configuration).length > 2 && !this.cluster.nodes.some((one) => one.needsSnapshot);
  }

  #partition(): void {
    const leaders = this.#random() < 0.5;
    const away = this.cluster.nodes.filter(({ raft }) => (leaders ? raft.role === "leader" : this.#random() < 0.4));
    this.#cutOff = new Set(away.map((one) => one.id));
  }

  #leading(act: (leader: TestNode) => void): void {
    const { nodes } = this.cluster;
    const leaders = nodes.filter((node) => node.raft.role === "leader" && !this.cluster.isDown(node));
    const leader = leaders[Math.floor(this.#random() * leaders.length)];
    if (leader !== undefined) this.cluster.ifRunning(leader, () => act(leader));
  }

  #change({ raft }: TestNode): void {
    const { nodes, counts } = this.cluster;
    const { members } = raft.configuration;
    const some = members[Math.floor(this.#random() * members.length)]?.id ?? "";
    const dice = this.#random();
    if (dice < 0.4 && members.length < membersMax && nodes.length < idsMax) {
      const id = `n${nodes.length + 1}`;
      const added = raft.changeMembers({ kind: "add", member: { id, peer: "", api: "" } }, raft.term);
      if (added.ok) this.cluster.join(id);
    } else if (dice < 0.7) {
      raft.changeMembers({ kind: "promote", id: members.find(({ voter }) => !voter)?.id ?? some }, raft.term);
    } else if (nodes.some((one) => one.needsSnapshot)) {
      // A node that needs the records could not get them if their last owner were removed.
    } else if (raft.changeMembers({ kind: "remove", id: some }, raft.term).ok) {
      counts.changes += 1;
    }
  }

  /** The leader sends a snapshot to a node that has lost its applied records. */
  #repair(leader: TestNode): void {
    const node = this.cluster.nodes.find((one) => one.needsSnapshot && !this.cluster.isDown(one));
    if (node !== undefined) this.cluster.sendSnapshot(leader, node.id);
  }

  #endTransfer(): void {
    const { all } = this.cluster.transfers;
    const one = all[Math.floor(this.#random() * all.length)];
    if (one === undefined || this.#cutOff.has(one.from) !== this.#cutOff.has(one.to)) return;
    const whole = this.#random() < 0.7;
    this.cluster.arrive(one, { whole, again: whole && this.#random() < 0.2 });
  }

  #deliver(): void {
    const { cluster } = this;
    const { queue } = cluster;
    while (queue.length > queueMax) queue.splice(Math.floor(this.#random() * queue.length), 1);
    const at = this.#random() < this.#rates.reorder ? Math.floor(this.#random() * queue.length) : 0;
    const message = queue[at];
    if (message === undefined) return;
    if (this.#random() >= this.#rates.duplicate) queue.splice(at, 1);
    if (this.#random() < this.#rates.drop) return;
    if (this.#cutOff.has(message.from) !== this.#cutOff.has(message.to)) return;
    cluster.deliver(message);
  }

  /** The leader of the latest term. Removed nodes may still consider themselves leaders. */
  #latestLeader(): TestNode | undefined {
    const leaders = this.cluster.nodes.filter(({ raft }) => raft.role === "leader");
    return leaders.sort((a, b) => b.raft.term - a.raft.term)[0];
  }

  #data(): Uint8Array {
    this.#proposals += 1;
    return new TextEncoder().encode(String(this.#proposals));
  }

  #anyNode(): TestNode {
    const { nodes } = this.cluster;
    return nodes[Math.floor(this.#random() * nodes.length)] as TestNode;
  }
}
