/**
 * Reads the MANIFEST that LevelDB writes, and writes one that LevelDB reads.
 */
import { appendFile, mkdtemp, readdir, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Level } from "level";
import { afterEach, beforeEach, expect, test } from "vitest";
import { checkLevelFiles } from "../../../../cluster/store/level/check.ts";
import { Manifest } from "../../../../cluster/store/level/manifest.ts";
import { Random } from "../../../../tools/random.ts";

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "slct-manifest-"));
});
afterEach(() => rm(dir, { recursive: true }));

async function manifestFile(): Promise<string> {
  return join(dir, (await readFile(join(dir, "CURRENT"), "latin1")).trimEnd());
}

async function read(): Promise<Manifest> {
  const manifest = new Manifest(dir);
  await manifest.update();
  return manifest;
}

/** Small tables and a small write buffer give many merges, and a MANIFEST of several blocks. */
async function manyMerges(afterRound: () => Promise<void> = () => Promise.resolve()) {
  const random = new Random(7);
  const options = { valueEncoding: "buffer", writeBufferSize: 65536, maxFileSize: 65536 } as const;
  const db = new Level<string, Buffer>(dir, options);
  await db.open();
  const keys = new Set<string>();
  for (let round = 0; round < 400; round++) {
    const batch = db.batch();
    for (let n = 0; n < 40; n++) {
      const key = `${"k".repeat(200)}${String(random.below(20_000))}`;
      keys.add(key);
      batch.put(key, random.bytes(200 + random.below(200)));
    }
    await batch.write();
    await afterRound();
  }
  await db.close();
  return { db, keys };
}

test("lists all tables that hold records, after many merges; the short MANIFEST does as well", async () => {
  const followed = new Manifest(dir);
  const { db, keys } = await manyMerges(() => followed.update());
  await followed.update();
  const file = await manifestFile();
  expect((await stat(file)).size).toBeGreaterThan(32 * 1024);
  const manifest = await read();
  const { tables } = manifest;
  expect(tables.size).toBeGreaterThan(5);
  // Reading it piece by piece, while LevelDB adds to it, gives the same list.
  expect(followed.tables).toEqual(tables);
  for (const name of await readdir(dir))
    if (name.endsWith(".ldb") && !tables.has(Number.parseInt(name))) await rm(join(dir, name));
  await writeFile(file, manifest.toBuffer());
  expect((await stat(file)).size).toBeLessThan(1000 * tables.size);
  expect((await read()).tables).toEqual(tables);
  await db.open();
  expect(new Set(await db.keys().all())).toEqual(keys);
  await db.close();
});

test("a MANIFEST of more than 2 GiB is read, and the tables in it are checked", async () => {
  const db = new Level(dir);
  await db.open();
  await db.put("key", "value");
  await db.close();
  await db.open();
  await db.close();
  await checkLevelFiles(dir);
  // Zeros are skipped, and a sparse file takes no space.
  await truncate(await manifestFile(), 2 ** 31 + 1);
  for (const name of (await readdir(dir)).filter((one) => one.endsWith(".ldb"))) await truncate(join(dir, name), 10);
  await expect(checkLevelFiles(dir)).rejects.toThrow("a table is too short");
});

test("one flipped bit is found, or the list ends before it", async () => {
  const db = new Level(dir);
  await db.open();
  await db.put("key", "value");
  await db.close();
  await db.open();
  await db.close();
  const file = await manifestFile();
  const bytes = await readFile(file);
  expect((await read()).end).toBe(bytes.length);
  let found = 0;
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const broken = Buffer.from(bytes);
    broken[bit >> 3] = (broken[bit >> 3] ?? 0) ^ (1 << (bit & 7));
    await writeFile(file, broken);
    const end = await read().then(
      (manifest) => manifest.end,
      (error: unknown) => {
        expect(error).toMatchObject({ kind: "corrupt" });
        found++;
        return 0;
      },
    );
    expect(end, `bit ${bit}`).toBeLessThan(bytes.length);
  }
  expect(found).toBeGreaterThan(bytes.length * 7);
});

test("a MANIFEST that ends early is read up to there, and an invalid one is reported as damage", async () => {
  const db = new Level(dir);
  await db.open();
  await db.close();
  const file = await manifestFile();
  const bytes = await readFile(file);
  const manifest = new Manifest(dir);
  await truncate(file, 0);
  for (const byte of bytes) {
    await appendFile(file, Buffer.of(byte));
    await manifest.update();
    expect(manifest.tables.size).toBe(0);
  }
  const broken = Buffer.from(bytes);
  broken[7] = 99;
  await writeFile(file, broken);
  await expect(read()).rejects.toThrow("its list of files is unreadable");
});
