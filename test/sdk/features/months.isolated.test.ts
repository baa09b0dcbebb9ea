/**
 * "1M" could be a minute or a month. Timers, options and rates refuse it.
 */
import { expect, test } from "vitest";
import { after, durationMs } from "../../../sdk/client.ts";
import { schedules } from "../../../sdk/schedules.ts";
import { batch, debounce, workflow, type Limits, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, start, useTestCluster } from "../cluster-fixture.ts";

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

const job = (rate: NonNullable<Limits<null>["rate"]>) => workflow("job", { version: 1, rate }, () => Promise.resolve());

test.each<() => unknown>([
  () => job(["5/s", { limit: "100/3M", name: "shared" }]),
  () => debounce("edits", job("1/s"), { quiet: "1M" }),
  () => batch("rows", job("1/s") as never, { maxSize: 5, maxWait: "1M" }),
  () => cluster.client.putLimit("mail", "1/m", { keys: { acme: "2/M" } }),
  () => cluster.client.setLimit("mail", { rate: "4/M" }),
  () => durationMs("5M"),
])("an option or a rate is refused: %#", async (use) => {
  await expect(async () => await use()).rejects.toThrow("could mean minutes or months");
});
