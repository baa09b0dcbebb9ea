/** Which endpoint a client uses, with servers that refuse, freeze or are slow. */
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Agent, fetch } from "undici";
import { expect, onTestFinished, test } from "vitest";
import { Transport, type Call, type TransportOptions } from "../../../../sdk/client/http/transport.ts";

/** A status for all requests, or what to do with each. */
type Behaviour = number | ((path: string, res: ServerResponse) => unknown);

const frozen: Behaviour = () => undefined;
const slow =
  (ms: number): Behaviour =>
  (_, res) =>
    setTimeout(() => res.end(), ms);
const waits =
  (ms: number): Behaviour =>
  (path, res) =>
    setTimeout(() => res.end(), path === "/wait" ? ms : 0);

/** Holds `/wait` until the client asks a second time whether the node is alive: it has stayed after the first time. */
function untilAskedTwice(others: Exclude<Behaviour, number>): Behaviour {
  let waiting: ServerResponse | undefined;
  let questions = 0;
  return (path, res) => {
    if (path === "/wait") waiting = res;
    else if (path === "/healthz" && ++questions === 2) waiting?.end();
    else others(path, res);
  };
}

async function serve(behaviour: Behaviour) {
  const seen: string[] = [];
  const server = createServer(({ url = "" }, res) => {
    if (url !== "/healthz") seen.push(url);
    if (typeof behaviour === "number") res.writeHead(behaviour, { connection: "close" }).end("{}");
    else behaviour(url, res);
  }).listen(0, "127.0.0.1");
  server.on("upgrade", (_, socket) => socket.end("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"));
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  return { seen, server, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function open(behaviours: Behaviour[], options: Partial<TransportOptions> = {}) {
  const servers = await Promise.all(behaviours.map(serve));
  const transport = new Transport({ endpoints: servers.map(({ url }) => url), random: () => 0, ...options });
  const get = (path: string, call: Partial<Call> = {}) => transport.send({ method: "GET", path, ...call });
  return { servers, get, seen: servers.map(({ seen }) => seen) };
}

test.each([[[503, 200]], [[503, 200, 200]], [[503, 503, 200]]])(
  "requests that fail together do not lead each other back to the bad node: %j",
  async (statuses) => {
    const { get, seen } = await open(statuses);
    const paths = [..."abcdef"].map((name) => `/${name}`);
    await Promise.all(paths.map((path) => get(path)));
    await get("/later");
    for (const one of seen.slice(0, statuses.indexOf(200))) expect(one.sort()).toEqual(paths);
  },
);

test("a call whose time runs out at a frozen node names that node, and the next call goes elsewhere", async () => {
  const { get, seen, servers } = await open([frozen, slow(20), slow(20)]);
  await expect(get("/short", { timeoutMs: 500 })).rejects.toThrow(`${servers[0]?.url} did not answer in time`);
  await get("/later");
  expect(seen.map((paths) => paths.includes("/later"))).toEqual([false, true, false]);
});

test("refusals during an election do not lead other calls to the frozen leader", async () => {
  const electing: Behaviour = (path, res) => res.writeHead(path === "/readyz" ? 503 : 200).end();
  const { get, seen, servers } = await open([electing, electing, frozen]);
  const over = new AbortController();
  onTestFinished(() => over.abort());
  get("/readyz", { signal: over.signal }).catch(() => undefined);
  await once(servers[2]!.server, "request");
  await get("/other");
  expect(seen[2]).toEqual(["/readyz"]);
});

test("an error of the caller shows that a node works", async () => {
  const { get, seen } = await open([503, 404]);
  for (const path of ["/a", "/b"]) await expect(get(path)).rejects.toMatchObject({ status: 404 });
  expect(seen).toEqual([["/a"], ["/a", "/b"]]);
});

test("after a single attempt without a response, the next call goes elsewhere", async () => {
  const { get } = await open([(_, res) => res.destroy(), 200]);
  await expect(get("/a", { retry: false })).rejects.toMatchObject({ code: "unreachable" });
  expect(await get("/b", { retry: false })).toMatchObject({ status: 200 });
});

test("a frozen node is left soon if another one responds", async () => {
  const { get } = await open([frozen, 200, frozen]);
  expect(await get("/a", { timeoutMs: 4500 })).toMatchObject({ status: 200 });
});

test("a node is not left if the others are as slow", async () => {
  const { get, seen } = await open([slow(2500), slow(2500)]);
  await get("/a");
  expect(seen).toEqual([["/a"], []]);
});

test("a single attempt waits for a node that stalls", async () => {
  const { get } = await open([slow(2500), 200]);
  expect(await get("/a", { retry: false })).toMatchObject({ status: 200 });
});

test("a node is not left while it responds to other calls", async () => {
  const busy = untilAskedTwice((path, res) => path === "/other" && res.end());
  const { get, seen } = await open([busy, 200]);
  let isOver = false;
  void get("/wait").then(() => (isOver = true));
  while (!isOver) await get("/other");
  expect(seen[1]).toEqual([]);
});

test("a node is not left because this program was blocked", async () => {
  const blocking = untilAskedTwice((_, res) => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1500);
    res.end();
  });
  const { get, seen } = await open([blocking, 200]);
  await get("/wait");
  expect(seen).toEqual([["/wait"], []]);
});

test("a wait gets its response although it takes the last connection of a pool", async () => {
  const dispatcher = new Agent({ connections: 1 });
  onTestFinished(() => dispatcher.destroy());
  const pooled = ((url: string, init: object) => fetch(url, { ...init, dispatcher })) as never;
  const { get } = await open([waits(6500), waits(6500)], { fetch: pooled });
  expect(await get("/wait", { waitMs: 6500, timeoutMs: 12_000 })).toMatchObject({ status: 200 });
}, 30_000);

const unready = (_: string, res: ServerResponse) => res.writeHead(200, { "slct-ready": "false" }).end();

test("a node that is not ready is left for one that is, also if it refuses other calls", async () => {
  const refusing: Behaviour = (path, res) =>
    path === "/healthz" ? unready(path, res) : path === "/other" && res.writeHead(503).end();
  const { get } = await open([refusing, 200, frozen]);
  let isOver = false;
  const wait = get("/wait", { timeoutMs: 10_000 }).finally(() => (isOver = true));
  while (!isOver) await get("/other", { retry: false }).catch(() => undefined);
  expect(await wait).toMatchObject({ status: 200 });
});

test.each<[string, Behaviour]>([
  ["no other is ready", unready],
  ["another one is ready a moment sooner", 200],
])("a node that is not ready is not left if %s", async (_, other) => {
  const { get, seen } = await open([untilAskedTwice(unready), other]);
  await get("/wait");
  expect(seen).toEqual([["/wait"], []]);
});

test.for([{ endpoints: undefined }, { endpoints: [] }, ["http://127.0.0.1:8081"]])("%j has no endpoints", (options) => {
  expect(() => new Transport(options as never)).toThrow("A client needs an endpoint: { endpoints: [url, …] }");
});
