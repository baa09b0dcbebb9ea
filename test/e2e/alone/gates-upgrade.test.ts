/**
 * Real nodes of 0.3.0 rise to cluster version 3 while runs hold and wait for a limit, and the leader is killed at the rise.
 * `WAITING_RUNS` sets how many wait.
 */
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import type { RunContext } from "../../../sdk/sdk.js";
import { openCluster } from "../../../src/cli/local/cluster-file.js";
import { freeRun } from "../../../src/cli/local/free-ports.js";
import { mainFile } from "../../../src/cli/local/node-process.js";
import { releases } from "../../sdk/releases.js";
import { ProcessCluster, waitFor } from "../harness.js";
import { agreedHash } from "../replicas.js";

const waiting = Number(process.env["WAITING_RUNS"] ?? 40);
const holders = Math.max(4, Math.ceil(waiting / 200));
const withinMs = 60_000 + 60 * waiting;
const startsAtOnce = 200;
const ids = ["n1", "n2", "n3"];
const flags = ["--drain-ms", "0", "--election-timeout-ms", "1500"];
const oldNode = join(import.meta.dirname, "../../released/0.3.0/build/src/main.js");

test("no limit is exceeded, and no run is lost", { timeout: 3 * withinMs }, async () => {
  const cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-gates-")), await freeRun(3), 3);
  onTestFinished(() => cluster.close());
  await openCluster(cluster.dir, { nodes: 3, port: cluster.port });
  await Promise.all(ids.map((id) => cluster.startBuild(id, oldNode, flags)));
  const get = async <T>(path: string) => (await cluster.call<T>(path)).body;
  const hasVersion = async (version: number) =>
    (await get<{ ClusterVersion: number }>("/cluster")).ClusterVersion === version;
  const hasNone = async (query: string) => (await get<{ States: [] }>(`/state?limit=1&${query}`)).States.length === 0;
  await waitFor("cluster version 2", () => hasVersion(2));

  const old = releases["0.3.0"];
  const [begun, ended] = [new Set<number>(), new Set<number>()];
  let mostAtOnce = 0;
  const job = old.process("job", { version: 1, concurrency: holders }, async (p: RunContext, n: number) => {
    await p.step("begin", () => (mostAtOnce = Math.max(mostAtOnce, begun.add(n).size - ended.size)));
    await p.select({ go: p.recv("go") });
    await p.step("end", () => void ended.add(n));
  });
  const client = old.createClient({ endpoints: ids.map((id) => cluster.member(id).api) });
  const worker = old.worker({ processes: [job], client, warn: () => undefined });
  onTestFinished(() => worker.stop());
  const runs = Array.from({ length: holders + waiting }, (_, n) => n);
  for (let from = 0; from < runs.length; from += startsAtOnce)
    await Promise.all(runs.slice(from, from + startsAtOnce).map((n) => client.start(job, n, { id: `${n}` })));
  await waitFor("a full limit", () => begun.size >= holders && hasNone("status=pending&order=oldest"), withinMs);

  const startNew = (id: string) => cluster.startBuild(id, mainFile, [...flags, "--cluster-version-max", "3"]);
  for (const id of ["n1", "n2"]) await cluster.kill(id, "SIGTERM").then(() => startNew(id));
  await cluster.kill("n3", "SIGTERM");
  const leader = await waitFor("a new leader", () => cluster.leader().then((id) => id !== "n3" && id));
  const killing = waitFor("cluster version 3", () => hasVersion(3)).then(() => cluster.kill(leader, "SIGKILL"));
  await Promise.all([startNew("n3"), killing]);
  await waitFor("the end of the gate", () => hasNone("prefix=slct.limit/concurrency/"), withinMs);
  for (const n of begun) expect(await get(`/state/job%2F${n}`)).toMatchObject({ Status: "waiting", Places: [{}] });

  await cluster.call("/channel/go/close", { method: "POST", body: {} });
  await waitFor("the end of all runs", () => ended.size === runs.length, withinMs);
  expect(mostAtOnce).toBe(holders);
  expect(await get("/state?prefix=slct.limit/")).toMatchObject({ States: [{ Limit: { Count: holders } }] });
  await worker.stop();
  await agreedHash(
    cluster,
    withinMs,
    ids.filter((id) => id !== leader),
  );
});
