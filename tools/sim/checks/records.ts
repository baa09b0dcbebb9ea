/**
 * All records of the engine, in one map for each kind, so that the checks need not sort them after each entry.
 */
import { configurationKey } from "../../../cluster/members/configuration.ts";
import type { Configuration } from "../../../raft/types.ts";
import { keys } from "../../../select/keys.ts";
import { packerOf } from "../../../select/states/packed.ts";
import type { PendingRecord } from "../../../select/leases/pending.ts";
import type { Deadline } from "../../../select/timers/timer.ts";
import type { Chan, Demand, Meta, Raw, State, Waiter } from "../../../select/types.ts";
import type { Pool, Ticket } from "../../../select/limits/types.ts";
import type { View } from "../../../select/view.ts";
import type { Records } from "../model/checks/invariants.ts";
import { isPackedState, lapsedStarts, partsOf } from "../model/checks/packed.ts";
import type { Writes } from "../cluster/store.ts";

export class SortedRecords implements View, Records {
  readonly states = new Map<string, State>();
  readonly chans = new Map<string, Chan>();
  readonly waiters = new Map<string, Waiter>();
  readonly deadlines = new Map<string, Deadline>();
  readonly pending = new Map<string, PendingRecord>();
  readonly demands = new Map<string, Demand>();
  readonly requests = new Map<string, unknown>();
  readonly values = new Map<string, unknown>();
  readonly data = new Map<string, unknown>();
  readonly history = new Map<string, string>();
  readonly entries = new Map<string, Raw>();
  readonly pools = new Map<string, Pool>();
  readonly tickets = new Map<string, Ticket>();
  readonly generations = new Map<string, unknown>();
  readonly rows = new Map<string, string>();
  meta: Meta | undefined;
  /** The members; undefined before the first change. */
  configuration: Configuration | undefined;
  readonly #all = new Map<string, unknown>();
  /** The packed states by their keys, and the records that they hold. */
  readonly #packed = new Map<string, State>();
  readonly #parts = new Map<string, unknown>();
  #writes: [string, unknown][] = [];

  get(key: string): unknown {
    return this.#all.get(key);
  }

  put(key: string, value: unknown): void {
    this.#all.set(key, value);
    this.#writes.push([key, value]);
    if (key === keys.meta) this.#setMeta(value as Meta);
    else if (key === configurationKey) this.configuration = value as Configuration;
    else this.#change(key);
  }

  del(key: string): void {
    this.#all.delete(key);
    this.#writes.push([key, undefined]);
    this.#change(key);
  }

  /** The keys of the packed responses that an entry at this time makes the engine forget. */
  lapsedAt(nowMs: number): string[] {
    return lapsedStarts(this.#packed.values(), this.meta?.nowMs ?? 0, nowMs);
  }

  /** The records written since the last call. */
  takeWrites(): Writes {
    const writes = this.#writes;
    this.#writes = [];
    return writes;
  }

  #setMeta(meta: Meta): void {
    const lapsed = this.lapsedAt(meta.nowMs);
    this.meta = meta;
    for (const key of lapsed) this.#change(keys.state(packerOf(key) ?? ""));
  }

  /** Shows the record of this key, and the records that it holds or has held. */
  #change(key: string): void {
    const record = this.#all.get(key);
    const before = this.#packed.get(key);
    const held = before === undefined ? [] : [...partsOf(before, 0).keys()];
    for (const partKey of held) this.#parts.delete(partKey);
    this.#packed.delete(key);
    if (isPackedState(key, record)) {
      this.#packed.set(key, record);
      for (const [partKey, part] of partsOf(record, this.meta?.nowMs ?? 0)) {
        this.#parts.set(partKey, part);
        held.push(partKey);
      }
    }
    for (const changed of [key, ...held]) {
      const shown = this.#parts.get(changed) ?? this.#all.get(changed);
      if (shown === undefined) this.#kind(changed).delete(nameOf(changed));
      else this.#kind(changed).set(nameOf(changed), shown);
    }
  }

  #kind(key: string): Map<string, unknown> {
    switch (key.charAt(0)) {
      case "s":
        return this.states;
      case "o":
        return this.pools;
      case "k":
        return this.tickets;
      case "g":
        return this.generations;
      case "l":
        return this.rows;
      case "c":
        return this.chans;
      case "w":
        return this.waiters;
      case "t":
      case "e":
        return this.deadlines;
      case "p":
        return this.pending;
      case "q":
        return this.demands;
      case "r":
        return this.requests;
      case "v":
        return this.values;
      case "d":
        return this.data;
      case "h":
        return this.history;
      case "j":
        return this.entries;
      default:
        throw new Error(`a key of no known kind: ${JSON.stringify(key)}`);
    }
  }
}

/** States and channels are named by their ID, other records by their key. */
function nameOf(key: string): string {
  return key[0] === "s" || key[0] === "c" ? key.slice(2) : key;
}
