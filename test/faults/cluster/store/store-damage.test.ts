/**
 * Damage to the files of LevelDB, which LevelDB may not report. Each read returns the right value or an error, the
 * check of all records finds those that were lost silently, and the applied index is one that was written.
 */
import { mkdtemp, readdir, readFile, rm, stat, truncate, unlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { LevelStore } from "../../../../cluster/store/level-store.ts";
import { copyAsCrashed } from "../../../../tools/sim/crash-copy.ts";
import { Random } from "../../../../tools/random.ts";

type Model = ReadonlyMap<string, Buffer>;

let root: string;
/** The expected records by applied index, after each batch. */
const models = new Map<number, Model>([[0, new Map()]]);
const batches = 40;
const recordsMax = 400;
let copies = 0;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), "slct-damage-"));
  const dir = join(root, "origin");
  const random = new Random(1);
  const model = new Map<string, Buffer>();
  const write = async (store: LevelStore, index: number, below: number) => {
    for (let n = 0; n < 20; n++) {
      const key = `s\0${random.below(below)}`;
      if (random.below(5) === 0) {
        store.del(key);
        model.delete(key);
      } else {
        const value = random.bytes(100 + random.below(400));
        store.put(key, value);
        model.set(key, value);
      }
    }
    store.advance(index, 1);
    await store.flush();
    models.set(index, new Map(model));
  };
  const open = () => LevelStore.open({ dir, overlayBytesMax: 1 << 30, onError: () => undefined });
  const first = await open();
  for (let index = 1; index <= batches; index++) await write(first, index, recordsMax);
  await first.close();
  // Opening moves the first half into a table; the second half stays in LevelDB's log, and replaces few records of the
  // first.
  const second = await open();
  for (let index = batches + 1; index <= 2 * batches; index++) await write(second, index, recordsMax / 4);
  copyAsCrashed(dir, join(root, "crashed"));
  await second.close();
  // Opening once more gives a second table. It holds the newest applied mark.
  const third = await open();
  copyAsCrashed(dir, join(root, "tables"));
  await third.close();
});
afterAll(() => rm(root, { recursive: true }));

/**
 * After this error, the node gets the records from other members. After any other one, it would fail again at each
 * start.
 */
const repairable = { name: "StorageError", kind: "corrupt" };

type Verdict = "refused at opening" | "found when read" | "found when checked" | "exact";

/** Opens the damaged copy, reads every record or each n-th one, checks everything. */
async function examine(dir: string, what: string, nth = 1): Promise<{ verdict: Verdict; message: string }> {
  let reported: unknown;
  let store: LevelStore;
  try {
    store = await LevelStore.open({ dir, overlayBytesMax: 1 << 20, onError: (error) => (reported = error) });
  } catch (error) {
    expect(error, what).toMatchObject(repairable);
    return { verdict: "refused at opening", message: (error as Error).message };
  }
  const model = models.get(store.appliedIndex);
  expect(model, `${what}: applied ${store.appliedIndex}`).toBeDefined();
  let differing = 0;
  try {
    for (let n = 0; n < recordsMax; n += nth) {
      const key = `s\0${n}`;
      const found = store.get(key) as Buffer | undefined;
      const expected = model?.get(key);
      // A wrong value is never returned. If a record is missing or an old one is returned, the check of all records
      // must find it.
      if (found === undefined ? expected === undefined : expected !== undefined && found.equals(expected)) continue;
      const isEarlier = [...models.values()].some((earlier) => found !== undefined && earlier.get(key)?.equals(found));
      expect(found === undefined || isEarlier, what).toBe(true);
      differing++;
    }
  } catch (error) {
    expect(error, what).toMatchObject(repairable);
    expect(reported, what).toBe(error);
    await store.close();
    return { verdict: "found when read", message: (error as Error).message };
  }
  const verified = await store.verify().then(
    () => undefined,
    (error: unknown) => error as Error,
  );
  if (verified !== undefined) {
    expect(verified, what).toMatchObject(repairable);
    expect(reported, what).toBe(verified);
  }
  if (verified === undefined) expect(differing, what).toBe(0);
  await store.close();
  return verified === undefined
    ? { verdict: "exact", message: "" }
    : { verdict: "found when checked", message: verified.message };
}

async function damagedCopy(change: (dir: string) => Promise<void>, from = "crashed"): Promise<string> {
  const dir = join(root, `copy${++copies}`);
  copyAsCrashed(join(root, from), dir);
  await change(dir);
  return dir;
}

async function fileOf(dir: string, kind: RegExp): Promise<string> {
  const name = (await readdir(dir)).filter((file) => kind.test(file)).at(-1);
  if (name === undefined) throw new Error(`no ${kind.source} in ${dir}`);
  return join(dir, name);
}

const kinds = [
  { kind: "log", pattern: /^\d+\.log$/, seeds: 60 },
  { kind: "table", pattern: /^\d+\.ldb$/, seeds: 60 },
  { kind: "MANIFEST", pattern: /^MANIFEST-/, seeds: 60 },
  { kind: "CURRENT", pattern: /^CURRENT$/, seeds: 20 },
];

describe("one flipped bit", () => {
  test.each(kinds)(
    "in LevelDB's $kind: an error, or what was written",
    async ({ kind, pattern, seeds }) => {
      const verdicts = new Map<Verdict, number>();
      for (let seed = 200; seed < 200 + seeds; seed++) {
        const random = new Random(seed);
        let bit = 0;
        const dir = await damagedCopy(async (copy) => {
          const path = await fileOf(copy, pattern);
          const bytes = await readFile(path);
          bit = random.below(bytes.length * 8);
          bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7));
          await writeFile(path, bytes);
        });
        const { verdict, message } = await examine(dir, `seed ${seed}, ${kind} bit ${bit}`);
        if (verdict !== "exact") expect(message).toMatch(/\S \(.+\)\. \S/);
        verdicts.set(verdict, (verdicts.get(verdict) ?? 0) + 1);
        await rm(dir, { recursive: true });
      }
      expect(seeds - (verdicts.get("exact") ?? 0)).toBeGreaterThan(seeds / 4);
    },
    60_000,
  );
});

describe("every file of LevelDB", () => {
  const places = Array.from({ length: 16 }, (_, n) => n / 16);
  /** Distances from the end: the footer of a table, and its blocks before that. */
  const tails = [1, 20, 44, 48, 50, 70, 100, 150, 300, 600];

  test.each([
    { name: "one flipped bit", change: flip },
    { name: "cut", change: truncate },
  ])("$name at several places: an error, or what was written", async ({ name, change }) => {
    let found = 0;
    const files = (await readdir(join(root, "tables"))).filter((file) => /^(\d+\.|MANIFEST-|CURRENT$)/.test(file));
    expect(files.filter((file) => file.endsWith(".ldb")).length).toBeGreaterThan(1);
    for (const file of files) {
      const { size } = await stat(join(root, "tables", file));
      const offsets = [...places.map((part) => Math.floor(part * size)), ...tails.map((tail) => size - tail)];
      for (const offset of new Set(offsets.filter((one) => one >= 0 && one < size))) {
        const dir = await damagedCopy((copy) => change(join(copy, file), offset), "tables");
        // LevelDB merges tables after 100 reads that found nothing in one, and a merge of damaged tables ends the
        // process.
        if ((await examine(dir, `${file} ${name} at ${offset}`, 5)).verdict !== "exact") found++;
        await rm(dir, { recursive: true });
      }
    }
    expect(found).toBeGreaterThan(30);
  });
});

async function flip(path: string, offset: number): Promise<void> {
  const bytes = await readFile(path);
  bytes[offset] = (bytes[offset] ?? 0) ^ 4;
  await writeFile(path, bytes);
}

describe("files", () => {
  const cases = [
    { name: "CURRENT deleted", pattern: /^CURRENT$/, change: (path: string) => unlink(path) },
    { name: "MANIFEST deleted", pattern: /^MANIFEST-/, change: (path: string) => unlink(path) },
    { name: "MANIFEST cut", pattern: /^MANIFEST-/, change: (path: string) => truncate(path, 60) },
    { name: "a table deleted", pattern: /^\d+\.ldb$/, change: (path: string) => unlink(path) },
    { name: "a table cut", pattern: /^\d+\.ldb$/, change: (path: string) => truncate(path, 3000) },
    {
      name: "the end of a table cut",
      pattern: /^\d+\.ldb$/,
      change: async (path: string) => truncate(path, (await stat(path)).size - 9),
    },
  ];
  test.each(cases)("$name: an error", async ({ name, pattern, change }) => {
    const dir = await damagedCopy(async (copy) => change(await fileOf(copy, pattern)));
    expect((await examine(dir, name)).verdict).not.toBe("exact");
  });

  test("the log cut anywhere: an earlier applied index with exactly its records", async () => {
    for (let seed = 0; seed < 25; seed++) {
      const dir = await damagedCopy(async (copy) => {
        const path = await fileOf(copy, /^\d+\.log$/);
        await truncate(path, new Random(seed).below((await readFile(path)).length));
      });
      expect(await examine(dir, `seed ${seed}`)).toEqual({ verdict: "exact", message: "" });
      await rm(dir, { recursive: true });
    }
  });
});

test("a hole in LevelDB's log is refused, although LevelDB would open it", async () => {
  const dir = await damagedCopy(async (copy) => {
    const path = await fileOf(copy, /^\d+\.log$/);
    const bytes = await readFile(path);
    const at = Math.floor(bytes.length / 3);
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    await writeFile(path, bytes);
  });
  const { verdict, message } = await examine(dir, "hole");
  expect(verdict).toBe("refused at opening");
  expect(message).toMatch(/batches in the middle of its log are unreadable \(.*\.log, offset \d+\)/);
});

test("a store that was not closed properly is checked in the background, and reports damage", async () => {
  const dir = await damagedCopy(async (copy) => {
    const path = await fileOf(copy, /^\d+\.ldb$/);
    const bytes = await readFile(path);
    for (let at = 500; at < bytes.length / 2; at += 500) bytes[at] = (bytes[at] ?? 0) ^ 4;
    await writeFile(path, bytes);
  });
  const reported = await new Promise<unknown>((found, fail) => {
    const opening = LevelStore.open({ dir, overlayBytesMax: 1 << 20, onError: found });
    opening.catch(fail);
    onTestFinished(async () => (await opening).close());
  });
  expect(reported).toMatchObject({ name: "StorageError", kind: "corrupt" });
});
