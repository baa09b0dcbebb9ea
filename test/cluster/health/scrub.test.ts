import { expect, it } from "vitest";
import { Scrub } from "../../../cluster/health/scrub.ts";
import { ManualTime } from "../manual-time.ts";

/** A store that takes `fullMs` to read at full speed. */
function open(fullMs: number) {
  const time = new ManualTime();
  const passes: { readonly share: number; readonly beganMs: number }[] = [];
  const world = { damaged: false, busyMs: 0 };
  const scrub = new Scrub({
    time,
    verify: ({ share }) => {
      passes.push({ share, beganMs: time.nowMs() });
      world.busyMs += fullMs;
      return new Promise((resolve, reject) => {
        time.after(fullMs / share, () => (world.damaged ? reject(new Error("damaged")) : resolve()));
      });
    },
  });
  return { time, passes, scrub, world };
}

it("reads a small store at least once a minute, in less than half a percent of the time", async () => {
  const { time, passes, world } = open(100);
  await time.pass(600_000);
  const gaps = passes.slice(1).map(({ beganMs }, n) => beganMs - (passes[n]?.beganMs ?? 0));
  expect(Math.max(...gaps)).toBeLessThan(60_000);
  expect(world.busyMs / 600_000).toBeLessThan(0.005);
});

it("a pass over a large store takes at most half a percent of the time", async () => {
  const { time, passes, world } = open(60_000);
  await time.pass(3_600_000);
  expect(passes.every(({ share }) => share <= 0.005)).toBe(true);
  expect(world.busyMs / 3_600_000).toBeLessThan(0.02);
});

it("ends when it finds damage", async () => {
  const { time, passes, world } = open(10);
  world.damaged = true;
  await time.pass(600_000);
  expect(passes).toHaveLength(1);
});

it("ends when it is closed", async () => {
  const { time, passes, scrub } = open(10);
  await time.pass(1000);
  scrub.close();
  await time.pass(600_000);
  expect(passes).toEqual([]);
});
