/**
 * The disks of two of three members become full, one after the other. With one full disk the cluster accepts all
 * requests. With two, every node refuses requests that need space, in two steps. Reads and deletes still work. When
 * there is space again, the cluster accepts all requests again.
 */
import { appendFileSync, readFileSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { isAlive, ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { agreedHash } from "../../e2e/replicas.ts";
import { withDisksOf, fileOf, withSmallDisk } from "../../e2e/disk/small-disk.ts";
import { gauge } from "../../e2e/vitals.ts";
import { needs } from "../../needs.ts";

const mebibyte = 1024 * 1024;
/** The free space is low below a tenth of this, and critical below a twentieth. */
const diskBytes = 64 * mebibyte;
const lowBytes = 4.5 * mebibyte;
const criticalBytes = 2.5 * mebibyte;
const first = "n3";
const second = "n2";
const small = [first, second];
/** The log allocates segments in advance, so they must be small here. */
const flags = ["--log-segment-bytes", String(mebibyte), "--log-tail-bytes", String(mebibyte)];
const noticedMsMax = 30_000;

interface Status {
  readonly Nodes: readonly {
    readonly ID: string;
    readonly DiskFreeBytes: number;
    readonly Alarms: readonly { readonly Kind: string; readonly Since: number; readonly About: string }[];
  }[];
}

interface Problem {
  readonly code?: string;
  readonly detail?: string;
}

const never = { Selects: [{ ID: "1", Cases: [{ Op: 1, Chan: "never" }] }] };
const atOnce = { Selects: [{ ID: "1", Cases: [{ Op: 4 }] }] };

describe.runIf(needs("unshare"))("members without room", () => {
  let cluster: ProcessCluster;
  let lock: string;

  beforeAll(async () => {
    cluster = await ProcessCluster.open(3, flags, (dir) =>
      small.flatMap((id) => withSmallDisk(join(dir, id), diskBytes)),
    );
    for (const id of ["kept", "dropped"]) expect((await put(id, never)).status).toBe(201);
    expect((await put("held", atOnce)).status).toBe(201);
    lock = await lease();
  });
  afterAll(() => cluster?.close());

  /** The path of the node's data directory for this process. It works even if the node has ended. */
  const diskOf = (id: string) => fileOf(cluster.member("n1").pid, join(cluster.dir, id));

  function put(id: string, body: object, node?: string, headers: Readonly<Record<string, string>> = {}) {
    const where = node === undefined ? {} : { node, once: true };
    return cluster.call<Problem>(`/state/${id}`, { method: "PUT", body, headers, ...where });
  }

  async function lease(): Promise<string> {
    const { body } = await cluster.call<{ Lock: string }[]>("/state/poll?prefix=held&lease=600&wait=5");
    return body[0]?.Lock ?? "";
  }

  function fillUpTo(id: string, freeBytes: number): void {
    const { bavail, bsize } = statfsSync(diskOf(id));
    writeFileSync(join(diskOf(id), "ballast"), Buffer.alloc(bavail * bsize - freeBytes), { flag: "a" });
  }

  function fillUp(id: string): void {
    const page = Buffer.alloc(4096);
    expect(() => {
      for (;;) appendFileSync(join(diskOf(id), "ballast"), page);
    }).toThrow("ENOSPC");
  }

  async function alarms(id: string, node: string): Promise<readonly string[]> {
    const { body } = await cluster.call<Status>("/cluster", { node, once: true });
    return body.Nodes.find(({ ID }) => ID === id)?.Alarms.map(({ Kind }) => Kind) ?? [];
  }

  async function everywhere(id: string, kinds: readonly string[]): Promise<void> {
    for (const node of cluster.ids) {
      const agrees = async () => JSON.stringify(await alarms(id, node)) === JSON.stringify(kinds);
      await waitFor(`[${kinds.join()}] of ${id} at ${node}`, agrees, noticedMsMax);
    }
  }

  async function newWorkIsRefused(round: string): Promise<void> {
    for (const node of cluster.ids) {
      const { status, headers, body } = await put(`${round}-${node}`, never, node);
      expect([status, body.code, headers.get("retry-after")]).toEqual([503, "overloaded", "1"]);
      expect(body.detail).toMatch(/disk of a member is nearly full.*nothing was done/);
      const sent = await cluster.call("/channel/c/send", { method: "POST", body: { Data: 1 }, node, once: true });
      expect(sent.status).toBe(503);
    }
  }

  async function allIsReadable(round: string): Promise<void> {
    for (const node of cluster.ids) {
      for (const path of ["/state/kept", "/state", "/channel", "/cluster", "/readyz", "/metrics"])
        expect([node, path, (await cluster.call(path, { node, once: true })).status]).toEqual([node, path, 200]);
      expect((await cluster.call(`/state/${round}-${node}`, { node, once: true })).status).toBe(404);
    }
  }

  test("have an alarm in the status of every node, in the metrics and in the log", async () => {
    await cluster.call("/cluster/transfer", { method: "POST", body: { To: first } });
    fillUpTo(first, lowBytes);
    await everywhere(first, ["disk_low"]);
    expect(await gauge(cluster, first, `slct_alarm{kind="disk_low"}`)).toBe(1);
    expect(await gauge(cluster, first, `slct_alarm{kind="disk_critical"}`)).toBe(0);
    const freeBytes = await gauge(cluster, first, "slct_disk_free_bytes");
    expect(freeBytes).toBeGreaterThan(0);
    expect(freeBytes).toBeLessThan(diskBytes / 10);
    const lines = readFileSync(join(diskOf(first), "node.log"), "utf8").split("\n");
    expect(lines.find((line) => line.includes(`"alarm":"disk_low"`))).toMatch(
      /are free on the disk of the data directory, fewer than 6\.4 MiB/,
    );
  });

  test("one of three gives up leadership, and the cluster accepts all requests", async () => {
    await waitFor("another leader", async () => (await cluster.leader()) !== first);
    for (const node of cluster.ids) expect((await put(`one-${node}`, never, node)).status).toBe(201);
  });

  test("one with a completely full disk ends, the others go on, and it catches up when there is space", async () => {
    const { pid } = cluster.member(first);
    fillUp(first);
    const large = { ...never, Data: "x".repeat(500_000) };
    let taken = 0;
    for (; isAlive(pid) && taken < 200; taken++) expect((await put(`large-${taken}`, large, "n1")).status).toBe(201);
    await waitFor(`the end of ${first}`, () => !isAlive(pid));
    expect((await put("without", never, "n1")).status).toBe(201);
    fillUp(first);
    const within = withDisksOf(cluster.member("n1").pid);
    await expect(cluster.start(first, [], within)).rejects.toThrow("exit code 70");
    for (let n = 0; n < taken; n++) await cluster.call(`/state/large-${n}?force=true`, { method: "DELETE" });
    rmSync(join(diskOf(first), "ballast"));
    await cluster.start(first, [], within);
    expect((await cluster.call("/state/without", { node: first, once: true })).status).toBe(200);
    await agreedHash(cluster);
  });

  test("two of three with low space: every node refuses new work, but accepts results of held states", async () => {
    for (const id of small) fillUpTo(id, lowBytes);
    for (const id of small) await everywhere(id, ["disk_low"]);
    await newWorkIsRefused("low");
    await allIsReadable("low");
    expect((await put("held", atOnce, first, { "Slct-Lock": lock })).status).toBe(200);
    lock = await lease();
    expect(lock).not.toBe("");
  });

  test("two of three with critical space: every node refuses all writes except those that free space", async () => {
    for (const id of small) fillUpTo(id, criticalBytes);
    for (const id of small) await everywhere(id, ["disk_low", "disk_critical"]);
    await newWorkIsRefused("critical");
    expect((await put("held", never, first, { "Slct-Lock": lock })).status).toBe(503);
    await allIsReadable("critical");
    const gone = await cluster.call("/state/dropped?force=true", { method: "DELETE", node: first, once: true });
    const headers = { "Slct-Lock": lock };
    const given = await cluster.call("/state/held/lock", { method: "DELETE", node: first, once: true, headers });
    expect([gone.status, given.status]).toEqual([200, 200]);
  });

  test("with space again: the cluster accepts all requests", async () => {
    for (const id of small) rmSync(join(diskOf(id), "ballast"));
    const began = performance.now();
    await waitFor("a write", async () => (await put("after", never, first)).status === 201, noticedMsMax);
    console.log(`taken again after ${(performance.now() - began).toFixed()} ms`);
    for (const id of small) await everywhere(id, []);
    expect((await cluster.call("/state/dropped")).status).toBe(404);
    await agreedHash(cluster);
  });
});
