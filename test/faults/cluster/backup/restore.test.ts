/** A restore from a continuous backup gives the records that the cluster had, or says why it cannot. */
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { findBackup } from "../../../../cluster/backup/find.ts";
import type { StateMark } from "../../../../cluster/links.ts";
import { openObjectStore } from "../../../../cluster/object-store/open.ts";
import { randomOf } from "../../../raft/node.ts";
import { addressOf } from "../../../cluster/local-member.ts";
import { flipBit, Site } from "../../../cluster/backup/site.ts";

const markOf = ({ index, hash }: StateMark) => ({ index, hash });

async function failureOf(restoring: Promise<unknown>): Promise<string> {
  return restoring.then(
    () => "it was restored",
    (error: Error) => error.message,
  );
}

test("20 random indexes have the live hashes, across leaders, a change of members and restarts", async () => {
  const site = await Site.open(["n1", "n2", "n3"]);
  const { cluster } = site;
  const random = randomOf(56);
  const marks: StateMark[] = [];
  const work = async () => {
    for (let n = 0; n < 5; n++) marks.push(await site.write(1 + Math.floor(random() * 40)));
  };
  await work();
  for (const id of ["n1", "n2", "n3"]) await site.restart(id);
  await work();
  await site.start("n4", { join: true });
  await cluster.node("n1").change({ kind: "add", ...addressOf("n4") });
  await cluster.until(() => site.replicas[0]?.members.all.filter(({ voter }) => voter).length === 4);
  await work();
  const leader = cluster.leader();
  await cluster.stop(leader);
  await cluster.write(1);
  await cluster.node(cluster.leader()).change({ kind: "remove", id: leader });
  await work();
  await site.save();

  const restored = [];
  for (const { index } of marks) restored.push(await site.restore({ index }));
  expect(restored.map(markOf)).toEqual(marks.map(markOf));
});

test("a restore stops at a time, and says when the backup does not have it", async () => {
  const site = await Site.open();
  const wanted = await site.write(5);
  site.aheadMs += 1000;
  const last = await site.save(5);
  expect(await site.restore({ timeMs: wanted.timeMs })).toMatchObject({ ...markOf(wanted), isAtEnd: false });
  expect(await site.restore({ timeMs: last.timeMs + 60_000 })).toMatchObject({ isAtEnd: true });
  await expect(site.restore({ timeMs: 1000 })).rejects.toThrow(
    /does not reach back so far: to 1970.* It begins at 20\d\d-/,
  );
  await expect(site.restore({ index: last.index + 1000 })).rejects.toThrow(/ ends at 20\d\d-/);
});

test.for([
  ["missing", rmSync, (first: number) => `/c/log/ lacks the entries ${first} to ${first}`],
  ["damaged", flipBit, (first: number) => `${first} is damaged: its checksum is wrong`],
] as const)("a %s object of the log is named, and the time that is offered works", async ([, spoil, textOf]) => {
  const site = await Site.open();
  const before = await site.save();
  site.aheadMs += 1000;
  await site.save();
  const path = site.files("log").at(-1) ?? "";
  await site.save();
  await site.cluster.stop("n1");
  spoil(path);

  const message = await failureOf(site.restore());
  expect(message).toContain(textOf(before.index + 1));
  const timeMs = Date.parse(/To restore it: --at (\S+)$/.exec(message)?.[1] ?? "");
  expect(await site.restore({ timeMs })).toMatchObject(markOf(before));
});

test("a damaged snapshot is replaced by an earlier one and more log", async () => {
  const site = await Site.open();
  await site.save(5);
  site.aheadMs += 86_400_000;
  await site.cluster.until(() => site.files("snapshots").length === 2);
  const last = await site.save(5);
  await site.cluster.stop("n1");
  const [first = "", second = ""] = site.files("parts");
  flipBit(second);
  const damage = [`file:${second} is damaged: its checksum is wrong. The restore begins with an earlier snapshot`];
  expect(await site.restore()).toMatchObject({ ...markOf(last), damage });
  rmSync(first);
  await expect(site.restore()).rejects.toThrow(`${first} is missing, and the backup has no earlier snapshot`);
});

test("a restore begins again if the retention deletes what it was about to read", async () => {
  const site = await Site.open();
  const last = await site.save();
  const expiring = [...site.files("snapshots"), ...site.files("parts")];
  const beforeRead = async () => {
    if (expiring.length === 0) return;
    site.aheadMs += 86_400_000 + 1000;
    await site.cluster.until(() => site.files("snapshots").length === 2);
    for (const file of expiring.splice(0)) rmSync(file);
  };
  const restored = await site.restore({}, [], beforeRead);
  expect(restored.damage).toEqual([]);
  expect(restored.index).toBeGreaterThanOrEqual(last.index);
});

test("two copies of one directory that write at once are found by the hashes", async () => {
  const site = await Site.open();
  await site.cluster.stop("n1");
  const copy = new Site();
  cpSync(site.cluster.dir("n1"), copy.cluster.dir("n1"), { recursive: true });
  cpSync(site.dir, copy.dir, { recursive: true });
  await Promise.all([site.start("n1"), copy.start("n1")]);
  await Promise.all([site.cluster, copy.cluster].map((cluster) => cluster.write(1)));
  await Promise.all([site.change({ AttemptsMax: 7 }), copy.change({ BackupTo: `file:${copy.dir}` })]);
  await copy.cluster.until(() => copy.status?.url === `file:${copy.dir}`);
  copy.aheadMs += 1000;
  await Promise.all([site.save(), copy.save()]);
  const kept = new Set(copy.files("log"));
  // The next upload waits until the node has a hash for its last entry.
  await copy.restart("n1", { backup: { intervalMs: 3_600_000 } });
  await copy.cluster.until(() => (copy.status?.index ?? 0) > 0);
  const last = await copy.write(20);
  await copy.cluster.until(() => copy.replicas[0]?.health.consistency.latest?.index === last.index);
  await Promise.all([site.cluster.stop("n1"), copy.cluster.stop("n1")]);
  for (const path of kept) rmSync(path);
  cpSync(join(site.dir, "c/log"), join(copy.dir, "c/log"), { recursive: true });
  await expect(copy.restore()).rejects.toThrow(/gives other records than the cluster had.*\n.* --index \d+$/);
});

test("among several clusters at one URL, the restore asks which one", async () => {
  const site = await Site.open();
  const find = async (dir: string, clusterId?: string) => {
    const store = openObjectStore(`file:${dir}`, {});
    return (await findBackup({ store, keys: [], clusterId, signal: new AbortController().signal })).url;
  };
  await site.cluster.stop("n1");
  const other = new Site(["n1"], site.dir);
  await other.start("n1", { config: { clusterId: "c-2" } });
  await other.save();
  expect(other.cluster.count("n1", "backup.others")).toBe(1);
  await expect(find(site.dir)).rejects.toThrow(
    /several clusters. Choose one:\n--from-cluster c-2 \(last write 20.*\), \d.*\n--from-cluster c /,
  );
  await expect(find(site.dir, "d")).rejects.toThrow("has no backup of cluster d. Choose one:");
  await expect(find(join(site.dir, "none"))).rejects.toThrow("has no backup with a complete snapshot");
  expect(await find(site.dir, "c")).toBe(`file:${site.dir}/c`);
  expect(await find(join(site.dir, "c-2"))).toBe(`file:${site.dir}/c-2`);
});
