/** A node that is frozen keeps its connections open. Clients and workers that wait there go on at another node. */
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { gauge } from "../../e2e/vitals.ts";

let cluster: ProcessCluster;
beforeAll(async () => {
  // Without callback slots, `slct_demands` only counts polls.
  cluster = await ProcessCluster.open(3, ["--callback-slots", "0"]);
});
afterEach(async () => {
  for (const id of cluster.ids) await cluster.kill(id, "SIGCONT");
});
afterAll(() => cluster.close());

async function followers() {
  const leader = await cluster.leader();
  const [frozen = "", other = ""] = cluster.ids.filter((id) => id !== leader);
  const [there = "", elsewhere = ""] = [frozen, other].map((id) => cluster.member(id).api);
  return { frozen, there, elsewhere };
}

/** Resolves when the node has caught up, and what it did meanwhile is applied. */
async function wake(id: string) {
  await cluster.kill(id, "SIGCONT");
  for (const chan of ["a", "b"]) await createClient(cluster.member(id).api).makeChannel(chan, 1);
}

test("W27 a wait and a stream of events go on at another node", async () => {
  const leader = await cluster.leader();
  const [frozen = "", other = ""] = cluster.ids.filter((id) => id !== leader);
  const endpoints = [frozen, other].map((id) => cluster.member(id).api);
  const client = createClient({ endpoints, random: () => 0 });
  const over = new AbortController();
  const events = client.events({ prefix: "order", signal: over.signal, after: 0 });
  await client.putState("order", { Selects: [{ ID: "pay", Cases: [{ Op: "recv", Chan: "paid" }] }] });
  expect((await events.next()).value).toMatchObject({ Type: "state.created" });
  const paid = client.getState("order", { until: "pending", wait: "40s" });

  await cluster.kill(frozen, "SIGSTOP");
  const begunMs = performance.now();
  await cluster.call("/channel/paid/send", { method: "POST", body: { Data: 0 }, node: other, once: true });
  expect(await paid).toMatchObject({ Status: "pending" });
  expect((await events.next()).value).toMatchObject({ Type: "state.resolved" });
  expect(performance.now() - begunMs).toBeLessThan(15_000);
  over.abort();
});

test("W27 a process that was handed to polls at that node runs elsewhere soon, and one attempt is lost", async () => {
  const leader = await cluster.leader();
  const [frozen = "", other = ""] = cluster.ids.filter((id) => id !== leader);
  const [first = "", ...others] = [frozen, other, leader].map((id) => cluster.member(id).api);
  const quick = workflow("quick", { version: 1 }, (p) => p.step("attempt", () => p.info.attempt));
  const workers = Array.from({ length: 3 }, () =>
    worker({ workflows: [quick], client: createClient({ endpoints: [first, ...others], random: () => 0 }) }),
  );
  await waitFor("the polls", async () => (await gauge(cluster, other, "slct_demands")) === workers.length);

  await cluster.kill(frozen, "SIGSTOP");
  const client = createClient({ endpoints: others });
  const started = await client.start(quick, null);
  expect(await started.result({ wait: "1m" })).toBe(2);
  const events = await client.listEvents({ prefix: started.id });
  const [created = 0, released = Infinity] = ["state.created", "state.released"].map(
    (type) => events.find(({ Type }) => Type === type)?.At,
  );
  expect(released - created).toBeLessThan(10_000);
  await cluster.kill(frozen, "SIGCONT");
  await Promise.all(workers.map((one) => one.stop()));
});

test("a node that wakes up leaves a lease alone that its client has got from another node", async () => {
  const { frozen, there, elsewhere } = await followers();
  const client = createClient({ endpoints: [there, elsewhere], random: () => 0 });
  const approved = client.putState(
    "payment",
    { Selects: [{ ID: "1", Cases: [{ Op: "recv", Chan: "approved" }] }] },
    { wait: "30s" },
  );
  await waitFor("the state", async () => (await client.listStates({ prefix: "payment" })).States.length === 1);

  await cluster.kill(frozen, "SIGSTOP");
  await createClient(elsewhere).send("approved", true);
  const { Lock: lock = "" } = await approved;
  await wake(frozen);
  expect(await client.extendLock("payment", { lock })).toMatchObject({ Lock: lock });
});

test("a node that wakes up does not receive or send for a client that was told elsewhere that nothing happened", async () => {
  const { frozen, there, elsewhere } = await followers();
  const client = createClient({ endpoints: [there, elsewhere], random: () => 0 });
  for (const chan of ["empty", "full"]) await client.makeChannel(chan, 1);
  await client.send("full", "first");

  await cluster.kill(frozen, "SIGSTOP");
  const tried = await Promise.allSettled([client.recv("empty", { wait: 0 }), client.send("full", "late", { wait: 0 })]);
  expect(tried).toMatchObject([{ reason: { code: "not_ready" } }, { reason: { code: "not_ready" } }]);
  await client.send("empty", "kept");
  await client.recv("full");
  await wake(frozen);
  const channels = await Promise.all(["empty", "full"].map((chan) => client.getChannel(chan)));
  expect(channels.map(({ Values }) => Values)).toEqual([1, 0]);
});

test("a node that wakes up does not take an old worker heartbeat for a sign of life", async () => {
  const { frozen, there, elsewhere } = await followers();
  const client = createClient(elsewhere);
  await client.putState("held", {});
  await client.takeLock("held", { for: "1m", worker: "packer" });

  await cluster.kill(frozen, "SIGSTOP");
  const workerHeartbeat = { method: "POST", headers: { "slct-worker": "packer" }, signal: AbortSignal.timeout(1000) };
  await expect(fetch(`${there}/pulse`, workerHeartbeat)).rejects.toMatchObject({ name: "TimeoutError" });
  await wake(frozen);
  // A node that watched this worker would end the lease after 3.5 s.
  const { Version } = await client.getState("held");
  expect(await client.getState("held", { after: Version, wait: "5s" })).toMatchObject({ Status: "running" });
});
