/** The clock of a run: it moves with steps and repairs, and each replay shows the same times. */
import { beforeEach, expect, test } from "vitest";
import { Failure, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
const minuteMs = 60_000;
let beganMs = 0;
let isDown = true;
beforeEach(() => {
  beganMs = cluster.time.now();
  isDown = true;
});

const minutesOf = (ms: number) => Math.round((ms - beganMs) / minuteMs);
const slowStep = (p: RunContext) =>
  p.step("slow", (step) => {
    step.retryAfter("10m");
    if (step.attempt === 1) throw new Error("busy");
  });
const untilDeadline = async (p: RunContext) => minutesOf((await p.select({ late: p.deadline("5m") })).at);

function deploy(code: Code) {
  return quietWorker({ workflows: [workflow("job", { version: 1 }, code)] });
}
const start = () => cluster.client.start({ name: "job", version: "1" }, null, { id: "1" });
const result = () => cluster.complete(cluster.client.run("job/1").result());

/** The time at which the code goes on, as a replay after a signal shows it. */
async function replayed(p: RunContext): Promise<number> {
  const now = p.now();
  await p.sleep("1m");
  return minutesOf(now);
}
const inThirdIteration = (p: RunContext, wait: Code, rest: Code) =>
  p.loop(0, async (n, p) => (n === 2 ? p.done(await rest(p)) : wait(p).then(() => n + 1)));
const sleep: Code = (p) => p.sleep("10m");

test.for<[string, Code, unknown]>([
  ["after a step", (p) => slowStep(p).then(() => replayed(p)), 10],
  ["in an iteration", (p) => inThirdIteration(p, sleep, replayed), 20],
  ["in an iteration after steps", (p) => inThirdIteration(p, slowStep, replayed), 20],
  ["after a loop", (p) => inThirdIteration(p, sleep, () => Promise.resolve(null)).then(() => replayed(p)), 20],
  ["in a loop within a loop", (p) => inThirdIteration(p, sleep, (p) => inThirdIteration(p, sleep, replayed)), 40],
  [
    "of the outer p in an iteration",
    (outer) => inThirdIteration(outer, sleep, (p) => replayed({ ...p, now: () => outer.now() })),
    20,
  ],
  ["beside a loop", (p) => Promise.all([p.go((p) => inThirdIteration(p, sleep, replayed)), replayed(p)]), [20, 0]],
])("a replay shows the time %s", async ([, code, minutes]) => {
  deploy(code);
  await start();
  expect(await result()).toEqual(minutes);
});

test("a deadline starts after a step", async () => {
  deploy((p) => slowStep(p).then(() => untilDeadline(p)));
  await start();
  expect(await result()).toBe(15);
});

test("after an outage a deadline starts when a worker makes it, and the clock shows when the select has fired", async () => {
  await start();
  await cluster.advance("2h");
  deploy(async (p) => {
    const [now, late] = [p.now(), p.deadline("5m")];
    await p.sleep("1m");
    return [minutesOf(now), minutesOf((await p.select({ late })).at)];
  });
  expect(await result()).toEqual([0, 125]);
});

const approval: Code = async (p) => {
  await p.step("quote", () => null);
  const [now, late] = [p.now(), p.deadline("5m")];
  await p.step("mail", () => (isDown ? Promise.reject(new Failure("down")) : null));
  return [minutesOf(now), minutesOf((await p.select({ late })).at)];
};

test.for<[string, () => Promise<unknown>, number[]]>([
  ["a reset moves the clock", () => cluster.client.run("job/1").reset("mail"), [120, 125]],
  ["a retry from a step moves it", () => cluster.client.run("job/1").retry({ from: "mail" }), [120, 125]],
  ["a step that keeps its key keeps the time before it", () => cluster.client.run("job/1").retry(), [0, 120]],
])("%s", async ([, repair, minutes]) => {
  deploy(approval);
  await start();
  await cluster.advance("2h");
  isDown = false;
  await repair();
  expect(await result()).toEqual(minutes);
});

test("a reset to a step in an iteration moves the clock", async () => {
  deploy((p) => inThirdIteration(p, sleep, (p) => p.step("first", () => null).then(() => approval(p))));
  await start();
  await cluster.advance("2h");
  isDown = false;
  await cluster.client.run("job/1").reset("mail");
  expect(await result()).toEqual([120, 125]);
});

test.for([-3, 3])("a worker whose clock is %i hours off shows the time of the log", async (hours) => {
  const clock = {
    ...cluster.time,
    now: () => cluster.time.now() + hours * 60 * minuteMs,
    after: cluster.time.after.bind(cluster.time),
  };
  const code: Code = (p) => slowStep(p).then(() => Promise.all([replayed(p), untilDeadline(p)]));
  quietWorker({ workflows: [workflow("job", { version: 1 }, code)], clock });
  await start();
  expect(await result()).toEqual([10, 15]);
});
