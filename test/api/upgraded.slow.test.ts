/** The node's end of an upgraded connection: a request gets what it would get by HTTP, within the connection's limits. */
import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { Drain } from "../../api/http/drain.ts";
import { routes } from "../../api/routes.ts";
import { defaultLimits } from "../../api/rules.ts";
import { headLine, openMax } from "../../protocol/http/connection.ts";
import { Transport, type Call } from "../../sdk/client/http/transport.ts";
import type { SlctError } from "../../sdk/values/errors.ts";
import { askUpgrade, rawConnection, requestText, until, watchedServer } from "./connection-fixture.ts";
import { seedsFrom } from "../seeds.ts";

const limits = { ...defaultLimits, bodyBytesMax: 10_000, bodyBytesSoft: 5000 };
const numbers = (length: number) => Array.from({ length }, (_, n) => n + 1);

async function outcomeOf(transport: Transport, call: Call): Promise<Record<string, unknown>> {
  try {
    const { status, headers, text } = await transport.send({ retry: false, ...call });
    const { Data, Version } = (text.startsWith("{") ? JSON.parse(text) : {}) as Record<string, unknown>;
    const names = ["etag", "content-type", "slct-warning", "slct-index", "slct-cluster-version", "slct-ready"];
    return { status, named: names.map((name) => headers.get(name) ?? undefined), Data, Version };
  } catch (error) {
    const { code, status, message, details } = error as SlctError;
    return { code, status, message: message.replace(/:\d+/, ""), retryAfterMs: details["retryAfterMs"] };
  }
}

function tokensOf(rights: Readonly<Record<string, string>>, tokens = new TokenList()): TokenList {
  const lines = Object.entries({ ops: "admin", ...rights }).map(([name, own]) => `${name} ${own} ${hashOf(name)}`);
  tokens.use(parseTokens(lines.join("\n")));
  return tokens;
}

describe("as by plain HTTP", () => {
  /** Sends the calls to two nodes, one on each way. */
  async function compare(calls: readonly Call[], token = "ops") {
    const open = async (batch: boolean) => {
      const local = await watchedServer({ limits, tokens: tokensOf({ app: "write a" }) });
      const transport = new Transport({ endpoints: local.url, token, batch });
      const outcomes = [];
      for (const call of calls)
        outcomes.push({ call: `${call.method} ${call.path}`, ...(await outcomeOf(transport, call)) });
      const counts = (await local.node.metrics()).split("\n").filter((line) => line.startsWith("slct_http_answers"));
      const audited = local.logged.map((line) => line.replace(/"time":\d+/, ""));
      return { seen: local.seen, told: { outcomes, counts, audited } };
    };
    const [plain, upgraded] = [await open(false), await open(true)];
    expect(upgraded.told).toEqual(plain.told);
    expect([upgraded.seen.plain, upgraded.seen.upgrades.length]).toEqual([[], 1]);
  }

  test("responses, refusals, warnings, metrics and the audit log are the same", async () => {
    const body = { Data: "订\n单", Selects: [{ ID: "s", Cases: [{ Op: 1, Chan: "c" }] }], Other: 1 };
    const put: Call = { method: "PUT", path: "/state/a%2Fb", body, headers: { "request-id": "1" } };
    await compare([
      put,
      put,
      { method: "GET", path: "/state/a%2Fb", query: { unknown: 1 } },
      { method: "GET", path: "/state/a%2Fb", headers: { "if-none-match": '"1"' } },
      { method: "PATCH", path: "/state/a%2Fb", body: { Lock: "x" }, headers: { "if-match": '"7"' } },
      { method: "PATCH", path: "/state/a%2Fb", body: "{" },
      { method: "GET", path: "/state/poll", query: { wait: "soon" } },
      { method: "PUT", path: "/state/soft", body: { Data: "x".repeat(6000) } },
      { method: "PUT", path: "/state/large", body: { Data: "x".repeat(10_000) } },
      { method: "PUT", path: "/run/order%2F1", body: { Input: 1 } },
      { method: "POST", path: "/batch", body: { Requests: [{ Method: "PUT", Path: "/state/b", Body: {} }] } },
      { method: "GET", path: "/state/%ff" },
      { method: "GET", path: "/nowhere" },
      { method: "PUT", path: "/healthz" },
    ]);
  });

  test.each(["ops", "app"])("each route without a stream is served, with the token %s", async (token) => {
    const isStream = /^(POST \/(session|batch\/lines)|\w+ \/value\/:key|GET \/cluster\/backup)/;
    const plain = routes.filter(({ method, path }) => !isStream.test(`${method} ${path}`));
    await compare(
      plain.map(({ method, path }) => ({ method, path: path.replaceAll(/:\w+/g, "b") })),
      token,
    );
  });
});

test.each([
  ["GET /cluster/backup", "", {}],
  ["GET /events", "", { accept: "text/event-stream" }],
  ["POST /batch/lines", '{"Requests":[{"Method":"PUT","Path":"/state/a","Body":{}}]}', {}],
])("%s is a stream, and is refused", async (line, body, headers) => {
  const { url, node } = await watchedServer();
  const { socket, responseTo } = await rawConnection(url);
  const before = node.appliedIndex;
  socket.write(requestText(1, line, body, headers));
  expect(await responseTo(1)).toMatchObject({ status: 400, text: expect.stringContaining("plain HTTP") as string });
  expect(node.appliedIndex).toBe(before);
});

describe("tokens", () => {
  const bearer = (name: string) => ({ authorization: `Bearer ${name}` });

  test("a revoked token ends its wait, and its next request is refused", async () => {
    const tokens = tokensOf({ app: "admin" });
    const { url, node } = await watchedServer({ tokens });
    const { socket, responseTo } = await rawConnection(url, bearer("app"));
    socket.write(requestText(1, "GET /state/poll?wait=40"));
    await until(() => node.parked === 1);
    tokensOf({}, tokens);
    await responseTo(1);
    socket.write(requestText(2, "GET /state/a") + requestText(3, "GET /state/a", "", bearer("ops")));
    expect([node.parked, (await responseTo(2)).status, (await responseTo(3)).status]).toEqual([0, 401, 404]);
  });

  test("each request counts for the rate, and each wait for the waits", async () => {
    const { url } = await watchedServer({ tokens: tokensOf({ slow: "admin rate=2", few: "admin waits=2" }) });
    const slow = await rawConnection(url, bearer("slow"));
    slow.socket.write(numbers(3).reduce((text, n) => text + requestText(n, "GET /state/a"), ""));
    const statuses = await Promise.all(numbers(3).map(async (n) => (await slow.responseTo(n)).status));
    expect(statuses).toEqual([404, 404, 429]);
    const few = await rawConnection(url, bearer("few"));
    few.socket.write(numbers(3).reduce((text, n) => text + requestText(n, "GET /state/poll?wait=40"), ""));
    expect([(await few.responseTo(3)).status, few.responses.size]).toEqual([429, 1]);
  });

  test("an upgrade needs a valid token", async () => {
    const { url } = await watchedServer({ tokens: tokensOf({}) });
    expect([await askUpgrade(url), await askUpgrade(url, bearer("other"))]).toEqual([401, 401]);
  });
});

test.each([
  ["the page of another site", { origin: "https://other.example" }, 403],
  ["a name that is not the node's", { host: "other.example" }, 403],
  ["an earlier protocol", { upgrade: "slct/1" }, 404],
  ["another protocol", { upgrade: "h2c" }, 404],
])("the upgrade is refused for %s", async (_, headers, status) => {
  expect(await askUpgrade((await watchedServer()).url, headers)).toBe(status);
});

test("a cancelled receive takes no value that is sent right after it, and the other requests continue", async () => {
  const { url, node } = await watchedServer();
  const { socket, responses, responseTo } = await rawConnection(url);
  socket.write(numbers(2).reduce((text, n) => text + requestText(n, "POST /channel/c/recv?wait=40"), ""));
  await until(() => node.parked === 2);
  socket.write(headLine([0, "cancel", 1]) + requestText(3, "POST /channel/c/send", '{"Data":7}'));
  expect(JSON.parse((await responseTo(2)).text)).toMatchObject({ Data: 7 });
  expect(responses.has(1)).toBe(false);
});

test("the end of a connection withdraws its waits", async () => {
  const { url, node } = await watchedServer();
  const { socket } = await rawConnection(url);
  socket.write(requestText(1, "POST /channel/c/recv?wait=40") + requestText(2, "GET /state/poll?wait=40"));
  await until(() => node.parked === 2);
  socket.destroy();
  await until(() => node.parked === 0);
});

test("a node that drains tells the client, serves its open requests, and refuses upgrades", async () => {
  const drain = new Drain();
  const { url, node } = await watchedServer({ drain });
  const { socket, notices, closed, responseTo } = await rawConnection(url);
  socket.write(requestText(1, "POST /channel/c/recv?wait=40"));
  await until(() => node.parked === 1);
  drain.begin();
  await until(() => notices.includes("close"));
  socket.write(requestText(2, "POST /channel/c/send", '{"Data":7}'));
  expect([(await responseTo(1)).status, await askUpgrade(url)]).toEqual([200, 503]);
  await closed;
});

describe("limits", () => {
  test.each([
    ["requests", openMax.requests, ""],
    ["bytes", openMax.bytes / 2 ** 16, "{}".padEnd(2 ** 16)],
  ])("open %s beyond the limit are refused, until one is cancelled", async (_, count, body) => {
    const { url, node } = await watchedServer();
    const { socket, responses, responseTo } = await rawConnection(url);
    for (const n of numbers(count + 1)) socket.write(requestText(n, `POST /channel/c${n}/recv?wait=40`, body));
    expect(await responseTo(count + 1)).toMatchObject({ status: 503, headers: { "retry-after": "1" } });
    await until(() => node.parked === count);
    expect(responses.size).toBe(1);
    socket.write(headLine([0, "cancel", 1]));
    await until(() => node.parked === count - 1);
    socket.write(requestText(0, "PUT /state/a", "{}"));
    expect((await responseTo(0)).status).toBe(201);
  });

  async function withLargeState(options: Parameters<typeof watchedServer>[0] = {}) {
    const local = await watchedServer(options);
    const raw = await rawConnection(local.url);
    raw.socket.write(requestText(0, "PUT /state/a", JSON.stringify({ Data: "x".repeat(60_000) })));
    await raw.responseTo(0);
    raw.socket.pause();
    for (const n of numbers(2000)) raw.socket.write(requestText(n, "GET /state/a"));
    return { ...raw, far: local.seen.upgrades[0]! };
  }

  test("a client that does not read is not read either, and gets all responses later", async () => {
    const { socket, responses, far } = await withLargeState();
    await until(() => far.isPaused() && far.writableLength > 2 ** 20);
    expect(far.writableLength).toBeLessThan(40 * 2 ** 20);
    socket.resume();
    await until(() => responses.size === 2001);
    expect(new Set([...responses.values()].map(({ status }) => status))).toEqual(new Set([200, 201]));
  });

  test("a client that never reads loses its connection", async () => {
    const { far } = await withLargeState({ memory: { unsentIdleMsMax: 100 } });
    await until(() => far.destroyed);
  });

  test("an idle connection is told of its end, and then closed", async () => {
    const { url } = await watchedServer({ limits: { ...limits, keepAliveMs: 100 } });
    const { notices, closed } = await rawConnection(url);
    await closed;
    expect(notices).toEqual(["close"]);
  });
});

describe("the node closes a connection", () => {
  const wait = requestText(1, "GET /state/poll?wait=40");

  test.each([
    ["no JSON", "hello\n"],
    ["an unknown kind", '[0,"hello"]\n'],
    ["a body above the limit", '[65537,"request",1,"PUT","/state/a",{}]\n'],
    ["a head without an end", "[".repeat(5000)],
    ["a line break in a header", requestText(1, "GET /state/a", "", { "slct-worker": "a\nb" })],
    ["the number of an open request", wait + wait],
    ["half a message", requestText(1, "PUT /state/a", "{}").slice(0, -1)],
  ])("that sends %s", async (what, text) => {
    const receiveTimeoutMs = what === "half a message" ? 500 : 600_000;
    const { url } = await watchedServer({ limits: { ...limits, receiveTimeoutMs } });
    const { socket, closed } = await rawConnection(url);
    socket.write(text);
    await closed;
  });

  test("or responds, whatever a request has in it", async () => {
    const { url, logged } = await watchedServer();
    const known = ["request-id", "if-match", "if-none-match", "slct-min-index", "slct-worker", "slct-lock", "host"];
    const names = fc.constantFrom(...known, "origin", "content-type", "content-length", "__proto__", "accept");
    const headers = fc.dictionary(names, fc.oneof(fc.stringMatching(/^[ -/:-~]*$/), fc.jsonValue({ maxDepth: 1 })));
    const path = fc.constantFrom(...routes.map((route) => route.path));
    const request = fc.tuple(fc.constantFrom("GET", "HEAD", "PUT", "POST", "X"), path, fc.string(), headers, fc.json());
    const isServedOrClosed = fc.asyncProperty(request, async ([method, pattern, name, own, body]) => {
      const { socket, responses } = await rawConnection(url);
      const head = [Buffer.byteLength(body), "request", 1, method, pattern.replaceAll(/:\w+/g, () => name), own];
      socket.write(`${JSON.stringify(head)}\n${body}`);
      await until(() => socket.destroyed || responses.has(1));
      socket.destroy();
      expect(responses.get(1)?.status).not.toBe(500);
    });
    await fc.assert(isServedOrClosed, { numRuns: 300, seed: seedsFrom(1, 1)[0]! });
    expect(logged.filter((line) => line.includes('"internal"'))).toEqual([]);
  });
});
