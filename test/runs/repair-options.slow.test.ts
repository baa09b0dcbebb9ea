/** The options `force`, `accept` and `dropSignals` reach the rewind from the client, from a handle and over HTTP. */
import { beforeEach, expect, test } from "vitest";
import { effectSentences } from "../../runs/views/repair-text.ts";
import { Failure, typed, workflow } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

const id = "order/1";
const order = workflow("order", { version: 1, signals: { address: typed<string>() } }, async (p) => {
  await p.step("charge", () => null);
  p.defer(() => p.step("refund", () => null));
  await p.inbox("address");
  await p.step("ship", () => Promise.reject(new Failure("no truck")));
});

beforeEach(async () => {
  const worker = quietWorker({ workflows: [order] });
  await cluster.client.start(order, null, { id: "1" });
  await cluster.client.run(id).tell("address", "Main Street");
  await cluster.untilQuiescent();
  await worker.stop();
});

async function post(path: string, body: object, under = "app:order%2F1/"): Promise<unknown> {
  const headers = { authorization: "Bearer slct_test", "content-type": "application/json" };
  const request = { method: "POST", headers, body: JSON.stringify(body) };
  const response = await cluster.fetch(`http://memory/run/${under}${path}`, request);
  const received = (await response.json()) as { readonly detail?: string };
  if (!response.ok) throw new Error(received.detail);
  return received;
}

const from = "ship";

test.for<[string, (force: boolean) => Promise<unknown>]>([
  ["run.retry", (force) => cluster.client.run(id).retry({ from, force })],
  ["run.retry as a dry run", (force) => cluster.client.run(id).retry({ from, force, dryRun: true })],
  ["run.reset", (force) => cluster.client.run(id).reset(from, { force })],
  ["client.fork", (force) => cluster.client.fork(id, { from, force })],
  ["client.previewFork", (force) => cluster.client.previewFork(id, { from, force })],
  ...["retry", "reset", "fork", "fork/preview"].map((path): [string, (force: boolean) => Promise<unknown>] => [
    `POST ${path}`,
    (Force) => post(path, { From: from, Force }),
  ]),
])("%s keeps a refunded charge only with force", async ([, repair]) => {
  await expect(repair(false)).rejects.toThrow('"force"');
  expect(await repair(true)).toBeTruthy();
});

test("a retry by filter takes no force", async () => {
  const options = { from, force: true };
  await expect(cluster.client.changeRuns("retry", { type: "order" }, options)).rejects.toThrow("one by one");
  await expect(post("retry", { Type: "app:order", Force: true }, "")).rejects.toThrow("one by one");
  expect((await cluster.client.run(id).get()).Status).toBe("failed");
});

test("a resume by filter takes no force", async () => {
  const options = { dryRun: false, force: true };
  await expect(cluster.client.changeRuns("resume", { type: "order" }, options)).rejects.toThrow('"accept"');
  await expect(post("resume", { Type: "app:order", Force: true }, "")).rejects.toThrow('"accept"');
});

test("accept is a list of at most 100 names", async () => {
  const accept = Array.from({ length: 101 }, (_, at) => `step ${at}`);
  await expect(cluster.client.run(id).retry({ accept })).rejects.toThrow("at most 100 names");
  await expect(cluster.client.run(id).resume({ accept: "notify" as never })).rejects.toThrow("accept");
  await expect(post("retry", { Accept: accept })).rejects.toThrow("at most 100 names");
  await expect(post("resume", { Accept: "notify" })).rejects.toThrow("Accept");
  expect((await cluster.client.run(id).get()).Status).toBe("failed");
});

test("a fork over HTTP refuses DryRun, and its preview starts nothing", async () => {
  await expect(post("fork", { ID: "2", DryRun: true })).rejects.toThrow("/fork/preview");
  expect(await post("fork/preview", { ID: "2" })).toMatchObject({ ID: "app:order/2", DryRun: true });
  expect(await cluster.client.hasState("order/2")).toBe(false);
});

test("a dry run says whether a signal returns", async () => {
  const sentences = async (dropSignals: boolean) =>
    effectSentences(await cluster.client.previewRetry(id, { dropSignals }));
  expect(await sentences(false)).toEqual(["The run would get 1 signal again."]);
  expect(await sentences(true)).toEqual(["The signal address that order/1 has received at 2 would be dropped."]);
  expect(await post("retry", { DropSignals: true, DryRun: true })).toMatchObject({ Dropped: [{ Name: "address" }] });
});

test("a retry by filter drops signals too", async () => {
  await cluster.client.changeRuns("retry", { type: "order" }, { dropSignals: true });
  quietWorker({ workflows: [order] });
  await cluster.untilQuiescent();
  expect(await cluster.client.run(id).get()).toMatchObject({ Status: "waiting", Now: [{ Name: "address" }] });
});
