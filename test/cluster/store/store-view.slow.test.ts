/**
 * Read views: all records at one applied index, while the store is in use.
 */
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { LevelStore } from "../../../cluster/store/level-store.ts";
import { decodeRecord, StateHash } from "../../../cluster/store/record.ts";
import type { ReadView } from "../../../cluster/storage.ts";

let root: string;
const errors: unknown[] = [];
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-view-"));
});
afterEach(async () => {
  await rm(root, { recursive: true });
  errors.length = 0;
});

function openStore(): Promise<LevelStore> {
  return LevelStore.open({
    dir: join(root, "store"),
    overlayBytesMax: 16 * 1024,
    onError: (error) => errors.push(error),
  });
}

/** Each entry changes all records, so all records of a view must have its index. */
function applyNext(store: LevelStore, records = 200): void {
  const index = store.appliedIndex + 1;
  for (let n = 0; n < records; n++) store.put(`k${n}`, { index, filling: "x".repeat(50) });
  if (index % 2 === 0) store.del("odd");
  else store.put("odd", { index, filling: "" });
  store.advance(index, 3);
}

async function contents(view: ReadView): Promise<Map<string, unknown>> {
  const found = new Map<string, unknown>();
  for await (const page of view.pages("")) for (const [key, stored] of page) found.set(key, decodeRecord(stored));
  return found;
}

function expectExactly(index: number, found: ReadonlyMap<string, unknown>, records = 200): void {
  expect(found.size).toBe(records + (index % 2));
  expect(new Set([...found.values()].map((value) => (value as { index: number }).index))).toEqual(new Set([index]));
}

async function drain(pages: AsyncIterable<unknown> | undefined): Promise<void> {
  for await (const page of pages ?? []) expect(page).toBeDefined();
}

test("H18 a view is exact at its index, while entries are applied and flushed", async () => {
  const store = await openStore();
  for (let round = 0; round < 20; round++) {
    applyNext(store);
    const before = store.appliedIndex;
    const taking = store.readView();
    for (let n = 0; n < 3; n++) applyNext(store);
    const view = await taking;
    expect(view.index).toBeGreaterThanOrEqual(before);
    expect(view.term).toBe(3);
    const reading = contents(view);
    // The store does not wait for the reader.
    for (let n = 0; n < 3; n++) applyNext(store);
    await store.flush();
    expect(store.flushedIndex).toBe(before + 6);
    expectExactly(view.index, await reading);
    expect((view.get("k0") as { index: number }).index).toBe(view.index);
    const hash = new StateHash();
    for await (const page of view.pages("")) for (const [key, stored] of page) hash.add(key, stored.readUInt32LE());
    expect([view.records, view.hash]).toEqual([hash.records, hash.digits]);
    await view.close();
  }
  await store.close();
  expect(errors).toEqual([]);
});

test("H19 several views of different indexes at the same time are exact", async () => {
  const store = await openStore();
  const views: ReadView[] = [];
  for (let n = 0; n < 6; n++) {
    applyNext(store);
    views.push(await store.readView());
    if (n % 2 === 0) views.push(...(await Promise.all([store.readView(), store.readView()])));
  }
  applyNext(store);
  await store.flush();
  await Promise.all(views.map(async (view) => expectExactly(view.index, await contents(view))));
  expect(new Set(views.map(({ index }) => index))).toEqual(new Set([1, 2, 3, 4, 5, 6]));
  for (const view of views) await view.close();
  await store.close();
  expect(errors).toEqual([]);
});

test("a view does not touch tables that LevelDB is still writing", async () => {
  const store = await openStore();
  applyNext(store);
  await store.flush();
  // A merge writes tables under their final names, and lists them in the MANIFEST when it ends.
  const names = (await readdir(join(root, "store"))).filter((name) => /^\d+/.test(name)).map((name) => parseInt(name));
  const next = Math.max(...names) + 1;
  const made = Array.from({ length: 20 }, (_, n) => join(root, "store", `${String(next + n).padStart(6, "0")}.ldb`));
  for (const file of made) await writeFile(file, "half a table");
  const view = await store.readView();
  expectExactly(1, await contents(view));
  await view.close();
  for (const file of made) expect(await readFile(file, "utf8")).toBe("half a table");
  await store.close();
  expect(errors).toEqual([]);
});

test("closing the store or the view ends its readers with an error, but the store has not failed", async () => {
  const store = await openStore();
  applyNext(store, 5000);
  const views = [await store.readView(), await store.readView()];
  const pages = views.map((view) => view.pages(""));
  for (const one of pages) await one.next();
  await views[0]?.close();
  await expect(drain(pages[0])).rejects.toThrow("closed");
  const closing = store.close();
  await expect(drain(pages[1])).rejects.toThrow("closed");
  await closing;
  expect(errors).toEqual([]);
});

test("L11 a damaged record is not returned, and ends the store", async () => {
  const written = await openStore();
  applyNext(written, 3000);
  await written.close();
  // Opening moves the content of LevelDB's log into a table.
  await (await openStore()).close();
  for (const name of (await readdir(join(root, "store"))).filter((one) => one.endsWith(".ldb"))) {
    const file = join(root, "store", name);
    const bytes = await readFile(file);
    const at = Math.floor(bytes.length / 2);
    for (let n = 0; n < 16; n++) bytes[at + n] = (bytes[at + n] ?? 0) ^ 0x10;
    await writeFile(file, bytes);
  }
  const store = await openStore();
  const view = await store.readView();
  await expect(contents(view)).rejects.toMatchObject({ name: "StorageError", kind: "corrupt" });
  expect(errors).toHaveLength(1);
  expect(() => store.get("k1")).toThrow("Corruption");
  await store.close();
});

test("the size of the store can be measured while views are opened and closed", async () => {
  const store = await openStore();
  for (let n = 0; n < 20; n++) applyNext(store);
  let isOver = false;
  const comeAndGo = async () => {
    while (!isOver) await (await store.readView()).close();
  };
  const gone = comeAndGo();
  for (let round = 0; round < 500; round++) expect(await store.sizeBytes()).toBeGreaterThan(0);
  isOver = true;
  await gone;
  await store.close();
  expect(await store.sizeBytes()).toBeGreaterThan(0);
  await rm(join(root, "store"), { recursive: true });
  expect(await store.sizeBytes()).toBe(0);
  expect(errors).toEqual([]);
});
