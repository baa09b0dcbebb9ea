/**
 * Workers that break the rules, at the leader of three nodes. Each loses only its own session or run. A healthy worker at the same
 * node works all the time, the memory of the node stays bounded, and the leader stays.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ask, byEvent, RawWorker, type Line, type RawOptions } from "../../host/raw-worker.ts";
import { waitFor } from "../harness.ts";
import { expectDoubled, loggedEnds, Machine, metric, startRun, type Running } from "./nodes.ts";

const mebibyte = 2 ** 20;
const sessionsMax = 40;
const machine = new Machine();
let nodes: readonly Running[];
let node: Running;
let healthy: RawWorker;
let term: number;
let working: Promise<void>;
const watched = { isOver: false, heldBytes: 0 };

beforeAll(async () => {
  const launch = { flags: ["--host-memory", String(128 * mebibyte), "--host-sessions", String(sessionsMax)] };
  nodes = await machine.cluster(launch, launch, launch);
  const { Nodes } = await ask<{ Nodes: Line[] }>(nodes[0] as Running, "GET", "/cluster");
  node = nodes[Nodes.findIndex(({ Role }) => Role === "leader")] as Running;
  term = await metric(node, "slct_raft_term");
  healthy = await RawWorker.open({ ...node, workflows: ["healthy"] });
  working = work();
  working.catch(() => undefined);
}, 60_000);
afterAll(() => machine.close());

async function work(): Promise<void> {
  const round = async () => {
    await expectDoubled(node, "healthy");
    watched.heldBytes = Math.max(watched.heldBytes, await metric(node, "slct_host_held_bytes"));
    return watched.isOver;
  };
  await waitFor("the last test", round, 300_000);
}

const open = (name: string, more: Partial<RawOptions> = {}) =>
  RawWorker.open({ ...node, name, workflows: [name], ...more });
const endOf = async (name: string) => waitFor(`the end of ${name}`, () => loggedEnds(node, name)[0], 60_000);
const oneStep = ({ Start }: Line) =>
  Start ? [{ Do: "step", Op: "1", Name: "s", Options: { retry: { attempts: 1 } } }] : [];

/** The host pauses the run, or ends the session if that holds most of its memory. */
async function untilStopped(worker: RawWorker, run: string): Promise<void> {
  const isPaused = async () => (await ask<Line>(node, "GET", run))["Status"] === "paused";
  await waitFor("its end", async () => !worker.isOpen || (await isPaused()), 60_000);
  worker.close();
}

describe.concurrent("a worker that", { timeout: 90_000 }, () => {
  test("never responds", async () => {
    const worker = await open("mute", { script: () => [] });
    await startRun(node, "mute");
    expect(await worker.ended).toMatchObject({ Code: "timeout" });
    expect(worker.emptyLines).toBeGreaterThan(4);
  });

  test("never reads", async () => {
    const worker = await open("deaf", { script: () => [] });
    worker.response.pause();
    // Its requests show that it is alive, while its runs fill the buffers of the connection.
    const refused = waitFor("a refusal", async () => (await worker.post([])).status === 404, 60_000);
    for (let n = 0; n < 12; n++) await startRun(node, "deaf", "x".repeat(900_000));
    await refused;
    expect(await endOf("deaf")).toMatch(/^(timeout|overloaded)$/);
    worker.response.resume();
    await worker.ended;
  });

  test("sends nonsense", async () => {
    const bodies = ["{", "null", "[7]", Buffer.from([0x5b, 0xff, 0x5d]), "[".repeat(30_000) + "]".repeat(30_000)];
    for (const body of [...bodies, [{ Is: "turns", N: 99, Turns: [[]] }], [{ Is: "ended", N: "x" }]]) {
      const worker = await open("nonsense");
      expect(await worker.post(body)).toMatchObject({ status: 400, code: "bad_request" });
      expect(await worker.ended).toMatchObject({ Code: "bad_request" });
    }
    for (const hello of [{ Workflows: 7 }, { Protocol: 99 }, { Concurrency: -1 }])
      await expect(open("nonsense", { hello })).rejects.toMatchObject({ status: 400 });
  });

  test("begins branches without end", async () => {
    let count = 0;
    const branches = () => Array.from({ length: 5000 }, () => ({ Do: "branch", Op: String(++count) }));
    const script = byEvent(() => [...branches(), { Do: "select", Op: String(++count), Cases: [{}] }]);
    await untilStopped(await open("branches", { script }), await startRun(node, "branches"));
  });

  test("returns values that are small as text and large as objects", async () => {
    let count = 0;
    const Value = Array<object>(15_000).fill({});
    const script = byEvent(
      () => [{ Do: "step", Op: String(++count), Name: "s" }],
      ({ N }) => [{ Is: "ended", N, Value }],
    );
    await untilStopped(await open("dense", { script }), await startRun(node, "dense"));
  });

  test("publishes without end", async () => {
    const worker = await open("publishes", { script: byEvent(oneStep) });
    await startRun(node, "publishes");
    const { N } = await waitFor("the attempt", () => worker.lines.find(({ Is }) => Is === "attempt"));
    const values = JSON.stringify(Array(300).fill({ Is: "publish", N, Stream: "s", Value: "x".repeat(10_000) }));
    while (!worker.lines.some(({ Is }) => Is === "abort") && (await worker.post(values)).status === 204);
    worker.close();
  });
});

test("workers that send large bodies at once", { timeout: 60_000 }, async () => {
  const workers = await Promise.all(Array.from({ length: 20 }, (_, n) => open(`large${n}`)));
  const padded = Buffer.from(JSON.stringify([{ Is: "evict", Run: 1, Padding: "x".repeat(4_000_000) }]));
  // Parsed, this would take most of the heap.
  const dense = Buffer.from(`[{"Is":"evict","Run":1,"Padding":[${"{},".repeat(1_390_000)}{}]}]`);
  const flood = async (worker: RawWorker) => {
    for (let n = 0; n < 3; n++) expect(await worker.post(padded)).toMatchObject({ status: 204 });
    expect(await worker.post(dense)).toMatchObject({ status: 503, code: "overloaded" });
    expect(await worker.ended).toMatchObject({ Code: "overloaded" });
  };
  await Promise.all(workers.map(flood));
});

test("a worker that opens too many sessions", async () => {
  const opened = await Promise.allSettled(Array.from({ length: 150 }, (_, n) => open(`many${n}`)));
  const workers = opened.flatMap((one) => (one.status === "fulfilled" ? one.value : []));
  expect(workers).toHaveLength(sessionsMax - 1);
  for (const one of opened) if (one.status === "rejected") expect(one.reason).toMatchObject({ status: 503 });
  for (const worker of workers) worker.close();
  await waitFor("their end", async () => (await metric(node, "slct_host_sessions")) === 1);
});

test("a worker behind a balancer that takes the nodes in turn", async () => {
  let turn = 0;
  const balancer = createServer((req, res) => {
    const { method, headers } = req;
    const sent = request(`${nodes[turn++ % nodes.length]?.url}${req.url}`, { method, headers }, (response) => {
      response.on("error", () => res.destroy()).pipe(res.writeHead(response.statusCode ?? 502, response.headers));
    });
    req.pipe(sent).on("error", () => res.destroy());
  });
  await once(balancer.listen(0, "127.0.0.1"), "listening");
  const worker = await open("balanced", { url: `http://127.0.0.1:${(balancer.address() as AddressInfo).port}` });
  for (let n = 0; n < 3; n++) await expectDoubled(node, "balanced");
  expect([worker.refusal, turn > 9]).toEqual([undefined, true]);
  balancer.close().closeAllConnections();
});

test("none of them has harmed the healthy worker or the node", async () => {
  watched.isOver = true;
  await working;
  expect([healthy.isOpen, healthy.refusal, await metric(node, "slct_host_restarts_total")]).toEqual([
    true,
    undefined,
    0,
  ]);
  expect(term).toBeGreaterThan(0);
  for (const one of nodes) expect(await metric(one, "slct_raft_term")).toBe(term);
  expect(watched.heldBytes).toBeLessThan(40 * mebibyte);
  const status = readFileSync(`/proc/${node.child.pid}/status`, "utf8");
  expect(Number(/^VmHWM:\s+(\d+) kB$/m.exec(status)?.[1]) / 1024).toBeLessThan(700);
  expect(node.log.filter(({ level }) => Number(level) >= 50)).toEqual([]);
});
