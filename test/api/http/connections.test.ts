import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { afterEach, beforeEach, expect, test } from "vitest";
import { exchangeRaw, expectRefusal, type RawResponse } from "../raw-http.ts";
import { startLocalServer, type LocalServer } from "../local-server.ts";
import { host } from "../rows/service.ts";

let local: LocalServer;
/** As many connections as there may be, each with a request that waits. */
let waiting: Socket[];

beforeEach(async () => {
  local = await startLocalServer({ http: { connectionsMax: 2, spareConnectionsMax: 3 } });
  waiting = ["a", "b"].map((prefix) => {
    const socket = connect(local.port, "127.0.0.1");
    socket.write(`GET /state/poll?wait=60&prefix=${prefix} HTTP/1.1\r\n${host}\r\n`);
    return socket;
  });
  while (local.node.parked < waiting.length) await turn();
});
afterEach(async () => {
  for (const socket of waiting) socket.destroy();
  expect(local.logged).toEqual([]);
  await local.close();
});

const turn = () => new Promise((resolve) => setImmediate(resolve));
const ask = (request: string, body = ""): Promise<RawResponse> =>
  exchangeRaw(
    local.port,
    `${request} HTTP/1.1\r\n${host}Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`,
  );

test("beyond the limit probes are served, all else is refused, and the connection ends", async () => {
  for (const path of ["/healthz", "/readyz", "/metrics", "/healthz?x=1"]) {
    const { status, head } = await ask(`GET ${path}`);
    expect([path, status]).toEqual([path, 200]);
    expect(head).toContain("Connection: close");
  }
  expectRefusal(await ask("GET /state/poll?wait=60"), 503, "overloaded");
  const refused = await ask("PUT /state/x", JSON.stringify({ Data: "x".repeat(1_000_000) }));
  expectRefusal(refused, 503, "overloaded");
  expect(refused.head).toContain("Retry-After: 1");
  expect(waiting.map(({ closed }) => closed)).toEqual([false, false]);
});

test("there is room again when a connection ends, also for one that came before", async () => {
  const early = connect(local.port, "127.0.0.1");
  await once(early, "connect");
  waiting[0]?.destroy();
  while (local.node.parked > 1) await turn();
  early.write(`GET /state HTTP/1.1\r\n${host}\r\n`);
  const [response] = (await once(early, "data")) as [Buffer];
  expect(String(response)).toMatch(/^HTTP\/1\.1 200 OK\r\n/);
  expect(String(response)).toContain("Connection: keep-alive");
  expectRefusal(await ask("GET /state"), 503, "overloaded");
  early.destroy();
});

test("idle connections make room", async () => {
  waiting[1]?.destroy();
  while (local.node.parked > 1) await turn();
  const idle = connect(local.port, "127.0.0.1");
  idle.write(`GET /healthz HTTP/1.1\r\n${host}\r\n`);
  const closed = once(idle, "close");
  await once(idle, "data");
  const { status, headers } = await fetch(`${local.url}/state`);
  expect([status, headers.get("connection")]).toEqual([200, "keep-alive"]);
  await closed;
});

test("a connection that was opened ahead is idle: it can be used late, and makes room", async () => {
  const impatient = await startLocalServer({
    http: { connectionsMax: 2, headersTimeoutMs: 50, checkingIntervalMs: 10 },
  });
  let late = 0;
  impatient.server.on("clientError", () => late++);
  const [used, unused] = [connect(impatient.port, "127.0.0.1"), connect(impatient.port, "127.0.0.1")];
  const closed = once(unused, "close");
  while (late < 2) await turn();
  used.write(`GET /state/poll?wait=60 HTTP/1.1\r\n${host}\r\n`);
  while (impatient.node.parked === 0) await turn();
  expect(unused.closed).toBe(false);
  expect((await fetch(`${impatient.url}/state`)).headers.get("connection")).toBe("keep-alive");
  await closed;
  used.destroy();
  await impatient.close();
});

test("connections beyond the spare ones are closed at once", async () => {
  const idle = Array.from({ length: 3 }, () => connect(local.port, "127.0.0.1"));
  await Promise.all(idle.map((socket) => once(socket, "connect")));
  const status = async () => (await ask("GET /healthz")).status;
  expect(await status()).toBe(0);
  for (const socket of idle) socket.destroy();
  while ((await status()) !== 200);
});
