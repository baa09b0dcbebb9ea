/**
 * The sending side of a snapshot: how long it waits for what.
 */
import { expect, test } from "vitest";
import { SnapshotSource } from "../../../cluster/snapshots/source.ts";
import { cutIndex } from "../../../cluster/snapshots/kept-log.ts";
import type { SnapshotNotice } from "../../../cluster/links.ts";
import type { RaftStatus } from "../../../raft/types.ts";
import type { ReadView } from "../../../cluster/storage.ts";
import { ManualTime } from "../manual-time.ts";
import { readViewOf } from "./read-view.ts";

const minuteMs = 60_000;
const view = readViewOf(new Map([["k", 1]]), { index: 7, term: 3 });

type Follower = RaftStatus["progress"][string];

/** The source of a leader, whose Raft waits for a snapshot to reach n2. `steps` is what it does. */
function open(readView: () => Promise<ReadView>) {
  const time = new ManualTime();
  const steps: string[] = [];
  const offers: SnapshotNotice[] = [];
  const waiting: Follower = { matchIndex: 0, nextIndex: 1, heard: "yes", mode: "snapshot", lost: false };
  const raft = { commitIndex: 100, progress: { n2: waiting } as Record<string, Follower> };
  const source = new SnapshotSource({
    store: { readView, flushedIndex: 5 },
    header: () => ({ clusterId: "c", nowMs: 1, configuration: Buffer.alloc(0), version: 1 }),
    raft: {
      term: 3,
      status: () => ({ role: "leader", ...raft }),
      snapshotFailed: (id) => steps.push(`Raft hears that ${id} has none`),
    },
    send(to, notice) {
      steps.push(`${to} ${notice.step} ${notice.index}`);
      offers.push(notice);
    },
    time,
    logger: { info: () => undefined, warn: () => steps.push("given up") },
  });
  time.every(1000, () => source.tick());
  const has = (matchIndex: number) => void (raft.progress = { n2: { ...waiting, mode: "replicate", matchIndex } });
  return { source, time, steps, offers, raft, has, needed: () => source.needs.map(({ index }) => index) };
}

test("a view that takes long to open is offered, and given up a minute after the last pull", async () => {
  // On a file system without hard links, all tables are copied first.
  let opened: (view: ReadView) => void = () => undefined;
  const { source, time, steps, needed } = open(() => new Promise((resolve) => (opened = resolve)));
  source.begin("n2", true);
  await time.pass(10 * minuteMs);
  expect([steps, source.count]).toEqual([[], 1]);
  // The view will be of this index or a later one, and the member needs the entries behind it.
  expect(needed()).toEqual([5]);
  opened(view);
  await time.pass(minuteMs);
  expect(new Set(steps)).toEqual(new Set(["n2 offer 7"]));
  await time.pass(2000);
  expect([steps.includes("given up"), source.count]).toEqual([true, 0]);
  source.close();
});

test("when a member asks for a snapshot and then Raft does too, Raft hears how it ended", async () => {
  const { source, time, steps, offers, needed } = open(() => Promise.resolve(view));
  source.onNotice("n2", { step: "wanted", id: "", term: 3, index: 0, lastTerm: 0 });
  source.begin("n2");
  await time.pass(100);
  const [offer] = offers;
  if (offer === undefined) throw new Error("nothing was offered");
  source.onNotice("n2", { ...offer, step: "done" });
  await time.pass(5000);
  // The log behind the snapshot is kept until the member has restarted and Raft hears from it.
  expect(needed()).toEqual([7]);
  await time.pass(2 * minuteMs);
  expect(steps).toContain("Raft hears that n2 has none");
  source.close();
});

test("a member that has just got what it asked for, and needs a newer one, gets that at once", async () => {
  const { source, time, offers } = open(() => Promise.resolve(view));
  source.onNotice("n2", { step: "wanted", id: "", term: 3, index: 0, lastTerm: 0 });
  await time.pass(100);
  const [first] = offers;
  if (first === undefined) throw new Error("nothing was offered");
  source.onNotice("n2", { ...first, step: "done" });
  source.begin("n2");
  await time.pass(100);
  expect(offers.map(({ id }) => id === first.id)).toEqual([true, false]);
  source.close();
});

test("the log is kept for a member that catches up after a snapshot, while it makes progress", async () => {
  const ends: [why: string, end: (of: ReturnType<typeof open>) => void | Promise<void>][] = [
    ["it has everything", ({ has }) => has(100)],
    ["it was removed", ({ raft }) => void (raft.progress = {})],
    ["it needs another snapshot", ({ raft }) => void (raft.progress["n2"] = { ...n2Of(raft), mode: "snapshot" })],
    ["it is stuck or gone", ({ time }) => time.pass(minuteMs)],
  ];
  const n2Of = ({ progress }: ReturnType<typeof open>["raft"]) => progress["n2"] as Follower;
  for (const [why, end] of ends) {
    const opened = open(() => Promise.resolve(view));
    const { source, time, offers, has, needed } = opened;
    source.begin("n2");
    await time.pass(100);
    source.onNotice("n2", { ...(offers[0] as SnapshotNotice), step: "done" });
    has(7);
    await time.pass(2000);
    expect(needed()).toEqual([7]);
    // Slower than the writes, and for longer than a transfer may pause.
    for (let index = 8; index < 30; index++) {
      has(index);
      await time.pass(10_000);
      expect(needed()).toEqual([index]);
    }
    await end(opened);
    await time.pass(2000);
    expect(needed(), why).toEqual([]);
    source.close();
  }
});

test("the log is cut below what each member needs, up to a limit, and not when the disk is nearly full", () => {
  const gibibyte = 2 ** 30;
  const log = { flushedIndex: 100, isTight: false, bytesFrom: (index: number) => (101 - index) * (gibibyte / 10) };
  const [late, later, small] = [
    { index: 95, snapshotBytes: 0 },
    { index: 80, snapshotBytes: 3 * gibibyte },
    { index: 80, snapshotBytes: gibibyte },
  ];
  expect(cutIndex([], log)).toBe(100);
  expect(cutIndex([{ index: 120, snapshotBytes: 0 }], log)).toBe(100);
  expect(cutIndex([late, later], log)).toBe(80);
  expect(cutIndex([late, small], log)).toBe(95);
  expect(cutIndex([late, later], { ...log, isTight: true })).toBe(100);
});

test("a member that crashes before it installs its snapshot does not wait a minute for the next one", async () => {
  const { source, time, steps, offers } = open(() => Promise.resolve(view));
  source.begin("n2");
  await time.pass(100);
  const [offer] = offers;
  if (offer === undefined) throw new Error("nothing was offered");
  source.onNotice("n2", { ...offer, step: "done" });
  source.onLink("n2");
  await time.pass(6000);
  expect(steps).toContain("Raft hears that n2 has none");
  source.close();
});
