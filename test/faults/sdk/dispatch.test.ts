/**
 * 200 orders and 20 couriers on three real nodes, while runs are cancelled, and workers and leaders are killed with SIGKILL.
 * Half of the runs have polling workers, and the others a server with `serve`.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient, otherwise, recv, type Client } from "../../../sdk/client.ts";
import { freeRun } from "../../../src/node/free-ports.ts";
import { Outside } from "../../../tools/outside.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { courier, order } from "./dispatch-workflows.ts";

const program = join(import.meta.dirname, "dispatch-worker.ts");
/** Each victim dies in the middle of one wave of orders. */
const victims = ["workers", "server", "leader", "workers", "server", "leader", "workers", "server"] as const;
const ordersPerWave = 25;
const courierCount = 20;
const fleets = ["bike", "van", "truck"];
const bookingMs = 150;
const patienceMs = 160_000;

let cluster: ProcessCluster;
let client: Client;
let outside: Outside;
let endpoints: string[];
let port: number;
const processes = { workers: [] as ChildProcess[], server: [] as ChildProcess[] };

beforeAll(async () => {
  // A run would be paused if its workers died too often.
  cluster = await ProcessCluster.open(3, ["--attempts-max", "100"]);
  endpoints = cluster.ids.map((id) => cluster.member(id).api);
  client = createClient({ endpoints, retry: { timeoutMs: patienceMs } });
  outside = await Outside.open(bookingMs);
  port = await freeRun(1);
});
afterAll(async () => {
  await Promise.all([kill("workers"), kill("server")]);
  await outside.close();
  await cluster.close();
});

test("each successful send is booked once, is back in its channel, or is listed", async () => {
  await Promise.all([start("workers"), start("server")]);
  const couriers = await Promise.all(range(0, courierCount).map(startCourier));
  for (const [wave, victim] of victims.entries()) {
    const numbers = range(wave * ordersPerWave, ordersPerWave);
    const booked = outside.effects.size;
    await Promise.all(numbers.filter((n) => n % 5 < 3).map(startOrder));
    await outside.reached(booked + 2);
    const revive = await kill(victim);
    await client.run(`courier/${wave}`).cancel();
    await Promise.all(numbers.filter((n) => n % 5 >= 3).map(startOrder));
    await Promise.all(numbers.filter((n) => n % 7 < 2).map((n) => client.run(`order/${n}`).cancel()));
    await revive();
  }
  const orders = range(0, victims.length * ordersPerWave);
  const outcomes = await Promise.all(orders.map((n) => outcomeOf(`order/${n}`)));
  await Promise.all(couriers.map((id) => client.run(id).cancel()));
  expect(new Set(await Promise.all(couriers.map(outcomeOf)))).toEqual(new Set(["cancelled"]));

  const booked = [...outside.effects.values()].map(Number);
  const returned = (await Promise.all(fleets.map(drain))).flat();
  const listed = (await Promise.all(couriers.map(listedBy))).flat();
  const sent = orders.filter((n) => outcomes[n] === "sent");
  const counts = Object.entries(Object.groupBy(outcomes, String)).map(([name, all]) => `${all?.length} ${name}`);
  console.log(`${counts.join(", ")}: ${booked.length} booked, ${returned.length} returned, ${listed.length} listed`);
  expect([...booked, ...returned, ...listed].sort((one, other) => one - other)).toEqual(sent);
  expect(outcomes.filter((one) => one !== "sent" && one !== "late" && one !== "cancelled")).toEqual([]);
  expect(outcomes).toContain("cancelled");
  expect(sent.length).toBeGreaterThan(orders.length / 4);
});

function range(first: number, length: number): number[] {
  return Array.from({ length }, (_, at) => first + at);
}

function optionsOf(n: number) {
  return { id: String(n), ...(n % 2 === 1 && { callback: `http://127.0.0.1:${port}` }) };
}

/** Only the last two couriers have trucks, so orders wait in line for those, while the other couriers wait for orders. */
async function startCourier(n: number): Promise<string> {
  const fleet = n >= courierCount - 2 ? "truck" : n % 4 < 2 ? "bike" : "van";
  return (await client.start(courier, { url: outside.url, fleet }, optionsOf(n))).id;
}

async function startOrder(n: number): Promise<void> {
  await client.start(order, { n, fleets: n % 3 === 0 ? ["truck"] : ["bike", "van"] }, optionsOf(n));
}

async function start(kind: keyof typeof processes): Promise<void> {
  const { webhookSecret } = JSON.parse(readFileSync(join(cluster.dir, "cluster.json"), "utf8")) as {
    webhookSecret: string;
  };
  for (const more of kind === "server" ? [[String(port), webhookSecret]] : [[], []]) {
    const child = spawn(process.execPath, [program, endpoints.join(","), ...more], {
      stdio: ["ignore", "pipe", "ignore"],
    });
    processes[kind].push(child);
    await once(createInterface({ input: child.stdout }), "line");
  }
}

/** @returns starts the victim again */
async function kill(victim: (typeof victims)[number]): Promise<() => Promise<unknown>> {
  if (victim === "leader") {
    const leader = await cluster.leader();
    await cluster.kill(leader, "SIGKILL");
    return () => cluster.start(leader);
  }
  const alive = processes[victim].splice(0).filter((child) => child.kill("SIGKILL"));
  await Promise.all(alive.map((child) => once(child, "exit")));
  return () => start(victim);
}

/** The result, or the code of the error. */
function outcomeOf(id: string): Promise<unknown> {
  return client
    .run(id)
    .result({ wait: patienceMs })
    .catch((error: { code?: string }) => error.code);
}

async function drain(fleet: string): Promise<number[]> {
  const values: number[] = [];
  for (;;) {
    const got = await client.select({ parcel: recv<number>(fleet), empty: otherwise() });
    if (got.tag === "empty" || !got.ok) return values;
    values.push(got.value);
  }
}

async function listedBy(id: string): Promise<number[]> {
  const { Records } = await client.getTimeline(id);
  return Records.filter(({ Status }) => Status === "unread").map(({ Output }) => Number(Output));
}
