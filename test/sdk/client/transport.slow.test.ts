/**
 * Endpoints that fail, responses that are lost, waits that are broken off.
 */
import { readFileSync } from "node:fs";
import { describe, expect, test } from "vitest";
import { createClient, isSlctError, SlctError, type Client, type Fetch } from "../../../sdk/client.ts";
import { cluster, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

interface Sent {
  readonly host: string;
  readonly path: string;
  readonly release: string | null;
  readonly requestId: string | null;
}

/** A client whose hosts behave as told; what they let through goes to the cluster. */
function clientOf(
  hosts: Record<string, (attempt: number) => Response | Error | undefined>,
  options: { timeoutMs?: number; attemptTimeoutMs?: number; onRetry?: (error: { code: string }) => void } = {},
): { client: Client; sent: Sent[] } {
  const sent: Sent[] = [];
  const fetch: Fetch = (input, init) => {
    const { host, pathname: path } = new URL(input);
    const headers = new Headers(init.headers);
    sent.push({ host, path, requestId: headers.get("request-id"), release: headers.get("slct-release") });
    const response = hosts[host]?.(sent.filter((one) => one.host === host).length);
    if (response instanceof Error) return Promise.reject(response);
    return response ? Promise.resolve(response) : cluster.fetch(input, init);
  };
  const retry = { timeoutMs: 1000, pauseMs: 1, pauseMaxMs: 2, ...options };
  const all = { endpoints: Object.keys(hosts).map((host) => `http://${host}/`), fetch, random: () => 0, retry };
  return { client: createClient(all), sent };
}

const refused = () => new TypeError("fetch failed");

function problem(status: number, code: string, headers: Record<string, string> = {}): Response {
  const body = JSON.stringify({ type: `/problems/${code}`, title: code, status, code });
  return new Response(body, { status, headers: { "content-type": "application/problem+json", ...headers } });
}

describe.for([{}, { "slct-cluster-version": "4" }])("a node that is too old, with the headers %j", (version) => {
  const old = () => Response.json({}, { headers: { "slct-index": "7", ...version } });
  const tooOld = {
    code: "node_too_old",
    message: expect.stringMatching(/^http:\/\/a .* Upgrade all nodes/) as unknown,
  };
  const kindsOf = (sent: readonly Sent[]) => sent.map(({ host, path }) => `${host}${path}`);

  test("fails the call at once, and the next call goes to another node", async () => {
    const { client, sent } = clientOf({ a: old, b: () => undefined });
    await expect(client.putState("x", {})).rejects.toMatchObject(tooOld);
    await client.putState("y", {});
    expect(kindsOf(sent)).toEqual(["a/healthz", "b/healthz", "b/state/y"]);
  });

  test("gets no write and no poll until it is upgraded", async () => {
    const { client, sent } = clientOf({ a: (attempt) => (attempt <= 2 ? old() : undefined) });
    await expect(client.putState("x", {})).rejects.toMatchObject(tooOld);
    await expect(client.poll()).rejects.toMatchObject(tooOld);
    for (const id of ["y", "z"]) await client.putState(id, {});
    expect(kindsOf(sent)).toEqual(["a/healthz", "a/healthz", "a/healthz", "a/state/y", "a/state/z"]);
  });
});

test("the first writes share one check of the node, even behind a proxy that does not pass it", async () => {
  const { client, sent } = clientOf({ a: (n) => (n === 1 ? new Response("", { status: 404 }) : undefined) });
  await Promise.all(["x", "y"].map((id) => client.putState(id, {})));
  expect(sent.map(({ path }) => path)).toEqual(["/healthz", "/state/x", "/state/y"]);
});

test("every request tells the release of the package", async () => {
  const { version } = JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8")) as {
    version: string;
  };
  const { client, sent } = clientOf({ a: () => undefined });
  await client.putState("x", {});
  expect(sent.map(({ release }) => release)).toEqual([version, version]);
});

describe("failover", () => {
  test("goes to the next endpoint at once and stays there", async () => {
    const { client, sent } = clientOf({
      a: refused,
      b: () => problem(503, "no_leader", { "retry-after": "9" }),
      c: () => undefined,
    });
    await client.health();
    await client.health();
    expect(sent.map(({ host }) => host)).toEqual(["a", "b", "c", "c"]);
  });

  test("the client's onRetry hears of each round in which all endpoints have failed", async () => {
    const codes: string[] = [];
    const hosts = { a: refused, b: (attempt: number) => (attempt < 3 ? problem(503, "no_leader") : undefined) };
    await clientOf(hosts, { onRetry: ({ code }) => void codes.push(code) }).client.health();
    expect(codes).toEqual(["no_leader", "no_leader"]);
  });

  test("every try of a mutation has the same Request-Id, every mutation its own", async () => {
    const { client, sent } = clientOf({ a: (n) => (n === 2 || n === 3 ? refused() : undefined) });
    await client.putState("x", {});
    await client.putState("y", {});
    const [, first, second, third, other] = sent.map(({ requestId }) => requestId);
    expect([second, third]).toEqual([first, first]);
    expect(other).not.toBe(first);
    expect(first).toMatch(/^[0-9a-f]{24}-1$/);
  });

  test("a lost response loses no message and sends none twice", async () => {
    await cluster.client.makeChannel("jobs", 10);
    let losses = 2;
    cluster.onRequest = ({ path }) => (path.startsWith("/channel/jobs/") && losses-- > 0 ? "lose" : undefined);
    await cluster.client.send("jobs", 1);
    expect((await cluster.client.getChannel("jobs")).Values).toBe(1);
    losses = 2;
    expect(await cluster.client.recv("jobs")).toEqual({ ok: true, value: 1 });
    expect((await cluster.client.getChannel("jobs")).Values).toBe(0);
  });

  test("waits as long as Retry-After says once all have refused", async () => {
    const client = cluster.newClient({
      fetch: (input, init) =>
        cluster.time.now() < begin + 3000
          ? Promise.resolve(problem(503, "overloaded", { "retry-after": "3" }))
          : cluster.fetch(input, init),
    });
    const begin = cluster.time.now();
    const healthy = client.health().then(() => cluster.time.now() - begin);
    await cluster.advance("2999ms");
    await cluster.advance("1ms");
    expect(await healthy).toBe(3000);
  });

  test("does what gateways ask for: 429 and 408, Retry-After as a date", async () => {
    let tries = 0;
    const dates = { date: "Tue, 01 Dec 2026 10:00:00 GMT", "retry-after": "Tue, 01 Dec 2026 10:00:03 GMT" };
    const responses = [new Response("slow down", { status: 429, headers: dates }), new Response("", { status: 408 })];
    const client = cluster.newClient({
      fetch: (input, init) => Promise.resolve(responses[tries++] ?? cluster.fetch(input, init)),
    });
    const begin = cluster.time.now();
    const healthy = client.health().then(() => cluster.time.now() - begin);
    await cluster.advance("2999ms");
    expect(tries).toBe(1);
    await cluster.advance("1s");
    expect(await healthy).toBeGreaterThanOrEqual(3000);
    expect(tries).toBe(3);
  });

  test("gives up at its deadline with the last error", async () => {
    const { client } = clientOf({ a: refused }, { timeoutMs: 20 });
    const error = await client.health().catch((thrown: unknown) => thrown);
    expect(isSlctError(error, "unreachable")).toBe(true);
    expect((error as SlctError).cause).toBeInstanceOf(TypeError);
  });

  test("one try if told so", async () => {
    const { client, sent } = clientOf({ a: refused, b: () => undefined });
    await expect(client.health({ retry: false })).rejects.toMatchObject({ code: "unreachable" });
    expect(sent.length).toBe(1);
  });

  test("an attempt that takes too long is broken off", async () => {
    const { client, sent } = clientOf({ a: () => undefined }, { timeoutMs: 30, attemptTimeoutMs: 5 });
    const hanging = createHanging();
    await expect(hanging.health()).rejects.toMatchObject({ code: "timeout" });
    await client.health();
    expect(sent.length).toBe(1);
  });
});

describe("W10 W35 what cannot be sent is the caller's mistake, and is not tried again", () => {
  test.each<[string, (client: Client) => Promise<unknown>]>([
    ["a RegExp", (client) => client.send("c", /x/)],
    ["a Request-Id that is no header", (client) => client.putState("c", {}, { requestId: "коробка" })],
  ])("%s", async (_, call) => {
    const { client, sent } = clientOf({ a: () => undefined });
    await expect(call(client)).rejects.toMatchObject({ code: "bad_request" });
    expect(sent).toEqual([]);
  });

  test.each(["127.0.0.1:8081", "localhost:8081", "http://a:1,http://b:2", "http://a,http://b", ""])(
    "the endpoint %j",
    (endpoints) => {
      expect(() => createClient({ endpoints })).toThrow(/such as http:/);
    },
  );
});

test("the names of headers have no case", async () => {
  let types: string | null = null;
  const client = cluster.newClient({
    headers: { "Content-Type": "application/json" },
    fetch: (input, init) => {
      types = new Headers(init.headers).get("content-type");
      return cluster.fetch(input, init);
    },
  });
  await client.putState("x", {});
  expect(types).toBe("application/json");
});

/** Its only endpoint takes requests and never responds. */
function createHanging(): Client {
  return createClient({
    endpoints: "http://a",
    fetch: (_, { signal }) =>
      new Promise((_resolve, reject) => signal?.addEventListener("abort", () => reject(new Error("aborted")))),
    retry: { timeoutMs: 20, attemptTimeoutMs: 5, pauseMs: 1 },
  });
}

describe("errors", () => {
  test("have code, status and details of the problem document", async () => {
    await cluster.client.putState("a", {});
    const error = await cluster.client.putState("a", {}).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(SlctError);
    expect(error).toMatchObject({ name: "SlctError", code: "lock_error", status: 409, details: { reason: "exists" } });
    expect((error as SlctError).details).not.toHaveProperty("title");
  });

  test("a response that is not the service's is told apart, and tried again if it may be a proxy's", async () => {
    const { client, sent } = clientOf({
      a: (n) => (n === 1 ? new Response("busy", { status: 502 }) : new Response("?", { status: 404 })),
    });
    await expect(client.health()).rejects.toMatchObject({ code: "bad_answer", status: 404 });
    expect(sent.length).toBe(2);
  });
});

describe("abort", () => {
  test("ends a wait with the reason of the signal, and takes nothing along", async () => {
    const controller = new AbortController();
    const received = cluster.client.recv("jobs", { wait: "30s", signal: controller.signal });
    await cluster.untilQuiescent();
    expect((await cluster.client.getChannel("jobs")).Receivers).toBe(1);
    const reason = new Error("enough");
    controller.abort(reason);
    await expect(received).rejects.toBe(reason);
    await cluster.untilQuiescent();
    await expect(cluster.client.getChannel("jobs")).rejects.toMatchObject({ code: "not_found" });
  });

  test("ends a pause between two tries", async () => {
    const controller = new AbortController();
    const client = cluster.newClient({ fetch: () => Promise.reject(refused()) });
    const asked = client.health({ signal: controller.signal });
    await cluster.untilQuiescent();
    controller.abort();
    await expect(asked).rejects.toMatchObject({ name: "AbortError" });
  });

  test("nothing is sent when it is too late", async () => {
    const { client, sent } = clientOf({ a: () => undefined });
    await expect(client.health({ signal: AbortSignal.abort() })).rejects.toMatchObject({ name: "AbortError" });
    expect(sent).toEqual([]);
  });
});

describe("freshness", () => {
  test("a session carries what it has seen, others do not", async () => {
    const asked: (string | null)[] = [];
    const fetch: Fetch = (input, init) => {
      asked.push(new Headers(init.headers).get("slct-min-index"));
      return cluster.fetch(input, init);
    };
    const session = cluster.newClient({ fetch, freshness: "session" });
    await session.putState("a", {});
    await session.getState("a", { stale: true });
    await cluster.newClient({ fetch }).getState("a");
    expect(asked).toEqual([null, null, String(session.index), null]);
    expect(session.index).toBeGreaterThan(1);
  });

  test("an index may be asked for", async () => {
    const client = cluster.newClient({ retry: { timeoutMs: 0 } });
    await expect(client.getState("a", { minIndex: 1e9 })).rejects.toMatchObject({ code: "timeout", status: 504 });
  });
});

test.each([
  ["no_leader", { value: { Chan: "news" } }],
  ["compacted", { code: "compacted" }],
])("W27 a stream in which a node sends the error %s ends only if that lasts", async (code, expected) => {
  const ended = new Response(`event: error\ndata: ${JSON.stringify({ code, status: 503, detail: code })}\n\n`);
  const { client } = clientOf({ a: (attempt) => (attempt === 1 ? ended : undefined) });
  await cluster.client.closeChannel("news");
  const events = client.events({ after: 0 });
  expect(await events.next().catch((error: unknown) => error)).toMatchObject(expected);
  await events.return(undefined);
});
