/**
 * The large values of a continuous backup: which are copied and when, which count as references, and when copies go.
 */
import { randomBytes } from "node:crypto";
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { isCertain, readContents } from "../../../cluster/restore/contents.ts";
import { BackupFolder } from "../../../cluster/backup/folder.ts";
import type { BackupKey } from "../../../cluster/backup/seal.ts";
import { parsePeerKeys } from "../../../cluster/peers/keys.ts";
import { copiesSource } from "../../../cluster/values/copies.ts";
import { openMemory } from "../../../cluster/object-store/memory.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import { keyText, parseKey, type Key } from "../../../protocol/large-values.ts";
import type { Start } from "../backup/site.ts";
import { minuteMs, ValuesSite } from "./site.ts";

const { signal } = new AbortController();

/** A node whose values are not in the store of its backup. */
async function apart(start: Start = { backup: {} }) {
  const site = new ValuesSite();
  const values = openMemory();
  site.values = values;
  await site.start("n1", start);
  await (start.backup ? site.save() : site.write());
  return { site, values };
}

async function copyOf({ dir }: ValuesSite, key: string, keys: readonly BackupKey[] = []) {
  const folder = new BackupFolder({ store: openObjectStore(`file:${dir}`, {}), prefix: "c/", keys, signal });
  const found = await copiesSource(folder)(parseKey(key) as Key, signal);
  return found && buffer(found.chunks);
}

test("a backup that is up to date has the values of its entries, and those from before its beginning", async () => {
  const { site } = await apart({ backup: false });
  const early = await site.upload();
  await site.name("early", early);
  await site.restart("n1", { backup: {} });
  await site.save();
  const content = randomBytes(4 * 1024 * 1024 + 1);
  const packed = await site.upload("c", content);
  const unused = await site.upload();
  await site.name("packed", packed, "journal");
  await site.save();
  expect(String(await copyOf(site, early))).toBe("123");
  expect((await copyOf(site, packed))?.equals(content)).toBe(true);
  expect(await copyOf(site, unused)).toBeUndefined();
});

test("a value in the store of the backup gets no copy, and stays when that backup is switched off", async () => {
  const site = await ValuesSite.begin({});
  const key = await site.upload();
  await site.name("a", key);
  await site.save();
  expect(existsSync(join(site.dir, "c/copies"))).toBe(false);
  await site.change({ BackupTo: "" });
  await site.forget("a");
  await site.sweepAfter(0);
  await site.sweepAfter(30);
  expect(site.has(key)).toEqual([true]);
});

test("the log does not wait for a store that fails, and the backup is behind until the value has followed", async () => {
  const { site, values } = await apart();
  const key = await site.upload();
  values.isDown = true;
  await site.name("a", key);
  const last = await site.write();
  await site.cluster.until(() => Number(site.files("log").at(-1)?.split("-").at(-1)) >= last.index);
  expect(site.status?.index).toBeLessThan(last.index - 1);
  expect(site.status?.lagMs).toBeGreaterThan(0);
  values.isDown = false;
  await site.save();
  expect(String(await copyOf(site, key))).toBe("123");
});

test("a new key replaces the copies, and a sweep deletes them behind the reach of the backup", async () => {
  const keys = parsePeerKeys("b".repeat(64));
  const { site } = await apart();
  const key = await site.upload();
  await site.name("a", key);
  await site.save();
  await site.change({ BackupKeepMs: 12 * minuteMs });
  await site.restart("n1", { backup: { keys } });
  await site.save();
  await site.cluster.until(() => !readdirSync(join(site.dir, "c/copies")).includes("plain"));
  expect(await copyOf(site, key)).toBeUndefined();
  await site.forget("a");
  await site.save();
  await site.sweepAfter(0);
  await site.sweepAfter(23);
  expect(String(await copyOf(site, key, keys))).toBe("123");
  await site.save();
  await site.sweepAfter(3);
  expect(await copyOf(site, key, keys)).toBeUndefined();
});

test("an idle cluster uploads again within an hour what a rule of the bucket has deleted", async () => {
  const { site } = await apart();
  await site.untilFounded();
  const key = await site.upload();
  await site.name("a", key);
  const { hash } = await site.save();
  for (const kinds of [["copies"], ["log"], ["parts"], ["snapshots", "parts", "log", "copies"]]) {
    const snapshots = site.cluster.count("n1", "backup.snapshot");
    for (const kind of kinds) rmSync(join(site.dir, "c", kind), { recursive: true, force: true });
    site.aheadMs += 61 * minuteMs;
    if (kinds.join() !== "copies")
      await site.cluster.until(() => site.cluster.count("n1", "backup.snapshot") > snapshots);
    await expect.poll(async () => String(await copyOf(site, key)), { timeout: 20_000 }).toBe("123");
    expect(await site.restore()).toMatchObject({ hash });
  }
});

test("only references count, each with its state", async () => {
  const site = await ValuesSite.begin();
  const own = () => site.upload();
  const [plain, packed, encoded, quoted] = await Promise.all([own(), own(), own(), own()]);
  const staging = await site.upload("staging");
  await site.name("plain", plain);
  await site.name("packed", packed, "journal");
  await site.put("encoded", { codec: "aes", bytes: "", values: [encoded, staging] });
  const lookalike = JSON.stringify({ $slct: quoted, bytes: 3 });
  await site.put("quoted", [`${quoted} is damaged`, { $slct: "escaped", json: lookalike }, { $slct: quoted }]);
  const backup = await site.node.backup();
  const file = join(site.cluster.root, "archive");
  writeFileSync(file, await buffer(backup.pieces));
  await backup.end();

  const contents = await readContents(file);
  const found = contents.needs.map((need) => [keyText(need.key), [...need.holders, isCertain(need, contents)]]);
  expect(Object.fromEntries(found)).toEqual({
    [plain]: ["plain", true],
    [packed]: ["packed", true],
    [encoded]: ["encoded", true],
    [staging]: ["encoded", false],
  });
});

test("a sweep counts the values of an earlier cluster, and takes them over", async () => {
  const site = await ValuesSite.begin();
  await site.sweepAfter(0);
  await site.name("a", await site.upload("earlier"));
  expect(await site.sweepAfter(0, true)).toMatchObject({ Needed: { Count: 1, Bytes: 3 } });
  await site.sweepAfter(0);
  rmSync(join(site.dir, "earlier"), { recursive: true });
  expect(await site.sweepAfter(0)).toMatchObject({ Needed: { Count: 1, Bytes: 3 } });
  await site.forget("a");
  await site.sweepAfter(0);
  expect(await site.sweepAfter(11)).toMatchObject({ Deleted: { Count: 1 } });
});

test("a copy of a directory does not continue the backup until its original is gone", async () => {
  const site = await ValuesSite.begin({});
  await site.cluster.stop("n1");
  const copy = new ValuesSite(["n1"], site.dir);
  cpSync(site.cluster.dir("n1"), copy.cluster.dir("n1"), { recursive: true });
  const files = site.files("log");
  await copy.start("n1", { backup: {} });
  await copy.write();
  await copy.cluster.until(() => copy.alarm?.includes("this directory is a copy") === true);
  expect(site.files("log")).toEqual(files);
  rmSync(site.cluster.dir("n1"), { recursive: true });
  await copy.save();
});
