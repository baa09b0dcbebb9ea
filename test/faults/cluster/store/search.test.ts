/**
 * The search index of a real store, compared with a filter over all states: after changes, crashes and lost files.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { StateQuery } from "../../../../cluster/node.ts";
import { listStates, type Readable } from "../../../../cluster/requests/queries.ts";
import { search, searchChans } from "../../../../cluster/reading/search.ts";
import { LevelStore } from "../../../../cluster/store/level-store.ts";
import { compareKeys, keys } from "../../../../select/keys.ts";
import { unreadLabel } from "../../../../select/rows.ts";
import { statuses, type State } from "../../../../select/types.ts";
import { Random } from "../../../../tools/random.ts";
import { copyAsCrashed } from "../../../../tools/sim/crash-copy.ts";

const prefixes = ["", "a", "a/", "a/1", "shop:", "shop:a/", "订单 😀/"];
const allLabels = ["k=1", "名=甲 乙", "x="];
let root: string;
let dir: string;
let store: LevelStore;
let random: Random;
/** Entry n is at n - 1. */
let log: [id: string, state: State | undefined][];

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), "slct-search-"));
  [dir, random, log] = [join(root, "store"), new Random(1), []];
  await open();
});
afterEach(async () => {
  await store.close();
  rmSync(root, { recursive: true });
});

async function open(): Promise<void> {
  store = await LevelStore.open({ dir, overlayBytesMax: 1 << 30, onError: (error) => expect.fail(String(error)) });
}

async function crash(): Promise<void> {
  copyAsCrashed(dir, (dir += "+"));
  await store.close();
  await open();
}

function replay(to = log.length): void {
  for (const [id, state] of log.slice(store.appliedIndex, to)) {
    if (random.chance(0.1)) store.take({ writes: new Map([[keys.state(id), state]]), created: new Set() });
    else if (state) store.put(keys.state(id), state);
    else store.del(keys.state(id));
    store.advance(store.appliedIndex + 1, 1);
  }
}

function change(count: number, ids = 150): void {
  for (let n = 0; n < count; n++) {
    const id = random.pick(prefixes) + random.below(ids);
    const found = { id, status: random.pick(statuses), labels: allLabels.filter(() => random.chance(0.4)) };
    const state = { ...found, version: 1, selects: [], attempt: 0, createdAtMs: 0, updatedAtMs: log.length >> 2 };
    log.push([id, random.chance(0.2) ? undefined : state]);
  }
  replay();
}

async function compare(query: StateQuery): Promise<void> {
  const { prefix, labels = [], sinceMs = 0, beforeMs = Infinity, status, order } = query;
  const all = [...new Map(log).values()]
    .flatMap((state) => (state?.id.startsWith(prefix) ? state : []))
    .filter((state) => labels.every((label) => state.labels?.includes(label)))
    .filter(({ updatedAtMs }) => updatedAtMs >= sinceMs && updatedAtMs < beforeMs)
    .sort((a, b) => (order ? a.updatedAtMs - b.updatedAtMs : 0) || compareKeys(a.id, b.id));
  const idsOf = (wanted = status) => all.filter((one) => !wanted || one.status === wanted).map(({ id }) => id);
  let page = await listStates(store, { ...query, counts: true });
  expect(page.tally?.counts).toEqual(Object.fromEntries(statuses.map((one) => [one, idsOf(one).length])));
  const found = [...page.states];
  while (page.cursor) found.push(...(page = await listStates(store, { ...query, cursor: page.cursor })).states);
  expect(
    found.map(({ state }) => state.id),
    JSON.stringify(query),
  ).toEqual(order === "newest" ? idsOf().reverse() : idsOf());
}

async function check(): Promise<void> {
  await expect.poll(() => store.search.isReady, { timeout: 20_000 }).toBe(true);
  await compare({ prefix: "", order: "oldest", limit: 1000 });
  for (let n = 0; n < 15; n++)
    await compare({
      prefix: random.pick(prefixes),
      limit: random.pick([7, 100]),
      labels: allLabels.filter(() => random.chance(0.3)),
      ...(random.chance(0.5) && { status: random.pick(statuses) }),
      ...(random.chance(0.6) && { order: random.pick(["oldest", "newest"] as const) }),
      ...(random.chance(0.3) && { sinceMs: random.below(log.length / 4) }),
      ...(random.chance(0.3) && { beforeMs: random.below(log.length / 4) }),
    });
}

test("it is right after crashes at which it was ahead of the records, also during the replay", async () => {
  for (let round = 0; round < 3; round++) {
    change(600);
    const flushed = store.flush();
    change(300);
    await flushed;
    await check();
    change(100);
    await crash();
    expect(store.search.isReady).toBe(true);
    replay(log.length - 300);
    await store.flush();
    if (round > 0) await crash();
    replay();
    await check();
  }
});

test.each(["missing", "damaged", "behind"])("it is built again if it is %s, while states change", async (how) => {
  const [files, old] = [join(dir, "search"), join(root, "old")];
  change(100);
  await store.flush();
  copyAsCrashed(files, old);
  change(3000, 400);
  await store.close();
  if (how === "damaged") writeFileSync(join(files, "CURRENT"), "nothing");
  else rmSync(files, { recursive: true });
  if (how === "behind") copyAsCrashed(old, files);
  await open();
  expect(store.search.isReady).toBe(false);
  change(200);
  await store.search.catchUp();
  await crash();
  change(200);
  await check();
});

test("it has the full channels, also when it is built again", async () => {
  const fill = (id: string, count: number) => {
    store.put(keys.chan(id), { id, buffer: 2, count });
    store.advance(store.appliedIndex + 1, 1);
  };
  const first = () => searchChans(store, "full", { prefix: "", limit: 1 }, () => true);
  for (const id of ["a", "b"]) fill(id, 2);
  expect(await first()).toBe("a");
  fill("a", 1);
  expect(await first()).toBe("b");
  await store.close();
  rmSync(join(dir, "search"), { recursive: true });
  await open();
  await check();
  expect(await first()).toBe("b");
});

test("it has returned and unread values, also when it is built again", async () => {
  const put = (key: string, value: object) => {
    store.put(key, value);
    store.advance(store.appliedIndex + 1, 1);
  };
  const run = (id: string) => ({ id, status: "done", createdAtMs: 1, updatedAtMs: 1, selects: [] });
  for (const id of ["a", "b"]) {
    put(keys.chan(id), { id, buffer: 0, count: 1, returnedSinceMs: 1 });
    put(keys.state(id), { ...run(id), unread: [{ chan: "jobs" }] });
  }
  const first = async () => [
    await searchChans(store, "returned", { prefix: "", limit: 1 }, () => true),
    await search(store, { prefix: "", labels: [unreadLabel], limit: 1 }, () => true),
  ];
  expect(await first()).toEqual(["a", "a"]);
  put(keys.chan("a"), { id: "a", buffer: 0, count: 1 });
  put(keys.state("a"), run("a"));
  expect(await first()).toEqual(["b", "b"]);
  await store.close();
  rmSync(join(dir, "search"), { recursive: true });
  await open();
  expect(await first()).toEqual(["b", "b"]);
});

test("a search reads as much among many states as among few", async () => {
  let reads = 0;
  const counted = <T>(found: T): T => ((reads += Array.isArray(found) ? found.length : 1), found);
  const watched: Readable = {
    get: (key) => counted(store.get(key)),
    range: (range) => store.range(range).then(counted),
    search: {
      isReady: true,
      read: (use) =>
        store.search.read((rows) =>
          use({ get: (key) => counted(rows.get(key)), keys: (range) => rows.keys(range).then(counted) }),
        ),
    },
  };
  const readsAfter = async (count: number) => {
    change(count, 1e9);
    reads = 0;
    await listStates(watched, { prefix: "shop:a/", status: "failed", labels: ["k=1"], limit: 3, counts: true });
    await listStates(watched, { prefix: "", order: "newest", limit: 3, counts: true });
    return reads;
  };
  expect(await readsAfter(1000)).toBe(await readsAfter(11_000));
});
