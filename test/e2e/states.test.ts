/**
 * The examples of docs/states.md, as processes with a real node. A proxy between them loses and delays messages.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { ClusterFile } from "../../src/cli/local/cluster-file.ts";
import { projectDir } from "../../src/cli/local/project.ts";
import { freeRun } from "../../src/node/free-ports.ts";
import { ProcessCluster, waitFor } from "./harness.ts";

interface Seen {
  readonly Status: string;
  readonly Data: unknown;
  readonly Lock: string;
  readonly LastError?: string;
  readonly Results: readonly { readonly Select: string }[];
}

interface Passing {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

type Fault = "drop" | "lose" | void;

let cluster: ProcessCluster;
beforeAll(async () => void (cluster = await ProcessCluster.open(1)));
afterAll(() => cluster.close());

const Selects = [{ ID: "new", Cases: [{ Op: "default" }] }];
const create = (id: string, more = {}) => cluster.call(`/state/${id}`, { method: "PUT", body: { Selects, ...more } });
const read = async (id: string, query = "") => (await cluster.call<Seen>(`/state/${id}${query}`)).body;
const ended = (id: string) => read(id, "?until=done&wait=20");

async function send(chan: string, Data: unknown): Promise<void> {
  expect((await cluster.call(`/channel/${chan}/send?wait=20`, { method: "POST", body: { Data } })).status).toBe(200);
}

function start(name: string, args: readonly string[], env = {}) {
  const file = join(projectDir, `examples/states/${name}.ts`);
  const child = spawn(process.execPath, [file, ...args], { env: { ...process.env, ...env } });
  const closed = once(child, "close");
  const started = { printed: "", kill: async () => void (child.kill("SIGKILL"), await closed) };
  child.stdout.on("data", (chunk) => (started.printed += String(chunk)));
  onTestFinished(started.kill);
  return started;
}

/**
 * @param before runs before a request is passed on. With `drop` the request is lost, and with `lose` its response
 * @returns the URL of the proxy
 */
async function proxy(target: string, before: (request: Passing) => Fault | Promise<Fault>): Promise<string> {
  const server = createServer((request, response) => {
    const left = new AbortController();
    response.once("close", () => left.abort());
    const pass = async () => {
      const { method = "", headers, url } = request;
      const body = await text(request);
      const fault = await before({ method, headers, body });
      if (fault === "drop") return response.destroy();
      const own = Object.entries(headers).filter(([name]) => /^(webhook-|content-type)/.test(name));
      const init = { method, headers: own as [string, string][], body: body || null, signal: left.signal };
      const passed = await fetch(target + url, init);
      const returned = await passed.text();
      if (fault === "lose") return response.destroy();
      return response.writeHead(passed.status, { "content-type": "application/json" }).end(returned);
    };
    pass().catch(() => response.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

describe("the polling worker", () => {
  const api = () => cluster.member("n1").api;
  const shipments = (printed: string) => printed.match(/^ship .*/gm) ?? [];
  const release = (id: string, body: string) =>
    cluster.call(`/state/${id}/lock`, { method: "DELETE", headers: { "slct-lock": (JSON.parse(body) as Seen).Lock } });

  /** A proxy that disturbs only the first commit that ships an order. */
  function atShipment(disturb: (body: string) => Fault | Promise<Fault>): Promise<string> {
    let count = 0;
    return proxy(api(), async ({ body }) => (body.includes("shipped") && ++count === 1 ? disturb(body) : undefined));
  }

  async function pay(id: string): Promise<void> {
    await create(id, { Data: { total: 30 } });
    await send(`paid-${id}`, "30 EUR");
    expect(await ended(id)).toMatchObject({ Status: "done", Data: { total: 30, status: "shipped", paid: "30 EUR" } });
  }

  test("skips a node that is down, and continues after an order that it does not know", async () => {
    await create("order-odd", { Selects: [{ ID: "odd", Cases: [{ Op: "default" }] }] });
    start("polling", [`http://127.0.0.1:${await freeRun(1)}`, api()]);
    await pay("order-1");
    await cluster.call("/state/order-odd?force=true", { method: "DELETE" });
  });

  test("lets an unpaid order expire", async () => {
    start("polling", [api()]);
    const Cases = [
      { Op: "recv", Chan: "never" },
      { Op: "time", After: "1ms" },
    ];
    await create("order-2", { Selects: [{ ID: "pay", Cases }] });
    expect(await ended("order-2")).toMatchObject({ Status: "done", Data: { status: "expired" } });
  });

  test("repeats a commit whose response is lost, and ships once", async () => {
    const worker = start("polling", [await atShipment(() => "lose")]);
    await pay("order-3");
    await pay("order-4");
    await worker.kill();
    expect(worker.printed).toMatch(/^ship order-3 .*\nship order-4 .*\n$/);
  });

  test("gets an order again after it has lost the lock, and uses the same key", async () => {
    const worker = start("polling", [await atShipment(async (body) => void (await release("order-5", body)))]);
    await pay("order-5");
    await worker.kill();
    expect(worker.printed).toMatch(/^(ship order-5 .*\n)lost the lock of order-5\n\1$/);
  });

  test("is killed before its commit, and the next worker uses the same key", async () => {
    let second: typeof first | undefined;
    const endpoint = await atShipment(async (body) => {
      await first.kill();
      second = start("polling", [api()]);
      // This saves the wait for the end of the lease.
      await release("order-6", body);
      return "drop" as const;
    });
    const first = start("polling", [endpoint]);
    await pay("order-6");
    await second?.kill();
    expect(shipments(first.printed)).toHaveLength(1);
    expect(shipments(second?.printed ?? "")).toEqual(shipments(first.printed));
  });
});

describe("the callback worker", () => {
  async function listen(port: number) {
    const { webhookSecret } = JSON.parse(readFileSync(join(cluster.dir, "cluster.json"), "utf8")) as ClusterFile;
    const worker = start("callback", [String(port)], { SECRET: webhookSecret });
    await waitFor("the worker", () => worker.printed.includes("listening"));
    return worker;
  }

  async function open(id: string, before: Parameters<typeof proxy>[1] = () => undefined) {
    const port = await freeRun(1);
    const [worker, url] = [await listen(port), `http://127.0.0.1:${port}`];
    await create(id, { Callback: { Type: 1, URI: await proxy(url, before) } });
    return { worker, port, url };
  }

  const [ada, bob] = [
    { by: "ada", amount: 30 },
    { by: "bob", amount: 20 },
  ];

  test("counts each bid once, although a response is lost and the worker is killed", async () => {
    let calls = 0;
    const { worker, port } = await open("auction-1", () => (++calls === 2 ? "lose" : undefined));
    await send("bids-auction-1", ada);
    await send("bids-auction-1", "no bid");
    await worker.kill();
    await listen(port);
    await send("bids-auction-1", bob);
    await send("hammer-auction-1", null);
    expect(await ended("auction-1")).toMatchObject({ Status: "done", Data: { bids: 2, best: ada } });
  });

  test("counts a bid that arrives during the call for the end", async () => {
    let isLate = false;
    await open("auction-2", async ({ body }) => {
      if (isLate || (JSON.parse(body) as Seen).Results[0]?.Select !== "end") return;
      isLate = true;
      await send("bids-auction-2", ada);
    });
    await send("hammer-auction-2", null);
    expect(await ended("auction-2")).toMatchObject({ Status: "done", Data: { bids: 1, best: ada } });
  });

  test("refuses a call without the right signature, and the state of another program", async () => {
    const call = Promise.withResolvers<Passing>();
    const { url } = await open("lottery-1", (request) => call.resolve(request));
    const { headers, body } = await call.promise;
    const signed = Object.entries(headers).filter(([name]) => name.startsWith("webhook-")) as [string, string][];
    const statusOf = async (init: RequestInit) => (await fetch(url, { method: "POST", ...init })).status;
    expect(await statusOf({ headers: signed, body })).toBe(403);
    expect(await statusOf({ headers: signed, body: body.replace("lottery", "auction") })).toBe(401);
    expect(await statusOf({ body })).toBe(401);
    await cluster.call("/state/lottery-1?force=true", { method: "DELETE" });
  });
});

test("a callback that drops a waiting select finds `Cancel` in `LastError`", async () => {
  const server = createServer((request, response) => void text(request).then(() => response.end('{"Selects": []}')));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  await create("dropped", {
    Callback: { Type: 1, URI: `http://127.0.0.1:${(server.address() as AddressInfo).port}/` },
    Selects: [...Selects, { ID: "bid", Cases: [{ Op: "recv", Chan: "bids" }] }],
  });
  expect(await waitFor("the error", async () => (await read("dropped")).LastError)).toMatch(/Cancel: bid$/);
});
