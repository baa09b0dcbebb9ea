/**
 * The stores fulfil their contract. Flushes, the hash and the end of {@link LevelStore}.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { LevelStore } from "../../../../cluster/store/level-store.ts";
import { storeContract } from "../../../contract/store.ts";
import { viewContract } from "../../../contract/view.ts";
import { Random } from "../../../../tools/random.ts";
import { SimStore, type StoreHost } from "../../../../tools/sim/cluster/store.ts";
import { StoredRecords } from "../../../../tools/sim/cluster/stored-records.ts";
import { compareKeys } from "../../../../select/keys.ts";
import { MapView } from "../../../../select/view.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-store-"));
});
afterEach(() => rm(root, { recursive: true }));

const refuse = (error: unknown) => {
  throw error;
};

function openStore(name = "store", overlayBytesMax = 1 << 20): Promise<LevelStore> {
  return LevelStore.open({ dir: join(root, name), overlayBytesMax, onError: refuse });
}

storeContract("LevelStore", async () => {
  let store = await openStore();
  return {
    get store() {
      return store;
    },
    async reopen() {
      await store.close();
      store = await openStore();
    },
  };
});
viewContract("LevelStore that writes after every entry", async () => {
  const store = await openStore("store", 0);
  const settle = () => Promise.resolve(store.advance(store.appliedIndex + 1, 1));
  return { view: store, settle, close: () => settle().then(() => store.close()) };
});
storeContract("the store of the simulator", () => {
  const disk = new StoredRecords();
  const host: StoreHost = {
    // Without simulated time: the flush ends as soon as other work has run.
    loop: {
      after(_, run) {
        setImmediate(run);
        return { atMs: 0, number: 0, run, cancelled: false };
      },
    },
    flushEntries: 10,
    flushMs: () => 0,
    complete: (run) => run(),
    onAdvanced: () => undefined,
    isCongested: () => false,
  };
  let store = new SimStore(disk, host);
  return Promise.resolve({
    get store() {
      return store;
    },
    async reopen() {
      await store.close();
      store = new SimStore(disk, host);
    },
  });
});
viewContract("MapView", () =>
  Promise.resolve({ view: new MapView(), settle: () => Promise.resolve(), close: () => Promise.resolve() }),
);

describe("the order of keys", () => {
  test("is the order of their UTF-8 bytes", () => {
    const keys = ["", "a", "a\0", "ab", "\u007f", "\u0080", "\u07ff", "\u0800", "\ud7ff", "\ue000", "\ufffd", "\uffff"];
    keys.push("\u{10000}", "\u{10ffff}", "x\u{1f600}", "x\uff01", "x\u{1f600}a", "x\u{1f601}");
    for (const a of keys) {
      for (const b of keys) {
        expect(Math.sign(compareKeys(a, b)), JSON.stringify([a, b])).toBe(
          Buffer.compare(Buffer.from(a), Buffer.from(b)),
        );
      }
    }
  });
});

test("a range is of one applied index, although entries are applied and flushed meanwhile", async () => {
  const store = await openStore();
  for (let n = 0; n < 3000; n++) store.put(`k${String(n).padStart(5, "0")}`, 0);
  store.advance(1, 1);
  await store.flush();
  for (let round = 1; round <= 5; round++) {
    for (let n = round; n < 3000; n += 2) store.put(`k${String(n).padStart(5, "0")}`, round);
    store.advance(round * 2, 1);
    const before = new Map(await store.range({ gte: "k", lt: "l", limit: 5000 }));
    const reading = store.range({ gte: "k", lt: "l", limit: 5000 });
    for (let n = 0; n < 3000; n++) store.put(`k${String(n).padStart(5, "0")}`, -round);
    store.advance(round * 2 + 1, 1);
    const flushing = store.flush();
    expect(new Map(await reading)).toEqual(before);
    await flushing;
  }
  await store.close();
});

describe("the hash of all records", () => {
  async function hashAfter(name: string, flushEvery: number, seed = 5): Promise<string> {
    const store = await openStore(name);
    const random = new Random(seed);
    for (let step = 1; step <= 400; step++) {
      const key = `k${random.below(60)}`;
      if (random.below(4) === 0) store.del(key);
      else store.put(key, { step, text: `v${random.below(9)}` });
      store.advance(step, 1);
      if (step % flushEvery === 0) await store.flush();
    }
    const { index, hash } = await store.stateHash();
    expect(index).toBe(400);
    await store.verify();
    await store.close();
    return hash;
  }

  test("does not depend on when the records were flushed", async () => {
    const hashes = await Promise.all([1, 3, 50, 400].map((every) => hashAfter(`every${every}`, every)));
    expect(new Set(hashes).size).toBe(1);
  });

  test("differs when one record does, and is that of an empty store when all records are deleted", async () => {
    expect(await hashAfter("a", 7, 5)).not.toBe(await hashAfter("b", 7, 6));
    const store = await openStore("c");
    const empty = await store.stateHash();
    store.put("k", 1);
    store.advance(1, 1);
    const one = await store.stateHash();
    store.del("k");
    store.advance(2, 1);
    const none = await store.stateHash();
    expect(one.hash).not.toBe(empty.hash);
    expect(none).toEqual({ index: 2, hash: empty.hash });
    await store.close();
  });
});

test("changes that come all at once are there at once, and the records are as if they came one after the other", async () => {
  const random = new Random(1);
  const [each, whole] = [await openStore("each", 10_000), await openStore("whole", 10_000)];
  for (let index = 1; index <= 150; index++) {
    const created = new Set([`n${index}`]);
    const writes = new Map<string, unknown>([[`n${index}`, index]]);
    const count = random.below(index % 5 === 0 ? 1500 : 5);
    for (let n = 0; n < count; n++) writes.set(`k${random.below(2000)}`, random.chance(0.3) ? undefined : { n });
    for (const store of index % 5 === 0 ? [each] : [each, whole])
      for (const [key, value] of writes) {
        if (value === undefined) store.del(key);
        else store.put(key, value, created.has(key));
      }
    if (index % 5 === 0) whole.take({ writes: new Map(writes), created });
    for (const [key, value] of writes) expect(whole.get(key)).toEqual(value);
    for (const store of [each, whole]) store.advance(index, 1);
    if (index % 7 === 0) await new Promise((resolve) => setImmediate(resolve));
    const page = { gte: "k", lt: "l", limit: 50 };
    if (index % 11 === 0) expect(await whole.range(page)).toEqual(await each.range(page));
    for (let n = 0; n < 20; n++) expect(whole.get(`k${n * 97}`)).toEqual(each.get(`k${n * 97}`));
  }
  expect(await whole.stateHash()).toEqual(await each.stateHash());
  await whole.verify();
  await Promise.all([each.close(), whole.close()]);
});

describe("flushing", () => {
  test("starts by itself when there are many changes, and loses none that come meanwhile", async () => {
    const store = await openStore("store", 20_000);
    const body = Buffer.alloc(1000, 1);
    for (let index = 1; index <= 10; index++) {
      store.put(`k${index}`, body);
      store.advance(index, 3);
    }
    expect(store.flushedIndex).toBe(0);
    for (let index = 11; index <= 200; index++) {
      store.put(`k${index}`, body);
      store.advance(index, 3);
    }
    // All entries were applied without a pause: the first overlay is being flushed, and the second one is far too
    // large.
    expect(store.congested).toBe(true);
    await store.flush();
    expect([store.flushedIndex, store.appliedTerm, store.congested]).toEqual([200, 3, false]);
    await store.close();
    const again = await openStore("store", 20_000);
    expect([again.appliedIndex, again.appliedTerm, again.flushedIndex]).toEqual([200, 3, 200]);
    for (let index = 1; index <= 200; index++) expect(again.get(`k${index}`)).toEqual(body);
    expect(await again.sizeBytes()).toBeGreaterThan(0);
    await again.close();
  });

  test("is refused in the middle of an entry", async () => {
    const store = await openStore();
    store.put("k", 1);
    await expect(store.flush()).rejects.toThrow(/whole entries/);
    store.advance(1, 1);
    await store.close();
  });
});

test("a directory can be opened only once", async () => {
  const store = await openStore();
  await expect(openStore()).rejects.toMatchObject({ kind: "in_use" });
  await store.close();
  await (await openStore()).close();
});

test("closing does not wait for a slow check", async () => {
  const store = await openStore();
  store.put("a", 1);
  store.advance(1, 1);
  await store.flush();
  // It would pause for an hour after the first records.
  const checked = store.verify({ share: 1e-7 });
  await store.close();
  await checked;
});

test("a closed store refuses all calls", async () => {
  const store = await openStore();
  await store.close();
  expect(() => store.get("k")).toThrow(/closed/);
  expect(() => store.put("k", 1)).toThrow(/closed/);
  await expect(store.range({ gte: "a", lt: "b", limit: 1 })).rejects.toThrow(/closed/);
});
