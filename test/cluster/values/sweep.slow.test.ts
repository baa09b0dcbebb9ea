/**
 * Which large values a sweep deletes, on nodes with real storage whose clocks the test moves.
 */
import { cpSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { expect, test } from "vitest";
import { decodeNote, encodeNote } from "../../../cluster/values/note.ts";
import { StoreError } from "../../../cluster/object-store/store.ts";
import { flipBit } from "../backup/site.ts";
import { keepMs, minuteMs, ValuesSite } from "./site.ts";

test("a value goes when it has been unnamed in every sweep for the whole time", async () => {
  const site = await ValuesSite.begin();
  const [inData, packed, unused, again] = await Promise.all([
    site.upload(),
    site.upload(),
    site.upload(),
    site.upload(),
  ]);
  await site.name("a", inData);
  await site.name("b", packed, "journal");
  expect(await site.sweepAfter(0)).toEqual({
    Needed: { Count: 2, Bytes: 6 },
    Unneeded: { Count: 2, Bytes: 6 },
    Deleted: { Count: 0, Bytes: 0 },
    KeepMs: keepMs,
  });
  await site.name("c", again);
  await site.sweepAfter(6);
  await site.forget("c");
  expect(await site.sweepAfter(6, true)).toMatchObject({ Deleted: { Count: 1 } });
  expect(site.has(unused)).toEqual([true]);
  await site.sweepAfter(0);
  expect(site.has(inData, packed, unused, again)).toEqual([true, true, false, true]);
  await site.sweepAfter(11);
  expect(site.has(inData, packed, again)).toEqual([true, true, false]);
  expect(JSON.stringify(site.cluster.logs.get("n1"))).not.toContain("slctv1");
});

test("the leader sweeps daily, and any member when it is asked", async () => {
  const site = await ValuesSite.begin(false, ["n1", "n2", "n3"]);
  const [named, unused] = [await site.upload(), await site.upload()];
  await site.name("a", named);
  const follower = [...site.cluster.nodes.values()].find((node) => node !== site.node);
  // The writes have needed only one follower, and a node without records refuses to sweep.
  await site.cluster.until(() => follower?.mark !== "");
  expect(await follower?.values.sweep(false)).toMatchObject({ Needed: { Count: 1 }, Unneeded: { Count: 1 } });
  site.aheadMs += 25 * 60 * minuteMs;
  await site.cluster.until(() => site.has(unused)[0] === false);
  expect(site.has(named)).toEqual([true]);
});

test.each([
  ["damaged", flipBit],
  ["missing", rmSync],
])("a %s note only delays the deletion", async (_, spoil) => {
  const site = await ValuesSite.begin();
  const key = await site.upload();
  await site.sweepAfter(0);
  spoil(site.note);
  await site.sweepAfter(11);
  expect(site.has(key)).toEqual([true]);
  await site.sweepAfter(11);
  expect(site.has(key)).toEqual([false]);
});

test("the values of other clusters stay, also of one with the same ID", async () => {
  const site = await ValuesSite.begin();
  const twin = await ValuesSite.begin(false, ["n1"], site.dir);
  const keys = [await site.upload(), await site.upload("other"), await twin.upload()];
  await site.sweepAfter(0);
  await site.sweepAfter(11);
  expect(site.has(...keys)).toEqual([false, true, true]);
});

test("an old copy of the data directory keeps what only the lost entries name", async () => {
  const site = await ValuesSite.begin();
  const [dir, copy] = [site.cluster.dir("n1"), site.cluster.dir("copy")];
  await site.cluster.stop("n1");
  cpSync(dir, copy, { recursive: true });
  await site.start("n1");
  await site.write(50);
  const lost = await site.upload();
  await site.name("a", lost);
  await site.sweepAfter(0);
  await site.cluster.stop("n1");
  rmSync(dir, { recursive: true });
  cpSync(copy, dir, { recursive: true });
  await site.start("n1");
  await site.cluster.untilLogged("n1", "sweep.delayed");
  await site.write(100);
  const unused = await site.upload();
  await site.sweepAfter(0);
  await site.sweepAfter(11);
  expect(site.has(lost, unused)).toEqual([true, false]);
});

test("a value stays as long as the continuous backup reaches", async () => {
  const site = await ValuesSite.begin({ keepMs: 12 * minuteMs });
  const key = await site.upload();
  expect(await site.sweepAfter(0)).toMatchObject({ KeepMs: 24 * minuteMs });
  await site.sweepAfter(23);
  expect(site.has(key)).toEqual([true]);
  await site.sweepAfter(3);
  expect(site.has(key)).toEqual([false]);
});

test("a value stays while the backup is stuck, because its last state may name it", async () => {
  const site = await ValuesSite.begin({ keepMs: minuteMs });
  const key = await site.upload();
  await site.name("a", key);
  await site.save();
  site.fault = { error: new StoreError("full", "The disk is full.") };
  await site.forget("a");
  await site.cluster.untilLogged("n1", "backup.failed");
  await site.sweepAfter(1);
  await site.sweepAfter(20);
  expect(site.has(key)).toEqual([true]);
  await site.restart("n1", { backup: { keepMs: minuteMs } });
  await site.write();
  expect((await site.sweepAfter(20)).Delayed).toContain("the continuous backup does not reach the present");
  expect(site.has(key)).toEqual([true]);
});

test("a cluster without large values writes nothing", async () => {
  const site = await ValuesSite.begin();
  expect(await site.sweepAfter(0)).toMatchObject({ Needed: { Count: 0 }, Unneeded: { Count: 0 } });
  expect(readdirSync(site.cluster.root)).toEqual(["n1"]);
});

test("a note of format 1 is read, and a long one comes back as it was", async () => {
  expect(await decodeNote(readFileSync(new URL("note-format-1.gz", import.meta.url)))).toEqual({
    index: 17,
    sweptMs: 1_893_456_000_000,
    unnamed: new Map([
      [1, 1_893_369_600_000],
      [2 ** 52 - 1, 1_893_369_600_000],
      [3, Number.MAX_SAFE_INTEGER],
    ]),
  });
  const long = { index: 1, sweptMs: 2, unnamed: new Map(Array.from({ length: 25_000 }, (_, id) => [id, id % 2])) };
  const read = await decodeNote(await encodeNote(long));
  expect([...(read?.unnamed ?? [])].sort(([a], [b]) => a - b)).toEqual([...long.unnamed]);
});
