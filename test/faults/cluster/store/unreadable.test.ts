/**
 * Sectors that the disk cannot read: damage of the records, which the node repairs, and no reason to end again and again.
 */
import { mkdtemp, readdir, readFile, rm, symlink, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { readErrorOf, storageErrorOf } from "../../../../cluster/disk/storage-error.ts";
import { LevelStore } from "../../../../cluster/store/level-store.ts";
import { valueFileName, ValueReader } from "../../../../cluster/store/value-files/reader.ts";
import { copyAsCrashed } from "../../../../tools/sim/crash-copy.ts";
import { needs } from "../../../needs.ts";

let root: string;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-unreadable-"));
});
afterEach(() => rm(root, { recursive: true }));

const damage = { name: "StorageError", kind: "corrupt" };

function openStore(name: string): Promise<LevelStore> {
  return LevelStore.open({ dir: join(root, name), overlayBytesMax: 1 << 20, onError: () => undefined });
}

/** A store with a table, after so many runs that did not close it. @returns its name */
async function storeAfter(runs: number): Promise<string> {
  const first = await openStore("run0");
  for (let n = 0; n < 5000; n++) first.put(`k${n}`, { n, text: `text ${n * 7919}` });
  first.advance(1, 1);
  await first.close();
  // Opening moves the records from LevelDB's log into a table.
  await (await openStore("run0")).close();
  for (let run = 0; run < runs; run++) {
    const store = await openStore(`run${run}`);
    copyAsCrashed(join(root, `run${run}`), join(root, `run${run + 1}`));
    await store.close();
  }
  return `run${runs}`;
}

async function fileOf(store: string, pattern: RegExp): Promise<string> {
  const name = (await readdir(join(root, store))).find((file) => pattern.test(file));
  return join(root, store, name ?? "missing");
}

describe("LevelDB maps tables into memory, so an unreadable one ends the process", () => {
  test("after two such runs, the start reads all tables as files, and reports damage", async () => {
    const name = await storeAfter(2);
    const file = await fileOf(name, /\.ldb$/);
    const bytes = await readFile(file);
    const at = Math.floor(bytes.length / 3);
    bytes[at] = (bytes[at] ?? 0) ^ 4;
    await writeFile(file, bytes);
    await expect(openStore(name)).rejects.toMatchObject(damage);
  });

  test("whole tables pass, and a run that checked all records begins the count again", async () => {
    const name = await storeAfter(2);
    const store = await openStore(name);
    await store.verify();
    expect(await readFile(join(root, name, "unchecked"), "utf8")).toBe("1");
    await store.close();
    expect(await readdir(join(root, name))).not.toContain("unchecked");
  });

  test("on systems where LevelDB does not map them, it reports a damaged record", () => {
    const error = new Error("IO error: /d/000005.ldb: Input/output error");
    expect(readErrorOf(error, "a read failed", { file: "/d" })).toMatchObject(damage);
    // A write that fails says nothing about the records.
    expect(storageErrorOf(error, "a write failed", { file: "/d" })).toMatchObject({ kind: "io" });
  });
});

/** Reading its start fails with EIO, as an unreadable sector does. */
const unreadable = "/proc/self/mem";

describe.runIf(needs(unreadable))("an unreadable file is reported as damage", () => {
  test.each([/^\d+\.log$/, /^MANIFEST-/, /^CURRENT$/])("%s", async (pattern) => {
    const name = await storeAfter(0);
    const file = await fileOf(name, pattern);
    await unlink(file);
    await symlink(unreadable, file);
    await expect(openStore(name)).rejects.toMatchObject(damage);
  });

  test("a file of large records", async () => {
    const reader = new ValueReader(root);
    await symlink(unreadable, join(root, valueFileName(1)));
    const place = { file: 1, offset: 0, length: 10 };
    expect(() => reader.readSync(place)).toThrow(expect.objectContaining(damage) as Error);
    await expect(reader.read(place)).rejects.toMatchObject(damage);
    reader.close();
  });
});
