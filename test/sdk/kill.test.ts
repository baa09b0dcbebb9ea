/**
 * Runs on three real nodes, while workers and the leader get `kill -9`: each run ends with the right result, and each
 * side effect with an idempotency key happens once.
 */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, onTestFinished, test } from "vitest";
import { createClient } from "../../sdk/client.ts";
import { ProcessCluster, waitFor } from "../e2e/harness.ts";
import { order } from "../e2e/sdk/sdk-orders.ts";

const program = join(import.meta.dirname, "../e2e/sdk/sdk-worker.ts");
const orders = 20;
const resultWithinMs = 120_000;

test("every order ends as it should, with workers and the leader killed in the middle", async () => {
  const cluster = await ProcessCluster.open(3);
  onTestFinished(() => cluster.close());
  const endpoints = cluster.ids.map((id) => cluster.member(id).api);
  const client = createClient({ endpoints });
  const shop = await openShop();
  const [first, second] = [await startWorker(endpoints), await startWorker(endpoints)];
  const numbers = Array.from({ length: orders }, (_, n) => n);
  const started = await Promise.all(numbers.map((n) => client.start(order, { shop: shop.url, n }, { id: String(n) })));
  const pay = (n: number) => client.send(`e2e-paid-${n}`, n * 10, { wait: "2m" });

  await waitFor("the first booking", () => shop.bookings.size > 0);
  first.kill("SIGKILL");
  const half = Promise.all(numbers.filter((n) => n % 2 === 0).map(pay));
  const leader = await cluster.leader();
  await cluster.kill(leader, "SIGKILL");
  const third = await startWorker(endpoints);
  await Promise.all([half, ...numbers.filter((n) => n % 2 === 1).map(pay)]);
  second.kill("SIGKILL");

  const results = await Promise.all(started.map((one) => one.result({ wait: resultWithinMs })));
  expect(results).toEqual(numbers.map((n) => ({ paid: n * 10, weight: n * 2, rounds: 5 })));
  expect([...shop.bookings.values()].sort()).toEqual(numbers.flatMap((n) => [`reserve-${n}`, `ship-${n}`]).sort());

  const stopped = once(third, "exit");
  third.kill("SIGTERM");
  expect(await stopped).toEqual([0, null]);
  await cluster.start(leader);
}, 180_000);

async function startWorker(endpoints: readonly string[]): Promise<ChildProcess> {
  const child = spawn(process.execPath, [program, endpoints.join(",")], { stdio: ["ignore", "pipe", "ignore"] });
  onTestFinished(() => void child.kill("SIGKILL"));
  await once(createInterface({ input: child.stdout }), "line");
  return child;
}

/** Books each key once, however often it is asked. */
async function openShop() {
  const bookings = new Map<string, string>();
  const server = createServer((request, response) => {
    const { pathname, searchParams } = new URL(request.url ?? "/", "http://shop");
    bookings.set(searchParams.get("key") ?? "", pathname.slice(1));
    response.end(String(bookings.size));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, bookings };
}
