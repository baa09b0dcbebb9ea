/**
 * What stands between a worker and its runs: gateways, the limits of a token, and states that name a foreign run.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, expect, onTestFinished, test } from "vitest";
import { createClient, type Fetch } from "../../../sdk/client.ts";
import { workflow, serve, worker, type RunContext, type WorkerOptions } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, until, useTestCluster } from "../cluster-fixture.ts";
import { callOnce, secret } from "./calls.ts";

useTestCluster({ namespace: undefined });

const order = workflow("order", { version: 1 }, async (p) => {
  await p.sleep(50);
  return p.step("charge", () => "paid");
});

const problem = (status: number, members: object) =>
  Response.json({ status, ...members }, { status, headers: { "content-type": "application/problem+json" } });
const own = (status: number, code: string, detail: string, instance?: string) =>
  problem(status, { type: `/problems/${code}`, title: code, code, detail, instance });

type Gateway = (url: URL, method: string | undefined, body: string) => Response | Promise<never> | false;

/** Starts a worker for which `gateway` responds to some requests. @returns what the worker says */
function behind(gateway: Gateway, options: Partial<WorkerOptions> = {}, endpoints = ["http://slct"]): string[] {
  const texts: string[] = [];
  const fetch: Fetch = async (url, init) =>
    gateway(new URL(url), init.method, typeof init.body === "string" ? init.body : "") || cluster.fetch(url, init);
  const client = createClient({ endpoints, fetch, clock: cluster.time, random: () => 0 });
  worker({ workflows: [order], client, clock: cluster.time, warn: (text) => void texts.push(text), ...options });
  return texts;
}

async function statusAfter(ms: number): Promise<string> {
  const { id } = await cluster.client.start(order, null);
  await cluster.advance(ms);
  return (await cluster.client.getState(id)).Status;
}

test.each([
  ["a page with 400", "done", () => new Response("<h1>Bad Request</h1>", { status: 400 })],
  ["a page with 413", "paused", () => new Response("<h1>Too Large</h1>", { status: 413 })],
  ["a gateway's problem", "done", () => problem(422, { type: "about:blank", code: "too_large" })],
  ["a problem without a code", "done", () => problem(400, { title: "Blocked" })],
  ["too many headers", "done", () => own(431, "too_large", "The headers are too large.", "/state")],
  ["a request that the node could not read", "done", () => own(400, "bad_request", "It is not valid HTTP/1.1.")],
  ["a refusal of the content", "paused", () => own(400, "too_deep", "Nested too deeply.", "/state")],
])("after commits got %s, the run is %s", async (_, status, response) => {
  behind((_, method) => method === "PATCH" && cluster.time.now() < endMs && response());
  const endMs = cluster.time.now() + 500;
  expect(await statusAfter(5000)).toBe(status);
});

test("a proxy that refuses the result of a step with 413 pauses the run", async () => {
  const attempts: number[] = [];
  const pay = workflow("order", { version: 1 }, (p) =>
    p.step("charge", ({ attempt }) => (attempts.push(attempt), "a receipt")),
  );
  let isBlocked = true;
  behind((_url, _method, body) => isBlocked && body.includes("a receipt") && new Response("No", { status: 413 }), {
    workflows: [pay],
  });
  const { id } = await cluster.client.start(pay, null);
  await cluster.advance("10m");
  const { Status, Problem } = await cluster.client.run(id).get();
  expect([Status, Problem?.Code, Problem?.Message]).toEqual(["paused", "too_large", expect.stringMatching(/proxy/)]);
  expect(attempts).toEqual([1]);
  isBlocked = false;
  await cluster.client.resumeState(id);
  expect(await cluster.complete(cluster.client.run(id).result())).toBe("a receipt");
});

describe("a worker keeps the result of a step", () => {
  const lowDisk = () => own(503, "overloaded", "The disk is low.", "/");
  const troubles: Record<string, Gateway> = {
    "an outage": () => Promise.reject(new TypeError("fetch failed")),
    "a missing quorum": () => own(503, "no_leader", "There is no leader.", "/"),
    "an expired token": () => own(401, "unauthorized", "The token is unknown.", "/"),
    "a full disk": lowDisk,
    "a low disk": (_url, _method, body) => body.includes("Spawn") && lowDisk(),
    "a missing right": (_url, _method, body) => body.includes("Spawn") && own(403, "forbidden", "No right.", "/"),
    "an internal error": (_url, method) => method === "PATCH" && own(500, "internal", "Internal error.", "/"),
    "a firewall": (_url, _method, body) => body.includes("a receipt") && new Response("No", { status: 403 }),
  };
  const ship = workflow("ship", { version: 1 }, () => Promise.resolve("shipped"));
  const once = { retry: { attempts: 1 } };
  const shapes: Record<string, (p: RunContext, charge: () => string) => Promise<unknown>> = {
    "a child": (p, charge) => p.step("charge", charge, once).then(() => p.call(ship, null)),
    "a step": (p, charge) => p.step("charge", charge, once).then(() => p.step("ship", () => "shipped")),
    "a timer that fires in the meantime": async (p, charge) => {
      const paid = p.step("charge", charge, once).then(() => p.call(ship, null));
      return (await Promise.all([paid, p.sleep("1m")]))[0];
    },
  };

  describe.each(Object.entries(troubles))("through %s", (_, trouble) => {
    test.each(Object.entries(shapes))("before %s", async (_, shape) => {
      let [charges, endMs] = [0, 0];
      const charge = () => ((charges += 1), (endMs ||= cluster.time.now() + 100_000), "a receipt");
      const pay = workflow("order", { version: 1 }, (p) => shape(p, charge));
      behind((...request) => cluster.time.now() < endMs && trouble(...request), { workflows: [pay, ship] });
      const run = await cluster.client.start(pay, null);
      expect([await cluster.complete(run.result()), charges]).toEqual(["shipped", 1]);
    });
  });
});

describe("a token that allows no further wait", () => {
  const limit = (url: URL) =>
    Number(url.searchParams.get("wait")) > 0 && own(429, "overloaded", "The token a has 4 requests that wait.", "/");

  test("is named at once, and runs go on", async () => {
    const texts = behind(limit);
    await cluster.untilQuiescent();
    expect(texts).toEqual([expect.stringMatching(/^a wait is refused.*has 4 requests that wait/)]);
    expect(await statusAfter(2500)).toBe("done");
  });

  test("is noticed also while another node is down", async () => {
    const down = () => Promise.reject(new TypeError("fetch failed"));
    behind((url) => (url.host === "down" ? down() : limit(url)), {}, ["http://slct", "http://down"]);
    expect(await statusAfter(2500)).toBe("done");
  });

  test("does not delay the cancellation of a step", async () => {
    let [signal, refusals] = [undefined as AbortSignal | undefined, 0];
    const slow = workflow("slow", { version: 1 }, (p) =>
      p.step("slow", (step) => once((signal = step.signal), "abort").then(() => null)),
    );
    const { id } = await cluster.client.start(slow, null);
    const count = (url: URL) => url.pathname.includes("slow") && limit(url) && (refusals += 1);
    behind((url) => (count(url), limit(url)), { workflows: [slow] });
    const stepUntil = (condition: () => boolean) =>
      until(() => condition() || (cluster.time.step(cluster.time.now() + 2), false));
    await stepUntil(() => signal !== undefined && refusals > 0);
    await cluster.client.run(id).cancel();
    const cancelledMs = cluster.time.now();
    await stepUntil(() => signal?.aborted === true);
    expect(cluster.time.now() - cancelledMs).toBeLessThan(5000);
  });
});

describe("a state whose Data names another workflow than its ID is not run", () => {
  const paid: unknown[] = [];
  const pay = workflow("pay", { version: 1 }, (p) => p.step("transfer", () => paid.push(p.info.id)));
  const report = workflow("pay.report", { version: 1 }, () => Promise.resolve(null));

  async function store(ID: string): Promise<void> {
    const { Data } = await cluster.client.getState((await cluster.client.start(pay, null, { startAt: 8e12 })).id);
    await cluster.client.putState(ID, { Data, Selects: [{ ID: "start", Cases: [{ Op: 4 }] }] });
  }

  test.each(["pay.report/1", "other:pay/1", "pay"])("by serve: %s", async (id) => {
    await store(id);
    const handler = serve({
      workflows: [pay],
      secrets: [secret],
      client: cluster.client,
      clock: cluster.time,
      warn: () => undefined,
    });
    expect([await callOnce(cluster, handler, id), paid]).toEqual([204, []]);
    expect((await cluster.client.getState(id)).PausedReason).toContain("names the workflow pay");
  });

  test("by a worker that has both", async () => {
    await store("pay.report/1");
    quietWorker({ workflows: [pay, report] });
    await cluster.untilQuiescent();
    const { PausedReason } = await cluster.client.getState("pay.report/1");
    expect([PausedReason, paid]).toEqual([expect.stringContaining("names the workflow pay"), []]);
  });
});

test("a worker sends its token, and does not ask as a balancer does", async () => {
  const seen = new Map<string | undefined, string | undefined>();
  const node = createServer(({ url, headers }, response) => {
    seen.set(url?.split("?")[0], headers.authorization);
    if (url === "/healthz") response.setHeader("slct-ready", "true").end("{}");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => node.close().closeAllConnections());
  await once(node, "listening");
  const endpoints = `http://127.0.0.1:${(node.address() as AddressInfo).port}`;
  const running = worker({ workflows: [order], endpoints, token: "mine", lease: "30s" });
  while (seen.size < 4) await once(node, "request");
  await running.stop();
  expect(Object.fromEntries(seen)).toEqual({
    "/connection": "Bearer mine",
    "/healthz": "Bearer mine",
    "/definition": "Bearer mine",
    "/state/poll": "Bearer mine",
  });
});
