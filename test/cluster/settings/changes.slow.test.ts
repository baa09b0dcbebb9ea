/** Changes of the settings of a running cluster, and members that do not share their store. */
import { createHash } from "node:crypto";
import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { expect, test } from "vitest";
import { openMemory } from "../../../cluster/object-store/memory.ts";
import { openObjectStore } from "../../../cluster/object-store/open.ts";
import type { RestartingNode } from "../../../cluster/restarting-node.ts";
import { parseKey, type Key } from "../../../protocol/large-values.ts";
import { minuteMs, ValuesSite } from "../values/site.ts";

const { signal } = new AbortController();
const content = Buffer.from("123");
const sha256 = createHash("sha256").update(content).digest("hex");

/** @param meanwhile happens while the store waits for the bytes */
function upload(node: RestartingNode, meanwhile?: () => Promise<unknown>): Promise<string> {
  async function* chunks() {
    await meanwhile?.();
    yield content;
  }
  return node.values.put("", { bytes: content.length, sha256, chunks: chunks() }, signal);
}

async function download(node: RestartingNode, key: string): Promise<string | undefined> {
  const found = await node.values.get(parseKey(key) as Key, signal);
  return found && String(await buffer(found.chunks));
}

async function withValue() {
  const site = await ValuesSite.begin();
  const key = await upload(site.node);
  await site.name("a", key);
  const dir = join(site.cluster.root, "next");
  const untilCopied = () => site.cluster.until(() => site.node.replica?.settings.current.earlierValuesTo?.length === 0);
  return { site, key, dir, ValuesTo: `file:${dir}`, untilCopied };
}

test("a store that lacks a value is refused, and one that has it also gets those that no run names yet", async () => {
  const { site, key, dir, ValuesTo, untilCopied } = await withValue();
  await expect(site.change({ ValuesTo })).rejects.toThrow("lacks 1 large value that runs need");
  await expect(site.change({ ValuesTo: "" })).rejects.toThrow("Runs still need 1 large value");
  cpSync(site.dir, dir, { recursive: true });
  const later = await upload(site.node);
  await site.change({ ValuesTo });
  await untilCopied();
  rmSync(site.dir, { recursive: true });
  expect([await download(site.node, key), await download(site.node, later)]).toEqual(["123", "123"]);
});

test("the cluster copies the values if it is told to, and acknowledges no upload to the store that it has left", async () => {
  const { site, key, ValuesTo, untilCopied } = await withValue();
  const late = upload(site.node, () => site.change({ ValuesTo, MissingValues: "copy" }));
  await expect(late).rejects.toThrow("The store was changed during the upload");
  expect(await download(site.node, key)).toBe("123");
  await untilCopied();
  rmSync(site.dir, { recursive: true });
  expect(await download(site.node, key)).toBe("123");
});

test("a store that is down is left only if its values are given up", async () => {
  const site = new ValuesSite();
  const values = openMemory();
  site.values = values;
  await site.start("n1");
  await site.write();
  await site.name("a", await upload(site.node));
  values.isDown = true;
  const ValuesTo = `file:${site.dir}`;
  await expect(site.change({ ValuesTo })).rejects.toThrow("lacks 1 large value");
  expect(await site.change({ ValuesTo, MissingValues: "abandon" })).toMatchObject({ EarlierValuesTo: [] });
});

test("a dry run counts what shorter times delete, and changes nothing", async () => {
  const site = await ValuesSite.begin({});
  const key = await upload(site.node);
  await site.put("old", 1);
  await site.sweepAfter(0);
  for (const days of [1, 2]) {
    await site.save();
    site.aheadMs += 25 * 60 * minuteMs;
    await site.cluster.until(() => site.cluster.count("n1", "backup.snapshot") > days);
  }
  await site.put("new", 1);
  const { Before, Deletes } = await site.change({ RetentionMs: 60 * minuteMs, BackupKeepMs: minuteMs }, true);
  expect(Deletes).toMatchObject({ States: { IsComplete: true }, Snapshots: { Count: 2 }, Values: { Count: 1 } });
  expect(Deletes.States?.Examples).not.toContain("new");
  expect([(await site.node.settings.read()).Settings, site.has(key)]).toEqual([Before, [true]]);
});

test("the backup moves to another store, and changes at two members do not undo each other", async () => {
  const site = await ValuesSite.begin({}, ["n1", "n2", "n3"]);
  const dir = join(site.cluster.root, "next");
  await Promise.all([
    site.cluster.node("n1").settings.change({ BackupTo: `file:${dir}` }, false),
    site.cluster.node("n2").settings.change({ AttemptsMax: 7 }, false),
    site.cluster.node("n3").settings.change({ SelectsMax: 77 }, false),
  ]);
  expect((await site.node.settings.read()).Settings).toMatchObject({ AttemptsMax: 7, SelectsMax: 77 });
  await site.cluster.until(() => site.status?.url === `file:${dir}` && site.status.index > 0);
  expect(existsSync(join(dir, "c/snapshots"))).toBe(true);
  expect([site.alarmOf("settings_differ"), site.alarmOf("stores_differ")]).toEqual([undefined, undefined]);
});

test("members with different stores at one URL raise an alarm, and take no value until they share one", async () => {
  const site = new ValuesSite(["n1", "n2"]);
  const [shared, other] = [openMemory(), openMemory()];
  for (const [id, store] of Object.entries({ n1: shared, n2: other })) {
    site.values = store;
    await site.start(id);
  }
  await site.cluster.until(() => site.replicas.every(({ health }) => health.alarms.has("stores_differ")));
  for (const id of ["n1", "n2"])
    await expect(upload(site.cluster.node(id))).rejects.toThrow("do not share their store");
  site.values = shared;
  await site.restart("n2");
  await site.write();
  await site.cluster.until(() => site.alarmOf("stores_differ") === undefined);
  expect(await download(site.cluster.node("n2"), await upload(site.cluster.node("n1")))).toBe("123");
});

test("a member with an old copy of the store takes no value, although it finds what the others wrote", async () => {
  const site = await ValuesSite.begin(false, ["n1", "n2"]);
  await upload(site.cluster.node("n1"));
  await site.cluster.stop("n2");
  const copy = site.cluster.dir("copy");
  cpSync(site.dir, copy, { recursive: true });
  site.values = Object.defineProperty(openObjectStore(`file:${copy}`, {}), "url", { value: site.values.url });
  await site.start("n2");
  await site.cluster.until(() => site.cluster.node("n2").ready());
  await expect(upload(site.cluster.node("n2"))).rejects.toThrow("n1 does not find what n2 wrote");
});
