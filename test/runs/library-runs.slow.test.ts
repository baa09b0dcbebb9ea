/** No repair of a batch, a debounce, a schedule or an object repeats or loses an event. */
import { beforeEach, expect, test } from "vitest";
import type { Client } from "../../sdk/client.ts";
import { scheduler, schedules } from "../../sdk/schedules.ts";
import { batch, debounce, Failure, object, packed, typed, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

let handled: unknown[];
beforeEach(() => {
  handled = [];
});

const insert = workflow("insert", { version: 1 }, (p, events: unknown) =>
  p.step("insert", () => void handled.push(events)),
);
const rows = batch<number>("rows", insert, { maxSize: 5, maxWait: "1h" });
const edits = debounce<string>("edits", insert, { quiet: "1h" });

const reversed = packed("reversed", {
  pack: (value) => Buffer.from(JSON.stringify(value)).reverse(),
  unpack: (bytes): unknown => JSON.parse(Buffer.from(bytes).reverse().toString()),
});

const repairs: Readonly<Record<string, (client: Client, id: string) => Promise<unknown>>> = {
  reset: (client, id) => client.run(id).reset("start", { force: true }),
  "reset that drops signals": (client, id) => client.run(id).reset("start", { dropSignals: true }),
  "dry run of a reset": (client, id) => client.run(id).reset("start", { dryRun: true }),
  "retry from a step": (client, id) => client.run(id).retry({ from: "start", force: true }),
  "retry that drops signals": (client, id) => client.run(id).retry({ dropSignals: true }),
  fork: (client, id) => client.fork(id, { from: "1", force: true }),
  "preview of a fork": (client, id) => client.previewFork(id),
};

async function expectRefusals(client: Client, id: string, words: string | RegExp): Promise<void> {
  const errors: Record<string, unknown> = {};
  for (const [name, repair] of Object.entries(repairs))
    errors[name] = await cluster.complete(repair(client, id)).catch((error: Error) => error.message);
  expect(errors).toEqual(Object.fromEntries(Object.keys(repairs).map((name) => [name, expect.stringMatching(words)])));
}

test.for([{}, { codec: reversed }])("a batch hands each event to its workflow once (%#)", async (coding) => {
  quietWorker({ workflows: [insert, rows], ...coding });
  const client = cluster.newClient(coding);
  for (const event of [1, 2, 3, 4, 5, 6]) await rows.add(client, "a", event);
  await cluster.advance("1m");
  await expectRefusals(client, "rows/a", "collects the events");
  await expect(client.run("rows/a").settle("1", { value: null })).rejects.toThrow("collects the events");
  await cluster.advance("2h");
  expect(handled).toEqual([[1, 2, 3, 4, 5], [6]]);
});

test.for([1, 100_000])("a debounce that holds an event of %i characters keeps it", async (length) => {
  quietWorker({ workflows: [insert, edits] });
  for (const letter of "abc") {
    await edits.add(cluster.client, "a", letter.repeat(length));
    await cluster.advance("1m");
  }
  await expectRefusals(cluster.client, "edits/a", "collects the events");
  await cluster.advance("2h");
  expect(handled).toEqual(["c".repeat(length)]);
});

test("a batch that does not fit its code is resumed, but not by force", async () => {
  const worker = quietWorker({ workflows: [insert, rows] });
  for (const event of [1, 2]) await rows.add(cluster.client, "a", event);
  await cluster.advance("1m");
  await worker.stop();
  const other = quietWorker({ workflows: [workflow("rows", { version: 1 }, (p) => p.step("other", () => null))] });
  await rows.add(cluster.client, "a", 3);
  await cluster.advance("1m");
  const run = cluster.client.run("rows/a");
  expect((await run.get()).Problem?.Code).toBe("code_changed");
  await expect(run.resume({ force: true })).rejects.toThrow("collects the events");
  const { Refused } = await cluster.client.changeRuns("resume", { type: "rows" }, { accept: ["insert"] });
  expect(Refused).toMatchObject([{ ID: "rows/a" }]);

  await other.stop();
  quietWorker({ workflows: [insert, rows] });
  expect(await run.resume()).toBe(true);
  await cluster.advance("2h");
  expect(handled).toEqual([[1, 2, 3]]);
});

test("a workflow that only looks like a batch can be reset", async () => {
  const own = workflow("own", { version: 1, keep: "result", signals: { event: typed<number>() } }, (p) =>
    p.scope((p) => p.loop({ rule: "mine" }, (carry, p) => p.inbox("event").then(() => carry))),
  );
  quietWorker({ workflows: [own] });
  const run = await cluster.client.start(own, null);
  await cluster.advance("1m");
  expect(await run.reset("start")).toMatchObject({ DryRun: false });
});

test("neither an object nor its failed message handles a message again", async () => {
  const pay = async (o: RunContext, amount: number) => {
    await o.step("pay", () => void handled.push(amount));
    throw new Failure("no receipt");
  };
  const account = object("account", { version: 1 }, { initial: () => null, handlers: { pay } });
  quietWorker({ workflows: [...account.workflows] });
  const message = await cluster.client.start(account.of("a").pay, 5);
  await cluster.advance("1m");
  await expectRefusals(cluster.client, message.id, "object");
  await cluster.client.closeChannel("account/a/in");
  await cluster.advance("1m");
  expect((await cluster.client.run("account/a").get()).Status).toBe("failed");
  await expectRefusals(cluster.client, "account/a", /object|no journal for a retry/);
  await message.retry().catch(() => undefined);
  await cluster.advance("1m");
  expect(handled).toEqual([5]);
});

test("a schedule does not start a run again", async () => {
  const report = workflow("report", { version: 1 }, async (p) => {
    await p.step("report", () => void handled.push(p.info.id));
    await p.sleep("90m");
    throw new Failure("no paper");
  });
  quietWorker({ workflows: [report, ...scheduler.workflows] });
  const hourly = { every: "1h", overlap: "queue" } as const;
  await cluster.complete(schedules(cluster.client).set("hourly", report, null, hourly));
  await cluster.advance("250m");
  await expectRefusals(cluster.client, "slct.schedule/hourly", "schedule");
  const filter = { type: "slct.schedule.queued", status: "failed" } as const;
  const [held] = (await cluster.client.listRuns(filter)).Runs.map(({ ID }) => ID) as [string];
  await expectRefusals(cluster.client, held, "schedule");
  expect(await cluster.client.changeRuns("retry", filter, { from: "start" })).toMatchObject({ Changed: [] });
  expect(await cluster.client.run(held).retry()).toBe(true);
  await cluster.advance("1m");
  expect(handled).toEqual([...new Set(handled)]);
});
