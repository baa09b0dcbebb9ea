/**
 * "1M" could be a minute or a month. Timers refuse it, and options warn of it.
 */
import { expect, onTestFinished, test, vi } from "vitest";
import { after, createClient, durationMs } from "../../../../sdk/client.js";
import { schedules } from "../../../../sdk/schedules.js";
import { batch, debounce, workflow, type Limits, type RunContext, type Definition } from "../../../../sdk/sdk.js";
import { cluster, start, useTestCluster } from "../../cluster-fixture.js";

useTestCluster({ namespace: undefined });

const advice = /p\.at, or give a schedule a cron/;
const timers: Record<string, (p: RunContext, time: string) => PromiseLike<unknown>> = {
  sleep: (p, time) => p.sleep(time),
  after: (p, time) => p.select({ late: p.after(time) }),
  deadline: (p, time) => p.deadline(time),
  idle: (p, time) => p.idle(time),
};

test.each(Object.entries(timers))("p.%s pauses a new run, and says how to wait for a month", async (_, wait) => {
  const { id } = await start((p) => p.step("charge", () => 1).then(() => wait(p, "1M")), { warn: () => undefined });
  await cluster.advance("1h");
  expect((await cluster.client.run(id).get()).PausedReason).toMatch(advice);
});

test.each(["1M", "1 month", "2y"])("a schedule and a plain select refuse %s", async (every) => {
  const report = workflow("report", { version: 1 }, () => Promise.resolve());
  await expect(schedules(cluster.client).set("s", report, null, { every })).rejects.toThrow(advice);
  await expect(async () => cluster.client.select({ late: after(every) })).rejects.toThrow(advice);
});

test("an option keeps its meaning, with a warning", async () => {
  const warnings: string[] = [];
  const run = await start((p) => p.scope((p) => p.sleep("1h"), { timeout: "5M" }), {
    warn: (one) => warnings.push(one),
  });
  await expect(cluster.complete(run.result())).rejects.toMatchObject({ code: "timeout" });
  expect(warnings[0]).toContain("`timeout` counts as minutes");
});

const job = (rate: NonNullable<Limits<null>["rate"]>) => workflow("job", { version: 1, rate }, () => Promise.resolve());

test.each<[string, () => Definition<null, void>]>([
  ["rate", () => job("100/M")],
  ["rate", () => job(["5/s", { limit: "100/3M", name: "shared" }])],
  ["quiet", () => debounce("edits", job("1/s"), { quiet: "1M" })],
  ["maxWait", () => batch("rows", job("1/s") as never, { maxSize: 5, maxWait: "1M" })],
])("the worker warns of the `%s` of a definition", async (option, define) => {
  const warnings: string[] = [];
  cluster.worker({ workflows: [define()], warn: (one) => warnings.push(one) });
  await cluster.advance("1s");
  expect(warnings.join()).toContain(`\`${option}\` counts as minutes`);
});

test("a rate that a client sets keeps its meaning, with a warning", async () => {
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const client = createClient({ endpoints: "http://memory", fetch: cluster.fetch, clock: cluster.time });
  await client.putLimit("mail", "1/M", { keys: { acme: "2/M", other: "3/m" } });
  await client.setLimit("mail", { rate: "4/M" });
  expect(durationMs("5M")).toBe(300_000);
  const named = warn.mock.calls.map(([text]) => /"(\S+)" could mean/.exec(String(text))?.[1]);
  expect(named).toEqual(["1/M", "2/M", "4/M", "5M"]);
  expect((await client.getState("mail")).Limit).toMatchObject({ Count: 4, Period: 60 });
});

test("the API warns of a rate in a definition", async () => {
  const body = JSON.stringify({ Version: 1, Limits: [{ Kind: "rate", Value: "100/M" }] });
  const headers = { "content-type": "application/json" };
  const answer = await cluster.fetch("http://memory/definition/job", { method: "PUT", headers, body });
  expect([answer.status, answer.headers.get("slct-warning")]).toEqual([200, "minutes Limits.Value=100/M"]);
});
