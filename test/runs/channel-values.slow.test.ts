/** What people see of a channel: its line, and the values that have returned or that a run has listed. */
import { expect, test } from "vitest";
import { z } from "zod";
import { channel, encrypted } from "../../sdk/client.ts";
import { workflow } from "../../sdk/sdk.ts";
import { invoke } from "../cli/invoke.ts";
import { cluster, useTestCluster } from "../sdk/cluster-fixture.ts";
import { recordsOf } from "./fixture.ts";

useTestCluster();

const jobs = channel("jobs", z.string());
const order = workflow("order", { version: 1 }, (p, job: unknown) => p.send("jobs", job));
const courier = workflow("courier", { version: 1 }, async (p) => {
  await p.recv(jobs);
  await p.sleep("1h");
});

function work(...workflows: (typeof order | typeof courier)[]) {
  return cluster.worker({ workflows, cached: 0, warn: () => undefined });
}

async function start(id: string, input: unknown = null, priority = 0) {
  const [name = "", key = ""] = id.split("/");
  const run = await cluster.client.start({ name, version: "1" }, input, { id: key, priority });
  await cluster.untilQuiescent();
  return run;
}

async function slct(...args: string[]): Promise<string> {
  const env = { SLCT_ENDPOINTS: "http://memory", SLCT_NAMESPACE: "app", SLCT_TOKEN: "slct_test" };
  const { out, err } = await invoke(args, { fetch: cluster.fetch, env });
  return (out + err).replace(/\b\d+ (ms|s|min|h|d)\b */g, "T ").replace(/ +$/gm, "");
}

const findings = async () => (await cluster.client.listFindings()).Findings;
const receives = async (id: string) => (await recordsOf(id)).filter(({ Kind }) => Kind === "select");

/** The run `courier/ada` has the value of `order/1`, and no worker. */
async function courierWithJob() {
  const running = work(courier);
  const ada = await start("courier/ada");
  await running.stop();
  work(order);
  await start("order/1", "pizza");
  return ada;
}

test("the timeline has the sender of a value, however many changes follow", async () => {
  const busy = workflow("courier", { version: 1 }, async (p) => {
    await p.recv(jobs);
    for (let n = 0; n < 60; n++) await p.sleep("1s");
  });
  work(order, busy);
  await start("order/1", "pizza");
  await cluster.complete((await start("courier/ada")).result());
  expect(await receives("courier/ada")).toMatchObject([{ Status: "completed", From: "order/1", Output: "pizza" }]);
});

test("a listed value is counted, is in the timeline, and is a finding until its run is deleted", async () => {
  const ada = await courierWithJob();
  await cluster.client.poll({ prefix: "courier/" });
  await ada.terminate();
  await cluster.advance("90 days");
  expect((await ada.get()).Unread).toEqual({ jobs: 1 });
  expect(await receives(ada.id)).toMatchObject([{ Status: "unread", From: "order/1", Output: "pizza" }]);
  const Error = "Its code has not dealt with 1 value from jobs.";
  expect(await findings()).toMatchObject([{ Kind: "unread", Members: [ada.id], Error }]);
  expect(await slct("run", "show", ada.id)).toMatch(
    /Unread +jobs: 1\n[^]*recv jobs +unread .*from order\/1 +→ "pizza"/,
  );
  expect(await slct("run", "why", ada.id)).toContain("It has unread signals or values: 1 of jobs.\nNext: slct");
  await slct("state", "rm", "--yes", ada.id);
  expect(await findings()).toEqual([]);
});

test("a client with a codec reads a listed value", async () => {
  const codec = { ...encrypted(new Uint8Array(32)), covers: "all" as const };
  const client = cluster.newClient({ codec });
  const running = cluster.worker({ workflows: [courier], cached: 0, codec });
  const ada = await client.start(courier, null, { id: "ada" });
  await cluster.untilQuiescent();
  await running.stop();
  await client.send(jobs, "pizza");
  await client.poll();
  await ada.terminate();
  expect((await recordsOf(ada.id, client)).filter(({ Status }) => Status === "unread")).toMatchObject([
    { Output: "pizza" },
  ]);
});

test("a value that a paused run holds is unread until the run has dealt with it", async () => {
  const ada = await courierWithJob();
  const [leased] = await cluster.client.poll({ prefix: "courier/" });
  await cluster.client.pauseState(leased?.ID ?? "");
  expect((await ada.get()).Unread).toEqual({ jobs: 1 });
  expect(await receives(ada.id)).toMatchObject([{ Status: "unread", From: "order/1", Output: "pizza" }]);
  expect(await findings()).toMatchObject([{ Kind: "unread", Members: [ada.id] }]);
  work(courier);
  await ada.resume();
  await cluster.advance("5m");
  await cluster.client.pauseState(ada.id);
  expect([(await ada.get()).Unread, await findings()]).toEqual([undefined, []]);
});

test("a value that a schema has refused is unread until new code takes it", async () => {
  const strict = work(order, courier);
  const ada = await start("courier/ada");
  await start("order/1", 17);
  expect(await ada.get()).toMatchObject({ Status: "paused", Unread: { jobs: 1 } });
  expect(await receives(ada.id)).toMatchObject([{ Status: "unread", From: "order/1", Output: 17 }]);
  expect(await findings()).toContainEqual(expect.objectContaining({ Kind: "unread", Members: [ada.id] }));
  await strict.stop();
  cluster.worker({ workflows: [workflow("courier", { version: 1 }, (p) => p.recv("jobs"))] });
  await ada.resume();
  expect([await ada.result(), (await ada.get()).Unread, await findings()]).toEqual([17, undefined, []]);
});

test("a returned value is in the timeline and in its channel, and is a finding after ten minutes", async () => {
  const ada = await courierWithJob();
  await ada.terminate();
  expect((await ada.get()).Unread).toBeUndefined();
  expect(await receives(ada.id)).toContainEqual(expect.objectContaining({ Status: "returned", From: "order/1" }));
  expect(await slct("run", "show", ada.id)).toMatch(/recv jobs +returned +from order\/1/);
  expect(await slct("chan", "show", "jobs")).toMatch(/^jobs: 1 value, .*\n\n.*\n1 +order\/1 +T ago +"pizza"\n$/);
  await cluster.advance("9m");
  expect(await findings()).toEqual([]);
  await cluster.advance("1m");
  expect(await findings()).toMatchObject([{ Kind: "returned", Chan: "jobs", Members: ["order/1"] }]);
  await cluster.client.recv(jobs);
  expect(await findings()).toEqual([]);
});

test("the line of a channel is in the order of service", async () => {
  work(order);
  for (const [at, priority] of [0, 5, -1, 5].entries()) await start(`order/${at}`, "pizza", priority);
  expect(await slct("chan", "show", "jobs", "--limit", "3")).toBe(`jobs: 0 values, 4 senders, 0 receivers

#  SENDER   PRIORITY  FOR
1  order/1  5         T
2  order/3  5         T
3  order/0  0         T
and 1 more
`);
  expect(await slct("run", "why", "order/3")).toContain(
    "number 2 of 4 in line\n  in line: order/1 (T , priority 5), this one (priority 5), order/0 (T ), order/2 (T , priority -1)",
  );
});

test("why says that a paused run, or one with an event, is not in line", async () => {
  const running = work(order);
  const [paused, cancelled] = [await start("order/1", "pizza"), await start("order/2", "soup")];
  await running.stop();
  await cluster.client.pauseState(paused.id);
  await cancelled.cancel();
  const until = "It sends and receives nothing at shared channels until";
  const wait = "Waits to send to jobs, but is not in line";
  expect(await slct("run", "why", paused.id)).toContain(`${until} it is resumed.\n${wait}\n`);
  expect(await slct("run", "why", cancelled.id)).toContain(`${until} its code has handled its last event.\n${wait}\n`);
});

test("why names the cancelled caller that keeps a child out of line", async () => {
  const parent = workflow("parent", { version: 1 }, (p, job: unknown) => p.call(order, job, { id: "1" }));
  work(order);
  const running = work(parent);
  const run = await start("parent/1", "pizza");
  await running.stop();
  await run.cancel();
  await cluster.untilQuiescent();
  expect(await slct("run", "why", "order/1")).toMatch(
    /until parent\/1, which awaits it, has handled its interruption.\n.*but is not in line\nNext: slct .*why parent\/1/,
  );
});

test("why does not say that runs which have ended could send", async () => {
  work(order, courier);
  for (const n of [1, 2]) await start(`order/${n}`, "pizza");
  for (const name of ["ada", "bob", "cem"]) await start(`courier/${name}`);
  const text = await slct("run", "why", "courier/cem");
  expect(text).toContain("\n  order/2, order/1 sent here before, but have ended\n");
  expect(text).not.toContain("could send");
});

test("why names a receipt, and does not advise to send one", async () => {
  const careful = workflow("order", { version: 1 }, async (p, job: unknown) => {
    const { receiver } = await p.send("jobs", job, { receipt: true });
    await receiver;
  });
  await cluster.client.makeChannel(jobs, 1);
  work(careful);
  const text = await slct("run", "why", (await start("order/1", "pizza")).id);
  expect(text).toMatch(/Waits for the receipt of a value that it has sent for T\nNext: slct .*run show/);
  expect((await receives("order/1")).map(({ Name }) => Name)).toEqual(["send jobs", "receipt"]);
  expect(await slct("run", "show", "order/1")).toMatch(/select +receipt +waiting/);
});
