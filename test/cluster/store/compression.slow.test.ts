/**
 * Large entries of journals are compressed on disk.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { LevelStore } from "../../../cluster/store/level-store.ts";
import { checkRecord, decodeRecord, encodeRecord, StateHash } from "../../../cluster/store/record.ts";
import { keys } from "../../../select/keys.ts";
import { Random } from "../../../tools/random.ts";

const random = new Random(1);
const hex = (length: number) => Buffer.from(Buffer.from(random.bytes(length / 2)).toString("hex"));
/** They end up in LevelDB, in a value file with compression, and in one without. */
const entries = [Buffer.alloc(100_000, "order"), hex(20_000), Buffer.from(random.bytes(3000))];
const plainBytes = entries.reduce((sum, { length }) => sum + length, 0);

async function write(store: LevelStore, records: Iterable<readonly [string, unknown]>): Promise<void> {
  for (const [key, value] of records) {
    if (value === undefined) store.del(key);
    else store.put(key, value);
  }
  store.advance(store.appliedIndex + 1, 1);
  await store.flush();
}

test.for([
  [4, plainBytes, Infinity],
  [5, 0, 17_000],
] as const)("at cluster version %d, after the collector has moved them", async ([version, bytesMin, bytesMax]) => {
  const dir = await mkdtemp(join(tmpdir(), "slct-compression-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const onError = (error: unknown) => expect.fail(String(error));
  const open = () => LevelStore.open({ dir, overlayBytesMax: 2 ** 20, valueFileBytes: 32 * 1024, onError });
  const records = new Map<string, unknown>(entries.map((entry, at) => [keys.entry(1, at), entry]));
  records.set(keys.meta, { settings: { version } });
  const first = await open();
  await write(first, [...records, ["dead", hex(400_000)]]);
  await write(first, [["dead", undefined]]);
  await first.close();

  const store = await open();
  await store.verify();
  for (const [at, entry] of entries.entries()) expect(entry.equals(store.get(keys.entry(1, at)) as Buffer)).toBe(true);
  const hash = new StateHash();
  for (const [key, value] of records) hash.add(key, encodeRecord(key, value).sum);
  expect((await store.stateHash()).hash).toBe(hash.digits);

  const view = await store.readView();
  let backupBytes = 0;
  for await (const page of view.pages("")) for (const [, stored] of page) backupBytes += stored.length;
  expect(backupBytes).toBeGreaterThan(bytesMin);
  expect(backupBytes).toBeLessThan(bytesMax);
  await view.close();
  await store.close();
});

test.for([
  ["DEFLATE", "5abac4c1c9447a2b8c537ab16ed1d3dea9a3e468088c86c068088c86c068088c86c068088c86c068088c86c0600e012500"],
  ["Zstandard", "5abac4c1c9f992a9af28b52ffd60ba0a7d00004022e8aea2e58d95220100af8b5f8c"],
] as const)("a record of format 6 with %s is read, and any change of it is found", ([, hexText]) => {
  const key = keys.entry(1, 0);
  const text = Buffer.from(JSON.stringify("订单".repeat(500)));
  const stored = Buffer.from(hexText, "hex");
  expect([checkRecord(key, stored), decodeRecord(stored)]).toEqual([encodeRecord(key, text).sum, text]);
  expect(checkRecord(keys.entry(1, 1), stored)).toBeUndefined();
  for (let bit = 0; bit < 8 * stored.length; bit++) {
    const changed = stored.map((byte, at) => (at === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
    expect(checkRecord(key, Buffer.from(changed))).toBeUndefined();
  }
});
