/**
 * What one node remembers about workers: their polls and leases from the applied log, and their worker heartbeats.
 *
 * This knowledge is only in memory and bounded, like the traffic of channels. The engine never reads it.
 */
import { covers, type WorkerHeartbeat } from "../../protocol/http/worker-heartbeat.ts";
import type { WorkerOut } from "../../protocol/http/runs.ts";
import type { Command, CommandOf } from "../../select/command.ts";
import type { Applied } from "../../select/outcome.ts";
import type { Demand, Ref, State, StateId } from "../../select/types.ts";
import { BySender } from "./senders.ts";

/** A worker that is gone stays in the list for so long. */
export const rememberedMs = 5 * 60_000;
/** A worker that gives no sign of life for so long seems to be gone. */
export const quietMsMax = 5000;
const sweepMs = 10_000;
/** The approximate memory that all polls may take. The oldest are dropped first. */
export const pollsBytesMax = 16 * 1024 * 1024;
const bytesPerPoll = 200;
/** The node follows at most this many parked polls, and as many leases and worker heartbeats. */
const followedMax = 100_000;
/** The name of a worker whose commands have none. */
const unnamed = "unnamed";

/** All polls of one worker that ask for the same. */
interface Poll {
  readonly worker: string;
  readonly prefix: string;
  readonly serves: readonly string[] | undefined;
  polledMs: number;
  /** When the last of these polls began or ended. */
  seenMs: number;
}

interface Parked {
  readonly ref: Ref;
  readonly poll: Poll;
  readonly sinceMs: number;
}

interface Heard {
  readonly heartbeat: WorkerHeartbeat;
  readonly atMs: number;
}

/** The workers of one name, as they are at the time of a question. */
interface NamedWorker {
  readonly polls: Poll[];
  readonly leases: StateId[];
}

/** Decides what a response shows. Both functions take the prefix of a poll, or the ID of a state. */
export interface Sight {
  /** Whether the token may read the name. Other leases may be those of another team's worker with the same name. */
  readonly sees: (name: string) => boolean;
  readonly isAsked: (name: string) => boolean;
}

export class Workers {
  /** The node knows every poll since this time. */
  sinceMs: number;
  /** When the node last had to forget something because of a maximum. */
  #cutMs = -Infinity;
  #sweptMs = -Infinity;
  #bytes = 0;
  readonly #parkedMsMax: number;
  /** The polls, the latest at the end. */
  readonly #polls = new Map<string, Poll>();
  readonly #parked = new Map<string, Parked>();
  readonly #holders = new Map<StateId, string>();
  /** The last lease that has ended, for each worker and type. */
  readonly #released = new Map<string, { readonly worker: string; readonly id: StateId; readonly atMs: number }>();
  readonly #heard = new BySender<Heard>();

  /** @param waitMsMax no poll waits longer. If its node has died, it stays in the log until that node is back */
  constructor(sinceMs: number, waitMsMax = 60_000) {
    this.sinceMs = sinceMs;
    this.#parkedMsMax = waitMsMax + quietMsMax;
  }

  isComplete(nowMs: number): boolean {
    return nowMs - this.#cutMs > rememberedMs;
  }

  /** @param nowMs the time of the entry */
  onApplied(command: Command, { outcome, effects }: Applied, nowMs: number): void {
    if (command.kind === "demand" && command.for === "poll" && outcome.ok) {
      const poll = this.#poll(command, nowMs);
      if (outcome.answer.kind === "parked") this.#park(command.ref, poll, nowMs);
    } else if (command.kind === "withdraw") {
      this.#unpark(command.refs, nowMs);
    } else if (command.kind === "forget") {
      const refs = [...this.#parked.values()].map(({ ref }) => ref);
      const isForgotten = ({ node, epoch }: Ref) => node === command.node && epoch < command.epoch;
      this.#unpark(refs.filter(isForgotten), nowMs);
    }
    for (const effect of effects) {
      if (effect.kind === "granted" && effect.demand.kind === "poll") this.#unpark(effect.demand.holders, nowMs);
      else if (effect.kind === "state") this.#hold(effect.id, effect.state?.lock?.worker, nowMs);
    }
    this.#sweep(nowMs);
  }

  onWorkerHeartbeat(workerHeartbeat: WorkerHeartbeat, nowMs: number): void {
    if (this.#heard.size < followedMax || this.#heard.get(workerHeartbeat))
      this.#heard.set({ heartbeat: workerHeartbeat, atMs: nowMs });
    else this.#cutMs = nowMs;
    this.#sweep(nowMs);
  }

  /** Adds a poll that was parked before this node started. No record says what that poll serves. */
  addParked({ kind, match: prefix, worker, holders: [ref] }: Demand, nowMs: number): void {
    if (kind !== "poll" || ref === undefined || this.#parked.has(keyOf(ref))) return;
    if (nowMs - this.sinceMs > this.#parkedMsMax) return;
    this.#park(ref, this.#poll({ prefix, worker: worker ?? unnamed }, this.sinceMs), this.sinceMs);
  }

  /**
   * Adds a lease from before this node started. Its holder may be too busy to poll, but must have polled for that type
   * earlier.
   */
  addRunning({ id, lock, updatedAtMs }: State, nowMs: number): void {
    const worker = lock?.worker;
    const prefix = typePrefixOf(id);
    if (worker === undefined || this.#holders.has(id)) return;
    this.#hold(id, worker, nowMs);
    if (prefix !== "") this.#poll({ prefix, worker }, updatedAtMs);
  }

  /** @returns the active workers first, then by name */
  list(nowMs: number, { sees, isAsked }: Sight): WorkerOut[] {
    this.#sweep(nowMs);
    const isShown = (name: string) => sees(name) && isAsked(name);
    const seen = new Map<string, NamedWorker>();
    for (const poll of this.#polls.values()) {
      if (!isShown(poll.prefix)) continue;
      if (seen.get(poll.worker)?.polls.push(poll) === undefined) seen.set(poll.worker, { polls: [poll], leases: [] });
    }
    for (const [id, worker] of this.#holders) seen.get(worker)?.leases.push(id);
    const now = { waiting: this.#waiting(nowMs), busy: this.#busy(nowMs, sees), nowMs };
    const workers = [...seen].map(([Name, { polls, leases }]): WorkerOut => {
      const active = polls.filter((poll) => this.#isActive(poll, now));
      return {
        Name,
        LastPollAt: Math.floor(polls.reduce((last, { polledMs }) => Math.max(last, polledMs), 0)),
        Active: active.length > 0,
        Types: typesOf(active.length > 0 ? active : polls),
        Leases: leases.filter(isShown).length,
      };
    });
    return workers.sort((a, b) => Number(b.Active) - Number(a.Active) || (a.Name < b.Name ? -1 : 1));
  }

  /**
   * Whether the worker of this poll is active. Worker heartbeats decide if the worker sends them, because a frozen
   * worker keeps its poll. Otherwise a worker with a lease is active, because it does not poll while its slots are
   * busy. For the rest, each poll counts by itself, because workers without a name share that of their address.
   */
  #isActive(poll: Poll, now: { waiting: Set<Poll>; busy: Set<string>; nowMs: number }): boolean {
    const isRecent = (ms: number) => now.nowMs - ms <= quietMsMax;
    const heard = this.#heardFor(poll.worker, poll.prefix);
    if (heard.length > 0) return heard.some(({ atMs }) => isRecent(atMs));
    return now.busy.has(poll.worker) || now.waiting.has(poll) || isRecent(poll.seenMs);
  }

  #heardFor(worker: string, name: string): Heard[] {
    return this.#heard.named(worker).filter(({ heartbeat: workerHeartbeat }) => covers(workerHeartbeat, name));
  }

  /** The workers without worker heartbeats that hold a lease, or have just held one. */
  #busy(nowMs: number, sees: Sight["sees"]): Set<string> {
    const busy = new Set<string>();
    const add = (worker: string, id: StateId) => {
      if (sees(id) && this.#heardFor(worker, id).length === 0) busy.add(worker);
    };
    for (const [id, worker] of this.#holders) add(worker, id);
    for (const { worker, id, atMs } of this.#released.values()) if (nowMs - atMs <= quietMsMax) add(worker, id);
    return busy;
  }

  #poll(asked: Pick<CommandOf<"demand">, "prefix" | "worker" | "serves">, nowMs: number): Poll {
    const { prefix, worker = unnamed, serves } = asked;
    const key = JSON.stringify([worker, prefix, serves]);
    const poll = this.#polls.get(key) ?? { worker, prefix, serves, polledMs: nowMs, seenMs: nowMs };
    if (!this.#polls.delete(key)) this.#bytes += bytesOf(key);
    this.#polls.set(key, poll);
    poll.polledMs = Math.max(poll.polledMs, nowMs);
    poll.seenMs = Math.max(poll.seenMs, nowMs);
    // The worker is alive, so its heartbeats have failed or do not reach this node.
    for (const heard of this.#heardFor(worker, prefix)) if (nowMs - heard.atMs > quietMsMax) this.#heard.delete(heard);
    if (this.#bytes > pollsBytesMax) this.#dropOldest(nowMs);
    return poll;
  }

  /** Drops a tenth at once, because each walk through a map also passes what was deleted from it. */
  #dropOldest(nowMs: number): void {
    this.#cutMs = nowMs;
    for (const [key, { polledMs }] of this.#polls) {
      if (this.#bytes <= 0.9 * pollsBytesMax) return;
      this.#drop(key);
      this.sinceMs = Math.max(this.sinceMs, polledMs);
    }
  }

  #drop(key: string): void {
    this.#polls.delete(key);
    this.#bytes -= bytesOf(key);
  }

  #park(ref: Ref, poll: Poll, nowMs: number): void {
    this.#follow(this.#parked, keyOf(ref), { ref, poll, sinceMs: nowMs }, nowMs);
  }

  #unpark(refs: readonly Ref[], nowMs: number): void {
    for (const key of refs.map(keyOf)) {
      const parked = this.#parked.get(key);
      if (parked) parked.poll.seenMs = nowMs;
      this.#parked.delete(key);
    }
  }

  #waiting(nowMs: number): Set<Poll> {
    for (const [key, { sinceMs }] of this.#parked) if (nowMs - sinceMs > this.#parkedMsMax) this.#parked.delete(key);
    return new Set([...this.#parked.values()].map(({ poll }) => poll));
  }

  /** @param worker undefined: nobody holds the state */
  #hold(id: StateId, worker: string | undefined, nowMs: number): void {
    const before = this.#holders.get(id);
    if (before === worker) return;
    if (before !== undefined)
      this.#follow(this.#released, `${typePrefixOf(id)}\0${before}`, { worker: before, id, atMs: nowMs }, nowMs);
    if (worker === undefined) this.#holders.delete(id);
    else this.#follow(this.#holders, id, worker, nowMs);
  }

  #follow<T>(map: Map<string, T>, key: string, value: T, nowMs: number): void {
    if (map.size < followedMax || map.has(key)) map.set(key, value);
    else this.#cutMs = nowMs;
  }

  #sweep(nowMs: number): void {
    if (nowMs - this.#sweptMs < sweepMs) return;
    this.#sweptMs = nowMs;
    const waiting = this.#waiting(nowMs);
    for (const [key, { atMs }] of this.#released) if (nowMs - atMs > quietMsMax) this.#released.delete(key);
    for (const heard of this.#heard.values()) if (nowMs - heard.atMs > rememberedMs) this.#heard.delete(heard);
    const busy = this.#busy(nowMs, () => true);
    for (const [key, poll] of this.#polls) {
      if (nowMs - poll.seenMs <= rememberedMs || busy.has(poll.worker) || waiting.has(poll)) continue;
      if (this.#heardFor(poll.worker, poll.prefix).length === 0) this.#drop(key);
    }
  }
}

/** `order/` for `order/17`. Empty if the ID has no type. */
function typePrefixOf(id: StateId): string {
  return id.slice(0, id.indexOf("/") + 1);
}

/** `order/` is the type `order`. Any other prefix gets a star. */
export function typeFor(prefix: string): string {
  return prefix !== "" && prefix.indexOf("/") === prefix.length - 1 ? prefix.slice(0, -1) : `${prefix}*`;
}

/** The polls of a type that do not say what they serve count only if no later one does. */
function typesOf(polls: readonly Poll[]): WorkerOut["Types"] {
  const types = new Map<string, readonly string[] | undefined>();
  for (const { prefix, serves } of polls.toSorted((a, b) => a.polledMs - b.polledMs))
    types.set(typeFor(prefix), serves && [...new Set([...(types.get(typeFor(prefix)) ?? []), ...serves])]);
  return [...types].sort(([a], [b]) => (a < b ? -1 : 1)).map(([Type, Serves]) => ({ Type, ...(Serves && { Serves }) }));
}

function keyOf({ node, epoch, seq }: Ref): string {
  return `${seq} ${epoch} ${node}`;
}

function bytesOf(key: string): number {
  return bytesPerPoll + 4 * key.length;
}
