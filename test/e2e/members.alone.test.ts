/** Nodes join, leave, lose their disks and restart, under load. Nothing acknowledged is lost. */
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { freePorts } from "../../src/node/free-ports.ts";
import { ProcessCluster, waitFor } from "./harness.ts";
import { Load } from "./load.ts";
import { agreedHash } from "./replicas.ts";
import { gauge } from "./vitals.ts";

const mainFile = join(import.meta.dirname, "../../dist/src/main.js");
/** During planned changes of the nodes, a failed write succeeds on retry within this time. */
const healMsMax = 1500;

interface Node {
  readonly ID: string;
  readonly Voter: boolean;
  readonly Role: string;
  readonly Reachable: boolean;
  readonly FlushedIndex: number;
}
interface Cluster {
  readonly Nodes: readonly Node[];
  readonly Removed: readonly string[];
  readonly Changing: boolean;
}

async function shown(of: ProcessCluster, node?: string): Promise<Cluster> {
  return (await of.call<Cluster>("/cluster", node === undefined ? {} : { node, once: true })).body;
}

async function votes(of: ProcessCluster, id: string): Promise<void> {
  await waitFor(`${id} to vote`, async () => {
    const { Nodes, Changing } = await shown(of, id);
    return !Changing && Nodes.find(({ ID }) => ID === id)?.Voter;
  });
}

/** Stops the load, prints its figures, and checks that no write is lost. */
async function settle(of: ProcessCluster, load: Load): Promise<void> {
  const { count, healedMs, failures } = await load.stop();
  const [longest = 0] = healedMs;
  const gap = Math.round(load.longestGapMs(0));
  console.log(
    `${count} writes, ${healedMs.length} repeated, healed within ${Math.round(longest)} ms; longest gap ${gap} ms`,
  );
  if (failures.size > 0) console.log([...failures].map((failure) => failure.join(" × ")).join(", "));
  expect(longest).toBeLessThanOrEqual(healMsMax);
  expect(await load.missing()).toEqual([]);
  await agreedHash(of);
}

/** Waits until the load has made this many more writes. */
async function progress(load: Load, writes = 20): Promise<void> {
  const before = load.count;
  await waitFor(`${writes} more writes`, () => load.count >= before + writes);
}

describe("the members of one cluster", () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.open(3);
  });
  afterAll(() => cluster.close());

  test("leadership is transferred to the requested node, and writes only wait", async () => {
    const load = new Load(cluster, 4);
    await progress(load);
    const pausesMs: number[] = [];
    for (let n = 0; n < 12; n++) {
      const to = `n${(n % 3) + 1}`;
      const beganMs = performance.now();
      const { status, body } = await cluster.call("/cluster/transfer", { method: "POST", body: { To: to } });
      expect([status, body]).toEqual([200, { Leader: to }]);
      await progress(load);
      pausesMs.push(load.longestGapMs(beganMs));
    }
    expect(await cluster.leader()).toBe("n3");
    pausesMs.sort((a, b) => a - b);
    const [median, most] = [pausesMs[pausesMs.length >> 1], pausesMs.at(-1)].map((ms) => Math.round(ms ?? 0));
    console.log(`${pausesMs.length} transfers: no write for ${median} ms (median), ${most} ms (longest)`);
    await settle(cluster, load);
  });

  test("during a rolling restart, failed writes succeed on retry", async () => {
    const load = new Load(cluster, 4);
    await progress(load);
    for (const id of ["n1", "n2", "n3"]) {
      await cluster.kill(id, "SIGTERM");
      await cluster.start(id);
      await progress(load);
    }
    await settle(cluster, load);
  });

  test("a restarted node ignores a changed list of members, and ends at once with another cluster id", async () => {
    await cluster.call("/state/kept", { method: "PUT", body: { Selects: [] } });
    await cluster.kill("n3", "SIGTERM");
    // Change the file, because the script makes flags of it, and a node refuses a flag that is given twice.
    const file = join(cluster.dir, "cluster.json");
    const text = readFileSync(file, "utf8");
    const { clusterId, members } = JSON.parse(text) as { clusterId: string; members: { id: string }[] };
    writeFileSync(file, JSON.stringify({ ...JSON.parse(text), clusterId: `${clusterId}-2` }));
    await expect(cluster.start("n3")).rejects.toThrow(
      /ended at once \(exit code 70\)[^]*belongs to node n3 of cluster/,
    );
    writeFileSync(file, JSON.stringify({ ...JSON.parse(text), members: members.filter(({ id }) => id === "n3") }));
    await cluster.start("n3");
    writeFileSync(file, text);
    expect((await shown(cluster, "n3")).Nodes.map(({ ID }) => ID)).toEqual(["n1", "n2", "n3"]);
    expect((await cluster.call("/state/kept", { node: "n3", once: true })).status).toBe(200);
  });

  test("a node with another cluster id cannot join, and the cluster still serves", async () => {
    const [peerPort = 0, apiPort = 0] = await freePorts(2, new Set());
    const dir = mkdtempSync(join(tmpdir(), "slct-e2e-"));
    const [Peer, API] = [`127.0.0.1:${peerPort}`, `http://127.0.0.1:${apiPort}`];
    const flags = [
      ...["--id", "n9", "--cluster-id", "theirs", "--data-dir", dir, "--port", String(apiPort), "--join"],
      ...["--members", `n9=${Peer}=${API}`, "--callback-slots", "0"],
    ];
    const stray = promisify(execFile)(process.execPath, [mainFile, ...flags]);
    try {
      const added = await cluster.call("/cluster/members", { method: "POST", body: { ID: "n9", Peer, API } });
      expect(added.status).toBe(201);
      await waitFor("the refusal", async () => {
        const log = readFileSync(join(cluster.dir, await cluster.leader(), "node.log"), "utf8");
        return /refused with 412/.test(log);
      });
      await cluster.call("/state/still", { method: "PUT", body: { Selects: [] } });
      const { Nodes } = await shown(cluster);
      expect(Nodes.find(({ ID }) => ID === "n9")).toMatchObject({ Voter: false, Reachable: false });
      expect((await fetch(`${API}/readyz`)).status).toBe(503);
      expect((await cluster.call("/cluster/members/n9", { method: "DELETE" })).status).toBe(200);
    } finally {
      stray.child.kill("SIGTERM");
      await stray.catch(() => undefined);
      rmSync(dir, { recursive: true });
    }
  });

  test("two nodes are added, then the first three are removed: nothing acknowledged is lost", async () => {
    const load = new Load(cluster, 4);
    await progress(load);
    for (const id of ["n4", "n5"]) {
      await cluster.add(id);
      await votes(cluster, id);
      await progress(load);
    }
    // Remove the leader first, so that the test always includes the removal of a leader.
    const first = await cluster.leader();
    for (const id of ["n1", "n2", "n3"].sort((a, b) => Number(b === first) - Number(a === first))) {
      await cluster.remove(id);
      await progress(load);
    }
    await settle(cluster, load);
    const { Nodes, Removed } = await shown(cluster);
    expect(Nodes.map(({ ID, Voter }) => [ID, Voter])).toEqual([
      ["n4", true],
      ["n5", true],
    ]);
    expect(Removed).toEqual(expect.arrayContaining(["n1", "n2", "n3"]));
  });

  test("a node whose disk was emptied is refused under its old id, and joins under a new one", async () => {
    await cluster.add("n6");
    await votes(cluster, "n6");
    const before = new Load(cluster, 4);
    await progress(before, 100);
    await before.stop();
    // Only n4 is left of three nodes. With the vote of the empty n6 it would become leader.
    await cluster.kill("n6", "SIGKILL");
    await cluster.kill("n5", "SIGKILL");
    rmSync(join(cluster.dir, "n6"), { recursive: true });
    const refused = await cluster.start("n6").catch((error: Error) => error.message);
    expect(refused).toMatch(/ended at once \(exit code 70\)[^]*node n4 knows node n6 with another data directory/);
    expect(refused).toMatch(/DELETE \/cluster\/members\/n6/);
    // If n4 was the leader, it takes writes until it steps down, and their outcome is unknown.
    await waitFor("n4 to know no leader", async () =>
      (await shown(cluster, "n4")).Nodes.every(({ Role, Reachable }) => Role !== "leader" || !Reachable),
    );
    const none = await cluster.call<{ code: string }>("/state/x", { method: "PUT", body: {}, node: "n4", once: true });
    expect([none.status, none.body.code]).toEqual([503, "no_leader"]);

    await cluster.start("n5");
    const load = new Load(cluster, 4);
    await progress(load);
    await cluster.remove("n6");
    await cluster.add("n7");
    await votes(cluster, "n7");
    await progress(load);
    await settle(cluster, load);
    expect(await before.missing()).toEqual([]);
    const again = await cluster.call<{ code: string }>("/cluster/members", {
      method: "POST",
      body: { ID: "n6", Peer: "127.0.0.1:9", API: "http://127.0.0.1:9" },
    });
    expect([again.status, again.body.code]).toEqual([409, "exists"]);
  });
});

test("a node with an older copy of its directory is refused, also after all nodes have restarted", async () => {
  const cluster = await ProcessCluster.open(3);
  const [current, copy] = ["n3", "copy"].map((name) => join(cluster.dir, name)) as [string, string];
  const write = async (id: string) => {
    const { status, headers } = await cluster.call(`/state/${id}`, { method: "PUT", body: { Selects: [] } });
    expect(status).toBe(201);
    return Number(headers.get("slct-index"));
  };
  try {
    await write("old");
    await cluster.kill("n3", "SIGTERM");
    cpSync(current, copy, { recursive: true });
    await cluster.start("n3");
    for (let n = 0; n < 20; n++) await write(`new-${n}`);
    const last = await write("last");
    await waitFor("the records of n3 on its disk", async () => {
      const nodes = await Promise.all(["n1", "n2"].map(async (id) => (await shown(cluster, id)).Nodes));
      return nodes.every((seen) => Number(seen.find(({ ID }) => ID === "n3")?.FlushedIndex) >= last);
    });
    await cluster.stopAll();
    rmSync(current, { recursive: true });
    renameSync(copy, current);
    await Promise.all(["n1", "n2"].map((id) => cluster.startBuild(id, mainFile)));
    const { end, log } = await cluster.refusedBuild("n3", mainFile);
    expect(end).toBe("exit code 70");
    expect(log).toContain("this one was emptied, restored or copied");
    expect((await cluster.call("/state/last", { node: "n1", once: true })).status).toBe(200);
  } finally {
    await cluster.close();
  }
});

test("a new node gets a snapshot when the log no longer has all entries", async () => {
  const flags = ["--log-segment-bytes", "1048576", "--log-tail-bytes", "0", "--overlay-bytes-max", "1048576"];
  const cluster = await ProcessCluster.open(1, flags);
  try {
    const filling = "x".repeat(100_000);
    for (let n = 0; n < 100; n++)
      await cluster.call(`/state/big-${n}`, { method: "PUT", body: { Data: filling, Selects: [] } });
    await waitFor("a cut log", async () => (await gauge(cluster, "n1", "slct_raft_first_index")) > 1);
    const load = new Load(cluster, 2);
    await cluster.add("n2", flags);
    await votes(cluster, "n2");
    await progress(load);
    await settle(cluster, load);
    const { body } = await cluster.call<{ Data: string }>("/state/big-7?consistency=stale", { node: "n2", once: true });
    expect(body.Data).toBe(filling);
    const log = readFileSync(join(cluster.dir, "n2", "node.log"), "utf8");
    expect(log).toMatch(/snapshot/);
  } finally {
    await cluster.close();
  }
});
