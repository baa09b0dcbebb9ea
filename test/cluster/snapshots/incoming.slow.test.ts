/**
 * A snapshot arrives in pieces and with interruptions, and is accepted only if it is complete on disk. The last stored
 * key is the position at which a transfer continues.
 */
import { existsSync } from "node:fs";
import { mkdtemp, readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { LevelIncoming } from "../../../cluster/snapshots/incoming.ts";
import { LevelRecords } from "../../../cluster/store/level-records.ts";
import { LevelStore } from "../../../cluster/store/level-store.ts";
import { encodeRecord, StateHash } from "../../../cluster/store/record.ts";
import { Random } from "../../../tools/random.ts";
import { compareKeys } from "../../../select/keys.ts";
import type { StoredPair } from "../../../cluster/store/record.ts";

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "slct-incoming-"));
});
afterEach(() => rm(dir, { recursive: true }));

const at = { index: 900, term: 4, version: 1 };

function pairsOf(count: number): { pairs: StoredPair[]; trailer: { records: number; hash: string } } {
  const random = new Random(count);
  const hash = new StateHash();
  const pairs = Array.from({ length: count }, (_, n): StoredPair => {
    const key = `${n % 3 === 0 ? "s\0" : "d\0\u{1f600}"}${n}`;
    const { bytes, sum } = encodeRecord(key, random.bytes(n % 5 === 0 ? 1500 : 200));
    hash.add(key, sum);
    return [key, bytes];
  });
  pairs.sort(([a], [b]) => compareKeys(a, b));
  return { pairs, trailer: { records: hash.records, hash: hash.digits } };
}

/** Expects a complete store in the place of the snapshot. */
async function expectWhole(count: number): Promise<void> {
  const store = await LevelStore.open({
    dir: join(dir, "incoming"),
    overlayBytesMax: 1 << 20,
    onError: (error) => {
      throw error;
    },
  });
  const { pairs, trailer } = pairsOf(count);
  expect([store.appliedIndex, store.appliedTerm]).toEqual([at.index, at.term]);
  expect(await store.stateHash()).toEqual({ index: at.index, hash: trailer.hash });
  const found = await store.range({ gte: "", lt: "\u{10ffff}", limit: 10_000 });
  expect(found.filter(([key]) => !key.startsWith("\0")).map(([key]) => key)).toEqual(pairs.map(([key]) => key));
  await store.verify();
  await store.close();
}

test("H6 pieces become a store when the last one has arrived", async () => {
  const incoming = new LevelIncoming(dir);
  const { pairs, trailer } = pairsOf(1000);
  expect(await incoming.open("one")).toBe("");
  for (let n = 0; n < pairs.length; n += 90) await incoming.add(pairs.slice(n, n + 90));
  await incoming.complete(at, trailer);
  await expectWhole(1000);
});

test("H7 a piece that comes twice changes nothing", async () => {
  const incoming = new LevelIncoming(dir);
  const { pairs, trailer } = pairsOf(100);
  await incoming.open("one");
  for (const from of [0, 20, 40, 20, 40, 60, 80]) await incoming.add(pairs.slice(from, from + 20));
  await incoming.complete(at, trailer);
  await expectWhole(100);
});

test("H8 a transfer continues behind the last stored key", async () => {
  const { pairs, trailer } = pairsOf(500);
  let from = 0;
  for (const count of [1, 120, 0, 250, 129]) {
    // As after a restart of the node.
    const incoming = new LevelIncoming(dir);
    expect(await incoming.open("one")).toBe(from === 0 ? "" : pairs[from - 1]?.[0]);
    await incoming.add(pairs.slice(from, from + count));
    from += count;
    await incoming.close();
  }
  const last = new LevelIncoming(dir);
  expect(await last.open("one")).toBe(pairs.at(-1)?.[0]);
  await last.complete(at, trailer);
  await expectWhole(500);
});

test("H9 another transfer starts from the beginning, without records of the one before", async () => {
  const { pairs } = pairsOf(500);
  const incoming = new LevelIncoming(dir);
  await incoming.open("one");
  await incoming.add(pairs);
  expect(await incoming.open("two")).toBe("");
  const { pairs: others, trailer } = pairsOf(120);
  await incoming.add(others);
  await incoming.complete(at, trailer);
  await expectWhole(120);
  expect(await incoming.open("three")).toBe("");
  await incoming.discard();
  expect(existsSync(join(dir, "incoming"))).toBe(false);
});

test("H6 a snapshot with a missing, additional or different record is refused", async () => {
  const { pairs, trailer } = pairsOf(50);
  const [changed = ["", Buffer.alloc(0)]] = pairs;
  const wrong: [string, readonly StoredPair[]][] = [
    ["lacks", pairs.slice(1)],
    ["too many", [...pairs, ["z\0", encodeRecord("z\0", 1).bytes]]],
    ["another one", [[changed[0], encodeRecord(changed[0], 1).bytes], ...pairs.slice(1)]],
  ];
  for (const [name, records] of wrong) {
    const incoming = new LevelIncoming(dir);
    await incoming.open(name);
    await incoming.add(records);
    await expect(incoming.complete(at, trailer), name).rejects.toMatchObject({ kind: "corrupt" });
    await incoming.discard();
  }
});

test("L6 a transfer whose files a crash damaged still ends with a complete snapshot", async () => {
  const { pairs, trailer } = pairsOf(1200);
  for (let seed = 0; seed < 8; seed++) {
    const random = new Random(seed);
    const first = new LevelIncoming(dir);
    await first.open("one");
    for (let n = 0; n < 800; n += 100) await first.add(pairs.slice(n, n + 100));
    await first.close();
    const name = (await readdir(join(dir, "incoming"))).filter((file) => file.endsWith(".log")).at(-1) ?? "";
    const file = join(dir, "incoming", name);
    const bytes = await readFile(file);
    if (seed % 2 === 0) {
      await truncate(file, random.below(bytes.length));
    } else {
      bytes[random.below(bytes.length)] = random.below(256);
      await writeFile(file, bytes);
    }
    const again = new LevelIncoming(dir);
    const after = await again.open("one");
    await again.add(pairs.filter(([key]) => compareKeys(key, after) > 0));
    await again.complete(at, trailer);
    await expectWhole(1200);
    await again.discard();
  }
});

test("large records and packed states go to value files, as they do in a flush", async () => {
  const values = {
    "d\0large": new Uint8Array(1024),
    "s\0open": { id: "open" },
    "s\0packed": { packed: { chans: {} } },
  };
  const hash = new StateHash();
  const incoming = new LevelIncoming(dir);
  await incoming.open("one");
  for (const [key, value] of Object.entries(values)) {
    const { bytes, sum } = encodeRecord(key, value);
    hash.add(key, sum);
    await incoming.add([[key, bytes]]);
  }
  await incoming.complete(at, { records: hash.records, hash: hash.digits });
  const { records } = await LevelRecords.open(join(dir, "incoming"));
  const inFiles = Object.keys(values).filter((key) => records.headSync(key)?.place !== undefined);
  await records.close();
  expect(inFiles).toEqual(["d\0large", "s\0packed"]);
});

test.each([
  ["has more than LevelDB knows of", (bytes: Buffer) => Buffer.concat([bytes, bytes.subarray(0, 700)]), true],
  ["is too short", (bytes: Buffer) => bytes.subarray(0, -1), false],
])("after a crash, a value file %s", async (_, crash, continues) => {
  const { pairs, trailer } = pairsOf(300);
  const first = new LevelIncoming(dir);
  await first.open("one");
  await first.add(pairs.slice(0, 200));
  await first.close();
  const file = join(dir, "incoming", "values", "00000001.values");
  await writeFile(file, crash(await readFile(file)));
  const again = new LevelIncoming(dir);
  expect(await again.open("one")).toBe(continues ? pairs[199]?.[0] : "");
  await again.add(pairs);
  await again.complete(at, trailer);
  await expectWhole(300);
});

test("a snapshot whose value file has changed on the disk is refused", async () => {
  const { pairs, trailer } = pairsOf(50);
  const incoming = new LevelIncoming(dir);
  await incoming.open("one");
  await incoming.add(pairs);
  await incoming.open("one");
  const file = join(dir, "incoming", "values", "00000001.values");
  await writeFile(file, (await readFile(file)).fill(0, 500, 510));
  await expect(incoming.complete(at, trailer)).rejects.toMatchObject({ kind: "corrupt" });
});

test("records are refused while no transfer is open", async () => {
  const { pairs, trailer } = pairsOf(100);
  const incoming = new LevelIncoming(dir);
  await incoming.open("one");
  await incoming.close();
  await expect(incoming.add(pairs)).rejects.toThrow("no snapshot is arriving");
  await incoming.open("one");
  await incoming.add(pairs);
  await incoming.complete(at, trailer);
  await expectWhole(100);
});
