/**
 * Clones of LevelDB during merges, and where hard links are impossible: there are none between two file systems.
 */
import { mkdtemp, readdir, rm, stat, symlink, truncate } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Level } from "level";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { cloneLevel } from "../../../../cluster/store/level/clone.ts";
import { Manifest } from "../../../../cluster/store/level/manifest.ts";
import { LevelStore } from "../../../../cluster/store/level-store.ts";
import { decodeRecord } from "../../../../cluster/store/record.ts";
import { Random } from "../../../../tools/random.ts";
import { needs } from "../../../needs.ts";

const memory = "/dev/shm";
const hasMemory = needs(memory);
const { signal } = new AbortController();

let root: string;
let other: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-clone-"));
  other = hasMemory ? await mkdtemp(join(memory, "slct-clone-")) : root;
});
afterEach(async () => {
  for (const dir of [root, other]) await rm(dir, { recursive: true, force: true });
});

const filling = new Random(1).bytes(1024 * 1024);
/** 900 bytes that LevelDB cannot compress. */
function valueOf(n: number): Buffer {
  const at = (n * 7919) % (filling.length - 900);
  return filling.subarray(at, at + 900);
}
/** Their tables are too large to be copied while writes wait. */
const manyRecords = 24_000;

async function writeTables(dir: string, count: number): Promise<Level<string, Buffer>> {
  const db = new Level<string, Buffer>(dir, { valueEncoding: "buffer" });
  await db.open();
  for (let from = 0; from < count; from += 1000) {
    const batch = db.batch();
    for (let n = from; n < from + 1000; n++) batch.put(`k${n}`, valueOf(n));
    await batch.write();
  }
  await db.close();
  // Opening moves the rest of the log into a table.
  await db.open();
  return db;
}

test("writes wait until merges have ended: one step is enough to link all tables", async () => {
  const from = join(root, "db");
  const db = new Level<string, Buffer>(from, { valueEncoding: "buffer", writeBufferSize: 65_536, maxFileSize: 65_536 });
  await db.open();
  for (let round = 0; round < 20; round++) {
    const batch = db.batch();
    for (let n = 0; n < 1000; n++) batch.put(`k${(n * 7919 + round) % 10_007}`, valueOf(n + round));
    await batch.write();
    let steps = 0;
    const exclusive = <T>(step: () => Promise<T>): Promise<T> => {
      steps++;
      return step();
    };
    await cloneLevel({ from, to: join(root, `clone${round}`), manifest: new Manifest(from), exclusive, signal });
    expect(steps).toBe(1);
  }
  const clone = new Level<string, Buffer>(join(root, "clone19"), { valueEncoding: "buffer" });
  expect(await clone.keys().all()).toEqual(await db.keys().all());
  await clone.close();
  await db.close();
});

describe.runIf(hasMemory)("without hard links", () => {
  test("a view has all records of one applied index, while entries are applied and flushed", async () => {
    const store = await LevelStore.open({
      dir: join(root, "store"),
      overlayBytesMax: 16 * 1024,
      onError: (error) => expect.fail(String(error)),
    });
    await symlink(other, join(root, "store", "views"));
    const write = () => {
      const index = store.appliedIndex + 1;
      for (let n = 0; n < 200; n++) store.put(`k${n}`, { index, filling: "x".repeat(n * 10) });
      store.advance(index, 1);
    };
    for (let round = 0; round < 10; round++) {
      write();
      const taking = store.readView();
      write();
      const view = await taking;
      write();
      await store.flush();
      const found: unknown[] = [];
      for await (const page of view.pages("")) for (const [, stored] of page) found.push(decodeRecord(stored));
      expect(found).toHaveLength(200);
      expect(new Set(found.map((value) => (value as { index: number }).index))).toEqual(new Set([view.index]));
      await view.close();
    }
    expect(await readdir(other)).toEqual([]);
    await store.close();
  });

  test("closing the store ends a view that is being made, and leaves no files", async () => {
    const options = { dir: join(root, "store"), overlayBytesMax: 1 << 30, onError: () => undefined };
    const first = await LevelStore.open(options);
    for (let n = 0; n < manyRecords; n++) first.put(`k${n}`, valueOf(n));
    first.advance(1, 1);
    await first.close();
    const store = await LevelStore.open(options);
    await symlink(other, join(root, "store", "views"));
    const taking = store.readView().catch((error: unknown) => error);
    while ((await readdir(other)).length === 0);
    await store.close();
    expect(await readdir(other)).toEqual([]);
    await taking;
  });

  test("many tables are copied while writes go on, and the clone has these writes", async () => {
    const db = await writeTables(join(root, "db"), manyRecords);
    const to = join(other, "clone");
    let steps = 0;
    const exclusive = async <T>(step: () => Promise<T>): Promise<T> => {
      await db.put("steps", Buffer.of(++steps));
      return step();
    };
    const from = join(root, "db");
    await cloneLevel({ from, to, manifest: new Manifest(from), exclusive, signal });
    await db.close();
    expect(steps).toBeGreaterThan(1);
    const clone = new Level<string, Buffer>(to, { valueEncoding: "buffer" });
    expect(await clone.get("steps")).toEqual(Buffer.of(steps));
    expect(await clone.keys().all()).toHaveLength(manyRecords + 1);
    await clone.close();
  });

  test("a part of a table is not taken for the table", async () => {
    const from = join(root, "db");
    await (await writeTables(from, 2000)).close();
    const table = join(from, (await readdir(from)).find((name) => name.endsWith(".ldb")) ?? "");
    await truncate(table, (await stat(table)).size - 1);
    const to = join(other, "clone");
    const options = { from, to, manifest: new Manifest(from), signal };
    await expect(cloneLevel({ ...options, exclusive: (step) => step() })).rejects.toThrow("only a part");
    expect((await readdir(to)).filter((name) => name.endsWith(".ldb"))).toEqual([]);
  });
});
