/**
 * A backup that a follower made under load is restored as a new cluster. It has every record, and the two clusters
 * refuse each other's connections.
 */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createWriteStream, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, test } from "vitest";
import { inspectArchive, type Inspected } from "../../cluster/snapshots/restore.ts";
import { freePorts, freeRun } from "../../src/node/free-ports.ts";
import { ProcessCluster, waitFor } from "./harness.ts";
import { Load } from "./load.ts";
import { agreedHash } from "./replicas.ts";
import { clusterFile } from "./vitals.ts";

const dist = join(import.meta.dirname, "..", "..", "dist");
const mainFile = join(dist, "src", "main.js");
const restoreScript = join(import.meta.dirname, "../../scripts/restore.ts");

let root: string;
let clusters: ProcessCluster[];
let stray: ChildProcess | undefined;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "slct-e2e-"));
  clusters = [];
});
afterEach(async () => {
  if (stray !== undefined && stray.exitCode === null) {
    const ended = once(stray, "exit");
    stray.kill("SIGTERM");
    await ended;
  }
  stray = undefined;
  await Promise.all(clusters.map((cluster) => cluster.close()));
  rmSync(root, { recursive: true, force: true });
});

async function open(): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.open(3);
  clusters.push(cluster);
  return cluster;
}

async function backUp(cluster: ProcessCluster, node: string, name: string): Promise<Inspected> {
  const response = await fetch(`${cluster.member(node).api}/cluster/backup`);
  expect(response.status).toBe(200);
  const file = join(root, name);
  await pipeline(Readable.fromWeb(response.body as Parameters<typeof Readable.fromWeb>[0]), createWriteStream(file));
  return inspectArchive(file);
}

/** Writes states and channels of each kind. @returns the lock of the state `held` */
async function fill(cluster: ProcessCluster): Promise<string> {
  const put = (id: string, body: object) => cluster.call(`/state/${id}`, { method: "PUT", body });
  await put("held", { Data: { deep: ["1.0", 1] }, Vars: { step: 1 }, Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] });
  const poll = await cluster.call<{ Lock: string }[]>("/state/poll?prefix=held&lease=3600");
  await put("waiting", {
    Selects: [
      {
        ID: "1",
        Cases: [
          { Op: 1, Chan: "jobs-empty" },
          { Op: 3, After: "7d" },
        ],
      },
    ],
  });
  await put("done", { Data: "x".repeat(100_000), Selects: [] });
  await cluster.call("/channel/jobs", { method: "PUT", body: { Buffer: 10 } });
  for (const Data of [1, "two", null]) await cluster.call("/channel/jobs/send", { method: "POST", body: { Data } });
  await cluster.call("/channel/over/close", { method: "POST", body: { Value: "all" } });
  return poll.body[0]?.Lock ?? "";
}

interface Listed {
  readonly ID: string;
  readonly CreatedAt: number;
}

async function listed(cluster: ProcessCluster): Promise<Listed[]> {
  const states: Listed[] = [];
  for (let cursor: string | null = ""; cursor !== null;) {
    const from: string = cursor === "" ? "" : `&cursor=${encodeURIComponent(cursor)}`;
    const { body } = await cluster.call<{ States: Listed[]; Cursor: string | null }>(`/state?limit=1000${from}`);
    states.push(...body.States);
    cursor = body.Cursor;
  }
  return states;
}

/** All channels except those of the load. */
async function channels(cluster: ProcessCluster): Promise<unknown[]> {
  const { body } = await cluster.call<{ Channels: { Chan: string }[] }>("/channel?limit=1000");
  return body.Channels.filter(({ Chan }) => !Chan.startsWith("load-"));
}

/** @returns the states that were compared */
async function expectSame(old: ProcessCluster, restored: ProcessCluster, { header }: Inspected): Promise<Set<string>> {
  const there = await listed(restored);
  const names = new Set(there.map(({ ID }) => ID));
  const missing = (await listed(old)).filter(({ ID, CreatedAt }) => CreatedAt < header.nowMs && !names.has(ID));
  expect(missing).toEqual([]);
  for (const { ID } of there) {
    const path = `/state/${encodeURIComponent(ID)}?consistency=stale`;
    const [before, after] = await Promise.all([old.call(path), restored.call(path)]);
    expect([before.status, after.status, after.body]).toEqual([200, 200, before.body]);
  }
  const kept = await channels(old);
  expect(kept.length).toBeGreaterThan(2);
  expect(await channels(restored)).toEqual(kept);
  return names;
}

function logOf(cluster: ProcessCluster, node: string): string {
  return readFileSync(join(cluster.dir, node, "node.log"), "utf8");
}

test("a backup that is made under load is restored as a new cluster with every record", async () => {
  const old = await open();
  const lock = await fill(old);
  const load = new Load(old, 4);
  const leader = await old.leader();
  const follower = old.ids.find((id) => id !== leader) ?? "";
  await waitFor("some writes", () => load.count > 100);
  const before = await listed(old);
  const archive = await backUp(old, follower, "under-load");
  await load.stop();
  // The nodes write entries of their own, for example after an election.
  const hashes = await waitFor("a backup at the index of all nodes", async () => {
    const { header, trailer } = await backUp(old, follower, "quiet");
    const { index, hash } = await agreedHash(old);
    return header.index === index && { ofBackup: trailer.hash, ofNodes: hash };
  });
  expect(hashes.ofBackup).toBe(hashes.ofNodes);

  const dir = join(root, "restored");
  const port = await freeRun(3);
  const flags = ["--from", archive.file, "--data", dir, "--port", String(port)];
  const { stdout } = await promisify(execFile)(process.execPath, [restoreScript, ...flags]);
  expect(stdout).toContain(`${archive.trailer.records} records of cluster ${clusterFile(old).clusterId} (n1, n2, n3)`);
  await expect(promisify(execFile)(process.execPath, [restoreScript, ...flags])).rejects.toThrow(/is not empty/);
  const restored = ProcessCluster.over(dir, port, 3);
  clusters.push(restored);
  await restored.startAll();
  const compared = await expectSame(old, restored, archive);
  // The backup has every state that existed when it was requested.
  expect(before.map(({ ID }) => ID).filter((id) => !compared.has(id))).toEqual([]);
  console.log(`${compared.size} states compared, ${archive.trailer.records} records in the backup`);
  // The state that was held is still held, with the same lock.
  const body = { Lock: lock, Selects: [] };
  expect((await restored.call("/state/held", { method: "PUT", body })).status).toBe(200);
  await agreedHash(restored);
});

test("a restored node and the old cluster refuse each other", async () => {
  const old = await open();
  await fill(old);
  const { file } = await backUp(old, await old.leader(), "backup");
  const [peerPort = 0, apiPort = 0] = await freePorts(2, new Set());
  const [peer, api] = [`127.0.0.1:${peerPort}`, `http://127.0.0.1:${apiPort}`];
  const n1 = clusterFile(old).members.find(({ id }) => id === "n1");
  // The restored node also has a node of the old cluster in its list of members.
  const members = `m1=${peer}=${api},n1=127.0.0.1:${n1?.peerPort}=${old.member("n1").api}`;
  const flags = ["--data-dir", join(root, "m1"), "--id", "m1", "--cluster-id", "new", "--members", members];
  await promisify(execFile)(process.execPath, [mainFile, "restore", "--from", file, ...flags]);
  stray = spawn(process.execPath, [mainFile, ...flags, "--port", String(apiPort), "--callback-slots", "0"], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  let said = "";
  stray.stderr?.on("data", (piece: Buffer) => (said += piece.toString()));
  await waitFor("the old cluster to refuse it", () => said.includes("refused with 412"));
  expect((await fetch(`${api}/readyz`)).status).toBe(503);
  expect(
    (await old.call("/cluster/members", { method: "POST", body: { ID: "m1", Peer: peer, API: api } })).status,
  ).toBe(201);
  const leader = await old.leader();
  await waitFor("it to refuse the old cluster", () => logOf(old, leader).includes("refused with 412"));
  expect((await old.call("/state/still", { method: "PUT", body: { Selects: [] } })).status).toBe(201);
});
