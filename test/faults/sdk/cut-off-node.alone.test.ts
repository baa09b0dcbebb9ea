/** A node that is cut off from the others still responds to its clients, but learns nothing new. They continue at another node. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { connect, createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { workflow, worker } from "../../../sdk/sdk.ts";
import { ChaosCluster } from "../../../tools/chaos/cluster.ts";
import { ProxyNetwork } from "../../../tools/chaos/network/proxy-network.ts";
import { Random } from "../../../tools/random.ts";
import { waitFor } from "../../e2e/harness.ts";

const network = new ProxyNetwork(new Random(1));
let cluster: ChaosCluster;
beforeAll(async () => {
  const dir = mkdtempSync(join(tmpdir(), "slct-cut-off-"));
  cluster = await ChaosCluster.open({ dir, size: 3, network, flags: ["--callback-slots", "0"], env: () => ({}) });
});
afterAll(async () => {
  await cluster.close();
  await network.close();
  rmSync(cluster.dir, { recursive: true, force: true });
});

/** A client that begins at the node that `cut` cuts off, and one of the other nodes. */
async function around(role: "leader" | "follower") {
  for (const api of cluster.directApis()) await createClient(api).ready();
  const { Nodes } = await createClient({ endpoints: cluster.directApis() }).cluster();
  const id = Nodes.find(({ Role }) => Role === role)?.ID ?? "";
  const others = cluster.ids.filter((one) => one !== id);
  const endpoints = [id, ...others].map((one) => cluster.apiOf(one));
  const cut = async () => onTestFinished(await network.cut([id], others));
  const client = createClient({ endpoints, random: () => 0 });
  return { endpoints, cut, client, elsewhere: createClient({ endpoints: endpoints.slice(1) }) };
}

test.each(["follower", "leader"] as const)("waits, streams and polls leave a %s", async (role) => {
  const { client, cut, elsewhere } = await around(role);
  const order = workflow(role, { version: 1 }, (p) => p.recv(`paid-${role}`));
  const own = worker({ workflows: [order], client, linger: 0 });
  const over = new AbortController();
  onTestFinished(() => (over.abort(), own.stop()));
  const started = await client.start(order, null);
  await client.getState(started.id, { until: "waiting", wait: "30s" });
  const events = client.events({ prefix: `news-${role}`, signal: over.signal, after: 0 });
  await client.makeChannel(`news-${role}-1`, 1);
  await events.next();
  const waits = Promise.all([
    started.result({ wait: "1m" }),
    client.recv(`asked-${role}`, { wait: "1m" }),
    events.next(),
  ]);
  await waitFor("the receive", () => elsewhere.getChannel(`asked-${role}`).catch(() => undefined));

  await cut();
  const begunMs = performance.now();
  await elsewhere.send(`paid-${role}`, 30, { wait: "30s" });
  await elsewhere.send(`asked-${role}`, "response", { wait: "30s" });
  await elsewhere.makeChannel(`news-${role}-2`, 1);
  expect(await waits).toMatchObject([30, { value: "response" }, { value: { Chan: `news-${role}-2` } }]);
  expect(performance.now() - begunMs).toBeLessThan(15_000);
});

/** One address for several nodes. Like a Service of Kubernetes, it steers only new connections. */
async function balancer(choose: () => string): Promise<string> {
  const server = createServer((near) => {
    const far = connect(Number(new URL(choose()).port), "127.0.0.1");
    pipeline(near, far, near, () => undefined);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test.each([true, false])(
  "behind one address, a client and a worker reach a healthy node (batch: %s)",
  async (batch) => {
    const { endpoints, cut, elsewhere } = await around("follower");
    let chosen = 0;
    const client = createClient({ endpoints: await balancer(() => endpoints[chosen] ?? ""), batch });
    const pack = workflow(`pack-${batch}`, { version: 1 }, (p) => p.step("pack", () => "packed"));
    const own = worker({ workflows: [pack], client });
    onTestFinished(() => own.stop());
    await (await client.start(pack, null)).result();
    const received = client.recv(`label-${batch}`, { wait: "1m" });
    await waitFor("the receive", () => elsewhere.getChannel(`label-${batch}`).catch(() => undefined));

    await cut();
    chosen = 1;
    // The cluster gives this value to the wait at the node that is cut off.
    await elsewhere.send(`label-${batch}`, "printed", { wait: "30s" });
    const begunMs = performance.now();
    expect(await received).toMatchObject({ value: "printed" });
    expect(await (await client.start(pack, null)).result({ wait: "30s" })).toBe("packed");
    expect(performance.now() - begunMs).toBeLessThan(25_000);
  },
);

test("the worker heartbeat leaves it too: the worker keeps its step while it lives, and loses it soon after a crash", async () => {
  const { endpoints, cut, elsewhere } = await around("follower");
  const job = workflow<string, string>("job", { version: 1 }, (p) => p.step("work", () => "second worker"));
  const started = await elsewhere.start(job, "wait");
  const first = spawn(process.execPath, ["test/e2e/sdk/heartbeat-worker.ts", endpoints.join(), job.name]);
  onTestFinished(() => void first.kill("SIGKILL"));
  await once(first.stdout, "data");
  const second = worker({ workflows: [job], client: elsewhere });
  onTestFinished(() => second.stop());

  await cut();
  await expect(elsewhere.run(started.id).result({ wait: "6s" })).rejects.toMatchObject({ code: "not_ready" });
  first.kill("SIGKILL");
  expect(await elsewhere.run(started.id).result({ wait: "12s" })).toBe("second worker");
});
