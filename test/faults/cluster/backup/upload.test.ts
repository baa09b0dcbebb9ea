/** What a node uploads and deletes, and what it does when the store or its content is not as it should be. */
import { randomBytes } from "node:crypto";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { basename } from "node:path";
import { expect, test } from "vitest";
import type { StateMark } from "../../../../cluster/links.ts";
import { parsePeerKeys } from "../../../../cluster/peers/keys.ts";
import { StoreError } from "../../../../cluster/object-store/store.ts";
import { flipBit, Site } from "../../../cluster/backup/site.ts";

const dayMs = 86_400_000;
const markOf = ({ index, hash }: StateMark) => ({ index, hash });
const outage = { error: new StoreError("unreachable", "the store does not respond") };
const allFiles = (site: Site) => [...site.files("log"), ...site.files("parts"), ...site.files("snapshots")];

test("an outage fails no write, keeps the log, raises the alarm after 30 s, and heals without a snapshot", async () => {
  const site = await Site.open();
  const before = await site.save();
  site.fault = outage;
  const first = await site.write(1000);
  await site.cluster.until(() => site.status?.problem === "cannot upload the log: the store does not respond");
  expect([site.alarm, site.status?.index]).toEqual([undefined, before.index]);
  site.aheadMs += 30_000;
  await site.cluster.until(() => site.alarm !== undefined);
  expect(site.alarm).toMatch(/^the backup is 3\d s behind, and cannot upload the log: the store does not respond$/);
  expect(site.cluster.count("n1", "backup.failed")).toBe(1);

  site.fault = undefined;
  const last = await site.save();
  await site.cluster.until(() => site.alarm === undefined && site.status?.lagMs === 0);
  expect(site.files("snapshots")).toHaveLength(1);
  expect(await site.restore({ index: first.index })).toMatchObject(markOf(first));
  expect(await site.restore({ index: last.index })).toMatchObject(markOf(last));
});

test("wrong credentials raise the alarm at once, and a refused delete raises none", async () => {
  const site = new Site();
  site.fault = { error: new StoreError("credentials", "the key is wrong") };
  await site.start("n1", { backup: { keepMs: 1000 } });
  await site.write();
  await site.cluster.until(() => site.alarm?.endsWith("the key is wrong") === true);
  site.fault = { error: new StoreError("denied", "no right"), calls: /^delete/ };
  await site.save();
  await site.save();
  site.aheadMs += 5000;
  await site.cluster.until(() => site.status?.problem === "cannot delete expired objects: no right");
  await site.save();
  expect(site.alarm).toBeUndefined();
});

test("a node that stops uploads its last entries, and no object is empty or repeats an entry", async () => {
  const site = new Site();
  await site.start("n1", { backup: { intervalMs: 3_600_000 } });
  await site.untilFounded();
  const last = await site.write(10);
  await site.cluster.stop("n1");
  expect(await site.restore()).toMatchObject(markOf(last));
  await site.start("n1");
  await site.save();
  await site.cluster.stop("n1");
  const ranges = site.files("log").map((path) => basename(path).split("-").map(Number));
  expect(ranges.filter(([first = 0, last = 0]) => first > last)).toEqual([]);
  expect(ranges.slice(1).map(([first = 0]) => first - 1)).toEqual(ranges.slice(0, -1).map(([, last]) => last));
});

test("after a gap a restore is refused, until this or the next leader has uploaded a snapshot", async () => {
  const site = await Site.open();
  const before = await site.save();
  await site.restart("n1", { backup: false });
  site.aheadMs += 1000;
  const within = await site.write();
  await site.writeBeyond(within.index);
  site.fault = { ...outage, calls: /^put c\/snapshots/ };
  await site.restart("n1");
  await site.cluster.until(() => site.status?.problem.startsWith("cannot upload a snapshot") === true);
  const logged = site.files("log").length;
  await site.write();
  await site.cluster.until(() => site.files("log").length > logged);
  expect(site.status?.index).toBe(0);
  await expect(site.restore()).rejects.toThrow(`lacks the entries ${before.index + 1} to`);

  await site.cluster.stop("n1");
  site.fault = undefined;
  await site.start("n1");
  const last = await site.save();
  expect(await site.restore()).toMatchObject(markOf(last));
  await expect(site.restore({ timeMs: within.timeMs })).rejects.toThrow("The backup continues with a snapshot of");
  // The parts of the unfinished snapshots are gone.
  expect(site.files("parts")).toHaveLength(2);
});

test.for([
  ["the last object of the log is damaged", (site: Site) => flipBit(site.files("log").at(-1) ?? "")],
  ["an object of the log is gone", (site: Site) => rmSync(site.files("log").at(-2) ?? "")],
  ["a part of the snapshot is gone", (site: Site) => rmSync(site.files("parts").at(-1) ?? "")],
  ["the list of the snapshot is damaged", (site: Site) => flipBit(site.files("snapshots").at(-1) ?? "")],
  ["all is gone", (site: Site) => rmSync(site.dir, { recursive: true })],
] as const)("a new leader repairs the backup if %s", async ([, spoil]) => {
  const site = await Site.open();
  await site.save();
  await site.save();
  await site.cluster.stop("n1");
  spoil(site);
  await site.start("n1");
  const last = await site.save();
  expect(await site.restore()).toMatchObject(markOf(last));
});

test("a running node notices that its backup is gone, and uploads a new snapshot", async () => {
  const site = await Site.open();
  await site.save();
  rmSync(site.dir, { recursive: true });
  await site.save();
  site.aheadMs += 10_000;
  await site.cluster.until(() => site.files("snapshots").length > 0);
  const last = await site.save();
  expect(await site.restore()).toMatchObject(markOf(last));
});

test("a node does not touch the backup of another cluster of the same ID", async () => {
  const site = await Site.open();
  await site.save();
  await site.cluster.stop("n1");
  const files = allFiles(site);
  const other = new Site(["n1"], site.dir);
  await other.start("n1", { backup: { keepMs: 1000 } });
  await other.write(20);
  await other.cluster.until(() => other.alarm?.includes("belongs to another cluster of the same ID") === true);
  await other.cluster.stop("n1");
  expect(allFiles(site)).toEqual(files);
});

test("a node with an old copy of its directory does not continue the backup, also when it has passed its end", async () => {
  const site = await Site.open();
  await site.cluster.stop("n1");
  const copy = new Site(["n1"], site.dir);
  cpSync(site.cluster.dir("n1"), copy.cluster.dir("n1"), { recursive: true });
  await site.start("n1");
  const last = await site.save(10);
  await site.cluster.stop("n1");
  for (const count of [1, 20]) {
    await copy.start("n1", { backup: false });
    await copy.write(count);
    await copy.restart("n1");
    await copy.cluster.until(() => copy.alarm?.includes("has entries that this node lacks") === true);
    await copy.cluster.stop("n1");
  }
  expect(await site.restore()).toMatchObject(markOf(last));
});

test("if the leader cannot make the backup, the first member that can uploads", async () => {
  const site = new Site(["n1", "n2", "n3"]);
  await Promise.all([site.start("n1"), site.start("n2"), site.start("n3", { backup: false })]);
  await site.write();
  const uploading = () => site.replicas.filter(({ backup }) => backup?.status().isUploading).map(({ id }) => id);
  for (const [leader, uploader] of [
    ["n3", "n1"],
    ["n2", "n2"],
  ] as const) {
    await site.cluster.node("n1").change({ kind: "transfer", id: leader });
    await site.cluster.until(() => uploading().join() === uploader);
    const { index, hash } = await site.save();
    expect(await site.restore({ index })).toMatchObject({ hash });
  }
});

test("a log that has outgrown its snapshot causes a new one, which has several parts", async () => {
  const site = await Site.open();
  const node = site.cluster.node("n1");
  for (let n = 0; n < 9; n++) {
    const data = Buffer.from(JSON.stringify(randomBytes(2_000_000).toString("base64")));
    await node.submit({ kind: "put", id: `large${n}`, digest: "", data, selects: [] });
  }
  await site.cluster.until(() => site.files("snapshots").length === 2);
  const last = await site.save();
  expect(site.files("parts")).toHaveLength(3);
  expect(await site.restore()).toMatchObject(markOf(last));
});

test("the retention keeps every moment of its time, and the last snapshot for ever", async () => {
  const site = await Site.open(["n1"], { backup: { keepMs: 3 * dayMs } });
  const days = [];
  for (let day = 1; day <= 6; day++) {
    days.push(await site.save(3));
    site.aheadMs += dayMs + 1000;
    await site.cluster.until(() => site.cluster.count("n1", "backup.snapshot") === day + 1);
  }
  // Each snapshot has the log time of the day before. The one of the fourth day is the last that is three days old.
  await site.cluster.until(() => site.files("parts").length === 3);
  for (const kept of days.slice(3)) expect(await site.restore({ timeMs: kept.timeMs })).toMatchObject(markOf(kept));
  await expect(site.restore({ timeMs: days[2]?.timeMs ?? 0 })).rejects.toThrow("does not reach back so far");

  site.aheadMs += 365 * dayMs;
  await site.cluster.until(() => site.files("parts").length === 1 && site.files("log").length === 0);
  expect(await site.restore()).toMatchObject({ hash: days.at(-1)?.hash });
  await site.restart("n1");
  expect(await site.restore(await site.save())).toMatchObject({ damage: [] });
});

test("a new key causes a snapshot, and a node without the last key uploads nothing", async () => {
  const [oldKeys, newKeys] = [parsePeerKeys("a".repeat(64)), parsePeerKeys("b".repeat(64))];
  const site = await Site.open(["n1"], { backup: { keys: oldKeys } });
  const early = await site.save();
  await site.restart("n1", { backup: { keys: [] } });
  await site.cluster.until(() => site.alarmOf("settings_differ")?.includes("Give it --backup-key-file") === true);
  await site.restart("n1", { backup: { keys: newKeys } });
  await site.cluster.until(() => site.alarm?.endsWith("its key is not in the key file") === true);
  await site.restart("n1", { backup: { keys: [...newKeys, ...oldKeys] } });
  await site.cluster.until(() => site.files("snapshots").length === 2);
  const last = await site.save();
  expect(await site.restore({}, newKeys)).toMatchObject(markOf(last));
  expect(await site.restore({ index: early.index }, oldKeys)).toMatchObject(markOf(early));
  await expect(site.restore()).rejects.toThrow("is encrypted");
  const gzipMagic = Buffer.of(0x1f, 0x8b, 0x08);
  expect(allFiles(site).filter((path) => readFileSync(path).subarray(24, 27).equals(gzipMagic))).toEqual([]);
});
