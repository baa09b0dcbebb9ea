/**
 * Snapshots between members: complete nodes with real disks in one process. Only the links are in memory.
 */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { ids, SnapshotCluster } from "../../../cluster/snapshots/snapshot-cluster.ts";

let cluster: SnapshotCluster;
beforeEach(async () => {
  cluster = await SnapshotCluster.open();
});
afterEach(async () => {
  cluster.network.onPiece = (piece) => Promise.resolve(piece);
  await cluster.close();
});

function followers(): [string, string] {
  return ids.filter((id) => id !== cluster.leader()) as [string, string];
}

async function alarmsOf(id: string): Promise<readonly string[] | undefined> {
  const { nodes } = await cluster.node(id).cluster();
  return nodes.find((node) => node.id === id)?.alarms.map(({ kind }) => kind);
}

async function expectEqual(): Promise<void> {
  expect(new Set(await cluster.hashes()).size).toBe(1);
  expect(cluster.fatal.map(String)).toEqual([]);
}

/** Isolates a node until the others have compacted entries that it needs. */
async function leftBehind(id: string): Promise<void> {
  cluster.network.isolate(id);
  await cluster.writeBeyond(id);
  cluster.network.heal();
}

/** Makes streams wait after their first pieces, until {@link release} is called. */
function stall(pieces = 2): { readonly release: () => void; readonly stalled: () => boolean } {
  let open = (): void => undefined;
  const gate = new Promise<void>((resolve) => (open = resolve));
  let seen = 0;
  cluster.network.onPiece = async (piece) => {
    if (++seen > pieces) await gate;
    return piece;
  };
  return { release: () => open(), stalled: () => seen > pieces };
}

test("H17 a node that needs compacted entries catches up with one snapshot and the log behind it", async () => {
  const [away] = followers();
  await leftBehind(away);
  await cluster.until(() => cluster.hasLogged(away, "snapshot.installed"));
  await cluster.write(100);
  await expectEqual();
  expect(cluster.count(away, "snapshot.installed")).toBe(1);
});

test("H11 H18 a transfer that hangs does not delay writes or other members, and is exact at its index", async () => {
  const [away, other] = followers();
  const { release, stalled } = stall();
  await leftBehind(away);
  await cluster.until(stalled);
  expect(cluster.node(away).ready()).toBe(false);
  const before = cluster.node(other).appliedIndex;
  await cluster.write(500);
  await cluster.until(() => cluster.node(other).appliedIndex >= before + 500);
  release();
  await cluster.until(() => cluster.hasLogged(away, "snapshot.installed"));
  await expectEqual();
});

test("H10 the log behind a running transfer is kept, and the member continues from it", async () => {
  const [away, other] = followers();
  const { release, stalled } = stall();
  await leftBehind(away);
  await cluster.until(stalled);
  const leader = cluster.leader();
  const offered = cluster.logs.get(leader)?.findLast(({ event }) => event === "snapshot.sending")?.["index"] as number;
  const last = () => cluster.node(leader).appliedIndex;
  const target = last() + 1000;
  while (last() < target) await cluster.write(300);
  // Without the transfer, the log would have been compacted twice by now.
  const flushed = cluster.node(leader).replica?.store.flushedIndex ?? 0;
  expect(flushed).toBeGreaterThan(offered + 500);
  await cluster.until(() => cluster.firstIndexOf(other) > offered + 1);
  const cuts = cluster.firstIndexOf(other);
  while (cluster.firstIndexOf(other) === cuts) await cluster.write(100);
  expect(cluster.firstIndexOf(leader)).toBeLessThanOrEqual(offered + 1);
  release();
  await cluster.until(() => cluster.hasLogged(away, "snapshot.installed"));
  await expectEqual();
  expect(cluster.count(away, "snapshot.installed")).toBe(1);
  await cluster.until(() => cluster.firstIndexOf(cluster.leader()) > offered + 1);
});

test("H9 a new leader starts its own transfer, which replaces the one before", async () => {
  const [away] = followers();
  const { release, stalled } = stall();
  await leftBehind(away);
  await cluster.until(stalled);
  const first = cluster.leader();
  cluster.network.isolate(first);
  await cluster.until(() => cluster.leader() !== first || cluster.node(first).replica?.raft.role !== "leader");
  release();
  await cluster.until(
    () => cluster.hasLogged(away, "snapshot.receiving", 2) || !cluster.hasLogged(away, "snapshot.received"),
  );
  cluster.network.heal();
  await cluster.until(() => cluster.hasLogged(away, "snapshot.installed"));
  await cluster.write(50);
  await expectEqual();
});

test("H8 a member that restarts during a transfer continues it", async () => {
  const [away] = followers();
  await cluster.write(1500);
  const { release, stalled } = stall(4);
  await leftBehind(away);
  await cluster.until(stalled);
  await cluster.stop(away);
  release();
  await cluster.start(away);
  await cluster.until(() => cluster.hasLogged(away, "snapshot.installed"));
  const sendings = cluster.logs.get(cluster.leader())?.filter(({ event }) => event === "snapshot.sending");
  expect(sendings?.at(-1)).toMatchObject({ resumed: true });
  await expectEqual();
});

test("L11 a damaged part of a stream is refused, and pulled again", async () => {
  const [away] = followers();
  await cluster.write(1500);
  let damaged = 0;
  cluster.network.onPiece = (piece) => {
    if (piece.length > 30_000 && damaged++ % 5 === 0) piece[piece.length - 10] = (piece[piece.length - 10] ?? 0) ^ 1;
    return Promise.resolve(piece);
  };
  await leftBehind(away);
  await cluster.until(() => cluster.hasLogged(away, "snapshot.installed"));
  expect(cluster.count(away, "snapshot.broken")).toBeGreaterThan(2);
  await expectEqual();
});

test("H19 two members in a row get snapshots, and one of them again", async () => {
  const [one, two] = followers();
  await leftBehind(one);
  await cluster.until(() => cluster.hasLogged(one, "snapshot.installed"));
  await leftBehind(two);
  await cluster.until(() => cluster.hasLogged(two, "snapshot.installed"));
  await leftBehind(one);
  await cluster.until(() => cluster.hasLogged(one, "snapshot.installed", 2));
  await expectEqual();
});

test("H12 a node that restarts for a snapshot refuses requests, and has a new epoch afterwards", async () => {
  const [away] = followers();
  const node = cluster.node(away);
  const before = node.replica;
  const begun = cluster.untilLogged(away, "snapshot.intended");
  await leftBehind(away);
  await begun;
  expect(node.replica).toBeUndefined();
  expect(node.ready()).toBe(false);
  await expect(node.submit({ kind: "make", chan: "c", buffer: 1 })).rejects.toMatchObject({ code: "no_leader" });
  await expect(node.fresh({ stale: true, minIndex: 0 })).rejects.toMatchObject({ code: "no_leader" });
  expect(node.appliedIndex).toBe(before?.store.appliedIndex);
  await cluster.until(() => node.replica !== undefined && node.ready());
  expect(node.replica?.epoch).toBe((before?.epoch ?? 0) + 1);
  expect((await node.submit({ kind: "make", chan: "c", buffer: 1 })).outcome.ok).toBe(true);
  expect(await node.metrics()).toContain("slct_raft_term");
  await expectEqual();
});

/**
 * Flips bits in the files of LevelDB. It keeps their length, because LevelDB maps tables into memory and would crash.
 */
async function damage(id: string): Promise<void> {
  const dir = join(cluster.dir(id), "store");
  for (const name of (await readdir(dir)).filter((one) => /^(MANIFEST-\d+|\d+\.(ldb|log))$/.test(one))) {
    const bytes = await readFile(join(dir, name));
    for (let at = 10; at < bytes.length; at += 997) bytes[at] = (bytes[at] ?? 0) ^ 0x20;
    await writeFile(join(dir, name), bytes, { flag: "r+" });
  }
}

test("L10 a node with damaged records votes and appends, refuses requests, and gets a snapshot from the leader", async () => {
  const [damaged, other] = followers();
  await cluster.write(500);
  await cluster.until(() => cluster.firstIndexOf(damaged) > 1);
  await cluster.stop(damaged);
  await damage(damaged);
  const { release, stalled } = stall(0);
  const node = await cluster.start(damaged);
  await cluster.until(stalled);
  expect(node.replica?.needsSnapshot).toBe(true);
  expect(node.ready()).toBe(false);
  await expect(node.fresh({ stale: true, minIndex: 0 })).rejects.toMatchObject({ code: "no_leader" });
  await expect(node.state("s1", { stale: true, minIndex: 0 })).rejects.toThrow("taking over the records");
  expect(await alarmsOf(damaged)).toEqual(["store_damaged"]);
  // Its log still counts, so it forms a majority with the leader.
  await cluster.stop(other);
  await cluster.write(100);
  release();
  await cluster.until(() => cluster.hasLogged(damaged, "snapshot.installed"));
  await cluster.start(other);
  await cluster.until(() => cluster.node(damaged).ready());
  expect(await alarmsOf(damaged)).toEqual([]);
  await expectEqual();
});

test("L10 a running node that finds damaged records ends, and the next start repairs them", async () => {
  const [damaged] = followers();
  await cluster.write(2000);
  await cluster.until(() => cluster.firstIndexOf(damaged) > 1);
  await cluster.stop(damaged);
  await cluster.start(damaged);
  await cluster.until(() => cluster.node(damaged).ready());
  const { replica } = cluster.node(damaged);
  await damage(damaged);
  await expect(
    replica?.store.readView().then(async (view) => {
      for await (const page of view.pages("")) expect(page.length).toBeGreaterThan(0);
    }),
  ).rejects.toMatchObject({ kind: "corrupt" });
  await cluster.stop(damaged).catch(() => undefined);
  // Other parts of the node may have met the same error until it ended.
  expect(new Set(cluster.fatal.splice(0)).size).toBe(1);
  await cluster.start(damaged);
  await cluster.until(() => cluster.hasLogged(damaged, "snapshot.installed"));
  await cluster.write(10);
  await expectEqual();
});
