/**
 * What one node remembers about the use of channels: who sent and received, the last hand-overs, counts per minute.
 *
 * This knowledge is only in memory and bounded, because a channel without a buffer must leave no record. The engine
 * never reads it.
 */
import type { Effect } from "../../select/outcome.ts";
import { namespaceOf } from "../../protocol/frozen/names.ts";

type Moved = Extract<Effect, { kind: "moved" }>;

/** A table keeps the names that were used last: at least so many, at most twice as many. */
export const namesMax = 1000;
export const usersMax = 8;
const handOversMax = 50;
const minutesMax = 60;
const minuteMs = 60_000;

/** One side of a channel. */
export interface Side {
  /** The last users of this side, the latest at the end. */
  users: { readonly state: string; readonly atMs: number; readonly count: number }[];
  count: number;
  waitedMs: number;
  longestMs: number;
}

interface Use {
  readonly send: Side;
  readonly recv: Side;
  handOvers: { readonly moved: Moved; readonly atMs: number }[];
  minutes: { readonly atMs: number; send: number; recv: number }[];
  group: string | undefined;
  /** The node knows every use since this time. */
  readonly sinceMs: number;
}

/** A star replaces each word with a digit, and the key in the state `order/ann` and in the channel `order/ann/result`. */
export function groupOf(name: string, of: "state" | "chan" = "chan"): string {
  const space = namespaceOf(name);
  return space + name.slice(space.length).replace(keyIn[of], "$1*").replace(numbered, "*");
}

const keyIn = { state: /^([^/]*\/)[^/\d]+(?=\/|$)/, chan: /^([^/]*\/)[^/\d]+(?=\/)/ };
const numbered = /(?<![a-z])[a-z]*\d[\da-z]*(?:[-.@][a-z]*\d[\da-z]*)*/gi;

/** The uses by name, in two generations. When the young one is full, the old one is dropped. */
class Table {
  /** A name that is not in the table has had no use since this time. */
  sinceMs: number;
  #young = new Map<string, Use>();
  #youngSinceMs: number;
  #old = new Map<string, Use>();

  constructor(sinceMs: number) {
    this.sinceMs = this.#youngSinceMs = sinceMs;
  }

  get(name: string): Use | undefined {
    return this.#young.get(name) ?? this.#old.get(name);
  }

  open(name: string, nowMs: number): Use {
    const young = this.#young.get(name);
    if (young) return young;
    const { sinceMs } = this;
    const use = this.#old.get(name) ?? {
      send: newSide(),
      recv: newSide(),
      handOvers: [],
      minutes: [],
      group: undefined,
      sinceMs,
    };
    if (this.#young.size >= namesMax) {
      this.#old = this.#young;
      this.sinceMs = this.#youngSinceMs;
      this.#young = new Map();
      this.#youngSinceMs = nowMs;
    }
    this.#young.set(name, use);
    return use;
  }
}

export class Traffic {
  readonly chans: Table;
  /** The uses of similar channels, by {@link groupOf}. Only their two sides are counted. */
  readonly groups: Table;

  constructor(sinceMs: number) {
    this.chans = new Table(sinceMs);
    this.groups = new Table(sinceMs);
  }

  add(moved: Moved, atMs: number): void {
    const { chan, side } = moved;
    const use = this.chans.open(chan, atMs);
    count(use[side], moved, atMs);
    count(this.groups.open((use.group ??= groupOf(chan)), atMs)[side], moved, atMs);
    if (side === "recv") use.handOvers = append(use.handOvers, { moved, atMs }, handOversMax);
    const startMs = atMs - (atMs % minuteMs);
    let minute = use.minutes.at(-1);
    if (minute?.atMs !== startMs)
      use.minutes = append(use.minutes, (minute = { atMs: startMs, send: 0, recv: 0 }), minutesMax);
    minute[side] += 1;
  }
}

function newSide(): Side {
  return { users: [], count: 0, waitedMs: 0, longestMs: 0 };
}

function count(side: Side, { state, waitedMs }: Moved, atMs: number): void {
  const at = side.users.findIndex((user) => user.state === state);
  const before = at < 0 ? undefined : side.users.splice(at, 1)[0];
  side.users = append(side.users, { state, atMs, count: (before?.count ?? 0) + 1 }, usersMax);
  side.count += 1;
  side.waitedMs += waitedMs;
  side.longestMs = Math.max(side.longestMs, waitedMs);
}

/** Most channels are used once, and `push` would reserve room for 17 items. */
function append<T>(list: T[], item: T, max: number): T[] {
  if (list.length === 0) return [item];
  if (list.push(item) > max) list.shift();
  return list;
}
