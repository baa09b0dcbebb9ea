import { describe, expect, it } from "vitest";
import { ClusterClock, skewMsMax } from "../../../cluster/health/cluster-clock.ts";

const startMs = 1_700_000_000_000;
const hourMs = 3_600_000;

/** `trueMs` is the true time. The test sets the error of each node's wall clock. */
function open(others: readonly string[]) {
  const world = { trueMs: startMs, offMs: 0 };
  const time = { wallMs: () => Math.floor(world.trueMs + world.offMs), nowMs: () => world.trueMs - startMs };
  const clock = new ClusterClock({ time, others: () => others });
  const hear = (id: string, offMs = 0, transitMs = 0) => clock.heard(id, world.trueMs + offMs - transitMs);
  const offBy = () => clock.nowMs() - world.trueMs;
  return { world, clock, hear, offBy };
}

describe("the stamp", () => {
  it("is the wall clock of the leader while it agrees with the others", () => {
    const { world, hear, offBy } = open(["n2", "n3"]);
    world.offMs = 40;
    hear("n2", -30);
    hear("n3", 10);
    expect(offBy()).toBe(40);
  });

  it("N10 never goes back: a new leader whose clock is an hour behind continues from the last stamp", () => {
    const { world, clock, hear, offBy } = open(["n2", "n3"]);
    clock.advance(startMs - 10);
    hear("n2");
    hear("n3");
    world.offMs = -hourMs;
    expect(offBy()).toBe(-10);
    world.trueMs += 10_000;
    // The stamp is late by the bound, not by an hour.
    expect(offBy()).toBe(-skewMsMax);
    const stamps = Array.from({ length: 100 }, (_, n) => {
      world.offMs = n % 2 === 0 ? -hourMs : hourMs;
      world.trueMs += 1;
      return clock.nowMs();
    });
    expect(stamps).toEqual([...stamps].sort((a, b) => a - b));
  });

  it("N11 of a leader whose clock jumps an hour ahead is early by the bound and no more", () => {
    const { world, hear, offBy } = open(["n2", "n3"]);
    hear("n2", 5);
    hear("n3", -5);
    expect(offBy()).toBe(0);
    world.offMs = hourMs;
    expect(offBy()).toBe(skewMsMax + 5);
    world.trueMs += hourMs / 2;
    hear("n2", 5);
    hear("n3", -5);
    expect(offBy()).toBe(skewMsMax + 5);
  });

  it("follows when the clocks of most members jump", () => {
    const { world, hear, offBy } = open(["n2", "n3"]);
    hear("n2");
    hear("n3");
    world.offMs = hourMs;
    expect(offBy()).toBe(skewMsMax);
    hear("n2", hourMs);
    expect(offBy()).toBe(hourMs);
  });

  it("is early by the bound at most if one of two clocks is ahead", () => {
    const own = open(["n2", "n3"]);
    own.hear("n2");
    own.world.offMs = hourMs;
    expect(own.offBy()).toBe(skewMsMax);
    const other = open(["n2", "n3"]);
    other.hear("n2", hourMs);
    expect(other.offBy()).toBe(0);
  });

  it("uses the clock of a silent member for an hour", () => {
    const { world, hear, offBy } = open(["n2", "n3"]);
    hear("n2");
    hear("n3");
    world.offMs = -hourMs;
    world.trueMs += hourMs - 1000;
    hear("n2");
    expect(offBy()).toBe(-skewMsMax);
    world.trueMs += 2000;
    hear("n2", -hourMs);
    // Log time stands still: the clock of n3 is too old, and the two others are an hour behind.
    expect(offBy()).toBe(-skewMsMax - 2000);
  });

  it("ignores the delay of slow messages", () => {
    const { world, hear, offBy } = open(["n2", "n3"]);
    for (const transitMs of [2, 900, 1200, 700]) {
      world.trueMs += 1000;
      hear("n2", 0, transitMs);
      hear("n3", 0, transitMs);
    }
    expect(offBy()).toBe(0);
  });

  it.each([1, 4, 5, 30])(
    "does not fall back after a stop, when %i late messages of each member arrive at once",
    (late) => {
      const { world, clock, hear, offBy } = open(["n2", "n3"]);
      hear("n2");
      hear("n3");
      world.trueMs += 30_000;
      for (let n = 0; n < late; n++) for (const id of ["n2", "n3"]) hear(id, 0, 30_000 - 1000 * n);
      expect([offBy(), clock.skewMs()]).toEqual([0, 0]);
    },
  );

  it("uses the clocks of members only", () => {
    const { world, hear, offBy } = open([]);
    hear("n2");
    hear("n3");
    world.offMs = hourMs;
    expect(offBy()).toBe(hourMs);
  });

  it("L16 of a node that boots with a clock earlier than its last stamp does not go back", () => {
    const { world, clock, offBy } = open([]);
    clock.advance(startMs);
    world.offMs = -hourMs;
    expect(offBy()).toBe(0);
    world.trueMs += 5000;
    expect(offBy()).toBe(-5000);
    expect(clock.aheadMs()).toBe(hourMs - 5000);
    world.trueMs += hourMs;
    expect(offBy()).toBe(-hourMs);
    expect(clock.aheadMs()).toBe(0);
  });
});

it("measures how far the wall clock is from the median", () => {
  const { world, clock, hear } = open(["n2", "n3"]);
  hear("n2", 20);
  hear("n3", -20);
  expect(clock.skewMs()).toBe(0);
  world.offMs = -hourMs;
  expect(clock.skewMs()).toBe(-hourMs + 20);
});
