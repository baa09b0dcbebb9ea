/**
 * Reads states and channels from this node's own records, one or a page of them. reads.ts has made sure that they are fresh enough.
 */
import { chanSeen, waitersIn } from "../../src/select/chan.js";
import { dataOf } from "../../src/select/data.js";
import { isEnded } from "../../src/select/draft.js";
import { entriesOf } from "../../src/select/journal.js";
import { keys, compareKeys } from "../../src/select/keys.js";
import type { Chan, State, Status } from "../../src/select/types.js";
import type { StateRecord, ChanRecord, JournalRange, JournalRecord, Reading, Until } from "../node.js";
import type { Store } from "../storage.js";
import { Page, scan } from "./scan.js";
import { sides, statesOn, waitsOn } from "./waiting.js";

export { Inspector } from "./inspector.js";

/** What a query needs of the store. */
export type Readable = Pick<Store, "get" | "range">;

export function readState(store: Readable, id: string): StateRecord | undefined {
  const state = store.get(keys.state(id)) as State | undefined;
  return state === undefined || state.anonymous !== undefined ? undefined : withData(store, state);
}

export function readJournal(store: Readable, id: string, page: JournalRange): JournalRecord | undefined {
  const state = store.get(keys.state(id)) as State | undefined;
  if (state === undefined || state.anonymous !== undefined) return undefined;
  return { state, entries: entriesOf(store, state, page) };
}

export function readChan(store: Readable, id: string): ChanRecord | undefined {
  const chan = store.get(keys.chan(id)) as Chan | undefined;
  const seen = chan && chanSeen(chan, (key) => store.get(key));
  return seen && isUsed(seen) ? withOldest(store, seen) : undefined;
}

export function readingOf<T>(index: number, record: T | undefined): Reading<T> {
  return record === undefined ? { index } : { index, record };
}

/** Whether a watch is over. */
export function isReached({ status, after }: Until, state: State | undefined): boolean {
  if (state === undefined) return true;
  const isWanted = status === "ended" ? isEnded(state.status) : status === undefined || state.status === status;
  return isWanted && (after === undefined || state.version > after);
}

interface StateQuery {
  readonly prefix: string;
  readonly status?: Status;
  readonly chan?: string;
  readonly cursor?: string;
  readonly limit: number;
}

interface StatePage {
  readonly states: readonly StateRecord[];
  readonly cursor?: string;
}

export async function listStates(store: Readable, query: StateQuery): Promise<StatePage> {
  const { prefix, status, chan, limit } = query;
  const matches = (state: State) =>
    state.anonymous === undefined && state.id.startsWith(prefix) && (status === undefined || state.status === status);
  const waiting = chan === undefined ? undefined : statesOn(store, chan, limit);
  if (waiting !== undefined) return pageOf(store, waiting.filter(matches), query);
  const isWanted = (state: State) => matches(state) && (chan === undefined || waitsOn(store, chan, state));
  const page = new Page<StateRecord>(limit);
  const cursor = await scan(store, keys.state(""), query, (value) => {
    const { id } = value as State;
    const state = isWanted(value as State) ? (store.get(keys.state(id)) as State | undefined) : undefined;
    if (state !== undefined && isWanted(state)) page.add(withData(store, state));
    return { id, full: page.isFull };
  });
  const states = page.records;
  return cursor === undefined ? { states } : { states, cursor };
}

/** Those of `found` that follow the cursor, in the order of IDs. */
function pageOf(store: Readable, found: readonly State[], { cursor, limit }: StateQuery): StatePage {
  const left = found
    .filter(({ id }) => cursor === undefined || compareKeys(id, cursor) > 0)
    .sort((a, b) => compareKeys(a.id, b.id));
  const page = new Page<StateRecord>(limit);
  for (const state of left) {
    if (page.isFull) break;
    page.add(withData(store, state));
  }
  const states = page.records;
  const last = states.at(-1);
  return last === undefined || states.length === left.length ? { states } : { states, cursor: last.state.id };
}

/** That a state owns a name is not enough. */
function isUsed({ explicit, sendq, recvq }: Chan): boolean {
  return explicit || sendq.count + recvq.count > 0;
}

/** Those whose owners are gone are in it until they are removed. */
export async function listChans(
  store: Readable,
  query: { prefix: string; closedBeforeMs?: number; cursor?: string; limit: number },
): Promise<{ chans: ChanRecord[]; cursor?: string }> {
  const { closedBeforeMs: endMs, limit } = query;
  const isWanted = ({ closed }: Chan) => endMs === undefined || (closed?.atMs ?? Infinity) < endMs;
  const page = new Page<ChanRecord>(limit);
  const cursor = await scan(store, keys.chan(""), query, (value) => {
    const { id } = value as Chan;
    const chan = isWanted(value as Chan) ? (store.get(keys.chan(id)) as Chan | undefined) : undefined;
    if (chan !== undefined && isWanted(chan) && isUsed(chan)) page.add(withOldest(store, chan));
    return { id, full: page.isFull };
  });
  const chans = page.records;
  return cursor === undefined ? { chans } : { chans, cursor };
}

function withData(store: Readable, state: State): StateRecord {
  const data = dataOf(store, state);
  return data === undefined ? { state } : { state, data };
}

function withOldest(store: Readable, chan: Chan): ChanRecord {
  const heads = sides.flatMap((side) => {
    const [first] = waitersIn(chan, side, (key) => store.get(key));
    return first === undefined ? [] : [first.sinceMs];
  });
  return heads.length === 0 ? { chan } : { chan, oldestWaiterMs: Math.min(...heads) };
}
