/**
 * What every store of the applied records must do, whatever goes on below it: while it flushes, after it was opened
 * again, and during merges, views and backups.
 */
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { writeArchive } from "../../cluster/snapshots/archive.ts";
import type { ReadView, Store } from "../../cluster/storage.ts";
import { decodeRecord } from "../../cluster/store/record.ts";
import { compareKeys } from "../../select/keys.ts";
import { Random } from "../../tools/random.ts";
import { namesOfPeople } from "../../tools/names.ts";
import { viewContract } from "./view.ts";

export interface StoreUnderTest {
  /** Another one after each {@link reopen}. */
  readonly store: Store;
  /** Closes the store and opens it again, so nothing of it is in memory. */
  reopen(): Promise<void>;
}

type Model = ReadonlyMap<string, unknown>;

/** Everything under `s\0`, and nothing else. */
const all = { gte: "s\0", lt: "s\u0001", limit: 10_000 };
/** LevelDB merges its newest tables when there are four, and each opening makes one. */
const openingsToMerge = 4;

interface Moment {
  readonly name: string;
  readonly happen: (subject: StoreUnderTest) => Promise<void>;
  /** Entries are applied meanwhile. */
  readonly isBeside: boolean;
}

/** What happens to the store from time to time. */
const moments: readonly Moment[] = [
  { name: "that flushes", isBeside: true, happen: ({ store }) => store.flush() },
  { name: "just opened", isBeside: false, happen: (subject) => subject.reopen() },
  { name: "that merges", isBeside: false, happen: merge },
  { name: "with a view", isBeside: true, happen: ({ store }) => readAll(store, (view) => view.pages("")) },
  {
    name: "with a backup",
    isBeside: true,
    happen: ({ store }) => readAll(store, (view) => writeArchive(view, header)),
  },
];
const header = { clusterId: "c", nowMs: 1, configuration: Buffer.alloc(0), version: 1 };

async function merge(subject: StoreUnderTest): Promise<void> {
  for (let n = 0; n < openingsToMerge; n++) {
    endEntry(subject.store);
    await subject.reopen();
  }
}

async function readAll(store: Store, read: (view: ReadView) => AsyncIterable<unknown>): Promise<void> {
  const view = await store.readView();
  for await (const piece of read(view)) expect(piece).toBeDefined();
  await view.close();
}

function endEntry(store: Store): void {
  store.advance(store.appliedIndex + 1, 3);
}

function sorted(model: Model): [string, unknown][] {
  return [...model].sort(([a], [b]) => compareKeys(a, b));
}

async function contents(view: ReadView, after = ""): Promise<[string, unknown][]> {
  const found: [string, unknown][] = [];
  for await (const page of view.pages(after)) for (const [key, stored] of page) found.push([key, decodeRecord(stored)]);
  return found;
}

/** A store to which `moment` happens at the end of some entries. */
async function busy(open: () => Promise<StoreUnderTest>, moment: Moment) {
  const subject = await open();
  let work = Promise.resolve();
  return {
    get store(): Store {
      return subject.store;
    },
    get view(): Store {
      return subject.store;
    },
    async settle(): Promise<void> {
      endEntry(subject.store);
      await work;
      work = moment.happen(subject);
      if (!moment.isBeside) await work;
    },
    async reopen(): Promise<void> {
      await work;
      await subject.reopen();
    },
    async close(): Promise<void> {
      endEntry(subject.store);
      await work;
      await subject.store.close();
    },
  };
}

/** @param open a new store, without records */
export function storeContract(name: string, open: () => Promise<StoreUnderTest>): void {
  for (const moment of moments) {
    viewContract(`${name} ${moment.name}`, () => busy(open, moment));
    describe(`store contract: ${name} ${moment.name}`, () => holdsRecords(() => busy(open, moment)));
  }
}

function holdsRecords(open: () => ReturnType<typeof busy>): void {
  let subject: Awaited<ReturnType<typeof busy>>;
  beforeEach(async () => {
    subject = await open();
  });
  afterEach(() => subject.close());

  test("a range is that of a sorted map, at one applied index", async () => {
    const random = new Random(7);
    const names = namesOfPeople(512, 128).map((one) => `s\0${one}`);
    const any = (): string => names[random.below(names.length)] ?? "";
    const model = new Map<string, unknown>();
    for (let step = 1; step <= 120; step++) {
      for (let n = 0; n < 5; n++) change(subject.store, model, any(), random);
      endEntry(subject.store);
      const [gte, lt, limit] = [any(), any(), 1 + random.below(30)];
      const page = (): [string, unknown][] =>
        sorted(model)
          .filter(([key]) => compareKeys(key, gte) >= 0 && compareKeys(key, lt) < 0)
          .slice(0, limit);
      const before = page();
      const reading = subject.store.range({ gte, lt, limit });
      // The next entry comes while the range is read, or before that.
      for (let n = 0; n < 5; n++) change(subject.store, model, any(), random);
      endEntry(subject.store);
      expect([before, page()], `step ${step}`).toContainEqual(await reading);
      if (step % 20 === 0) await subject.settle();
    }
    expect(await subject.store.range(all)).toEqual(sorted(model));
  });

  test("a view has all records of one applied index, and can be read from any key", async () => {
    const random = new Random(8);
    const names = namesOfPeople(512, 170).map((one) => `s\0${one}`);
    const model = new Map<string, unknown>();
    for (let round = 1; round <= 4; round++) {
      for (const key of names) change(subject.store, model, key, random);
      await subject.settle();
      const expected = sorted(model);
      const view = await subject.store.readView();
      expect([view.index, view.term, view.records]).toEqual([subject.store.appliedIndex, 3, model.size]);
      for (const key of names) change(subject.store, model, key, random);
      endEntry(subject.store);
      await subject.store.flush();
      expect(await contents(view)).toEqual(expected);
      const middle = Math.floor(expected.length / 2);
      expect(await contents(view, expected[middle]?.[0])).toEqual(expected.slice(middle + 1));
      for (const [key, value] of expected) expect(view.get(key)).toEqual(value);
      await view.close();
    }
  });

  test("it knows the last entry, also of those that changed nothing", async () => {
    expect([subject.store.appliedIndex, subject.store.flushedIndex]).toEqual([0, 0]);
    const empty = await subject.store.readView();
    expect([empty.index, empty.records, await contents(empty)]).toEqual([0, 0, []]);
    await empty.close();
    subject.store.advance(70, 2);
    await subject.settle();
    const index = subject.store.appliedIndex;
    expect(index).toBeGreaterThan(70);
    await subject.store.flush();
    expect(subject.store.flushedIndex).toBe(index);
    await subject.reopen();
    expect([subject.store.appliedIndex, subject.store.appliedTerm]).toEqual([index, 3]);
  });
}

/** Writes or deletes a record. A third of them is larger than 1 KiB. */
function change(store: Store, model: Map<string, unknown>, key: string, random: Random): void {
  if (random.below(4) === 0) {
    store.del(key);
    model.delete(key);
  } else {
    const value = `${random.next()}`.padEnd(random.below(3) === 0 ? 1000 + random.below(3000) : random.below(100), "é");
    store.put(key, value);
    model.set(key, value);
  }
}
