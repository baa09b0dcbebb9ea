/**
 * A cluster of release 0.1.0 is upgraded node by node under load, then downgraded, then upgraded for good.
 * `WAITING_RUNS` sets how many processes wait meanwhile, at most 1000.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { defaultVersion } from "../../../protocol/frozen/features.js";
import { openCluster } from "../../../src/cli/local/cluster-file.js";
import { freeRun } from "../../../src/cli/local/free-ports.js";
import { mainFile } from "../../../src/cli/local/node-process.js";
import { ProcessCluster, waitFor } from "../harness.js";
import { Load } from "../load.js";
import { agreedHash } from "../replicas.js";

const released = join(import.meta.dirname, "../../released/0.1.0/build/src/main.js");
const ids = ["n1", "n2", "n3"];
const waiting = Number(process.env["WAITING_RUNS"] ?? 200);
/** Processes that wait during the whole test, each on its own channel. */
const names = Array.from({ length: waiting }, (_, n) => `${["order", "заказ", "注文", "طلب"][n % 4]}-${n}`);
/**
 * A leader transfers its role before it ends. But on a busy machine, a write may still have to wait for an election.
 */
const gapMsMax = 5000;
/** A node takes the test for a load balancer, because it polls `/readyz`. It would wait 7 s after SIGTERM. */
const noDrain = ["--drain-ms", "0"];

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-upgrade-")), await freeRun(3), 3);
  await openCluster(cluster.dir, { nodes: 3, port: cluster.port });
  await Promise.all(ids.map((id) => cluster.startBuild(id, released)));
});
afterAll(() => cluster.close());

/** Replaces the program of one node after the other while clients write. */
async function replaceAll(program: string, flags: readonly string[] = []): Promise<void> {
  const load = new Load(cluster, 4);
  const startedMs = performance.now();
  for (const id of ids) {
    await cluster.kill(id, "SIGTERM");
    await cluster.startBuild(id, program, flags);
    const { count } = load;
    while (load.count < count + 50) await cluster.call("/cluster", { node: id });
  }
  expect(load.longestGapMs(startedMs)).toBeLessThan(gapMsMax);
  await load.stop();
  await agreedHash(cluster);
}

test("no write is lost or waits long, replicas stay equal, and waiting processes continue", async () => {
  const created = names.map(async (name) => {
    const body = { Data: name, Selects: [{ ID: "1", Cases: [{ Op: "recv", Chan: `c ${name}` }] }] };
    return (await cluster.call(`/state/${encodeURIComponent(name)}`, { method: "PUT", body })).status;
  });
  expect(new Set(await Promise.all(created))).toEqual(new Set([201]));
  const version = async () => (await cluster.call<{ ClusterVersion: number }>("/cluster")).body.ClusterVersion;
  await replaceAll(mainFile, [...noDrain, "--cluster-version-max", "1"]);
  expect(await version()).toBe(1);
  await replaceAll(released);
  await replaceAll(mainFile, noDrain);
  await waitFor("the new cluster version", async () => (await version()) === defaultVersion);
  for (const name of names) {
    const path = `/channel/${encodeURIComponent(`c ${name}`)}/send`;
    expect((await cluster.call(path, { method: "POST", body: { Data: name } })).status, name).toBe(200);
  }
  const { body } = await cluster.call<{ States: { Status: string }[] }>("/state?status=pending&limit=1000");
  expect(body.States).toHaveLength(names.length);
  await agreedHash(cluster);
});

test("after the upgrade, the old release refuses to start, and the new one starts again", async () => {
  await cluster.kill("n1", "SIGTERM");
  const { end, log } = await cluster.refusedBuild("n1", released);
  expect(end).toBe("exit code 70");
  expect(log).toContain(`the store has format ${defaultVersion + 1}`);
  await cluster.startBuild("n1", mainFile);
  await agreedHash(cluster);
});
