/** A client sends its requests on one connection, and by plain HTTP where it has none. */
import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { Drain } from "../../../api/http/drain.ts";
import { createClient, type ClientOptions } from "../../../sdk/client.ts";
import { moveClient } from "../../../sdk/client/http/target.ts";
import { Transport } from "../../../sdk/client/http/transport.ts";
import { until, watchedServer } from "../../api/connection-fixture.ts";

const numbers = (length: number) => Array.from({ length }, (_, n) => n);
const waitsAt = (Chan: string) => ({ Selects: [{ ID: "1", Cases: [{ Op: 1 as const, Chan }] }] });

function useFakeTimers(options?: Parameters<typeof vi.useFakeTimers>[0]): void {
  vi.useFakeTimers(options);
  onTestFinished(() => void vi.useRealTimers());
}

test("the requests of all clients share one connection, from the first one on", async () => {
  const { url, seen } = await watchedServer();
  const made = await Promise.all(numbers(100).map((n) => createClient(url).putState(`订单/${n}`, { Data: n })));
  expect(made.map(({ ID }) => ID)).toEqual(numbers(100).map((n) => `订单/${n}`));
  expect([seen.plain, seen.upgrades.length]).toEqual([[], 1]);
});

test("a large body, a long path and a stream go by plain HTTP, and a large response does not", async () => {
  const { url, seen } = await watchedServer();
  const client = createClient(url);
  const Data = "订".repeat(30_000);
  await client.putState("large", { Data });
  expect(await client.getState("large")).toMatchObject({ Data });
  await new Transport({ endpoints: url }).send({ method: "GET", path: "/healthz", query: { x: "x".repeat(5000) } });
  const events = client.events({ after: 0 });
  await events.next();
  await events.return(undefined);
  expect(seen.plain.map((line) => line.split("?")[0])).toEqual(["PUT /state/large", "GET /healthz", "GET /events"]);
});

test("a request with an invalid header does not end the connection of the others", async () => {
  const { url, seen } = await watchedServer();
  const client = createClient(url);
  await expect(client.putState("a", {}, { requestId: "\x01", retry: false })).rejects.toThrow("cannot be reached");
  await client.putState("b", {}, { retry: false });
  expect(seen.upgrades).toHaveLength(1);
});

test.each<[string, () => Partial<ClientOptions>]>([
  ["its own fetch", () => ({ fetch })],
  ["batch: false", () => ({ batch: false })],
  [
    "a replaced global fetch",
    () => {
      const original = fetch;
      onTestFinished(() => void (globalThis.fetch = original));
      globalThis.fetch = (input, init) => original(input, init);
      return {};
    },
  ],
])("a program with %s uses plain HTTP", async (_, optionsOf) => {
  const { url, seen } = await watchedServer();
  await createClient({ endpoints: url, ...optionsOf() }).hasState("a");
  expect([seen.plain.length, seen.upgrades.length]).toEqual([1, 0]);
});

test("9,000 waits do not hold back a change", async () => {
  const { url, seen } = await watchedServer();
  const client = createClient(url);
  await client.putState("a", waitsAt("a"));
  const waits = numbers(9000).map(() => client.getState("a", { until: "pending", wait: "40s", retry: false }));
  await client.putState("b", {}, { retry: false });
  await client.send("a", 1, { retry: false });
  expect(new Set((await Promise.all(waits)).map(({ Status }) => Status))).toEqual(new Set(["pending"]));
  expect([seen.plain, seen.upgrades.length]).toEqual([[], 3]);
});

test("an abort withdraws one wait, and a request that is aborted at once is never sent", async () => {
  const { url, node, seen } = await watchedServer();
  const client = createClient(url);
  const [abort, atOnce] = [new AbortController(), new AbortController()];
  const left = client.recv("c", { wait: "40s", signal: abort.signal });
  await until(() => node.parked === 1);
  const stays = client.recv("c", { wait: "40s" });
  await until(() => node.parked === 2);
  const unsent = client.putState("unsent", {}, { signal: atOnce.signal });
  for (const one of [abort, atOnce]) one.abort(new Error("enough"));
  await Promise.all([left, unsent].map((call) => expect(call).rejects.toThrow("enough")));
  await client.send("c", 7);
  expect([await stays, await client.hasState("unsent"), seen.upgrades.length]).toMatchObject([{ value: 7 }, false, 1]);
});

test.each<[string, (socket: Socket) => unknown]>([
  ["is closed", (socket) => socket.destroy()],
  ["is reset", (socket) => socket.resetAndDestroy()],
  ["brings garbage", (socket) => socket.write("hello\n")],
])("when the connection %s, a call is retried, and a single attempt fails", async (_, spoil) => {
  const { url, node, seen } = await watchedServer();
  const client = createClient(url);
  const onUnknown = vi.fn();
  const retried = client.recv("c", { wait: "40s", onUnknown });
  const single = client.recv("d", { wait: "40s", retry: false });
  await until(() => node.parked === 2);
  spoil(seen.upgrades[0]!);
  await expect(single).rejects.toMatchObject({ code: "unreachable" });
  await client.send("c", 7, { wait: "20s" });
  expect([await retried, onUnknown.mock.calls.length, seen.plain]).toMatchObject([{ value: 7 }, 1, []]);
});

test("a client leaves the connection of a node that drains, after its open requests", async () => {
  const drain = new Drain();
  const { url, node, seen } = await watchedServer({ drain });
  const client = createClient(url);
  const waiting = client.recv("c", { wait: "40s", retry: false });
  await until(() => node.parked === 1);
  drain.begin();
  await client.health();
  await client.send("c", 7, { retry: false });
  expect([await waiting, seen.plain.length > 0]).toMatchObject([{ value: 7 }, true]);
  await until(() => seen.upgrades[0]?.destroyed);
});

test("a new token of an embedded node takes effect", async () => {
  const { url, server } = await watchedServer();
  const tokens: unknown[] = [];
  server.on("upgrade", ({ headers }: IncomingMessage) => tokens.push(headers.authorization));
  const client = createClient({ endpoints: url, token: "first" });
  await client.health();
  moveClient(client, { endpoint: url, token: "second" });
  await client.health();
  expect(tokens).toEqual(["Bearer first", "Bearer second"]);
});

test("a connection that was idle for long is not used again", async () => {
  const { url, seen } = await watchedServer();
  useFakeTimers({ toFake: ["Date"] });
  await createClient(url).health();
  vi.setSystemTime(Date.now() + 11_000);
  await createClient(url).health();
  await until(() => seen.upgrades[0]?.destroyed);
  expect([seen.plain, seen.upgrades.length]).toEqual([[], 2]);
});

/** A server that responds to all plain requests, and treats upgrades in its own way. */
async function gateway(onUpgrade: (socket: Socket) => unknown) {
  const state = { upgrades: 0, status: 200 };
  const server = createServer((_, res) => res.writeHead(state.status).end("{}")).listen(0, "127.0.0.1");
  server.on("upgrade", ({ socket }: IncomingMessage) => ((state.upgrades += 1), onUpgrade(socket)));
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const endpoints = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ask = () => new Transport({ endpoints }).send({ method: "GET", path: "/a", retry: false });
  return { state, ask };
}

const refusing = (status: string) => (socket: Socket) => socket.end(`HTTP/1.1 ${status}\r\nContent-Length: 0\r\n\r\n`);

test.each<[string, (socket: Socket) => unknown]>([
  ["a refusal", refusing("403 Forbidden")],
  ["a failure", refusing("502 Bad Gateway")],
  ["a closed connection", (socket) => socket.destroy()],
  ["another protocol", refusing("101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: websocket")],
])("after %s, plain HTTP does the work, and the next upgrade waits", async (_, onUpgrade) => {
  const { state, ask } = await gateway(onUpgrade);
  useFakeTimers({ toFake: ["Date"] });
  await Promise.all(numbers(5).map(ask));
  for (let n = 0; n < 20; n++) await ask();
  expect(state.upgrades).toBe(1);
  vi.setSystemTime(Date.now() + 2000);
  await ask();
  await until(() => state.upgrades === 2);
});

test.each([
  ["503 Service Unavailable", 2],
  ["403 Forbidden", 1],
])("after %s and an outage, a client has asked for %i upgrades", async (status, count) => {
  const { state, ask } = await gateway(refusing(status));
  useFakeTimers({ toFake: ["Date"] });
  state.status = 503;
  await expect(ask()).rejects.toMatchObject({ status: 503 });
  state.status = 200;
  await ask();
  expect(state.upgrades).toBe(count);
});
