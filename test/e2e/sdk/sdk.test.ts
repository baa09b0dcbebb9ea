/** Callbacks and the examples of the SDK on a real cluster. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createClient, type Client } from "../../../sdk/client.ts";
import { nodeHandler, workflow, serve } from "../../../sdk/sdk.ts";
import { ProcessCluster } from "../harness.ts";
import { needs } from "../../needs.ts";

const dist = join(import.meta.dirname, "../../../dist");
const resultWithinMs = 120_000;

let cluster: ProcessCluster;
let client: Client;
let endpoints: string[];
const servers: Server[] = [];

beforeAll(async () => {
  cluster = await ProcessCluster.open(3);
  endpoints = cluster.ids.map((id) => cluster.member(id).api);
  client = createClient({ endpoints });
});
afterAll(async () => {
  for (const server of servers) {
    server.close();
    server.closeAllConnections();
  }
  await cluster.close();
});

/** Base URL. */
async function listen(server: Server): Promise<string> {
  servers.push(server);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a process that is called back by the service, in both ways of storing", async () => {
  const { webhookSecret } = JSON.parse(readFileSync(join(cluster.dir, "cluster.json"), "utf8")) as {
    webhookSecret: string;
  };
  let steps = 0;
  const greet = workflow("e2e-greet", { version: 1 }, async (p, name: string) => {
    const greeting = await p.step("greeting", () => (steps++, `Hello ${name}`));
    await p.sleep("200ms");
    return `${greeting}, ${await p.recv<string>(`e2e-more-${name}`)}`;
  });
  const name = "ada";
  const handler = serve({ workflows: [greet], secrets: [webhookSecret], endpoints });
  const callback = await listen(createServer(nodeHandler(handler)));
  const started = await client.start(greet, name, { callback });
  await client.send(`e2e-more-${name}`, "welcome", { wait: "30s" });
  expect(await started.result({ wait: resultWithinMs })).toBe(`Hello ${name}, welcome`);
  expect(steps).toBe(1);
});

const play = async (name: string) => {
  const { stdout } = await promisify(execFile)(process.execPath, [join(dist, "examples/run.js"), name, ...endpoints]);
  return stdout.trim().split("\n");
};

test("examples play against a cluster with one command each", async () => {
  expect(await play("payment")).toEqual([
    "started: true, again: false",
    "receipt over 30 from ada, after 2 calls, charged 1 time",
  ]);
  expect((await play("http")).map((line) => line.replace(/^.*: (?=\d)/, ""))).toEqual([
    '200 "two mails to ada@example.org"',
    "200 5",
    "200 5",
  ]);
  expect((await play("delivery")).at(-1)).toBe("sold_out, refunded 1");
});

test.runIf(needs("bash", "curl", "python3"))("the sieve plays in three languages", async () => {
  const primes = [2, 3, 5, 7, 11, 13, 17, 19, 23, 29];
  const found = primes.map((prime, n) => `${prime} by ${n % 2 === 0 ? "TypeScript" : "Python"}`);
  expect((await play("sieve")).sort()).toEqual(found.sort());
});
