/** Schedules in virtual time, which begins on 1 January 2030. */
import { afterEach, beforeEach, expect, test } from "vitest";
import { workflow } from "../../sdk/sdk.ts";
import { scheduledAt, schedules, scheduler, type Schedules, type Timetable } from "../../sdk/schedules.ts";
import { createTestCluster, type TestCluster } from "../../src/testing/testing.ts";

let begun: string[] = [];
const report = workflow("report", { version: 1 }, async (p, takes: string) => {
  await p.step("begin", () => void begun.push(new Date(p.now()).toISOString().slice(5, 16)));
  await p.sleep(takes);
  return takes;
});

const workflows = [report, ...scheduler.workflows];
let cluster: TestCluster;
let plans: Schedules;
beforeEach(() => {
  cluster = createTestCluster();
  plans = schedules(cluster.client);
  begun = [];
});
afterEach(() => cluster.close());

const set = (takes: string, times: Timetable) => cluster.complete(plans.set("s", report, takes, times));
/** What has begun since the last call. */
const news = () => begun.splice(0).join(" ");

test.for([
  [{ cron: "*/20 * * * *" }, "1h", "01-01T00:20 01-01T00:40 01-01T01:00"],
  [{ every: "30 min" }, "1h", "01-01T00:30 01-01T01:00"],
  // 8 in the morning in New York, also when the clocks change on 10 March.
  [{ cron: "0 8 9-11 3 *", timeZone: "America/New_York" }, "70 days", "03-09T13:00 03-10T12:00 03-11T12:00"],
  // 2:30 comes twice on 27 October.
  [{ cron: "30 2 27,28 10 *", timeZone: "Europe/Berlin" }, "302 days", "10-27T00:30 10-28T01:30"],
  // There is no 2:30 on 31 March in Berlin.
  [{ cron: "30 2 30,31 3 *", timeZone: "Europe/Berlin" }, "90 days", "03-30T01:30 03-31T01:00"],
] as const)("%j", async ([times, time, expected]) => {
  cluster.worker({ workflows });
  await set("0s", times);
  await cluster.advance(time);
  expect(news()).toBe(expected);
});

test.for([
  ["skip", "01-01T01:00 01-01T04:00"],
  ["allow", "01-01T01:00 01-01T02:00 01-01T03:00 01-01T04:00"],
  ["queue", "01-01T01:00 01-01T03:30"],
  ["cancel", "01-01T01:00 01-01T02:00 01-01T03:00 01-01T04:00"],
] as const)("a run takes 2.5 hours: %s", async ([overlap, expected]) => {
  cluster.worker({ workflows });
  await set("150 min", { cron: "0 * * * *", overlap });
  await cluster.advance("245 min");
  expect(news()).toBe(expected);
});

test.for([
  ["one", "01-01T05:30 01-01T06:00"],
  ["all", "01-01T05:30 01-01T05:30 01-01T05:30 01-01T05:30 01-01T05:30 01-01T06:00"],
  ["none", "01-01T06:00"],
] as const)("no worker for 5.5 hours: %s", async ([missed, expected]) => {
  const first = cluster.worker({ workflows });
  await set("0s", { cron: "0 * * * *", missed, overlap: "allow" });
  first.kill();
  await cluster.advance("330 min");
  cluster.worker({ workflows });
  await cluster.advance("40 min");
  expect(news()).toBe(expected);
});

test("pause, resume, trigger, change, list and remove", async () => {
  cluster.worker({ workflows });
  const list = async () => {
    const all = [];
    for await (const one of plans.list()) all.push(one);
    return all;
  };
  await set("0s", { cron: "0 * * * *" });
  const next = "2030-01-01T01:00:00.000Z";
  expect(await list()).toEqual([{ name: "s", process: "report", cron: "0 * * * *", next }]);
  await cluster.complete(plans.pause("s"));
  await cluster.advance("90 min");
  const run = await cluster.complete(plans.trigger("s"));
  expect(await cluster.complete(cluster.client.run(run ?? "").result())).toBe("0s");
  expect(news()).toBe("01-01T01:30");
  expect(await list()).toEqual([{ name: "s", process: "report", cron: "0 * * * *", last: run, paused: true }]);
  await cluster.complete(plans.resume("s"));
  await set("0s", { cron: "45 * * * *" });
  await cluster.advance("1h");
  expect(news()).toBe("01-01T01:45");
  await cluster.complete(plans.remove("s"));
  await cluster.advance("1 day");
  expect([news(), await list()]).toEqual(["", []]);
  await expect(cluster.complete(plans.pause("s"))).rejects.toMatchObject({ code: "not_found" });
  await set("0s", { cron: "0 * * * *" });
  await cluster.advance("1h");
  expect(news()).toBe("01-02T03:00");
});

test.for([{}, { cron: "x" }, { cron: "0 0 30 2 *" }, { every: "1ms" }, { cron: "* * * * *", timeZone: "Mars/Base" }])(
  "%j is refused at once",
  async (times) => {
    await expect(plans.set("s", report, "0s", times)).rejects.toThrow();
  },
);

test("a run that was deleted does not hold up the next ones, and each trigger starts one", async () => {
  cluster.worker({ workflows });
  await set("1 day", { every: "1h" });
  const first = (await plans.trigger("s")) ?? "";
  await cluster.untilQuiescent();
  await cluster.client.deleteState(first, { force: true });
  expect([first, undefined]).not.toContain(await plans.trigger("s"));
});

test("wrong rules and names that are too long for their runs are refused", async () => {
  for (const wrong of [{ tz: "Asia/Tokyo" }, { overlap: "buffer" }, { missed: "some" }])
    await expect(plans.set("s", report, "0s", { every: "1h", ...wrong } as Timetable)).rejects.toThrow(TypeError);
  await expect(plans.set("s".repeat(160), report, "0s", { every: "1h" })).rejects.toMatchObject({ code: "bad_id" });
});

test("a run knows its time, even if it begins late", async () => {
  const stamp = workflow("stamp", { version: 1 }, (p) => Promise.resolve(scheduledAt(p) ?? "none"));
  const resultOf = (id = "") => cluster.complete(cluster.client.run(id).result());
  cluster.worker({ workflows });
  await cluster.complete(plans.set("s", stamp, null, { every: "1h" }));
  await cluster.advance("90 min");
  cluster.worker({ workflows: [stamp] });
  expect(await resultOf("stamp/s-2030-01-01T01:00:00.000Z")).toBe(Date.parse("2030-01-01T01:00Z"));
  expect(await resultOf(await cluster.complete(plans.trigger("s")))).toBeCloseTo(Date.parse("2030-01-01T01:30Z"), -4);
  expect(await resultOf((await cluster.client.start(stamp, null)).id)).toBe("none");
});

test("a fork keeps the time of its original, unless its own key has one", async () => {
  const stamp = workflow("stamp", { version: 1 }, (p) => p.step("book", () => scheduledAt(p)));
  const { client } = cluster;
  cluster.worker({ workflows: [stamp] });
  const first = await client.start(stamp, null, { id: "s-2030-01-01T01:00:00.000Z" });
  await first.result();
  const fork = await client.fork(first, { from: "book" });
  await client.run(fork.id).result();
  await client.run(fork.id).reset("start");
  await client.run(fork.id).result();
  const runs = [fork, await client.fork(fork), await client.fork(fork, { id: "s-2030-01-01T02:00:00.000Z" })];
  const times = await Promise.all(runs.map((run) => run.result()));
  expect(times.map((time) => new Date(time ?? 0).getUTCHours())).toEqual([1, 1, 2]);
});

test("a completed run counts again after a reset", async () => {
  cluster.worker({ workflows });
  await set("50 min", { cron: "0 * * * *" });
  await cluster.advance("175 min");
  await cluster.client.run("report/s-2030-01-01T01:00:00.000Z").reset("start");
  await cluster.advance("70 min");
  expect(news()).toBe("01-01T01:00 01-01T02:00 01-01T02:55 01-01T04:00");
});

test.for([
  ["skip", "01-01T14:55 01-01T16:00"],
  ["queue", "01-01T14:55 01-01T15:45"],
] as const)("a run that the schedule has forgotten counts again after a reset: %s", async ([overlap, expected]) => {
  cluster.worker({ workflows });
  await set("50 min", { cron: "0 * * * *", overlap });
  await cluster.advance("895 min");
  news();
  await cluster.client.run("report/s-2030-01-01T01:00:00.000Z").reset("start");
  await cluster.advance("70 min");
  expect(news()).toBe(expected);
});

test("a run that the schedule has not started does not count, although its key fits", async () => {
  cluster.worker({ workflows });
  await cluster.client.start(report, "5h", { id: "s-2029-01-01T01:00:00.000Z" });
  await set("50 min", { cron: "0 * * * *" });
  await cluster.advance("70 min");
  expect(news()).toBe("01-01T00:00 01-01T01:00");
});

test("a trigger with a time starts the missing run of that time, once", async () => {
  const nightly = workflow("nightly", { version: 1 }, (p) => Promise.resolve(scheduledAt(p)));
  cluster.worker({ workflows: [nightly, ...scheduler.workflows], warn: () => undefined });
  await cluster.complete(plans.set("s", nightly, null, { cron: "0 2 * * *" }));
  await cluster.advance("1 day");
  await cluster.complete(plans.pause("s"));
  await cluster.advance("2 days");
  const repeat = (at: string) => cluster.complete(plans.trigger("s", { at }));
  expect(await repeat("2030-01-02T02:00Z")).toBe("nightly/s-2030-01-02T02:00:00.000Z");
  const result = cluster.client.run("nightly/s-2030-01-02T02:00:00.000Z").result();
  expect(await cluster.complete(result)).toBe(Date.parse("2030-01-02T02:00Z"));
  for (const [at, reason] of [
    ["2030-01-01T02:00Z", "exists. To repeat its work"],
    ["2030-01-02T02:00Z", "exists. To repeat its work"],
    ["2030-01-03T01:00Z", "Its next time after that is 2030-01-03T02:00:00.000Z"],
    ["2030-01-05T02:00Z", "has not come yet"],
    ["last night", "is not a time"],
  ] as const)
    await expect(repeat(at)).rejects.toThrow(reason);
});
