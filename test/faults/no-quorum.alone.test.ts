/**
 * Two of three nodes are killed under load. The remaining node soon refuses all requests that need a majority, and its
 * memory stays bounded. Refused requests never take effect, and everything acknowledged exists when the others are
 * back.
 */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { isAlive, ProcessCluster, waitFor } from "../e2e/harness.ts";
import { Ledger } from "../e2e/ledger.ts";
import { agreedHash } from "../e2e/replicas.ts";
import { gauge, residentMiB } from "../e2e/vitals.ts";

const graceMs = 1000;
const electionTimeoutMs = 400;
const flags = [
  ...["--leader-grace-ms", String(graceMs), "--election-timeout-ms", String(electionTimeoutMs)],
  ...["--request-timeout-ms", "3000"],
];
/** A node notices within two election timeouts that it has no leader. Then the grace period begins. */
const refusingMs = graceMs + 1000;
const refusalMedianMsMax = 300;
const writers = 16;
const requests = 2000;
const growthMiBMax = 150;
/** Duration of the load without a quorum. For a longer test, set `NO_QUORUM_MINUTES=10`. */
const loadMinutes = Number(process.env.NO_QUORUM_MINUTES ?? "0.1");

interface Problem {
  readonly code?: string;
}

let cluster: ProcessCluster;
beforeAll(async () => {
  cluster = await ProcessCluster.open(3, flags);
});
afterAll(() => cluster.close());

describe.each([{ left: "follower" }, { left: "leader" }])("only the $left remains", ({ left }) => {
  let ledger: Ledger;
  let survivor: string;
  let killed: readonly string[];
  let stopLoad: () => Promise<unknown>;

  beforeAll(async () => {
    ledger = new Ledger(cluster);
    await ledger.open();
    const leader = await cluster.leader();
    survivor = left === "leader" ? leader : (cluster.ids.find((id) => id !== leader) ?? "");
    killed = cluster.ids.filter((id) => id !== survivor);
    stopLoad = load(ledger);
    await waitFor("writes", () => ledger.acknowledged.length > 500 && ledger.lastStateAt.has(survivor));
  });

  afterAll(() => stopLoad());

  test(`within ${refusingMs} ms it refuses writes and linearizable reads, fast, with Retry-After`, async () => {
    await Promise.all(killed.map((id) => cluster.kill(id, "SIGKILL")));
    const killedMs = performance.now();
    // A single write could go to the dead leader, and would then only be served at its timeout. So send more of them.
    const early: Promise<unknown>[] = [];
    await waitFor("a refusal", () => {
      early.push(ledger.write(survivor));
      return ledger.refusedWith("no_leader").length > 0;
    });
    const tillRefusedMs = performance.now() - killedMs;
    expect(tillRefusedMs).toBeLessThan(refusingMs);
    // A node that is cut off closes its idle connections once, and a request on one of them would get no response.
    await waitFor("the end of the idle connections", async () => {
      const response = await cluster.call("/state/x", { node: survivor, once: true }).catch(() => undefined);
      return response?.headers.get("connection") === "close";
    });
    const tookMs: number[] = [];
    for (let n = 0; n < 100; n++) {
      const begunMs = performance.now();
      const written = await ledger.write(survivor);
      const readMs = performance.now();
      const read = await refusalOf("GET", "/state/x");
      tookMs.push(readMs - begunMs, performance.now() - readMs);
      expect([written, read]).toEqual(Array(2).fill({ status: 503, code: "no_leader", retryAfter: "1" }));
    }
    await Promise.all([stopLoad(), ...early]);
    console.log(
      `${left} left: refused after ${tillRefusedMs.toFixed()} ms, in ${median(tookMs).toFixed(1)} ms (median)`,
    );
    expect(median(tookMs)).toBeLessThan(refusalMedianMsMax);
  });

  test.each([
    ["GET", "/state/poll"],
    ["GET", "/state/poll?wait=30"],
    ["POST", "/channel/c/recv?wait=30"],
    ["POST", "/channel/c/send?wait=30"],
    ["POST", "/select?wait=30"],
    ["PUT", "/state/x?wait=30"],
    ["DELETE", "/state/x?force=true"],
    ["GET", "/state/x?wait=30&until=done"],
    ["GET", "/state"],
    ["GET", "/channel"],
    ["GET", "/events?wait=30"],
    ["GET", "/readyz"],
  ])("%s %s is refused at once", async (method, path) => {
    const begunMs = performance.now();
    expect(await refusalOf(method, path)).toEqual({ status: 503, code: "no_leader", retryAfter: "1" });
    expect(performance.now() - begunMs).toBeLessThan(1000);
  });

  test("stale reads still work", async () => {
    const held = ledger.lastStateAt.get(survivor);
    for (const path of [`/state/${held}`, "/state", "/channel"]) {
      const { status } = await cluster.call(`${path}?consistency=stale`, { node: survivor, once: true });
      expect([path, status]).toEqual([path, 200]);
    }
    expect((await cluster.call("/healthz", { node: survivor, once: true })).status).toBe(200);
    await waitFor("the others to be shown as unreachable", async () => {
      const { body } = await cluster.call<{ Nodes: { ID: string; Reachable: boolean }[] }>("/cluster", {
        node: survivor,
        once: true,
      });
      return body.Nodes.every(({ ID, Reachable }) => Reachable === (ID === survivor));
    });
  });

  test(`${requests} requests at once are refused in bounded memory, and nothing is left open`, async () => {
    const before = residentMiB(cluster, survivor);
    const responses = await Promise.all(
      Array.from({ length: requests / 4 }, () => [
        ledger.write(survivor, 4096),
        refusalOf("GET", "/state/x"),
        refusalOf("GET", "/state/poll?wait=30"),
        refusalOf("POST", "/channel/c/recv?wait=30"),
      ]).flat(),
    );
    expect(responses.filter(({ code }) => code !== "no_leader")).toEqual([]);
    const growth = residentMiB(cluster, survivor) - before;
    console.log(`${left} left: ${requests} at once, ${growth.toFixed(0)} MiB more`);
    expect(growth).toBeLessThan(growthMiBMax);
    await waitFor("the end of all that was open", async () => {
      const open = [
        await gauge(cluster, survivor, "slct_proposals_open"),
        await gauge(cluster, survivor, "slct_waits_open"),
      ];
      return open.every((count) => count === 0);
    });
  });

  test(
    `memory stays bounded in ${loadMinutes} minutes of load`,
    async () => {
      const endMs = performance.now() + loadMinutes * 60_000;
      const before = residentMiB(cluster, survivor);
      let [asked, most] = [0, 0];
      const client = async (n: number) => {
        for (; performance.now() < endMs; asked++) {
          if (n % 2 === 0) await ledger.write(survivor, 4096);
          else await refusalOf("POST", "/channel/c/recv?wait=30");
          if (asked % 100 === 0) most = Math.max(most, residentMiB(cluster, survivor) - before);
        }
      };
      await Promise.all(Array.from({ length: writers }, (_, n) => client(n)));
      console.log(`${left} left: ${asked} requests in ${loadMinutes} minutes, ${most.toFixed(0)} MiB more at most`);
      expect(most).toBeLessThan(growthMiBMax);
    },
    loadMinutes * 60_000 + 60_000,
  );

  test("when the others are back, all acknowledged writes exist, and no refused ones", async () => {
    await Promise.all(killed.map((id) => cluster.start(id, flags)));
    for (const node of cluster.ids) {
      const { status } = await cluster.call(`/state/${ledger.prefix}${node}`, { method: "PUT", body: {}, node });
      expect([node, status]).toEqual([node, 201]);
    }
    const counts = { acknowledged: ledger.acknowledged.length, unknown: ledger.unknown.length };
    console.log(`${left} left: ${JSON.stringify({ ...counts, refused: ledger.refusedWith("no_leader").length })}`);
    expect(await ledger.compare()).toEqual({ missing: [], unwanted: [] });
    await agreedHash(cluster);
  });

  async function refusalOf(method: string, path: string) {
    const body = method === "POST" || method === "PUT" ? bodyOf(path) : undefined;
    const response = await cluster.call<Problem>(path, { method, node: survivor, once: true, body });
    return { status: response.status, code: response.body.code, retryAfter: response.headers.get("retry-after") };
  }

  /** Writers at all nodes, and polls that wait, until the returned function is called. */
  function load(into: Ledger): () => Promise<unknown> {
    let stopped = false;
    const repeat = async (step: (node: string) => Promise<unknown>, first: number) => {
      for (let n = first; !stopped; n++) {
        const alive = cluster.ids.filter((id) => isAlive(cluster.member(id).pid));
        await step(alive[n % alive.length] ?? survivor);
      }
    };
    const poll = (node: string) =>
      cluster.call("/state/poll?prefix=nothing&wait=1", { node, once: true }).catch((error: unknown) => error);
    const running = Array.from({ length: writers }, (_, n) => repeat((node) => into.write(node), n));
    running.push(...cluster.ids.map((_id, n) => repeat(poll, n)));
    return () => {
      stopped = true;
      return Promise.all(running);
    };
  }
});

function bodyOf(path: string): object {
  return path.startsWith("/select") ? { Cases: [{ Op: 1, Chan: "c" }] } : path.includes("/send") ? { Data: 1 } : {};
}

function median(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length / 2)] ?? 0;
}
