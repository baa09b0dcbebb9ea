/**
 * The parked demands in memory: finds the demand that takes a pending state, and the demand of a {@link Ref}.
 *
 * A node rebuilds this index from the `q` records when it starts. Each prefix has a queue. To match a state, the index
 * reads only the heads of the queues for the prefixes of the state's ID.
 */

import type { Demand, Ref, State, StateId } from "../types.ts";

/**
 * A poll takes no further state once it has this many bytes of data, because every replica holds the response in
 * memory.
 */
export const pollBytesMax = 4 * 1024 * 1024;

/** A demand in its queue, a linked list. */
export interface QueuedDemand {
  demand: Demand;
  /** The states that it has got in this entry, and the bytes of their data. */
  taken: number;
  bytes: number;
  readonly queue: Queue | undefined;
  prev: QueuedDemand | undefined;
  next: QueuedDemand | undefined;
  queued: boolean;
}

interface Queue {
  head: QueuedDemand | undefined;
  tail: QueuedDemand | undefined;
}

export class Demands {
  readonly #parked = new Map<number, QueuedDemand>();
  readonly #polls = new Map<string, Queue>();
  /** The number of prefixes of each length. */
  readonly #prefixLengths = new Map<number, number>();
  readonly #states = new Map<StateId, Queue>();
  /** Per node and epoch: the demand of each ref, by the `seq` of the ref. */
  readonly #owners = new Map<string, { readonly node: string; epoch: number; refs: Map<number, number> }>();
  readonly #callers = new Map<number, string>();
  #selects = 0;

  /** The number of parked demands, not counting plain requests. */
  get size(): number {
    return this.#parked.size - this.#selects;
  }

  /** Nodes that make callbacks, in the order of their names. */
  get callers(): readonly string[] {
    return [...new Set(this.#callers.values())].sort();
  }

  get(seq: number): QueuedDemand | undefined {
    return this.#parked.get(seq);
  }

  /** Demands must be added in the order of their `seq`, which is the order of each queue. */
  add(demand: Demand): void {
    const queue = this.#openQueue(demand);
    const parked: QueuedDemand = { demand, taken: 0, bytes: 0, queue, prev: undefined, next: undefined, queued: true };
    if (queue) append(queue, parked);
    this.#parked.set(demand.seq, parked);
    if (demand.kind === "select") this.#selects += 1;
    if (demand.kind === "caller") this.#callers.set(demand.seq, demand.holders[0]?.node ?? "");
    for (const ref of demand.holders) this.#own(ref, demand.seq);
  }

  remove(seq: number): void {
    const parked = this.#parked.get(seq);
    if (!parked) return;
    this.dequeue(parked);
    this.#parked.delete(seq);
    this.#callers.delete(seq);
    if (parked.demand.kind === "select") this.#selects -= 1;
    for (const ref of parked.demand.holders) this.#disown(ref);
  }

  /** Replaces a demand by a copy with other holders. It keeps its position in the queue. */
  replace(demand: Demand): void {
    const parked = this.#parked.get(demand.seq);
    if (!parked) return;
    for (const ref of parked.demand.holders) this.#disown(ref);
    for (const ref of demand.holders) this.#own(ref, demand.seq);
    parked.demand = demand;
  }

  /**
   * The demand that takes this pending state. Polls take turns, the oldest first. A commit that waits for the state goes
   * before all polls, because its sender has the state in memory. A state with a callback waits for a claim.
   */
  match(state: { readonly id: StateId; readonly callback?: State["callback"] | undefined }): QueuedDemand | undefined {
    if (state.callback) return undefined;
    let next = this.#states.get(state.id)?.head;
    if (next) return next;
    for (const length of this.#prefixLengths.keys()) {
      if (length > state.id.length) continue;
      const head = this.#polls.get(state.id.slice(0, length))?.head;
      if (head && (next === undefined || isBefore(head, next))) next = head;
    }
    return next;
  }

  /**
   * Counts a state that the demand has got, and moves the demand to the end of its queue. It ends with this entry, so
   * the queues are in the order of `seq` again afterwards.
   */
  served(parked: QueuedDemand, bytes: number): void {
    parked.taken += 1;
    parked.bytes += bytes;
    if (parked.taken >= parked.demand.slots || parked.bytes >= pollBytesMax) return this.dequeue(parked);
    if (!parked.queue) return;
    unlink(parked.queue, parked);
    append(parked.queue, parked);
  }

  /** All parked polls, the oldest first. */
  polls(): QueuedDemand[] {
    return [...this.#parked.values()].filter(({ demand }) => demand.kind === "poll");
  }

  /** Demands of `PUT ?wait` for one state, the oldest first. */
  onState(id: StateId): number[] {
    const seqs: number[] = [];
    for (let one = this.#states.get(id)?.head; one; one = one.next) seqs.push(one.demand.seq);
    return seqs;
  }

  /** The demand with which `ref` waits. */
  ofRef(ref: Ref): number | undefined {
    return this.#owners.get(ownerOf(ref))?.refs.get(ref.seq);
  }

  /** Refs of `node` from epochs before `epoch`, the oldest first. */
  refsBefore(node: string, epoch: number): Ref[] {
    return [...this.#owners.values()]
      .filter((owner) => owner.node === node && owner.epoch < epoch)
      .sort((a, b) => a.epoch - b.epoch)
      .flatMap((owner) =>
        [...owner.refs.keys()].sort((a, b) => a - b).map((seq) => ({ node, epoch: owner.epoch, seq })),
      );
  }

  /** Takes a demand out of its queue: it gets no more states. */
  dequeue(parked: QueuedDemand): void {
    const { queue } = parked;
    if (!queue || !parked.queued) return;
    parked.queued = false;
    unlink(queue, parked);
    if (queue.head === undefined) this.#closeQueue(parked.demand);
  }

  #openQueue({ kind, match }: Demand): Queue | undefined {
    if (kind !== "poll" && kind !== "state") return undefined;
    const queues = kind === "poll" ? this.#polls : this.#states;
    const known = queues.get(match);
    if (known) return known;
    const queue: Queue = { head: undefined, tail: undefined };
    queues.set(match, queue);
    if (kind === "poll") this.#prefixLengths.set(match.length, (this.#prefixLengths.get(match.length) ?? 0) + 1);
    return queue;
  }

  #closeQueue({ kind, match }: Demand): void {
    if (kind === "state") this.#states.delete(match);
    if (kind !== "poll") return;
    this.#polls.delete(match);
    const others = (this.#prefixLengths.get(match.length) ?? 0) - 1;
    if (others > 0) this.#prefixLengths.set(match.length, others);
    else this.#prefixLengths.delete(match.length);
  }

  #own(ref: Ref, seq: number): void {
    const key = ownerOf(ref);
    let owner = this.#owners.get(key);
    if (!owner) this.#owners.set(key, (owner = { node: ref.node, epoch: ref.epoch, refs: new Map() }));
    owner.refs.set(ref.seq, seq);
  }

  #disown(ref: Ref): void {
    const key = ownerOf(ref);
    const refs = this.#owners.get(key)?.refs;
    refs?.delete(ref.seq);
    if (refs?.size === 0) this.#owners.delete(key);
  }
}

function isBefore(a: QueuedDemand, b: QueuedDemand): boolean {
  return a.taken === b.taken ? a.demand.seq < b.demand.seq : a.taken < b.taken;
}

function append(queue: Queue, parked: QueuedDemand): void {
  parked.prev = queue.tail;
  parked.next = undefined;
  if (queue.tail) queue.tail.next = parked;
  else queue.head = parked;
  queue.tail = parked;
}

function unlink(queue: Queue, { prev, next }: QueuedDemand): void {
  if (prev) prev.next = next;
  else queue.head = next;
  if (next) next.prev = prev;
  else queue.tail = prev;
}

function ownerOf({ node, epoch }: Ref): string {
  return `${epoch} ${node}`;
}
