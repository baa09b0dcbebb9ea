/** Writes `cluster.tar.gz` and `cluster.json`: three nodes that are killed one after the other, with runs in flight. */
import { writeFileSync } from "node:fs";
import type { Client } from "../../../sdk/client.ts";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { agreedHash } from "../../e2e/replicas.ts";
import { lastBegun, openReceiver, ordersOf, packs, receiverUrl, rounds, type Recorded } from "../contents/orders.ts";
import { fixtureOf, has } from "../fixtures.ts";
import type { Release } from "./release.ts";

interface Scene {
  readonly version: string;
  readonly cluster: ProcessCluster;
  readonly client: Client;
  readonly workflows: ReturnType<typeof ordersOf>;
  /** The steps and callbacks that have begun. */
  readonly begun: readonly string[];
}

const flags = ["--log-segment-bytes", String(1024 * 1024), "--election-timeout-ms", "3000"];
const never = new Promise(() => undefined);
const hangs = (step: string) => step.startsWith(`count-${lastBegun} `) || step === "called/hanging";

export async function recordCluster({ version, main, sdk, save }: Release, dir: string): Promise<void> {
  const cluster = ProcessCluster.over(dir, await freeRun(3), 3);
  const { members } = await openCluster(dir, { nodes: 3, port: cluster.port });
  await Promise.all(members.map(({ id }) => cluster.startBuild(id, main, flags)));
  const leader = await cluster.leader();
  const [first = "", second = ""] = cluster.ids.filter((id) => id !== leader);
  await untilHighestVersion(cluster, version);

  const begun: string[] = [];
  const execute = (step: string) => (begun.push(step), hangs(step) ? never : undefined);
  await openReceiver(execute);
  const client = sdk.createClient({ endpoints: [cluster.member(leader).api] });
  const workflows = ordersOf(sdk, execute);
  const { pack, ...unlimited } = workflows;
  const served = [...Object.values(unlimited), ...(has(version, "gates") ? [pack] : [])];
  sdk.worker({ workflows: served, client, lease: "10m" });
  const scene = { version, cluster, client, workflows, begun };

  await startRound(scene, rounds[0]);
  if (has(version, "debts")) await leaveDebt(scene);
  // This node then has the first round in its records. The others have it only in their logs.
  await cluster.kill(second, "SIGTERM");
  await cluster.startBuild(second, main, flags);
  await startRound(scene, rounds[1]);
  await agreedHash(cluster);
  await cluster.kill(first, "SIGKILL");
  await startRound(scene, rounds[2]);
  await startCallbacks(scene);
  const records = await agreedHash(cluster, 30_000, [second, leader]);
  await cluster.kill(second, "SIGKILL");
  await appendAlone(cluster, leader);
  await cluster.kill(leader, "SIGKILL");

  save("cluster.tar.gz", dir);
  const finished = begun.filter((step) => !hangs(step)).sort();
  const recorded: Recorded = { nodes: [first, second, leader], records, finished };
  writeFileSync(fixtureOf(version, "cluster.json"), `${JSON.stringify(recorded)}\n`);
}

async function untilHighestVersion(cluster: ProcessCluster, release: string): Promise<void> {
  const highest = { "0.1.0": 1, "0.2.0": 2, "0.3.0": 2, "0.4.0": 3, "0.5.0": 4, "0.6.0": 5 }[release];
  const agreed = async () => (await cluster.call<{ ClusterVersion?: number }>("/cluster")).body.ClusterVersion ?? 1;
  await waitFor(`cluster version ${highest}`, async () => (await agreed()) === highest);
}

async function startRound(scene: Scene, key: string): Promise<void> {
  const { version, client, workflows, begun } = scene;
  const { order, trip, reminder, count, pack } = workflows;
  await client.start(order, `ended-${key}`, { id: `ended-${key}` });
  await client.send(`paid-ended-${key}`, "ada", { wait: "30s" });
  await untilStatus(scene, `order/ended-${key}`, "done");

  await client.start(order, key, { id: key });
  await client.start(trip, key, { id: key });
  await client.start(reminder, key, { id: key });
  await client.start(count, key, { id: key });
  const steps = [`reserve ${key}`, `reserve trip-${key}`, `note ${key}`, `count-${lastBegun} ${key}`];
  await waitFor(steps.join(), () => steps.every((step) => begun.includes(step)));
  for (const name of ["order", "trip", "reminder"]) await untilStatus(scene, `${name}/${key}`, "waiting");
  if (!has(version, "gates")) return;
  for (const n of packs) {
    await client.start(pack, `${key}${n}`, { id: `${key}${n}` });
    await waitFor("the holder of the limit", () => begun.includes(`enter ${key}1`));
    await untilStatus(scene, `pack/${key}${n}`, "waiting");
  }
}

/** A run is cancelled, and its refund fails. */
async function leaveDebt(scene: Scene): Promise<void> {
  const run = await scene.client.start(scene.workflows.booking, "owing", { id: "owing" });
  await waitFor("the debit", () => scene.begun.includes("debit owing"));
  await untilStatus(scene, run.id, "waiting");
  await run.cancel();
  await untilStatus(scene, run.id, "done");
}

/** One callback has ended its state, one is in flight, and one waits for its value. */
async function startCallbacks(scene: Scene): Promise<void> {
  const { cluster, client, begun } = scene;
  for (const name of ["ended", "hanging", "waiting"]) {
    const Selects = [{ ID: "1", Cases: [{ Op: "recv", Chan: `call-${name}` }] }];
    const body = { Callback: { Type: 1, URI: receiverUrl }, Selects };
    await cluster.call(`/state/called%2F${name}`, { method: "PUT", body });
  }
  await client.send("call-ended", "ended", { wait: "30s" });
  await untilStatus(scene, "called/ended", "done");
  await client.send("call-hanging", "hanging", { wait: "30s" });
  await waitFor("the callback", () => begun.includes("called/hanging"));
}

async function untilStatus({ cluster }: Scene, id: string, status: string): Promise<void> {
  const read = () => cluster.call<{ Status: string }>(`/state/${encodeURIComponent(id)}`);
  // In cluster version 1, a callback can go to a killed node, and then waits for the end of its lease.
  await waitFor(`${id} to be ${status}`, async () => (await read()).body.Status === status, 120_000);
}

/** The leader appends a write that it cannot commit. */
async function appendAlone(cluster: ProcessCluster, leader: string): Promise<void> {
  const body = JSON.stringify({ Selects: [{ ID: "1", Cases: [] }] });
  const init = { method: "PUT", headers: { "content-type": "application/json" }, body };
  const url = `${cluster.member(leader).api}/state/unconfirmed`;
  await fetch(url, { ...init, signal: AbortSignal.timeout(1000) }).catch(() => undefined);
}
