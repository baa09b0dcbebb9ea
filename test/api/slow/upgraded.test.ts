/** A request on an upgraded connection gets what it would get by HTTP, and a client that cannot upgrade notices nothing. */
import { once } from "node:events";
import { createServer, request, type IncomingMessage } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { TokenList } from "../../../api/access/token-list.js";
import { hashOf, parseTokens } from "../../../api/access/tokens.js";
import { Drain } from "../../../api/http/drain.js";
import { defaultLimits } from "../../../api/rules.js";
import type { ApiOptions } from "../../../api/server.js";
import { Transport, type Call } from "../../../sdk/client/transport.js";
import type { SlctError } from "../../../sdk/values/errors.js";
import { startLocalServer } from "../local-server.js";

const read: Call = { method: "GET", path: "/state/none" };
const limits = { ...defaultLimits, bodyBytesMax: 10_000 };

// By this clock, a client gives up a connection that was idle for a few seconds.
beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"] }));
afterEach(() => void vi.useRealTimers());

async function outcomeOf(transport: Transport, call: Call): Promise<Record<string, unknown>> {
  try {
    const { status, headers, text } = await transport.send({ retry: false, ...call });
    const { Data, Version } = JSON.parse(text) as Record<string, unknown>;
    const named = ["etag", "slct-warning", "slct-cluster-version"].map((name) => headers.get(name));
    return { status, named, Data, Version };
  } catch (error) {
    const { code, status, message } = error as SlctError;
    return { code, status, message };
  }
}

async function open(options: Partial<ApiOptions> = {}) {
  const local = await startLocalServer({ limits, http: { checkingIntervalMs: 20 }, ...options });
  onTestFinished(() => local.close());
  const seen = { requests: 0 };
  local.server.on("request", () => (seen.requests += 1));
  const transport = new Transport({ endpoints: local.url, token: "app" });
  const upgrade = async () => {
    for (let before = -1; before !== seen.requests; await outcomeOf(transport, read)) before = seen.requests;
  };
  return { local, seen, transport, upgrade };
}

function tokensOf(...lines: readonly (readonly [name: string, rights: string])[]) {
  return parseTokens(lines.map(([name, rights]) => `${name} ${rights} ${hashOf(name)}`).join("\n"));
}

test("responses and refusals are those of HTTP", async () => {
  const Selects = [{ ID: "s", Cases: [{ Op: 1, Chan: "c" }] }];
  const calls: Call[] = [
    {
      method: "PUT",
      path: "/state/a%2Fb",
      body: { Data: "订\n单", Selects, Other: 1 },
      headers: { "request-id": "1" },
    },
    {
      method: "PUT",
      path: "/state/a%2Fb",
      body: { Data: "订\n单", Selects, Other: 1 },
      headers: { "request-id": "1" },
    },
    { method: "GET", path: "/state/a%2Fb" },
    { method: "PATCH", path: "/state/a%2Fb", body: { Lock: "x" }, headers: { "if-match": '"7"' } },
    { method: "PATCH", path: "/state/a%2Fb", body: "{" },
    { method: "GET", path: "/state/poll", query: { wait: "soon" } },
    { method: "PUT", path: "/state/large", body: { Data: "x".repeat(10_000) } },
  ];
  const plain = await open();
  const upgraded = await open();
  await upgraded.upgrade();
  const before = upgraded.seen.requests;
  for (const call of calls)
    expect(await outcomeOf(upgraded.transport, call)).toEqual(await outcomeOf(plain.transport, call));
  expect(upgraded.seen.requests - before, "only the large body goes by HTTP").toBe(1);
});

test("each request needs a token that is still valid", async () => {
  const tokens = new TokenList();
  tokens.use(tokensOf(["ops", "admin"], ["app", "admin"]));
  const { seen, transport, upgrade } = await open({ tokens });
  await upgrade();
  const before = seen.requests;
  tokens.use(tokensOf(["ops", "admin"]));
  expect(await outcomeOf(transport, read)).toMatchObject({ status: 401 });
  expect(seen.requests).toBe(before);
});

test("an abort closes the connection, and a drain ends it after its response", async () => {
  const drain = new Drain();
  const { local, seen, transport, upgrade } = await open({ drain });
  const upgraded = once(local.server, "upgrade") as Promise<[IncomingMessage]>;
  await upgrade();
  const [{ socket }] = await upgraded;
  const controller = new AbortController();
  const poll = transport.send({ method: "GET", path: "/state/poll", query: { wait: 30 }, signal: controller.signal });
  controller.abort(new Error("enough"));
  await expect(poll).rejects.toThrow("enough");
  await vi.waitUntil(() => socket.destroyed, 30_000);
  await upgrade();
  drain.begin();
  const before = seen.requests;
  for (let n = 0; n < 5; n++) expect(await outcomeOf(transport, read)).toMatchObject({ code: "not_found" });
  expect(seen.requests - before).toBeGreaterThan(0);
});

test.each([
  ["no JSON", "hello\n"],
  ["no request", "[0,1]\n"],
  ["a body above the limit", '[10001,"PUT","/state/a",null,null,null]\n'],
  ["half a message", '[9,"PUT","/state/a",null,null,null]\n{'],
])("the node closes a connection that sends %s", async (_, text) => {
  const { local } = await open({ limits: { ...limits, receiveTimeoutMs: 200 } });
  const socket = connect(local.port, "127.0.0.1");
  socket.write("GET /connection HTTP/1.1\r\nHost: localhost\r\nConnection: upgrade\r\nUpgrade: slct/1\r\n\r\n");
  expect(String(await once(socket, "data"))).toMatch(/^HTTP\/1.1 101/);
  socket.write(text);
  await once(socket, "close");
});

test("a request that offers another protocol is served by HTTP", async () => {
  const { local } = await open();
  const asked = request(`${local.url}/healthz`, { headers: { connection: "upgrade", upgrade: "h2c" } }).end();
  const [response] = (await once(asked, "response")) as [IncomingMessage];
  expect(response.resume().statusCode).toBe(200);
});

test("a client asks a server without upgrades once, and continues with HTTP", async () => {
  const paths: unknown[] = [];
  const server = createServer((req, res) => {
    paths.push(req.url);
    res.writeHead(req.url === read.path ? 200 : 404).end("{}");
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const transport = new Transport({ endpoints: `http://127.0.0.1:${(server.address() as AddressInfo).port}` });
  for (let after = 0; after < 50; after += Number(paths.includes("/connection")))
    expect(await outcomeOf(transport, read)).toMatchObject({ status: 200 });
  expect(paths.filter((path) => path !== read.path)).toEqual(["/connection"]);
});
