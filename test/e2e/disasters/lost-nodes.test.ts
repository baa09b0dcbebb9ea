/** The rows of the table "When nodes are lost" in docs/operations.md, in its order. */
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { waitFor } from "../harness.ts";
import { Site } from "./site.ts";

const majority = ["--founding", "majority"];

/** Three nodes that all have the state `first`. */
async function started(...flags: string[]): Promise<Site> {
  const site = await Site.open();
  await site.serve([1, 2, 3], ...flags);
  await site.write(1, "first");
  for (const n of [1, 2, 3]) await site.has(n, "first");
  return site;
}

function filesOf(dir: string): unknown[] {
  const names = readdirSync(dir, { recursive: true, encoding: "utf8" }).sort();
  return names.map((name) => [name, statSync(join(dir, name)).mtimeMs]);
}

/** Makes the cluster `new` from the directory of n1. */
async function rescue(site: Site): Promise<void> {
  await site.stop(1, 2, 3);
  const [file, before] = [join(site.dir, "rescued"), filesOf(site.data(1))];
  const { err } = await site.ok("backup", "--data-dir", site.data(1), file);
  expect(err).toMatch(/log of n1 ends at term \d+, index \d+[^]*unacknowledged writes may appear/);
  expect(filesOf(site.data(1))).toEqual(before);
  expect(readdirSync(site.dir).sort()).toEqual(["prod", "rescued"]);
  await site.init("new");
  await site.restore(file, 1, 2, 3);
  await site.serve([1, 2, 3]);
}

test("a minority is down, then a majority, then a minority loses its disk", async () => {
  const site = await started();
  await site.stop(3);
  await site.write(1, "second");

  await site.stop(2);
  expect(await site.status(1, /no leader/)).not.toContain("member rm");
  // A node that still trusts a dead leader forwards the write, and cannot know its outcome.
  await expect.poll(() => site.ask(1, "/readyz"), { timeout: 30_000 }).toBe(503);
  expect(await site.put(1, "refused")).toBe(503);
  expect(await site.ask(1, "/state/first?consistency=stale")).toBe(200);
  // A cluster that exists does not wait for all its members again.
  await site.serve([2]);
  expect(await site.has(2, "second")).toBe(true);

  await site.loseDisks(3);
  expect(await site.start(3).ended).toBe(70);
  await site.stop(3);
  await site.status(2, /n3 is unreachable.*slct member rm n3/);
  await site.ok("member", "rm", "n3", "--yes");
  await site.ok("init", site.machine(4), "--join", site.path("n1"), "--out", site.path());
  await site.ok("member", "add", site.machine(4));
  await site.serve([4]);
  await site.ok("wait", "--healthy");
  expect(await site.has(4, "second")).toBe(true);
});

test("a majority loses its disks: the empty nodes found nothing, and the rescue keeps the whole log", async () => {
  const site = await started();
  // Without n3, each acknowledged write is on the disk of n1. As a follower, it learns only later that it is committed.
  await site.stop(3);
  await waitFor("n2 to lead", async () => (await site.slct("lead", "n2")).code === 0);
  expect((await site.slct("backup", "--data-dir", site.data(1), join(site.dir, "early"))).err).toContain("is in use");
  const ids = Array.from({ length: 20 }, (_, n) => `order-${n}`);
  await Promise.all(ids.map((id) => site.write(2, id)));
  await site.stop(1, 2);
  await site.loseDisks(2, 3);

  const empty = [site.start(2), site.start(3)];
  await waitFor("them to meet", () => empty.every(({ log }) => log.includes('waiting for n1"')));
  // The refusal comes after --leader-grace-ms, which is longer than an election takes.
  expect(await site.put(2, "refused")).toBe(503);
  expect(await site.status(2, /no leader and no data.*slct backup --data-dir/)).not.toContain("member rm");

  site.start(1);
  expect(await Promise.all(empty.map(({ ended }) => ended))).toEqual([70, 70]);
  await site.stop(1);
  const again = site.start(2, ...majority);
  expect([await again.ended, again.log]).toEqual([78, expect.stringContaining("n1 knows node n2 with another data")]);

  await rescue(site);
  for (const id of ids) expect(await site.has(3, id), id).toBe(true);
});

test("the empty nodes have founded a cluster: the survivor stops its writes for good, and is rescued", async () => {
  const site = await started(...majority);
  await site.stop(1);
  await site.loseDisks(2, 3);
  await site.serve([2, 3], ...majority);
  await site.write(2, "lost");
  expect(await site.status(2, /n1 is unreachable, and was never seen here/)).not.toContain("member rm");

  site.start(1, ...majority);
  const status = await site.status(2, /n2 has the alarm state_mismatch[^]*n3 has the alarm state_mismatch/);
  expect(status).toMatch(/^n1 .* other data /m);
  expect(status).not.toMatch(/unreachable|member rm/);
  expect(await site.put(2, "refused")).toBe(503);

  await site.stop(1, 2, 3);
  await site.serve([2, 3], ...majority);
  expect(await site.put(2, "refused")).toBe(503);
  // The way out for an operator who wants to keep the new cluster. It does not touch the directory of n1.
  await site.ok("member", "rm", "n1", "--yes");
  await site.write(2, "accepted");

  await rescue(site);
  expect([await site.has(2, "first"), await site.has(2, "lost")]).toEqual([true, false]);
});

test("all disks are lost, and one node is at first restored from another backup", async () => {
  const site = await started();
  const [older, newer] = [join(site.dir, "older"), join(site.dir, "newer")];
  await site.ok("backup", older);
  await site.write(1, "second");
  await site.ok("backup", newer);
  await site.write(1, "lost");
  await site.loseDisks(1, 2, 3);

  await site.init("new");
  await Promise.all([site.restore(older, 1), site.restore(newer, 2, 3)]);
  for (const n of [1, 2, 3]) site.start(n);
  // Only the leader refuses writes, and that may be n3.
  for (const n of [1, 2, 3]) await site.status(n, /state_mismatch.*not restored from the same backup/);
  expect(await site.put(2, "refused")).toBe(503);

  await site.loseDisks(1);
  await site.restore(newer, 1);
  await site.serve([1]);
  await site.write(1, "third");
  expect([await site.has(1, "second"), await site.has(1, "lost")]).toEqual([true, false]);
});
