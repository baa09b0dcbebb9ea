import { expect, it } from "vitest";
import { readConfiguration } from "../../cluster/members/configuration.ts";
import { encodeEntry, stampEntry } from "../../cluster/codec.ts";
import { accepted, brief, heartbeatResponse, rejected, requestVote, vote } from "../raft/messages.ts";
import { build, open, stamped, turns } from "./driver-fixture.ts";

it("entries that arrive during a write go into the next write together", async () => {
  const { log, writes, nextWrite, propose, progress, seen } = await open();
  log.slow = true;
  const first = nextWrite();
  propose("a");
  await first;
  for (const name of ["b", "c", "d"]) propose(name);
  const second = nextWrite();
  writes[0]?.end();
  await second;
  expect(seen.applied).toEqual(["a"]);
  writes[1]?.end();
  await progress();
  expect(seen.applied).toEqual(["a", "b", "c", "d"]);
  expect(writes.map(({ entries }) => entries)).toEqual([1, 3]);
});

it("committed entries are applied during a slow write, in several turns", async () => {
  const { log, writes, nextWrite, raft, driver, hooks, propose, seen, clock } = await open();
  hooks.onApplied = () => (clock.ms += 1);
  raft.propose(Array.from({ length: 20 }, (_, n) => stamped(`${n}`)));
  log.slow = true;
  const first = nextWrite();
  driver.wake();
  await first;
  const second = nextWrite();
  propose("last");
  writes[0]?.end();
  await second;
  await turns();
  expect(seen.applied).toHaveLength(20);
  expect(Math.max(...seen.steps)).toBe(0.004);
  writes[1]?.end();
  await turns();
  expect(seen.applied.at(-1)).toBe("last");
});

it("no call of wake is lost, at any point of the loop", async () => {
  const { propose, seen, hooks } = await open();
  const last = 12;
  await new Promise<void>((resolve) => {
    hooks.onApplied = (name) => {
      const hops = Number(name) + 1;
      if (hops > last) return resolve();
      let later = Promise.resolve();
      for (let hop = 0; hop < hops; hop++) later = later.then(() => undefined);
      void later.then(() => propose(`${hops}`));
    };
    propose("0");
  });
  expect(seen.applied).toHaveLength(last + 1);
});

it("turns without a write do not block messages and ticks", async () => {
  const { driver, raft, hooks } = await open();
  let reads = 0;
  let isOver = false;
  hooks.onReads = () => {
    reads++;
    if (!isOver) raft.readIndex(reads + 1);
  };
  raft.readIndex(1);
  driver.wake();
  for (let n = 0; n < 10; n++) await new Promise((resolve) => setImmediate(resolve));
  isOver = true;
  await driver.close();
  expect(reads).toBeGreaterThan(2);
  expect(reads).toBeLessThan(20);
});

it.each([
  ["many entries", 1000, 0, 256],
  ["slow entries", 20, 1, 4],
])("applying %s does not block messages and ticks", async (_, count, msEach, mostInATurn) => {
  const { driver, raft, hooks, seen, clock, progress } = await open();
  let isLet = true;
  let last = 0;
  const turns: number[] = [];
  const whenAnythingRuns = () => {
    if (seen.applied.length > last) turns.push(seen.applied.length - last);
    last = seen.applied.length;
    if (isLet) setImmediate(whenAnythingRuns);
  };
  whenAnythingRuns();
  hooks.onApplied = () => (clock.ms += msEach);
  const names = Array.from({ length: count }, (_, n) => `${n}`);
  raft.propose(names.map((name) => stamped(name)));
  driver.wake();
  while (seen.applied.length < count) await progress();
  await driver.close();
  isLet = false;
  expect(seen.applied).toEqual(names);
  expect(Math.max(...turns)).toBe(mostInATurn);
  expect(Math.max(...seen.steps)).toBe((mostInATurn * msEach) / 1000);
});

it("one slow entry does not block messages and ticks, and its changes are not visible before its end", async () => {
  const { driver, raft, engine, seen, clock } = await open();
  const read = engine.view.get.bind(engine.view);
  engine.view.get = (key) => {
    clock.ms += 0.01;
    return read(key);
  };
  const cases = (n: number) => Array.from({ length: 10 }, (_, at) => ({ op: "recv", chan: `${n}-${at}` }) as const);
  const selects = Array.from({ length: 1000 }, (_, n) => ({ id: `${n}`, choice: "random", cases: cases(n) }) as const);
  const entry = encodeEntry({ node: "n1", epoch: 1, seq: 1 }, { kind: "put", id: "large", digest: "", selects });
  stampEntry(entry, 6000);
  raft.propose([entry]);
  driver.wake();
  let others = 0;
  for (; seen.applied.length === 0; others++) {
    expect(engine.view.size).toBe(1);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await driver.close();
  expect(others).toBeGreaterThan(10);
  expect(Math.max(...seen.steps)).toBeLessThan(0.01);
  expect(read("s\0large")).toBeDefined();
});

it("log time never goes back", async () => {
  const { propose, progress, seen } = await open();
  for (const stampMs of [6000, 4000, 7000, 6999]) propose("x", stampMs);
  await progress();
  expect(seen.stamps).toEqual([6000, 6000, 7000, 7000]);
  expect(seen.terms).toEqual([1]);
});

it("a configuration is written as a record, and the engine forgets the waits of a removed node", async () => {
  const { driver, raft, engine, configurations, progress, seen } = await open();
  const ref = { node: "n2", epoch: 3, seq: 1 };
  const demand = { kind: "demand", for: "poll", prefix: "", max: 1, leaseMs: 1000, park: true, ref } as const;
  await engine.submit(demand);
  expect(engine.machine.demandCount).toBe(1);
  const member = { id: "n2", peer: "h:1", api: "http://h" };
  for (const change of [{ kind: "add", member } as const, { kind: "remove", id: "n2" } as const]) {
    expect(raft.changeMembers(change).ok).toBe(true);
    driver.wake();
    await progress();
  }
  expect(configurations.map(({ members, removed }) => [members.length, removed])).toEqual([
    [2, []],
    [1, ["n2"]],
  ]);
  expect(readConfiguration(engine)).toEqual(configurations[1]);
  expect(engine.machine.demandCount).toBe(0);
  expect(seen.applied).toEqual(["forget"]);
  // An earlier request of the removed node comes into the log only now.
  const late = encodeEntry(ref, demand);
  stampEntry(late, 6000);
  raft.propose([late]);
  driver.wake();
  await progress();
  expect(engine.machine.demandCount).toBe(0);
  expect(seen.applied).toEqual(["forget", "demand", "forget"]);
  expect(seen.fatal).toEqual([]);
});

it("a failed write is fatal: its entries are not applied, and nothing runs afterwards", async () => {
  const { driver, log, writes, nextWrite, propose, progress, seen } = await open();
  log.slow = true;
  const began = nextWrite();
  propose("a");
  await began;
  const over = progress();
  writes[0]?.end(new Error("disk is full"));
  await over;
  propose("b");
  await driver.close();
  expect(seen.fatal).toEqual([new Error("disk is full")]);
  expect(seen.applied).toEqual([]);
  expect(writes).toHaveLength(1);
});

it.each([true, false])(
  "B10 a vote is sent after it is written, and never if the write fails (fails: %s)",
  async (fails) => {
    const { log, writes, nextWrite, sent, seen, step } = build(["n1", "n2", "n3"]);
    log.slow = true;
    const began = nextWrite();
    step(requestVote(1, [0, 0]));
    await began;
    await turns();
    expect(sent).toEqual([]);
    const error = new Error("the disk is gone");
    writes[0]?.end(fails ? error : undefined);
    await turns();
    step(requestVote(1, [0, 0]));
    await turns();
    expect(sent.map(brief)).toEqual(fails ? [] : ["n1>n2 t1 RVr ok", "n1>n2 t1 RVr ok"]);
    expect(seen.fatal).toEqual(fails ? [error] : []);
  },
);

it("L5 a cluster of one responds only after its write", async () => {
  const { log, writes, nextWrite, propose, progress, seen } = await open();
  log.slow = true;
  const began = nextWrite();
  propose("a");
  await began;
  await turns();
  expect(seen.applied).toEqual([]);
  writes[0]?.end();
  await progress();
  expect(seen.applied).toEqual(["a"]);
});

it("L13 a log that cannot be read during replication is fatal, and no more messages are sent", async () => {
  const { raft, log, sent, seen, step, driver } = build(["n1", "n2", "n3"]);
  raft.campaign();
  step();
  await turns();
  step(vote(1, "n3"));
  await turns();
  step(accepted(1, 1, "n3"));
  await turns();
  expect([raft.role, raft.commitIndex]).toEqual(["leader", 1]);
  const error = new Error("the disk is gone");
  log.entries = () => {
    throw error;
  };
  const before = sent.length;
  step(rejected(1, 0, [0, 0]), accepted(1, 0), heartbeatResponse(1, 0));
  await turns();
  expect(seen.fatal).toEqual([error]);
  expect(sent.slice(before)).toEqual([]);
  await driver.close();
});

it("heartbeats are sent during a slow write, but not when the write hangs", async () => {
  const { raft, log, writes, nextWrite, clock, sent, step, driver } = build(["n1", "n2", "n3"]);
  raft.campaign();
  step();
  await turns();
  log.slow = true;
  const began = nextWrite();
  step(vote(1, "n3"));
  await began;
  const ticksUntil = (ms: number) => {
    const before = sent.length;
    clock.ms = ms;
    raft.tick();
    driver.wake();
    driver.sendMeanwhile();
    return sent.slice(before).map(brief);
  };
  const heartbeats = ["n1>n2 t1 HB c0", "n1>n3 t1 HB c0"];
  expect(ticksUntil(100)).toEqual(heartbeats);
  expect(ticksUntil(2500)).toEqual(heartbeats);
  expect(ticksUntil(2501)).toEqual([]);
  writes[0]?.end(new Error("the disk is gone"));
  await turns();
  expect(ticksUntil(200)).toEqual([]);
});

it("closing waits for the current write, and nothing is applied afterwards", async () => {
  const { driver, log, writes, nextWrite, propose, seen } = await open();
  log.slow = true;
  const began = nextWrite();
  propose("a");
  await began;
  let closed = false;
  const closing = driver.close().then(() => (closed = true));
  await new Promise((resolve) => setImmediate(resolve));
  expect(closed).toBe(false);
  writes[0]?.end();
  await closing;
  driver.wake();
  await new Promise((resolve) => setImmediate(resolve));
  expect(seen.applied).toEqual([]);
  expect(seen.fatal).toEqual([]);
});
