/**
 * Removals of old records are deadlines too, in the same key order as timers and leases. There may be hundreds of
 * thousands of removals before a timer, but the timer must not wait for them.
 */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { SlctError } from "../../../protocol/errors.ts";
import { keys } from "../../../select/keys.ts";
import type { Deadline } from "../../../select/timers/timer.ts";
import { open, sleeper, startMs } from "./timers-fixture.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setImmediate", "clearImmediate", "Date"], now: startMs });
});
afterEach(() => {
  vi.useRealTimers();
});

type World = ReturnType<typeof open>;

const removal = (n: number): Deadline =>
  n % 2 === 0 ? { kind: "retain", state: "-" } : { kind: "request", key: `r\0put\0-\0${n}` };

/** Writes and arms deadlines, as applied entries do. */
function arm({ engine, timers }: World, dueMs: readonly number[], deadlineOf: (n: number) => Deadline): string[] {
  return dueMs.map((at, n) => {
    const key = keys.deadline(at, at);
    engine.view.put(key, deadlineOf(n));
    timers.onArmed(key);
    return key;
  });
}

/** `count` times from `from` on, one millisecond apart. */
const times = (from: number, count: number): number[] => Array.from({ length: count }, (_, n) => from + n);
const timer = (): Deadline => ({ kind: "delay", state: "-" });
const leases = (n: number): Deadline => ({ kind: "lease", state: "-", token: `${n}` });

describe("timers and leases", () => {
  it("are proposed by a new leader before the overdue removals that precede them", async () => {
    const world = open();
    arm(world, times(startMs - 30_000, 3000), removal);
    const urgent = [...arm(world, times(startMs - 5000, 50), timer), ...arm(world, times(startMs - 4000, 50), leases)];
    world.engine.instant = false;
    world.timers.start();
    await vi.advanceTimersByTimeAsync(10);
    expect(world.expired()[0]).toEqual(urgent);
  });

  it("are proposed without a read of the overdue removals that have keys of their own", async () => {
    const world = open();
    const removals = times(startMs - 30_000, 3000).map((at) => keys.removal(at, at));
    for (const [n, key] of removals.entries()) world.engine.view.put(key, removal(n));
    const urgent = arm(world, times(startMs - 5000, 50), timer);
    world.timers.start();
    await vi.advanceTimersByTimeAsync(1000);
    expect(world.expired().flat()).toEqual([...urgent, ...removals]);
    // One page for each of the two kinds among the timers, and four of removals.
    expect(world.world.rangeCalls).toBe(6);
  });

  it("that are armed while removals are being committed do not wait for them", async () => {
    const world = open();
    arm(world, times(startMs - 30_000, 3000), removal);
    world.engine.instant = false;
    world.timers.start();
    await vi.advanceTimersByTimeAsync(20);
    const before = world.expired().length;
    expect(before).toBeGreaterThan(0);
    const urgent = arm(world, times(startMs + 30, 1), timer);
    await vi.advanceTimersByTimeAsync(10);
    expect(world.expired().slice(before)).toEqual([urgent]);
  });

  it("do not wait after removals were refused", async () => {
    const world = open();
    arm(world, times(startMs - 30_000, 1000), removal);
    world.engine.instant = false;
    world.timers.start();
    await vi.advanceTimersByTimeAsync(20);
    for (const { reject } of world.engine.queue.splice(0)) reject(new SlctError("overloaded", "full"));
    world.engine.instant = true;
    await world.commit(sleeper("a", startMs + 100));
    await vi.advanceTimersByTimeAsync(80);
    expect(world.isAwake("a")).toBe(true);
  });
});

describe("removals", () => {
  it("are all proposed once, a limited number in each entry, even if memory does not hold them all", async () => {
    const world = open();
    const all = arm(world, times(startMs - 45_000, 22_000), removal);
    world.timers.start();
    await vi.advanceTimersByTimeAsync(1000);
    expect(world.expired().every(({ length }) => length <= 100)).toBe(true);
    expect(world.expired().flat()).toEqual(all);
  });

  it("continue with one entry at a time while more timers are due than can be proposed", async () => {
    const world = open();
    const old = new Set(arm(world, times(startMs - 90_000, 1000), removal));
    arm(world, times(startMs - 50_000, 10_000), timer);
    world.engine.instant = false;
    world.timers.start();
    for (let round = 0; round < 10; round++) {
      await vi.advanceTimersByTimeAsync(20);
      const isRemoval = world.engine.queue.map(
        ({ command }) => command.kind === "expire" && old.has(command.keys[0] ?? ""),
      );
      expect(isRemoval.sort()).toEqual([false, false, true]);
      world.engine.commit();
    }
  });

  it("that are armed are proposed when they are due", async () => {
    const world = open();
    world.timers.start();
    await vi.advanceTimersByTimeAsync(0);
    const all = arm(world, times(startMs + 5000, 10), removal);
    await vi.advanceTimersByTimeAsync(4999);
    expect(world.expired()).toEqual([]);
    await vi.advanceTimersByTimeAsync(100);
    expect(world.expired().flat()).toEqual(all);
  });
});
