/**
 * Finds and counts states with the rows of the search index (select/rows.ts). A search reads the lists of its
 * rarest label in its narrowest scope, one for each status, and checks the rest of the filter state by state.
 */
import { chanLists, type ChanList } from "../inspect/findings.ts";
import { compareKeys, keys, pad } from "../../select/keys.ts";
import {
  anyLabel,
  labelsOf,
  minuteMs,
  readCount,
  readSummary,
  rowKeys,
  timePosition,
  writeChanges,
  type Summary,
} from "../../select/rows.ts";
import { namespaceOf, owedLabel, scopesOf } from "../../protocol/frozen/names.ts";
import type { NamespacesOut } from "../../protocol/http/inspection.ts";
import { statuses, type Chan, type State, type Status } from "../../select/types.ts";
import type { StateFilter, StateQuery, Tally } from "../node.ts";
import type { Rows, Store } from "../storage.ts";
import { bytesOf, scan, scanBytesMax, scanMax, successor } from "./scan.ts";

/** What a query needs of the store. */
export type Readable = Pick<Store, "get" | "peek" | "range" | "search">;

/** Rows that are read at once from one list. */
const readMax = 500;
/** Rows that a count visits if the index has no number for its filter. */
const countedMax = 100_000;
/** Counts that a list of types reads: at most six of each type. */
export const typeRowsMax = 6000;
const minutesMax = 60;
const timeLength = pad(0).length;

interface Hit {
  readonly id: string;
  readonly status: Status;
  readonly position: string;
}

export function matches(
  { prefix, status, labels = [], sinceMs = 0, beforeMs = Infinity }: StateFilter,
  state: Summary,
): boolean {
  if (!state.id.startsWith(prefix) || !statusesOf(status).includes(state.status)) return false;
  return (
    state.updatedAtMs >= sinceMs && state.updatedAtMs < beforeMs && labels.every((one) => labelsOf(state).includes(one))
  );
}

function statusesOf(status: StateFilter["status"]): readonly Status[] {
  if (status === undefined) return statuses;
  if (status === "active") return ["pending", "running"];
  return status === "open" ? ["waiting", "pending", "running", "paused"] : [status];
}

/** The position of a state in a list. A cursor is the last position of its page. */
export function positionOf({ order }: StateQuery, state: Summary): string {
  return order === undefined ? state.id : timePosition(state);
}

export function comparePositions({ order }: StateQuery, a: string, b: string): number {
  return order === "newest" ? compareKeys(b, a) : compareKeys(a, b);
}

/**
 * Visits the states that pass the filter, until `visit` returns true or a limit is reached.
 * @returns a cursor if it stopped before the end
 */
export function search(
  store: Readable,
  query: StateQuery,
  visit: (state: State, position: string) => boolean,
): Promise<string | undefined> {
  return withRows(store, async (rows) => {
    let scanned = 0;
    let bytes = 0;
    for await (const hits of hitsOf(rows, query))
      for (const hit of hits) {
        // The record can be newer than the row.
        const state = passes(rows, query, hit) ? (store.get(keys.state(hit.id)) as State | undefined) : undefined;
        const isLast = state !== undefined && matches(query, state) && visit(state, hit.position);
        bytes += bytesOf(state);
        if (isLast || ++scanned >= scanMax || bytes >= scanBytesMax) return withinPrefix(query, hit.position);
      }
    return undefined;
  });
}

/** The next states that the index names for a filter, without reading them. The caller checks the rest of the filter. */
export function searchIds(store: Readable, query: StateQuery): Promise<{ hits: readonly Hit[]; cursor?: string }> {
  const read = async (rows: Rows) => {
    for await (const all of hitsOf(rows, query)) {
      const last = all[Math.min(query.limit, readMax) - 1];
      const hits = all.filter(({ id }) => id.startsWith(query.prefix));
      return { hits, ...(last && { cursor: withinPrefix(query, last.position) }) };
    }
    return { hits: [] };
  };
  return store.search?.read(read, { mayLag: query.scan === "continues" }) ?? withRows(store, read);
}

/** As {@link search}, for the channels of a list, in the order of their names. */
export function searchChans(
  store: Readable,
  list: ChanList,
  query: Pick<StateQuery, "prefix" | "cursor" | "limit">,
  visit: (chan: Chan, position: string) => boolean,
): Promise<string | undefined> {
  const isLast = (chan: Chan | undefined) => chan !== undefined && chanLists[list](chan) && visit(chan, chan.id);
  if (!store.search)
    return scan(store, keys.chan(""), query, (value) => ({ id: (value as Chan).id, full: isLast(value as Chan) }));
  return store.search.read(async (rows) => {
    const found = await rows.keys({ ...rangeOf(rowKeys[list], query, query.cursor), limit: query.limit });
    const ids = found.map((key) => key.slice(rowKeys[list].length));
    return ids.find((id) => isLast(store.get(keys.chan(id)) as Chan | undefined)) ?? ids[query.limit - 1];
  });
}

export function countStates(store: Readable, filter: StateFilter, nowMs: number): Promise<Tally> {
  const { prefix, labels = [], sinceMs = 0, beforeMs = Number.MAX_SAFE_INTEGER } = filter;
  const isTimed = (filter.sinceMs ?? filter.beforeMs) !== undefined;
  const counts = { waiting: 0, pending: 0, running: 0, done: 0, failed: 0, paused: 0 };
  return withRows(store, async (rows) => {
    if (!isTimed && labels.length <= 1 && scopesOf(prefix).includes(prefix)) {
      for (const status of statuses)
        counts[status] = readCount(rows, rowKeys.count(labels[0] ?? anyLabel, prefix, status));
      return { counts, isComplete: true, ...(labels.length === 0 && { minutes: minutesOf(rows, prefix, nowMs) }) };
    }
    let left = countedMax;
    // Failed and paused states first: their numbers matter most if the limit ends the count.
    for (const status of statuses.toReversed()) {
      const query: StateQuery = {
        prefix,
        labels,
        status,
        limit: readMax,
        ...(isTimed && { order: "oldest", sinceMs, beforeMs }),
      };
      for await (const hits of hitsOf(rows, query)) {
        if (left <= 0) return { counts, isComplete: false };
        left -= hits.length;
        counts[status] += hits.filter((hit) => passes(rows, query, hit)).length;
      }
    }
    return { counts, isComplete: true };
  });
}

/** The states of one type, by their status. */
export interface TypeCount extends Readonly<Record<Exclude<Status, "done">, number>> {
  /** The type with its slash. */
  readonly scope: string;
  /** The ended runs with a failed compensation. */
  readonly owed: number;
  /** The pending state whose last change is the oldest. */
  readonly oldest: string | undefined;
}

interface TypePage {
  readonly types: readonly TypeCount[];
  readonly cursor: string | undefined;
}

/** As {@link countAllTypes}, for the types that have pending or running states. */
export function countTypes(store: Readable, query: Pick<StateQuery, "prefix" | "cursor">): Promise<TypePage> {
  return countAllTypes(store, { ...query, limit: typeRowsMax }, ["pending", "running"]);
}

/**
 * A page of the types that have states with one of these statuses. The cost does not depend on the number of states.
 * A prefix that is longer than a type stands for that type. `limit` is the number of counts that are read.
 */
export function countAllTypes(
  store: Readable,
  { prefix, cursor, limit }: Pick<StateQuery, "prefix" | "cursor" | "limit">,
  wanted: readonly Status[] = statuses,
): Promise<TypePage> {
  const range = { prefix: prefix.replace(/\/.*/s, "/"), limit };
  return withRows(store, async (rows) => {
    const found = await rows.keys({ ...rangeOf(rowKeys.counts, range, cursor && `${cursor}\u0001`), limit });
    const scopes = [...new Set(found.map((key) => key.slice(rowKeys.counts.length, key.lastIndexOf("\0"))))];
    const types: TypeCount[] = [];
    for (const scope of scopes.filter((one) => one.endsWith("/"))) {
      const count = (status: Status, label = anyLabel) => readCount(rows, rowKeys.count(label, scope, status));
      if (!wanted.some((status) => count(status) > 0)) continue;
      const pending = count("pending");
      const gte = rowKeys.byTime(anyLabel, scope, "pending");
      const [first] = pending > 0 ? await rows.keys({ gte, lt: successor(gte), reverse: false, limit: 1 }) : [];
      types.push({
        scope,
        pending,
        running: count("running"),
        waiting: count("waiting"),
        paused: count("paused"),
        failed: count("failed"),
        owed: count("failed", owedLabel) + count("done", owedLabel),
        oldest: first?.slice(gte.length + timeLength),
      });
    }
    return { types, cursor: found.length < limit ? undefined : scopes.at(-1) };
  });
}

const namespacesMax = 1000;
const namespaceReadsMax = 20;

/** The namespaces that have counts below the prefix. Each read continues behind the namespace in which the last has ended. */
export function listNamespaces(store: Readable, prefix: string): Promise<NamespacesOut> {
  return withRows(store, async (rows) => {
    const names = new Set<string>();
    const range = { ...rangeOf(rowKeys.counts, { prefix, limit: typeRowsMax }, undefined), limit: typeRowsMax };
    let isComplete = false;
    for (let reads = 0; !isComplete && reads < namespaceReadsMax && names.size <= namespacesMax; reads++) {
      const found = await rows.keys(range);
      const spaces = found.map((key) => namespaceOf(key.slice(rowKeys.counts.length)));
      for (const space of spaces) if (space !== "") names.add(space.slice(0, -1));
      range.gte = spaces.at(-1) ? successor(rowKeys.counts + spaces.at(-1)) : `${found.at(-1)}\0`;
      isComplete = found.length < range.limit;
    }
    return { Namespaces: [...names].slice(0, namespacesMax), Complete: isComplete && names.size <= namespacesMax };
  });
}

function minutesOf(rows: Rows, scope: string, nowMs: number): NonNullable<Tally["minutes"]> {
  return Array.from({ length: minutesMax }, (_, at) => {
    const atMs = (Math.floor(nowMs / minuteMs) - minutesMax + 1 + at) * minuteMs;
    const count = (what: "started" | "ended") => readCount(rows, rowKeys.minute(scope, what, atMs));
    return { atMs, started: count("started"), ended: count("ended") };
  });
}

/** A list has one label, and its scope can be wider than the prefix. */
function passes(rows: Rows, query: StateQuery, { id, status }: Hit): boolean {
  if (!id.startsWith(query.prefix)) return false;
  if ((query.labels?.length ?? 0) <= 1) return true;
  const summary = readSummary(rows, status, id);
  return summary !== undefined && matches(query, summary);
}

/** Merges the lists of all statuses that the query asks for. */
async function* hitsOf(rows: Rows, query: StateQuery): AsyncGenerator<readonly Hit[]> {
  const { prefix, order, labels = [] } = query;
  const scope = scopesOf(prefix).at(-1) ?? "";
  const lists = statusesOf(query.status).flatMap((status) => {
    const sizeOf = (label: string) => readCount(rows, rowKeys.count(label, scope, status));
    const [label = anyLabel] = labels.toSorted((a, b) => sizeOf(a) - sizeOf(b));
    const root = order ? rowKeys.byTime(label, scope, status) : rowKeys.byId(label, status);
    return sizeOf(label) === 0 ? [] : { status, root };
  });
  let { cursor } = query;
  for (let limit = Math.min(query.limit, readMax); ; limit = Math.min(4 * limit, readMax)) {
    const found: Hit[] = [];
    for (const { status, root } of lists)
      for (const key of await rows.keys({ ...rangeOf(root, query, cursor), limit })) {
        const position = key.slice(root.length);
        found.push({ status, position, id: order ? position.slice(timeLength) : position });
      }
    const hits = found.sort((a, b) => comparePositions(query, a.position, b.position)).slice(0, limit);
    if (hits.length > 0) yield hits;
    if (hits.length < limit) return;
    cursor = hits.at(-1)?.position;
  }
}

/** A cursor can only narrow the range. */
function rangeOf(root: string, query: StateQuery, cursor: string | undefined) {
  const { prefix, order, sinceMs = 0, beforeMs = Number.MAX_SAFE_INTEGER } = query;
  const reverse = order === "newest";
  let [gte, lt] = order ? [root + pad(sinceMs), root + pad(beforeMs)] : [root + prefix, successor(root + prefix)];
  if (cursor === undefined) return { gte, lt, reverse };
  const last = withinPrefix(query, cursor);
  const next = order && last.length === timeLength ? root + last + prefix : `${root}${last}\0`;
  if (reverse && compareKeys(root + last, lt) < 0) lt = root + last;
  if (!reverse && compareKeys(next, gte) > 0) gte = next;
  return { gte, lt, reverse };
}

/**
 * A list by time also has the rows of other prefixes, whose IDs the caller may not be allowed to read. Such a row gets a position that
 * says only its time, and whether it lies before or behind the rows of the prefix at that time.
 */
function withinPrefix({ prefix, order }: StateQuery, position: string): string {
  const time = position.slice(0, timeLength);
  const id = position.slice(timeLength);
  if (order === undefined || id.startsWith(prefix)) return position;
  if (compareKeys(id, prefix) < 0) return time;
  return order === "newest" ? time + successor(prefix) : pad(Number(time) + 1);
}

async function withRows<T>(store: Readable, use: (rows: Rows) => Promise<T>): Promise<T> {
  if (store.search) return store.search.read(use);
  const root = keys.state("");
  const records = (await store.range({ gte: root, lt: successor(root), limit: Infinity })) as [string, State][];
  const rows = new Map<string, string | undefined>();
  writeChanges(
    rows,
    records.flatMap(([, after]) => (after.anonymous ? [] : { before: undefined, after })),
  );
  const sorted = [...rows.keys()].sort(compareKeys);
  return use({
    get: (key) => rows.get(key),
    keys: ({ gte, lt, reverse, limit }) => {
      const found = sorted.slice(countBelow(gte, sorted), countBelow(lt, sorted));
      return Promise.resolve((reverse ? found.reverse() : found).slice(0, limit));
    },
  });
}

/** How many of the sorted keys come before `key`. It searches by halves, because a count of types asks once for each type. */
function countBelow(key: string, sorted: readonly string[]): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareKeys(sorted[middle] ?? "", key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
