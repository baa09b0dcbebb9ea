/** What a schedule promises across deployments, odd ends of runs and concurrent calls. Time begins on 1 January 2030. */
import { beforeEach, describe, expect, test, vi } from "vitest";
import { Failure, workflow, type Interceptor, type WorkerOptions } from "../../sdk/sdk.ts";
import { schedules, scheduler, type ScheduleOptions } from "../../sdk/schedules.ts";
import { timesOf, withRanges } from "../../sdk/library/schedules/timetable.ts";
import { cluster, listOf, useTestCluster } from "./cluster-fixture.ts";

useTestCluster();

let lines: string[] = [];
let isMended = false;
beforeEach(() => {
  lines = [];
  isMended = false;
});

/** With `hangs` it ignores its cancellation, and ends when it is told how. After a retry it waits again. */
const job = workflow("job", { version: 1 }, async (p, kind: string) => {
  if (kind !== "hangs") return kind;
  const how = await p.scope((p) => p.recv<string>(`end ${p.info.id}`), { cancel: "ignore" });
  if (how !== "fail") return how;
  return p.step("fail", () => (isMended ? "mended" : Promise.reject(new Failure("no")))).then(() => p.recv("never"));
});

function work(options: Partial<WorkerOptions> = {}) {
  const keep = (...parts: unknown[]) => void lines.push(JSON.stringify(parts));
  const logger = { debug: keep, info: keep, warn: keep, error: keep };
  return cluster.worker({ workflows: [job, ...scheduler.workflows], logger, cached: 0, ...options });
}
const plans = () => schedules(cluster.client);
const set = (input: string, options: ScheduleOptions) => cluster.complete(plans().set("s", job, input, options));
const idAt = (time: string) => `job/s-2030-01-01T${time}:00.000Z`;
const holderAt = (time: string) => idAt(time).replace("job", "slct.schedule.queued");
const view = async () => (await listOf(plans().list()))[0];
const runs = () => listOf(cluster.client.states({ type: "job" }));
const hoursOf = (states: { ID: string }[]) =>
  states
    .map(({ ID }) => ID.slice(17, 22))
    .sort()
    .join(" ");
const all = async () => hoursOf(await runs());
const open = async () => hoursOf((await runs()).filter(({ Status }) => Status !== "done" && Status !== "failed"));
async function end(time: string, how: string) {
  await cluster.client.send(`end ${idAt(time)}`, how, { wait: "1s" });
  await cluster.untilQuiescent();
}

test.for([
  ["0 2,14 * * *", "Europe/Berlin", "03-30T23:00", "03-31T01:00 03-31T12:00"],
  ["15,45 2 * * *", "Europe/Berlin", "03-30T23:00", "03-31T01:00 04-01T00:15"],
  ["0 1-3 * * *", "Europe/Berlin", "10-26T22:00", "10-26T23:00 10-27T00:00 10-27T02:00"],
  ["45 2 * * *", "Europe/Berlin", "10-27T01:15", "10-28T01:45"],
  ["0 * * * *", "Europe/Berlin", "10-26T23:30", "10-27T00:00 10-27T01:00 10-27T02:00"],
  ["30 23 * * 6", "America/Nuuk", "03-30T12:00", "03-31T01:00 04-07T00:30"],
  ["30 23 * * *", "America/Nuuk", "10-26T12:00", "10-27T00:30 10-28T01:30"],
  ["15,45 2 * * *", "Australia/Lord_Howe", "10-05T12:00", "10-05T15:30 10-05T15:45 10-06T15:15"],
  ["15,45 1 * * *", "Australia/Lord_Howe", "04-06T12:00", "04-06T14:15 04-06T14:45 04-07T14:45"],
  ["@daily", "America/Santiago", "09-07T12:00", "09-08T04:00 09-09T03:00"],
  ["5/25,7 * * * *", "UTC", "01-01T00:00", "01-01T00:05 01-01T00:07 01-01T00:30 01-01T00:55 01-01T01:05"],
  ["0 0 0 1 feb/5 ?", "UTC", "01-01T00:00", "02-01T00:00 07-01T00:00 12-01T00:00"],
] as const)("%s in %s from %s", ([cron, timeZone, from, expected]) => {
  const after = timesOf({ cron: withRanges(cron), timeZone });
  let at = Date.parse(`2030-${from}Z`);
  const times = expected.split(" ").map(() => new Date((at = after(at) ?? 0)).toISOString().slice(5, 16));
  expect(times.join(" ")).toBe(expected);
});

test("a step from a value on is accepted, and listed as it was written", async () => {
  work();
  await set("ends", { cron: "5/15 * * * *" });
  expect(await view()).toMatchObject({ cron: "5/15 * * * *", next: "2030-01-01T00:05:00.000Z" });
});

describe("a deployment that changes the plan", () => {
  test.for([
    [{ every: "1h" }, "3610s", "01:00 02:00", undefined],
    [{ every: "1h", missed: "none" }, "3610s", "01:00 02:00", undefined],
    [{ cron: "40 * * * *" }, "3610s", "01:00 01:40", undefined],
    [{ cron: "40 * * * *" }, "210m", "01:00 03:40", 2],
    [{ cron: "40 * * * *", missed: "none" }, "210m", "03:40", 3],
    [{ cron: "40 * * * *", missed: "all", overlap: "allow" }, "210m", "01:00 02:00 03:00 03:40", undefined],
  ] as const)("to %j after %s", async ([options, down, expected, missedRuns]) => {
    const first = work();
    await set("old", { every: "1h" });
    first.kill();
    await cluster.advance(down);
    const changed = plans().set("s", job, "new", options);
    await cluster.untilQuiescent();
    work();
    await cluster.complete(changed);
    await cluster.advance("1h");
    expect([await all(), (await view())?.missedRuns]).toEqual([expected, missedRuns]);
    expect(lines.join().includes(`has missed ${missedRuns} runs`)).toBe(missedRuns !== undefined);
  });
});

test("`set` without a change revives a schedule whose message was deleted", async () => {
  work();
  await set("ends", { every: "1h" });
  const [due] = await listOf(cluster.client.states({ type: "slct.schedule.message", status: "waiting" }));
  await cluster.client.deleteState(due?.ID ?? "", { force: true });
  await cluster.advance("90m");
  await set("ends", { every: "1h" });
  await cluster.advance("1h");
  expect(await all()).toBe("01:00 02:00");
});

describe("overlap", () => {
  const hourly = async (overlap: NonNullable<ScheduleOptions["overlap"]>, time: string) => {
    work();
    await set("hangs", { every: "1h", overlap });
    await cluster.advance(time);
  };

  test.for([
    ["skip", 3, "01:00"],
    ["queue", 2, "01:00 02:00"],
    ["cancel", 2, "01:00 04:00"],
  ] as const)("%s: a run that is paused and ignores its cancellation", async ([overlap, skippedRuns, after]) => {
    await hourly(overlap, "1h");
    await cluster.client.pauseState(idAt("01:00"), "by a test");
    await cluster.advance("2h");
    await cluster.client.resumeState(idAt("01:00"));
    await cluster.advance("1h");
    expect(await all()).toBe("01:00");
    expect(await view()).toMatchObject({ skippedRuns, lastSkipped: "2030-01-01T04:00:00.000Z" });
    expect(lines.filter((line) => line.includes(`${idAt("01:00")} has not ended`))).toHaveLength(skippedRuns);
    await end("01:00", "well");
    expect(await all()).toBe(after);
  });

  test.for(["cancel", "delete"])("the queued run is lost (%s), and the one before it still counts", async (how) => {
    await hourly("queue", "2h");
    if (how === "cancel") await cluster.client.run(holderAt("02:00")).cancel();
    else await cluster.client.deleteState(holderAt("02:00"), { force: true });
    await cluster.advance("1h");
    expect(await all()).toBe("01:00");
    await end("01:00", "fail");
    expect(await open()).toBe("03:00");
  });

  test("cancel: a run that was queued ignores its cancellation too", async () => {
    await hourly("cancel", "2h");
    await end("01:00", "well");
    await cluster.advance("2h");
    expect(await open()).toBe("02:00");
    await end("02:00", "well");
    expect(await open()).toBe("04:00");
  });

  test("a run that was queued is deleted", async () => {
    await hourly("queue", "2h");
    await end("01:00", "well");
    await cluster.client.deleteState(idAt("02:00"), { force: true });
    await cluster.advance("1h");
    expect(await open()).toBe("03:00");
  });

  test.for(["skip", "queue", "cancel"] as const)("%s: an earlier run is retried", async (overlap) => {
    await hourly(overlap, "1h");
    await end("01:00", "fail");
    await cluster.advance("1h");
    await end("02:00", "well");
    isMended = true;
    await cluster.client.run(idAt("01:00")).retry();
    await cluster.advance("1h");
    expect(await open()).toBe(overlap === "cancel" ? "03:00" : "01:00");
  });

  test("the runs of `allow` count for a later rule", async () => {
    await hourly("allow", "3h");
    await end("03:00", "well");
    await end("02:00", "well");
    await set("hangs", { every: "1h" });
    await cluster.advance("1h");
    expect(await open()).toBe("01:00");
  });

  test("remove withdraws the queued run, and the open one counts for a new schedule of that name", async () => {
    await hourly("queue", "2h");
    await cluster.complete(plans().remove("s"));
    expect(await view()).toBeUndefined();
    await set("hangs", { every: "1h" });
    await cluster.advance("1h");
    await end("01:00", "well");
    expect(await all()).toBe("01:00");
  });
});

test("every call ends that comes during a remove", async () => {
  work();
  work();
  const calls = [
    (name: string) => plans().set(name, job, "ends", { every: "2h" }),
    ...(["pause", "resume", "trigger", "remove"] as const).map((verb) => (name: string) => plans()[verb](name)),
  ];
  const remove = (name: string) => plans().remove(name);
  for (const [n, other] of calls.entries()) {
    // The other call begins just before each request of `remove`.
    for (const before of [/^POST .*remove/, /^GET .*remove/, /^GET .*:slct.schedule%2F/, /^DELETE/]) {
      const name = `${n}${before.source.length}`;
      await plans().set(name, job, "ends", { every: "1h" });
      let second: Promise<unknown> | undefined;
      cluster.onRequest = async ({ method, path, worker }) => {
        if (worker || second || !before.test(`${method.replace("PUT", "POST")} ${path}`)) return undefined;
        second = Promise.resolve().then((): Promise<unknown> => other(name).catch((error: Failure) => error.message));
        for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
        return undefined;
      };
      await cluster.complete(remove(name));
      expect(second).toBeDefined();
      expect(String(await cluster.complete(second ?? Promise.resolve()))).toMatch(/^undefined$|^job|no schedule/);
    }
  }
  const waiting = await listOf(cluster.client.states({ type: "slct.schedule.message", status: "waiting" }));
  expect(waiting.filter(({ Selects }) => Selects[0]?.ID !== "start")).toEqual([]);
});

test("runs have the labels and headers of their schedule, also queued and triggered ones", async () => {
  const hook: Interceptor = {
    client: ({ headers }, next) => (Object.assign(headers, { tenant: "shop", traceparent: "of set" }), next()),
  };
  const seen: unknown[] = [];
  work({
    interceptors: [{ workflow: ({ name, headers }, next) => (name === "job" && seen.push({ ...headers }), next()) }],
  });
  const options = { every: "1h", overlap: "queue", labels: { team: "a" }, headers: { region: "eu" } } as const;
  await schedules(cluster.newClient({ interceptors: [hook] })).set("s", job, "hangs", options);
  await cluster.advance("2h");
  await end("01:00", "well");
  await end("02:00", "well");
  await plans().trigger("s");
  await cluster.untilQuiescent();
  expect(new Set(seen.map((headers) => JSON.stringify(headers)))).toEqual(new Set(['{"region":"eu","tenant":"shop"}']));
  expect(await listOf(cluster.client.states({ labels: { team: "a" } }))).toHaveLength(3);
  expect(await view()).toMatchObject({ labels: { team: "a" } });
  expect(await view()).not.toHaveProperty("headers");
});

test("with wait: false, set needs no worker, and takes effect when one starts", async () => {
  await plans().set("s", job, "ends", { every: "1h", wait: false });
  cluster.worker({ workflows: scheduler.workflows });
  await cluster.untilQuiescent();
  expect(await view()).toMatchObject({ every: "1h" });
});

test("without a worker, a call says what is missing", async () => {
  const refused = expect(plans().set("s", job, "ends", { every: "1h" })).rejects.toThrow("scheduler.workflows");
  for (let n = 0; n < 10; n++) await cluster.advance("10s");
  await refused;
});

test.for([
  [undefined, "`cron` or `every`"],
  [{ cron: "0 2 * * *", timezone: "UTC" }, 'no option "timezone". Did you mean "timeZone"?'],
  [{ interval: "1h" }, 'Did you mean "every"?'],
  [{ every: "1h", overlap: "qeue" }, '`overlap` cannot be "qeue". Did you mean "queue"?'],
  [{ every: "1h", missed: "" }, '`missed` cannot be "". Use one of one, all, none.'],
  [{ every: "" }, "`every`: not a duration"],
  [{ cron: "" }, "`cron`: "],
  [{ cron: null }, "`cron` must be a string"],
  [{ cron: "0 2 * * *", timeZone: "Europe/Berln" }, 'Did you mean "Europe/Berlin"?'],
  [{ cron: "0 2 * * *", timeZone: "New York" }, 'Did you mean "America/New_York"?'],
  [{ every: "1h", labels: { tenant: undefined } }, '`labels`: "tenant" must be a string'],
  [{ every: "1h", labels: { "a=b": "c" } }, '`labels`: "a=b" is not valid'],
  [{ every: "1h", headers: ["tenant"] }, "`headers` must be an object"],
] as const)("%j is refused", async ([options, message]) => {
  await expect(set("ends", options as ScheduleOptions)).rejects.toThrow(message);
});

test.for([
  [{ cron: "0 1 * * *", timeZone: "" }, '`timeZone` cannot be ""'],
  [{ cron: "0 7 * * *", timeZone: "BST" }, '`timeZone` cannot be "BST"'],
  [{ every: "1h", timeZone: "Asia/Tokyo" }, "For a `timeZone`, use `cron`"],
  [{ every: "1h", missed: "all" }, 'needs `overlap: "allow"`'],
] as const)("%j is refused", async ([options, message]) => {
  await expect(plans().set("s", job, "ends", options)).rejects.toThrow(message);
});

test.for([
  ["later", "Etc/GMT+8", "2030-01-02T17:00:00.000Z"],
  ["earlier", "Etc/GMT+6", "2030-01-02T15:00:00.000Z"],
] as const)(
  "a day has one run if new rules of its zone make its time %s",
  async ([, rules, next], { onTestFinished }) => {
    work();
    await set("quick", { cron: "0 9 * * *", timeZone: "America/Phoenix" });
    const { DateTimeFormat } = Intl;
    const spy = vi.spyOn(Intl, "DateTimeFormat").mockImplementation(function (locale, options) {
      return new DateTimeFormat(
        locale,
        options?.timeZone === "America/Phoenix" ? { ...options, timeZone: rules } : options,
      );
    });
    onTestFinished(() => spy.mockRestore());
    await cluster.advance("990m");
    await cluster.complete(
      plans()
        .pause("s")
        .then(() => plans().resume("s")),
    );
    await cluster.advance("6h");
    expect([await all(), (await view())?.next]).toEqual(["16:00", next]);
  },
);
