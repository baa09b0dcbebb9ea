import { describe, expect, it } from "vitest";
import { Health } from "../../../cluster/health/health.ts";
import { ManualTime } from "../manual-time.ts";
import type { StateMark } from "../../../cluster/links.ts";
import { alarmKinds, type AlarmKind } from "../../../cluster/links.ts";

const mebibyte = 1024 * 1024;
const freeMin = 512 * mebibyte;
const timeoutMs = 600;
const tickMs = 25;

/** The health of node n1, which is alone unless there are `others`. */
function open({ ticksEveryMs = tickMs, others = [] }: { ticksEveryMs?: number; others?: readonly string[] } = {}) {
  const time = new ManualTime();
  const world = { free: 4 * freeMin, size: 100 * freeMin, broken: false, others: [...others] };
  const lines: { level: string; event: string; text: string }[] = [];
  const errors: unknown[] = [];
  const stalls: number[] = [];
  const line = (level: string) => (details: object, text: string) =>
    void lines.push({ level, event: (details as { event?: string }).event ?? "", text });
  const store = {
    appliedIndex: 1,
    stateHash: (): Promise<StateMark> => Promise.resolve({ index: store.appliedIndex, hash: `h${store.appliedIndex}` }),
  };
  const health = new Health({
    self: "n1",
    others: () => world.others,
    voters: () => ["n1", ...world.others],
    store,
    logTimeMs: 0,
    time,
    timeoutMs,
    logger: { warn: line("warn"), info: line("info") } as never,
    diskFreeMin: freeMin,
    files: () => ({ problem: undefined, tokens: "own" }),
    observeStall: (seconds) => stalls.push(seconds),
    space: () =>
      world.broken
        ? Promise.reject(new Error("EIO"))
        : Promise.resolve({ freeBytes: world.free, sizeBytes: world.size }),
    onError: (error) => errors.push(error),
  });
  time.every(ticksEveryMs, () => health.tick());
  const say = (id: string, ...alarms: readonly AlarmKind[]) => {
    const standing = alarms.map((kind) => ({ kind, sinceMs: 1, about: "x" }));
    health.onStatus(id, { alarms: standing }, time.wallMs());
  };
  const kinds = () => health.alarms.list.map(({ kind }) => kind);
  return { time, world, lines, errors, stalls, store, health, say, kinds };
}

describe("free space", () => {
  it.each([
    [51_200, 1024, false],
    [51_200, 1023, true],
    [256, 200, false],
    [256, 51, true],
  ])("on a disk of %i MiB with %i MiB free, the alarm is near: %s", async (size, free, isTight) => {
    const { time, world, health } = open();
    Object.assign(world, { size: size * mebibyte, free: free * mebibyte });
    await time.pass(1000);
    expect(health.isDiskTight).toBe(isTight);
  });

  it("below the minimum raises an alarm within a second, until there is a quarter more than the minimum", async () => {
    const { time, world, health, kinds, lines } = open();
    await time.pass(1000);
    expect(health.status().diskFreeBytes).toBe(4 * freeMin);
    expect([kinds(), health.limit()]).toEqual([[], undefined]);
    world.free = freeMin - 1;
    await time.pass(1000);
    const since = time.wallMs();
    expect(health.alarms.list).toEqual([
      {
        kind: "disk_low",
        sinceMs: since,
        about: "511 MiB are free on the disk of the data directory, fewer than 512 MiB",
      },
    ]);
    expect(health.limit()).toEqual({ restriction: "growth", reason: "disk_low" });
    world.free = freeMin * 1.2;
    await time.pass(5000);
    expect(health.alarms.list[0]?.sinceMs).toBe(since);
    world.free = freeMin * 1.25;
    await time.pass(1000);
    expect([kinds(), health.limit()]).toEqual([[], undefined]);
    expect(lines.map(({ level, event }) => [level, event])).toEqual([
      ["warn", "alarm"],
      ["info", "alarm over"],
    ]);
  });

  it("below half of the minimum makes the leader refuse most commands", async () => {
    const { time, world, health, kinds } = open();
    world.free = freeMin / 2 - 1;
    await time.pass(1000);
    expect(kinds()).toEqual(["disk_low", "disk_critical"]);
    expect(health.limit()).toEqual({ restriction: "most", reason: "disk_low" });
    world.free = freeMin * 0.7;
    await time.pass(1000);
    expect(health.limit()).toEqual({ restriction: "growth", reason: "disk_low" });
  });

  it("on a small disk is low below a tenth of the disk", async () => {
    const { time, world, health, kinds } = open();
    world.size = 64 * mebibyte;
    world.free = 6.4 * mebibyte;
    await time.pass(1000);
    expect([kinds(), health.limit()]).toEqual([[], undefined]);
    world.free = 6.3 * mebibyte;
    await time.pass(1000);
    expect(kinds()).toEqual(["disk_low"]);
    expect(health.alarms.list[0]?.about).toMatch(/^6.3 MiB are free .* fewer than 6.4 MiB$/);
    world.free = 3.1 * mebibyte;
    await time.pass(1000);
    expect(kinds()).toEqual(["disk_low", "disk_critical"]);
    world.free = 8 * mebibyte;
    await time.pass(1000);
    expect(kinds()).toEqual([]);
  });

  it("that cannot be read keeps the alarm, and is logged", async () => {
    const { time, world, health, lines } = open();
    world.free = freeMin / 4;
    await time.pass(1000);
    world.broken = true;
    await time.pass(3000);
    expect(health.limit()).toEqual({ restriction: "most", reason: "disk_low" });
    expect(lines.at(-1)?.text).toBe("the free space of the data directory cannot be read");
  });
});

describe("disks without room", () => {
  const growth = { restriction: "growth", reason: "disk_low" };
  const most = { restriction: "most", reason: "disk_low" };

  it.each([
    ["one of two", { n2: ["disk_low"] }, growth],
    ["one of three", { n2: ["disk_low", "disk_critical"], n3: [] }, undefined],
    ["one of three while another is silent", { n2: ["disk_low"] }, growth, "n3"],
    ["two of three", { n2: ["disk_low"], n3: ["disk_low", "disk_critical"] }, growth],
    ["two of three, both with next to nothing", { n2: ["disk_low", "disk_critical"], n3: ["disk_critical"] }, most],
    ["two of five", { n2: ["disk_low"], n3: ["disk_low"], n4: [], n5: [] }, undefined],
    ["three of five", { n2: ["disk_low"], n3: ["disk_low"], n4: ["disk_low"], n5: [] }, growth],
    ["none, while all others are silent", {}, undefined, "n2", "n3"],
  ] as const)("%s", (_name, said, limit, ...silent: readonly string[]) => {
    const { health, say } = open({ others: [...Object.keys(said), ...silent] });
    for (const [id, alarms] of Object.entries(said)) say(id, ...(alarms as readonly AlarmKind[]));
    expect(health.limit()).toEqual(limit);
    expect(health.alarms.list).toEqual([]);
  });

  it("count the same on this node and on others", async () => {
    const { time, world, health, say } = open({ others: ["n2", "n3"] });
    world.free = freeMin - 1;
    await time.pass(1000);
    for (const id of ["n2", "n3"]) say(id);
    expect(health.limit()).toBeUndefined();
    expect(["n1", "n2", "n3", "n4"].map((id) => health.hasRoom(id))).toEqual([false, true, true, false]);
    say("n3", "disk_low");
    expect(health.limit()).toEqual(growth);
  });
});

it("other tokens at a member that responds are an alarm after ten seconds; a member without tokens is none", async () => {
  const { time, health, kinds } = open({ others: ["n2"] });
  const hear = async (seconds: number, tokens?: string) => {
    for (let n = 0; n < seconds; n++) {
      health.onStatus("n2", { alarms: [], ...(tokens && { tokens }) }, time.wallMs());
      await time.pass(1000);
    }
    return kinds();
  };
  expect([await hear(20), await hear(9, "other"), await hear(1, "own"), await hear(9, "other")]).toEqual([
    [],
    [],
    [],
    [],
  ]);
  expect([await hear(3, "other"), await hear(1, "own")]).toEqual([["tokens_differ"], []]);
  await hear(12, "other");
  await time.pass(5000);
  expect(kinds()).toEqual([]);
});

describe("an alarm of another member", () => {
  it.each([
    ["state_mismatch", { restriction: "all", reason: "state_mismatch" }],
    ["store_damaged", undefined],
    ["clock_skew", undefined],
  ] as const)("%s limits which commands the leader accepts", (kind, limit) => {
    const { health, say } = open({ others: ["n2", "n3"] });
    say("n2", kind);
    expect(health.limit()).toEqual(limit);
    expect(health.alarms.list).toEqual([]);
    expect(alarmKinds).toContain(kind);
  });

  it("counts while the member reports it, is reachable, and is a member", async () => {
    const { time, world, health, say } = open({ others: ["n2", "n3"] });
    say("n2", "state_mismatch");
    await time.pass(3500);
    expect(health.limit()).toBeDefined();
    await time.pass(1);
    expect(health.limit()).toBeUndefined();
    say("n2", "state_mismatch");
    world.others = ["n3"];
    expect(health.limit()).toBeUndefined();
    world.others = ["n2", "n3"];
    expect(health.limit()).toBeDefined();
    say("n2");
    expect(health.limit()).toBeUndefined();
  });
});

describe("clocks", () => {
  async function agreed() {
    const opened = open({ others: ["n2", "n3"] });
    const { time, say } = opened;
    for (const id of ["n2", "n3"]) say(id);
    await time.pass(1000);
    return opened;
  }

  it("N11 that jump ahead raise an alarm, and stamps stay within the bound", async () => {
    const { time, health, kinds, lines } = await agreed();
    const trueMs = () => time.nowMs() + 1_700_000_000_000;
    expect(kinds()).toEqual([]);
    time.offMs += 3_600_000;
    expect(health.clock.nowMs() - trueMs()).toBe(250);
    await time.pass(1000);
    expect(health.alarms.list[0]).toMatchObject({
      kind: "clock_skew",
      about: "the wall clock of this node is 3600.0 s ahead of that of the members",
    });
    expect(lines.filter(({ event }) => event === "clock jump")).toHaveLength(1);
    expect(health.limit()).toBeUndefined();
    time.offMs -= 3_600_000;
    await time.pass(1000);
    expect(kinds()).toEqual([]);
  });

  it.each([
    ["the first message of each member is late", { ticksEveryMs: tickMs, lateMs: [900, 5, 5, 5, 5, 5, 5] }, []],
    ["this node is so busy that all are late", { ticksEveryMs: 1000, lateMs: Array<number>(20).fill(900) }, []],
    ["an idle node is ahead", { ticksEveryMs: tickMs, lateMs: Array<number>(6).fill(500) }, ["clock_skew"]],
  ])("raise an alarm only for a lead that delays do not explain: %s", async (_, { ticksEveryMs, lateMs }, alarms) => {
    const { time, health, kinds } = open({ others: ["n2", "n3"], ticksEveryMs });
    const seen = new Set<string>();
    await time.pass(1000);
    for (const ms of lateMs) {
      for (const id of ["n2", "n3"]) health.onStatus(id, { alarms: [] }, time.wallMs() - ms);
      await time.pass(1000);
      for (const kind of kinds()) seen.add(kind);
    }
    expect([...seen]).toEqual(alarms);
  });

  it("N10 that fall back raise an alarm", async () => {
    const { time, health } = await agreed();
    time.offMs -= 3_600_000;
    await time.pass(1000);
    expect(health.alarms.list[0]?.about).toBe("the wall clock of this node is 3600.0 s behind that of the members");
  });

  it("L16 behind the log time raise an alarm until they have caught up", async () => {
    const { time, health, kinds } = open();
    health.onApplied(time.wallMs() + 5000);
    await time.pass(1000);
    expect(health.alarms.list[0]?.about).toContain("log time is 4.0 s ahead of the members' clocks");
    await time.pass(4000);
    expect(kinds()).toEqual([]);
  });
});

describe("a stall", () => {
  it("is a gap of more than half an election timeout; it is counted and logged", async () => {
    const { time, stalls, lines } = open();
    await time.pass(5000);
    time.stop(timeoutMs / 2 - tickMs);
    await time.pass(1000);
    expect(stalls).toEqual([]);
    time.stop(2 * timeoutMs);
    await time.pass(1000);
    expect(stalls).toEqual([(2 * timeoutMs) / 1000]);
    expect(lines.filter(({ event }) => event === "stall")).toHaveLength(1);
  });
});

it("checks nothing after it is closed", async () => {
  const { time, world, health, kinds, errors } = open();
  await time.pass(1000);
  health.close();
  world.free = 0;
  time.offMs += 3_600_000;
  await time.pass(60_000);
  expect(kinds()).toEqual([]);
  expect(errors).toEqual([]);
});
