/**
 * What the API does around a host: refusals, bounds, and requests for sessions of other members. With a real host: test/e2e/host/.
 */
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { defaultLimits } from "../../api/rules.ts";
import type { ApiOptions } from "../../api/server.ts";
import type { End, Opener, Outlet, SessionHost } from "../../api/sessions/host.ts";
import { Sessions } from "../../api/sessions/sessions.ts";
import { headLine } from "../../protocol/http/connection.ts";
import { ask, begin, RawWorker } from "../host/raw-worker.ts";
import { rawConnection, requestText, until } from "./connection-fixture.ts";
import { startLocalServer } from "./local-server.ts";

/** It takes nothing while it is held, like a thread that is busy. */
class SlowHost implements SessionHost {
  /** The sizes of the bodies that it was given. */
  readonly given: number[] = [];
  readonly ends: string[] = [];
  id = "";
  readonly #outlets = new Map<string, Outlet>();
  #held = Promise.resolve();
  #count = 0;

  /** @returns ends that */
  hold(): () => void {
    let release = () => {};
    this.#held = new Promise((resolve) => (release = resolve));
    this.given.length = 0;
    return release;
  }

  async open(_: Opener, body: Uint8Array, outlet: Outlet): Promise<string> {
    await this.post("", "", body);
    const Session = `${this.id}.${++this.#count}`;
    this.#outlets.set(Session, outlet);
    setImmediate(() => void outlet.write(`${JSON.stringify({ Is: "session", Session })}\n`));
    return Session;
  }

  post(_session: string, _token: string | undefined, body: Uint8Array): Promise<void> {
    this.given.push(body.length);
    return this.#held;
  }

  pass(_session: string, _token: string | undefined, body: Uint8Array): void {
    this.given.push(body.length);
  }

  close(session: string, { code }: End): void {
    this.#outlets.get(session)?.end();
    if (this.#outlets.delete(session)) this.ends.push(code);
  }
}

const limits = { ...defaultLimits, bodyBytesMax: 100_000, bodyBytesSoft: 100_000 };

async function serve(options: Partial<ApiOptions> = {}) {
  const host = new SlowHost();
  const server = await startLocalServer({ limits, sessions: new Sessions(host, limits), ...options });
  onTestFinished(() => server.close());
  host.id = server.node.id;
  const place = { url: server.url, workflows: ["a"] };
  return { host, place, logged: server.logged, open: (more = {}) => RawWorker.open({ ...place, ...more }) };
}

test("a server without a host says so", async () => {
  const { open, host, place } = await serve({ sessions: undefined });
  await expect(open()).rejects.toThrow(/^404 This node runs no host for sessions\. .* slct\/testing has none/);
  expect(await ask(place, "POST", `/session/${host.id}.1`, [])).toMatchObject({ status: 404, code: "not_found" });
});

test("a wrong request never reaches the host", async () => {
  const { open, host, place } = await serve();
  await expect(open({ name: "" })).rejects.toThrow("400 This request needs the header Slct-Worker.");
  await expect(open({ headers: { origin: "https://other.example" } })).rejects.toMatchObject({ status: 403 });
  await expect(open({ headers: { "content-type": "text/plain" } })).rejects.toMatchObject({ status: 415 });
  await expect(open({ hello: { Namespace: "a".repeat(100_000) } })).rejects.toMatchObject({ status: 413 });
  expect(await ask({ ...place, headers: { "slct-worker": "a" } }, "POST", "/session")).toMatchObject({ status: 400 });
  expect(host.given).toEqual([]);
});

test("a second request of a session ends it, unless it has another token", async () => {
  const { open, host } = await serve();
  const worker = await open({ token: "mine" });
  const release = host.hold();
  const first = worker.post([]);
  await vi.waitUntil(() => host.given.length === 1, 30_000);
  expect([(await worker.post([], { token: "other" })).status, host.ends]).toEqual([404, []]);
  expect(await worker.post([])).toMatchObject({ status: 400, detail: "A session takes one request at a time." });
  await worker.ended;
  release();
  await first;
  expect([host.ends, host.given]).toEqual([["bad_request"], [2]]);
});

test("large bodies reach the host one at a time, and a small one passes them", async () => {
  const { open, host } = await serve();
  const [small, others] = [await open(), await Promise.all(Array.from({ length: 20 }, open))];
  const release = host.hold();
  const large = " ".repeat(70_000);
  const posts = others.map((worker) => worker.post(large));
  await vi.waitUntil(() => host.given.length > 0, 30_000);
  posts.push(small.post([]));
  await vi.waitUntil(() => host.given.includes(2), 30_000);
  expect(host.given).toEqual([70_000, 2]);
  release();
  expect(new Set((await Promise.all(posts)).map(({ status }) => status))).toEqual(new Set([204]));
});

async function upgradedSession() {
  const { host, place } = await serve();
  const connection = await rawConnection(place.url, { "slct-worker": "a" });
  connection.socket.write(requestText(1, "POST /session", "{}"));
  await until(() => connection.notices.includes("part"));
  const send = (...sizes: readonly number[]) =>
    connection.socket.write(sizes.map((size) => headLine([size, "part", 1]) + " ".repeat(size)).join(""));
  return { ...connection, host, send };
}

test("parts reach the host in their order, and wait while it is behind", async () => {
  const { host, send, socket, responseTo } = await upgradedSession();
  const release = host.hold();
  send(1, 2, 70_000, 3);
  await until(() => host.given.length >= 3);
  expect(host.given).toEqual([1, 2, 70_000]);
  release();
  await until(() => host.given.length === 4);
  host.close(`${host.id}.1`, { code: "stopped", reason: "" });
  expect(await responseTo(1)).toMatchObject({ status: 200 });
  send(4);
  socket.write(requestText(2, "GET /healthz"));
  await responseTo(2);
  expect(host.given).toEqual([1, 2, 70_000, 3]);
});

test("a part that is too large ends its connection and its session", async () => {
  const { host, send, closed } = await upgradedSession();
  send(limits.bodyBytesMax + 1);
  await closed;
  await until(() => host.ends.length > 0);
  expect(host.ends).toEqual(["closed"]);
});

test("a body that breaks off ends its session, and frees its place", async () => {
  const { open, host, place } = await serve();
  const workers = await Promise.all(Array.from({ length: 20 }, open));
  const headers = { "content-length": "70000", expect: "100-continue" };
  const begun = workers.map(({ path }) => begin({ ...place, headers }, path));
  await Promise.all(begun.map((sent) => once(sent, "continue")));
  for (const sent of begun.reverse()) sent.destroy();
  await Promise.all(workers.map(({ ended }) => ended));
  expect(new Set(host.ends)).toEqual(new Set(["bad_request"]));
  expect(await (await open()).post(" ".repeat(70_000))).toMatchObject({ status: 204 });
});

test("at most 64 sessions are being opened, and one whose worker has left by then is closed", async () => {
  const { open, host, place } = await serve();
  const release = host.hold();
  const begun = Array.from({ length: 64 }, () => begin({ ...place, headers: { "slct-worker": "a" } }, "/session"));
  for (const sent of begun) sent.end("{}");
  await vi.waitUntil(() => host.given.length === 64, 30_000);
  for (const sent of begun) sent.destroy();
  await expect(open()).rejects.toMatchObject({ status: 503, code: "overloaded" });
  release();
  await vi.waitUntil(() => host.ends.length === 64, 30_000);
  await open();
});

test("a session is a wait of its token, and its requests are outside of the rate", async () => {
  const tokens = new TokenList();
  const use = (...names: string[]) =>
    tokens.use(parseTokens(names.map((name) => `${name} write a/ waits=1 rate=3 ${hashOf(name)}`).join("\n")));
  use("one", "two");
  const { open, host, logged } = await serve({ tokens });
  const [one, two] = [await open({ token: "one" }), await open({ token: "two" })];
  await expect(open({ token: "one" })).rejects.toThrow("429 The token one has 1 requests that wait.");
  for (let n = 0; n < 30; n++) expect(await one.post([])).toMatchObject({ status: 204 });
  expect(logged).toEqual([]);
  use("two");
  await one.ended;
  expect([host.ends, two.isOpen]).toEqual([["unauthorized"], true]);
});

async function member(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, "127.0.0.1");
  await once(server, "listening");
  onTestFinished(() => void server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a request is passed on only to the URL of a member, and follows no redirect", async () => {
  const seen: unknown[] = [];
  const url = await member(({ url, headers }, res) => {
    seen.push([url, headers.authorization]);
    res.writeHead(seen.length === 1 ? 204 : 307, { location: "/elsewhere" }).end();
  });
  const { place } = await serve({ memberUrl: (id) => (id === "eu.n2" ? `${url}/base` : undefined) });
  const post = (session: string) =>
    ask({ ...place, token: "t" }, "POST", `/session/${encodeURIComponent(session)}`, []);
  for (const session of ["n2.1", "eu.n2", "1", `${url}/.1`]) expect(await post(session)).toMatchObject({ status: 404 });
  expect(await post("eu.n2.1")).toMatchObject({ status: 204 });
  expect((await post("eu.n2./?#")).detail).toMatch(/on to eu\.n2 at http.* status 307.* slct member move/);
  expect(seen).toEqual([
    ["/base/session/eu.n2.1", "Bearer t"],
    ["/base/session/eu.n2.%2F%3F%23", "Bearer t"],
  ]);
});

test("a request is passed on once, also if the URL of a member leads back", async () => {
  const { place } = await serve({ memberUrl: (): string => place.url });
  const reply = await ask(place, "POST", "/session/n2.1", []);
  expect(reply).toMatchObject({ status: 404, detail: expect.stringContaining("not to a balancer") as string });
});

test("a member that fails is named in the error, and once in the log", async () => {
  const url = await member((req) => req.socket.destroy());
  const { place, logged } = await serve({ memberUrl: () => url });
  for (let n = 0; n < 2; n++)
    expect((await ask(place, "POST", "/session/n2.1", [])).detail).toContain(`on to n2 at ${url}: socket hang up`);
  expect(logged).toEqual([expect.stringContaining('"event":"session_relay"')]);
});

test("a member that does not respond is given up", async () => {
  const url = await member(() => void vi.advanceTimersByTime(10_000));
  const { place } = await serve({ memberUrl: () => url });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  expect(await ask(place, "POST", "/session/n2.1", [])).toMatchObject({ status: 504, code: "timeout" });
});
