/**
 * A worker that loses its host, and a host that loses its worker.
 */
import { expect, test } from "vitest";
import type { SentRequest } from "../../src/testing/testing.ts";
import { waitFor } from "../e2e/harness.ts";
import type { Line } from "./raw-worker.ts";
import { hostedCluster, Scripted, type Code } from "./scripted.ts";

const twoSteps: Code = function* (Options: object) {
  const first = yield { Do: "step", Name: "first", Options };
  return [first["Value"] ?? first["Error"], (yield { Do: "step", Name: "second" })["Value"]];
};
const workflows = { twoSteps };
const never = () => undefined;
const firstOf = (worker: Scripted, kind: string) => waitFor(kind, () => worker.all(kind)[0]);
const resumed = (...attempts: Line[]) => ({ Resumed: true, Attempts: attempts.map(({ ID }) => ID) });

test("a host that has lost its worker writes nothing, and the next worker counts a lost attempt", async () => {
  const { cluster, host } = hostedCluster();
  const dead = await Scripted.open(host, workflows, { attempt: never });
  const run = await cluster.client.start("twoSteps", {});
  await firstOf(dead, "attempt");
  const sent: SentRequest[] = [];
  cluster.onRequest = (request) => void sent.push(request);
  dead.close();
  await cluster.advance("1m");
  expect(sent).toEqual([]);
  const next = await Scripted.open(host, workflows, { name: "next" });
  expect(await cluster.complete(run.result())).toEqual(["1", "2"]);
  expect(next.all("attempt").map(({ Attempt }) => Attempt)).toEqual([2, 1]);
});

test.each([
  ["at once", {}, 0],
  ["at once, with one attempt", { retry: { attempts: 1 } }, 0],
  ["after the end of the lease", {}, 60_000],
  ["after the end of the lease, with one attempt", { retry: { attempts: 1 } }, 60_000],
])("the next host asks for the same attempt %s", async (_, options, ms) => {
  const { cluster, host } = hostedCluster();
  const first = await Scripted.open(host, workflows, { attempt: never });
  const run = await cluster.client.start("twoSteps", options);
  const running = await firstOf(first, "attempt");
  first.close();
  await cluster.advance(ms);
  const next = await Scripted.open(host, workflows, { hello: resumed(running) });
  expect(await run.result()).toEqual(["1", "2"]);
  expect(next.all("attempt")[0]).toMatchObject({ ID: running["ID"], Attempt: 1 });
  await waitFor("both outcomes to be saved", () => next.all("saved").length === 2);
});

test.each([
  ["the same worker, which never got it, runs", "w", "1"],
  ["another worker does not run", "other", { Code: "worker_died" }],
])("%s a step with one attempt", async (_, name, outcome) => {
  const { cluster, host } = hostedCluster();
  const first = await Scripted.open(host, workflows, { attempt: never });
  const run = await cluster.client.start("twoSteps", { retry: { attempts: 1 } });
  await firstOf(first, "attempt");
  first.close();
  await Scripted.open(host, workflows, { name, hello: resumed() });
  expect(await cluster.complete(run.result())).toMatchObject([outcome, "2"]);
});

test("while the service ends each lease of a silent worker, the host takes no further one", async () => {
  const { cluster, host } = hostedCluster();
  const { client } = cluster;
  const worker = await Scripted.open(host, workflows, { attempt: ({ Op }) => (Op === "2" ? { Value: 2 } : undefined) });
  const run = await client.start("twoSteps", {});
  const { N } = await firstOf(worker, "attempt");
  // Time need not wait for a step that does not end.
  cluster.guests.clear();
  // A node ends leases like this, but four times a second, when the heartbeats of a worker have stopped.
  const locks = new Set<string>();
  for (let round = 0; round < 4; round++) {
    for (const { ID, Lock } of (await client.listLeases("w")).Leases) {
      await client.extendLock(ID, { lock: Lock, for: "1s" });
      locks.add(Lock);
    }
    await cluster.advance("1s");
  }
  expect(locks.size).toBe(2);
  worker.send({ Is: "ended", N, Value: 1 });
  expect(await run.result()).toEqual([1, 2]);
  expect(worker.all("attempt")).toHaveLength(2);
});

test("a write of the last host that arrives late is refused", async () => {
  const { cluster, host } = hostedCluster();
  let late: SentRequest | undefined;
  cluster.onRequest = (request) => (request.method === "PATCH" ? ((late = request), new Promise(never)) : undefined);
  const first = await Scripted.open(host, workflows, { attempt: () => ({ Value: "stale" }) });
  const run = await cluster.client.start("twoSteps", {});
  const { path, body } = await waitFor("the write", () => late);
  first.close();
  cluster.onRequest = never;

  const attempt = ({ Op }: Line) => (Op === "1" ? { Value: "fresh" } : undefined);
  const next = await Scripted.open(host, workflows, { hello: resumed(...first.all("attempt")), attempt });
  const { N } = await waitFor("the second step", () => next.all("attempt")[1]);
  const headers = { "content-type": "application/json" };
  const answer = await cluster.fetch(`http://memory${path}`, { method: "PATCH", headers, body: body ?? "" });
  expect(await answer.json()).toMatchObject({ code: "lock_error" });
  next.send({ Is: "ended", N, Value: "2" });
  expect(await run.result()).toEqual(["fresh", "2"]);
});

test.for([
  { by: "a poll", delivery: /\/poll$/, hasBegun: false },
  { by: "the takeover", delivery: /^POST .*\/lock$/, hasBegun: true },
])("a run that $by is just bringing executes once, although it looks like a stray", async ({ delivery, hasBegun }) => {
  let onResponse: (request: string) => unknown = never;
  const { cluster, host } = hostedCluster({ onResponse: (request) => onResponse(request) });
  const first = hasBegun ? await Scripted.open(host, workflows, { attempt: never }) : undefined;
  const run = await cluster.client.start("twoSteps", {});
  const running = first ? [await firstOf(first, "attempt")] : [];
  first?.close();

  // The run arrives when the host has listed its lease, and has begun to give it a new lock.
  let deliver: (() => void) | undefined;
  onResponse = async (request) => {
    if (request.startsWith("PATCH")) deliver?.();
    else if (delivery.test(request) && !deliver) await new Promise<void>((resolve) => (deliver = resolve));
  };
  const next = await Scripted.open(host, workflows, { hello: resumed(...running) });
  expect(await run.result()).toEqual(["1", "2"]);
  expect(new Set(next.all("turns").map(({ Run }) => Run)).size).toBe(1);
});

test("a run in its first step keeps its place at a limit", async () => {
  const { cluster, host } = hostedCluster();
  const Workflows = [{ Name: "twoSteps", Version: "1", Concurrency: { Limit: 1 } }];
  const first = await Scripted.open(host, workflows, { hello: { Workflows }, attempt: never });
  await waitFor("the limit", async () => (await cluster.client.listDefinitions()).length > 0);
  const runs = [await cluster.client.start("twoSteps", {}), await cluster.client.start("twoSteps", {})];
  const running = await firstOf(first, "attempt");
  first.close();
  const next = await Scripted.open(host, workflows, { hello: { Workflows, ...resumed(running) } });
  await Promise.all(runs.map((run) => run.result()));
  const order = next.all("attempt").map(({ ID }) => String(ID).split(" ")[1]);
  expect(order).toEqual(runs.flatMap(({ id }) => [id, id]));
});

test("a step that is interrupted in the new session is still awaited", async () => {
  const { cluster, host } = hostedCluster();
  const careful: Code = function* () {
    yield { Do: "step", Name: "charge" };
    return (yield { Do: "interrupt", Op: "1" })["Value"];
  };
  const first = await Scripted.open(host, { careful }, { attempt: never });
  const run = await cluster.client.start("careful", null);
  const running = await firstOf(first, "attempt");
  first.close();
  await run.cancel();
  const next = await Scripted.open(host, { careful }, { hello: resumed(running), attempt: never });
  next.send({ Is: "ended", N: (await firstOf(next, "abort"))["N"], Value: "charged" });
  expect(await run.result()).toBe("charged");
});
