/**
 * The pending states with a callback, by receiver, as this node has applied them.
 *
 * The nodes share them by the hash of their IDs, so two nodes seldom want the same state. If they do, the log decides.
 * Receivers take turns: first the hosts, then the URLs of each host. For one URL the order is that of polls.
 */
import { Treap } from "../../select/leases/pending.ts";
import type { State, StateId } from "../../select/types.ts";
import { receiverOf, type ReceiverSlot, type Receiver, type Receivers } from "./receivers.ts";

interface Waiting extends Receiver {
  readonly id: StateId;
  /** The state's position among the pending states, which changes with each delivery. */
  readonly seq: number;
  readonly priority: number | undefined;
}

interface Host {
  readonly urls: Map<string, Treap>;
  /** The states whose `lastError` does not say yet why they wait. */
  readonly silent: Set<StateId>;
}

/** States that can be called now. */
export interface Chosen {
  readonly slots: ReadonlyMap<StateId, ReceiverSlot>;
  /** The time until the next host or URL may be called again. Undefined if none has a pause. */
  readonly nextMs: number | undefined;
}

export class Backlog {
  readonly #self: string;
  /** The pending states of all nodes. */
  readonly #states = new Map<StateId, Waiting>();
  /** The states in this node's share, by host. In each map, the host or URL whose turn is next comes first. */
  #hosts = new Map<string, Host>();
  #callers: readonly string[] = [];

  constructor(self: string) {
    this.#self = self;
  }

  /** Notes the record of a state after an entry. Undefined means that the state was deleted. */
  set(id: StateId, state: State | undefined): void {
    const known = this.#states.get(id);
    const { pendingSeq: seq, lastError } = state ?? {};
    if (known !== undefined && known.seq === seq) {
      if (lastError !== undefined) this.#hosts.get(known.host)?.silent.delete(id);
      return;
    }
    if (known !== undefined) {
      this.#states.delete(id);
      this.#dequeue(known);
    }
    if (state?.callback === undefined || seq === undefined) return;
    const waiting = { id, seq, priority: state.priority, ...receiverOf(state) };
    this.#states.set(id, waiting);
    this.#enqueue(waiting, lastError === undefined);
  }

  /** Divides the states among the nodes that make callbacks. The list must have the same order on all nodes. */
  share(callers: readonly string[]): void {
    if (callers.join() === this.#callers.join()) return;
    const silent = new Set([...this.#hosts.values()].flatMap((host) => [...host.silent]));
    this.#callers = callers;
    this.#hosts = new Map();
    for (const waiting of this.#states.values()) this.#enqueue(waiting, silent.has(waiting.id));
  }

  /** Takes the states for which there is room, and reserves their slots. */
  take(receivers: Receivers, nowMs: number, max: number): Chosen {
    const slots = new Map<StateId, ReceiverSlot>();
    let nextMs: number | undefined;
    const isLater = (pauseMs: number) => {
      if (pauseMs > 0) nextMs = Math.min(nextMs ?? Infinity, pauseMs);
      return pauseMs > 0;
    };
    const canCall = (one: Receiver) => !isLater(receivers.pausedMs(one, nowMs)) && receivers.hasRoom(one);
    // A host that goes to the end of the map gets its next turn in the same loop.
    for (const [name, host] of this.#hosts) {
      if (receivers.isFull || slots.size >= max) break;
      if (isLater(receivers.blockedMs(name, nowMs)) || !receivers.hostHasRoom(name)) continue;
      const waiting = nextOf(host, this.#states, canCall);
      if (waiting === undefined) continue;
      this.#dequeue(waiting);
      slots.set(waiting.id, receivers.started(waiting));
      if (this.#hosts.delete(name)) this.#hosts.set(name, host);
    }
    return { slots, nextMs };
  }

  /** Whether a state of this node waits for the URL. */
  isAwaited({ host, uri }: Receiver): boolean {
    return this.#hosts.get(host)?.urls.has(uri) ?? false;
  }

  /** Queues a state again that {@link take} has returned, but that is still pending. */
  restore(id: StateId): void {
    const waiting = this.#states.get(id);
    if (waiting !== undefined) this.#enqueue(waiting, false);
  }

  /** Finds a host that cannot be reached, and returns its error with those of its states that do not show it yet. */
  silent(receivers: Receivers, max: number): { readonly ids: readonly StateId[]; readonly error: string } | undefined {
    for (const [name, host] of this.#hosts) {
      const error = host.silent.size === 0 ? undefined : receivers.errorOf(name);
      if (error !== undefined) return { ids: [...host.silent].slice(0, max), error };
    }
    return undefined;
  }

  #enqueue(waiting: Waiting, isSilent: boolean): void {
    const { id, host: name, uri } = waiting;
    if (this.#callers[hashOf(id) % this.#callers.length] !== this.#self) return;
    let host = this.#hosts.get(name);
    if (host === undefined) this.#hosts.set(name, (host = { urls: new Map(), silent: new Set() }));
    const queue = host.urls.get(uri) ?? new Treap();
    host.urls.set(uri, queue);
    queue.remove(id);
    queue.add(id, waiting.seq, waiting.priority);
    if (isSilent) host.silent.add(id);
  }

  #dequeue({ id, host: name, uri }: Waiting): void {
    const host = this.#hosts.get(name);
    const queue = host?.urls.get(uri);
    if (host === undefined || queue === undefined) return;
    queue.remove(id);
    host.silent.delete(id);
    if (queue.size === 0) host.urls.delete(uri);
    if (host.urls.size === 0) this.#hosts.delete(name);
  }
}

/** The next state of a host. Its URL then goes to the end. */
function nextOf(
  { urls }: Host,
  states: ReadonlyMap<StateId, Waiting>,
  canCall: (receiver: Receiver) => boolean,
): Waiting | undefined {
  for (const [uri, queue] of urls) {
    const first = states.get(queue.next("") ?? "");
    if (first === undefined || !canCall(first)) continue;
    urls.delete(uri);
    urls.set(uri, queue);
    return first;
  }
  return undefined;
}

/** FNV-1a */
function hashOf(id: StateId): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < id.length; at++) hash = Math.imul(hash ^ id.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
