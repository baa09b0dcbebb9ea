/**
 * A caller whose wait for a result is over learns what holds the run up.
 */
import { expect, test } from "vitest";
import { activity, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const stamp = activity("office", "stamp", { timeout: "1s" });
const nap = workflow("nap", { version: 1 }, (p) => p.sleep("1d"));
const broken = workflow("broken", { version: 1 }, () => Promise.reject(new TypeError("a bug")));

async function errorAfter(wait: number, run: (p: RunContext) => PromiseLike<unknown>) {
  const caller = workflow("caller", { version: 1 }, run);
  quietWorker({ workflows: [caller, nap, broken] });
  await cluster.client.start(caller, null, { id: "1" });
  await cluster.untilQuiescent();
  return errorOfResult(wait);
}

async function errorOfResult(wait: number) {
  const error = cluster.client
    .run("caller/1")
    .result({ wait })
    .then(null, (error: unknown) => error);
  await cluster.advance(wait);
  return error;
}

test.each<[string, (p: RunContext) => PromiseLike<unknown>]>([
  [' for office/1, which is pending: no worker for "office" has taken it', (p) => p.call(stamp, null, { id: "1" })],
  [
    ' for office/2, which is pending: no worker for "office" has taken it',
    (p) => Promise.all([p.call(nap), p.call(stamp, null, { id: "2" })]),
  ],
  [" for broken/1, which is paused: .*TypeError: a bug", (p) => p.call(broken, null, { id: "1" })],
  ["$", (p) => p.call(nap)],
  ["$", (p) => p.recv("nobody/1/result")],
])("W17 not_ready: run caller/1 is waiting%s", async (why, run) => {
  const message = expect.stringMatching(`^run caller/1 is waiting${why}`) as string;
  expect(await errorAfter(15_000, run)).toMatchObject({ code: "not_ready", message, details: { Status: "waiting" } });
});

test("a run that no worker takes", async () => {
  const started = await cluster.client.start(nap, null, { id: "1" });
  await expect(started.result({ wait: 0 })).rejects.toThrow('run nap/1 is pending: no worker for "nap" has taken it');
});

test("the error names the other run without a wait too", async () => {
  const { message } = (await errorAfter(0, (p) => p.call(stamp, null, { id: "1" }))) as Error;
  expect(message).toMatch(/^run caller\/1 is waiting for office\/1, which is pending/);
});
