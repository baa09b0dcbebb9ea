/**
 * A cluster of Raft cores with a common time. Each tick reaches all running nodes, and messages arrive within the tick in
 * which they were sent, unless their link is cut or clogged. A write takes a separate round, so that a node can die
 * during a write. The invariants of test/raft check every step.
 */
import type { Entry, Message, NodeId, Term } from "../../raft/types.ts";
import { Invariants } from "../raft/invariants.ts";
import { TestNode, randomOf, type NodeSetup } from "../raft/node.ts";

/** The shortest election timeout in all scenarios, in ticks. The longest one is almost twice that. */
export const T = 10;

/** After this many rounds without a new tick, the cluster counts as stuck in a loop. */
const roundsMax = 1000;

export class Timeline {
  readonly ids: readonly NodeId[];
  readonly random: () => number;
  /** Terms in which a leader was elected. */
  readonly #termsWithLeader = new Set<Term>();
  /** The proposals that were acknowledged to their client, in that order. Their texts are unique. */
  readonly acknowledged: string[] = [];
  now = 0;
  /** Called for every entry that a node applies, in log order. */
  onApplied: (id: NodeId, entry: Entry) => void = () => undefined;
  readonly #nodes = new Map<NodeId, TestNode>();
  readonly #invariants: Invariants;
  readonly #down = new Set<NodeId>();
  /** Links, as `from>to`. */
  readonly #cut = new Set<string>();
  readonly #clogged = new Map<string, Message[]>();
  /** Callbacks of unanswered proposals, by node, term and index. */
  readonly #open = new Map<string, () => void>();
  #arriving: Message[] = [];
  #proposed = 0;

  constructor(size: number, { seed = 1, ...setup }: NodeSetup & { readonly seed?: number } = {}) {
    this.random = randomOf(seed);
    this.ids = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const usual = { voters: this.ids, electionTicks: T, preVote: true, checkQuorum: true, random: this.random };
    for (const id of this.ids) this.#nodes.set(id, new TestNode({ ...usual, ...setup, id }));
    this.#invariants = new Invariants([...this.#nodes.values()]);
  }

  node(id: NodeId): TestNode {
    return this.#nodes.get(id) as TestNode;
  }

  /** The number of leaders that were elected so far. */
  get elections(): number {
    return this.#termsWithLeader.size;
  }

  /** Running nodes that consider themselves the leader. */
  get leaders(): readonly NodeId[] {
    return this.#running().flatMap(({ id, raft }) => (raft.role === "leader" ? [id] : []));
  }

  /** @throws Error unless `id` is elected at once */
  elect(id: NodeId): void {
    this.node(id).raft.campaign();
    this.settle();
    if (this.node(id).raft.role !== "leader") throw new Error(`${id} was not elected`);
  }

  /** @param each called after every tick */
  run(ticks: number, each: () => void = () => undefined): void {
    for (let left = ticks; left > 0; left -= 1) {
      this.now += 1;
      for (const { raft } of this.#running()) raft.tick();
      this.settle();
      each();
    }
  }

  settle(): void {
    for (let rounds = 0; this.round(); rounds += 1)
      if (rounds > roundsMax) throw new Error("the cluster does not settle");
  }

  /**
   * Every running node completes its write, begins the next one, and gets the messages that were sent before.
   * @returns false if no node had anything to do
   */
  round(): boolean {
    let moved = false;
    for (const node of this.#running()) {
      if (node.writing === undefined) continue;
      moved = true;
      this.#send(node, node.persist());
      this.#watch(node);
    }
    for (const node of this.#running()) {
      if (!node.raft.hasReady()) continue;
      moved = true;
      const ready = node.take();
      this.#invariants.taken(node, ready);
      this.#send(node, ready.messages);
      for (const entry of ready.committed) this.#apply(node.id, entry);
    }
    for (const message of this.#arriving.splice(0)) {
      moved = true;
      const node = this.node(message.to);
      if (!this.#down.has(message.to)) {
        this.#invariants.delivered(node, message);
        node.raft.step(message);
      }
      this.#watch(node);
    }
    return moved;
  }

  /** @param done called when the node `id` has applied the entry, which is when its client would get the answer */
  submit(id: NodeId, data: Uint8Array, done: () => void): boolean {
    const outcome = this.node(id).raft.propose([data]);
    if (outcome.ok) this.#open.set(`${id} ${outcome.term} ${outcome.firstIndex}`, done);
    return outcome.ok;
  }

  /** Proposes a different text at each node that considers itself the leader. @returns the number of these nodes */
  propose(): number {
    return this.leaders.filter((id) => {
      this.#proposed += 1;
      const text = String(this.#proposed);
      return this.submit(id, new TextEncoder().encode(text), () => this.acknowledged.push(text));
    }).length;
  }

  /** Cuts one direction. */
  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(`${from}>${to}`);
  }

  /** Cuts all links except `links`, which work in both directions. */
  link(links: readonly (readonly [NodeId, NodeId])[]): void {
    const open = new Set(links.flatMap(([a, b]) => [`${a}>${b}`, `${b}>${a}`]));
    for (const from of this.ids) {
      for (const to of this.ids) if (from !== to && !open.has(`${from}>${to}`)) this.cut(from, to);
    }
  }

  join(from: NodeId, to: NodeId): void {
    this.#cut.delete(`${from}>${to}`);
  }

  /** Holds back all messages that are sent from now on, until {@link unclog}. */
  clog(from: NodeId, to: NodeId): void {
    const link = `${from}>${to}`;
    if (!this.#clogged.has(link)) this.#clogged.set(link, []);
  }

  unclog(from: NodeId, to: NodeId): void {
    this.#arriving.push(...(this.#clogged.get(`${from}>${to}`) ?? []));
    this.#clogged.delete(`${from}>${to}`);
  }

  heal(): void {
    this.#cut.clear();
    for (const link of [...this.#clogged.keys()]) {
      const [from = "", to = ""] = link.split(">");
      this.unclog(from, to);
    }
  }

  /** Kills nodes. A write in progress reaches the disk or not, at random. Messages that they sent still arrive. */
  kill(...ids: readonly NodeId[]): void {
    for (const id of ids) {
      const node = this.node(id);
      this.#down.add(id);
      for (const key of this.#open.keys()) if (key.startsWith(`${id} `)) this.#open.delete(key);
      if (node.writing !== undefined && this.random() >= 0.5) node.write();
    }
  }

  start(id: NodeId): void {
    const node = this.node(id);
    node.restart();
    this.#invariants.started(node);
    this.#down.delete(id);
  }

  /** The committed proposals in the log of this node, without the first entries of terms, which are empty. */
  committed(id: NodeId): readonly string[] {
    const { disk, raft } = this.node(id);
    const entries = disk.entries(disk.firstIndex(), raft.commitIndex + 1, Infinity);
    return entries.map(({ data }) => new TextDecoder().decode(data)).filter((text) => text !== "");
  }

  /**
   * Heals all links and checks the cluster after four election timeouts: all running nodes follow one leader, a new
   * proposal is acknowledged, and all logs are equal and contain every acknowledged proposal.
   *
   * @throws Error if one of these conditions is not true
   */
  recover(): void {
    this.heal();
    this.run(4 * T);
    const acknowledged = this.acknowledged.length;
    if (this.propose() !== 1) throw new Error(`leaders after 4T of quiet: ${this.leaders.join() || "none"}`);
    this.run(2);
    if (this.acknowledged.length !== acknowledged + 1) throw new Error("a new value was not decided");
    const [leader] = this.leaders;
    const running = this.#running();
    const strays = running.filter(({ raft }) => raft.leader !== leader);
    if (strays.length > 0) throw new Error(`${strays.map(({ id }) => id).join()} do not follow ${leader}`);
    for (const { id } of running) {
      const held = new Set(this.committed(id));
      if ([...held].join() !== this.committed(leader as NodeId).join()) throw new Error(`the log of ${id} differs`);
      const lost = this.acknowledged.filter((text) => !held.has(text));
      if (lost.length > 0) throw new Error(`${id} lost ${lost.join()}`);
    }
  }

  #running(): readonly TestNode[] {
    return [...this.#nodes.values()].filter(({ id }) => !this.#down.has(id));
  }

  #watch(node: TestNode): void {
    this.#invariants.stepped(node);
    const { role, term } = node.raft;
    if (role === "leader") this.#termsWithLeader.add(term);
  }

  #send(node: TestNode, messages: readonly Message[]): void {
    for (const message of messages) {
      this.#invariants.sent(node, message);
      const link = `${message.from}>${message.to}`;
      if (this.#cut.has(link)) continue;
      (this.#clogged.get(link) ?? this.#arriving).push(message);
    }
  }

  #apply(id: NodeId, entry: Entry): void {
    this.onApplied(id, entry);
    const key = `${id} ${entry.term} ${entry.index}`;
    this.#open.get(key)?.();
    this.#open.delete(key);
  }
}
