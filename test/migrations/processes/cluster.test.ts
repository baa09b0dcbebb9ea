/** Starts today's build on the three killed nodes of each release, and lets today's worker finish their runs. */
import { execFile } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { newestVersion } from "../../../protocol/frozen/versions.ts";
import { createClient, type Client } from "../../../sdk/client.ts";
import { Failure, worker, workflow } from "../../../sdk/sdk.ts";
import { openCluster } from "../../../src/cli/local/cluster-file.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { mainFile, startNode } from "../../../src/cli/local/node-process.ts";
import { projectDir } from "../../../src/cli/local/project.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { agreedHash } from "../../e2e/replicas.ts";
import { needs } from "../../needs.ts";
import { openedAt, setClock } from "../contents/clock.ts";
import { counts, openReceiver, ordersOf, packs, receiptLength, rounds } from "../contents/orders.ts";
import { has, moveToFreePorts, recordedBy, releases, unpack } from "../fixtures.ts";

setClock(openedAt);
const run = promisify(execFile);

interface Site {
  readonly release: string;
  readonly cluster: ProcessCluster;
  /** The steps and callbacks that have executed since the upgrade. */
  readonly steps: string[];
}

async function unpackSite(release: string): Promise<Site> {
  const steps: string[] = [];
  onTestFinished(await openReceiver((id) => steps.push(id)));
  const cluster = newCluster();
  await unpack(release, "cluster.tar.gz", cluster.dir);
  await moveToFreePorts(cluster.dir);
  return { release, cluster, steps };
}

function newCluster(): ProcessCluster {
  const cluster = ProcessCluster.over(mkdtempSync(join(tmpdir(), "slct-migration-")), 0, 3);
  onTestFinished(() => cluster.close());
  return cluster;
}

async function start({ cluster }: Site, ids: readonly string[]): Promise<Client> {
  await Promise.all(ids.map((id) => cluster.startBuild(id, mainFile, [])));
  return createClient({ endpoints: ids.map((id) => cluster.member(id).api) });
}

/** Starts all nodes, and kills them as soon as one of them has applied the entry that sets this cluster version. */
async function killAt({ cluster }: Site, version: number): Promise<void> {
  const file = await openCluster(cluster.dir, {});
  const nodes = file.members.map((member) => startNode(cluster.dir, file, member, []));
  const hasRisen = async ({ api }: { api: string }) => {
    const status = await fetch(`${api}/cluster`).then(
      (response) => response.json() as Promise<{ ClusterVersion?: number }>,
      () => undefined,
    );
    return (status?.ClusterVersion ?? 0) >= version;
  };
  try {
    await waitFor(`cluster version ${version}`, async () => (await Promise.all(nodes.map(hasRisen))).includes(true));
  } finally {
    for (const node of nodes) node.kill();
    await Promise.all(nodes.map(({ ended }) => ended));
  }
}

async function expectRound(client: Client, release: string, key: string): Promise<void> {
  const resultOf = (id: string) => client.run(id).result();
  const packed = has(release, "gates") ? packs.map((n) => `${key}${n}`) : [];
  const channels = [`paid-${key}`, `paid-trip-${key}`, ...packed.map((one) => `packed-${one}`)];
  await Promise.all(channels.map((chan) => client.send(chan, "bob", { wait: "1m" })));
  expect(await resultOf(`order/ended-${key}`)).toEqual([receiptLength, "ada", `ship ended-${key}`]);
  expect(await resultOf(`order/${key}`)).toEqual([receiptLength, "bob", `ship ${key}`]);
  expect(await resultOf(`trip/${key}`)).toEqual([receiptLength, "bob", `ship trip-${key}`]);
  expect(await resultOf(`reminder/${key}`)).toBe(`remind ${key}`);
  expect(await resultOf(`count/${key}`)).toEqual(counts.map((n) => `count-${n} ${key}`));
  for (const one of packed) expect(await resultOf(`pack/${one}`)).toBe(`leave ${one}`);
}

/** Every step of every run, in the order of its run or its limit. */
function allSteps(release: string): string[] {
  const ofRound = (key: string) => [
    ...[`ended-${key}`, key, `trip-${key}`].flatMap((order) => [`reserve ${order}`, `ship ${order}`]),
    ...["book", "note", "remind", ...counts.map((n) => `count-${n}`)].map((name) => `${name} ${key}`),
    ...(has(release, "gates") ? packs.flatMap((n) => [`enter ${key}${n}`, `leave ${key}${n}`]) : []),
  ];
  const callbacks = ["called/ended", "called/hanging", "called/waiting"];
  return [...rounds.flatMap(ofRound), ...callbacks, ...(has(release, "debts") ? ["debit owing"] : [])];
}

async function expectAllToEnd({ release, steps }: Site, client: Client): Promise<void> {
  const workflows = Object.values(ordersOf({ workflow, Failure }, (step) => steps.push(step)));
  const running = worker({ workflows, client, lease: "1m" });
  onTestFinished(() => running.stop());
  await Promise.all(rounds.map((key) => expectRound(client, release, key)));
  await client.send("call-waiting", "waiting", { wait: "1m" });
  for (const name of ["ended", "hanging", "waiting"]) {
    const read = () => client.getState(`called/${name}`);
    await expect.poll(read, { timeout: 60_000 }).toMatchObject({ Status: "done", Data: name });
  }
  await running.stop();

  // A kill may come between a callback and its commit, so only the last call of the one in flight counts.
  const once = steps.filter((step, at) => step !== "called/hanging" || steps.lastIndexOf(step) === at);
  const executed = [...recordedBy(release).finished, ...once];
  expect(executed.toSorted(), "each step has executed once").toEqual(allSteps(release).sort());
  for (const key of rounds) {
    const atLimit = (all: string[]) => all.filter((step) => new RegExp(`^(enter|leave) ${key}`).test(step));
    expect(atLimit(executed), "the limit has held, and kept its order").toEqual(atLimit(allSteps(release)));
  }
}

async function expectEqualReplicas({ cluster }: Site, client: Client): Promise<void> {
  await waitFor("the last cluster version", async () => (await client.cluster()).ClusterVersion === newestVersion);
  await agreedHash(cluster);
}

describe.runIf(needs("tar")).for(releases)("three killed nodes of %s", (release) => {
  const { nodes } = recordedBy(release);
  const [shortest, middle, longest] = nodes;

  test("come up, and finish their runs", async () => {
    const site = await unpackSite(release);
    const client = await start(site, nodes);
    await expectAllToEnd(site, client);
    await expectEqualReplicas(site, client);
  });

  test("finish their runs without the leader, which then drops the end of its log", async () => {
    const site = await unpackSite(release);
    const client = await start(site, [shortest, middle]);
    await expectAllToEnd(site, client);
    await start(site, [longest]);
    await expectEqualReplicas(site, client);
    expect((await site.cluster.call("/state/unconfirmed", { node: longest })).status).toBe(404);
  });

  test("finish their runs after a kill during each rise of the cluster version", async () => {
    const site = await unpackSite(release);
    for (let version = has(release, "version4") ? 5 : 4; version <= newestVersion; version++)
      await killAt(site, version);
    // A killed node may have had a callback, whose lease would last for another 30 s.
    setClock(new Date(Date.now() + 60_000).toISOString());
    const client = await start(site, nodes);
    await expectAllToEnd(site, client);
    await expectEqualReplicas(site, client);
  });

  test("are rescued from the directory of the leader, with the whole log", async () => {
    const { cluster: lost, steps } = await unpackSite(release);
    const [file, cluster] = [join(lost.dir, "rescued.slctarc"), newCluster()];
    await run(process.execPath, [mainFile, "backup", "--data-dir", join(lost.dir, longest), file]);
    const flags = ["--from", file, "--data", cluster.dir, "--nodes", "1", "--port", String(await freeRun(1))];
    await run(process.execPath, [join(projectDir, "scripts/restore.ts"), ...flags]);
    const site = { release, cluster, steps };
    const client = await start(site, ["n1"]);
    await client.release("");
    await expectAllToEnd(site, client);
    expect((await cluster.call("/state/unconfirmed")).status).toBe(200);
  });

  if (has(release, "debts"))
    test("keep a run whose refund has failed, when a shorter retention time deletes the others", async () => {
      const site = await unpackSite(release);
      const client = await start(site, nodes);
      await expectEqualReplicas(site, client);
      const url = site.cluster.member("n1").api;
      await run(process.execPath, [mainFile, "config", "set", "retention", "1m", "--endpoints", url]);
      // The last of these has ended after the run that owes.
      await waitFor("the retention", async () => (await site.cluster.call("/state/order%2Fended-c")).status === 404);
      expect(await client.run("booking/owing").get()).toMatchObject({ Problem: { Code: "owed" } });
    });
});
