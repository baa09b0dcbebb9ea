/**
 * Requests that are open when their token is removed or loses a right.
 */
import { once } from "node:events";
import { request, type IncomingMessage } from "node:http";
import { describe, expect, test, vi } from "vitest";
import { GuardedNode } from "../../../api/access/guarded-node.ts";
import { hashOf } from "../../../api/access/tokens.ts";
import type { State } from "../../../select/types.ts";
import { TokenFixture } from "../token-fixture.ts";

const ready = { Selects: [{ ID: "go", Cases: [{ Op: "default" }] }] };
const losses = [
  ["is removed", {}, 401],
  ["is replaced under its name", { "a#2": "write a:" }, 401],
  ["gets another prefix", { a: "write b:" }, 403],
] as const;

describe("tokens that change", () => {
  const api = new TokenFixture();
  const ask = api.ask.bind(api);
  const untilWaiting = (count: number) =>
    vi.waitFor(() => expect(api.tokens.listeners.size).toBe(count), { timeout: 30_000 });

  test.each(losses)("when the token %s, its waits end and take nothing", async (_, after, status) => {
    api.use({ a: "write a:" });
    await ask("a", "PUT /state/a:watched", {});
    const waits = [
      ask("a", "POST /channel/a:c/recv?wait=30", undefined, "1"),
      ask("a", "GET /state/poll?prefix=a:&wait=30"),
      ask("a", "GET /state/a:watched?wait=30&after=9"),
      ask("a", "GET /events?prefix=a:x&wait=30"),
    ];
    const put = ask("a", "PUT /state/a:put?wait=30", { Selects: [{ ID: "s", Cases: [{ Op: 1, Chan: "a:d" }] }] });
    const headers = { authorization: "Bearer a", accept: "text/event-stream" };
    const stream = await fetch(`${api.server.url}/events?prefix=a:x`, { headers });
    await untilWaiting(6);
    api.use(after);
    expect((await Promise.all(waits)).map((one) => one.status)).toEqual(waits.map(() => status));
    expect(await put).toMatchObject({ status: 201, body: { Status: "waiting" } });
    expect(await stream.text()).toMatch(new RegExp(`event: error\ndata: .*"status":${status}`));
    expect((await ask("ops", "POST /channel/a:c/send")).status).toBe(409);
    expect((await ask("ops", "PUT /state/a:late", ready)).body["Status"]).toBe("pending");
    expect(api.tokens.listeners.size).toBe(0);
  });

  test("a wait goes on while the token still has its right", async () => {
    api.use({ a: "write a: b:" });
    const waiting = ask("a", "POST /channel/a:c/recv?wait=30");
    await untilWaiting(1);
    api.use({ a: "write a: rate=100" });
    await ask("ops", "POST /channel/a:c/send?wait=30", { Data: 7 });
    expect((await waiting).body["Data"]).toBe(7);
  });
});

describe("other open requests", () => {
  const api = new TokenFixture();

  test.each([
    ["PUT", "/state/a:1", {}],
    ["POST", "/cluster/members", { ID: "n9", Peer: "a:1", API: "http://a:2" }],
  ])("%s %s, whose body comes after the removal", async (method, path, body) => {
    api.use({ a: "admin" });
    const headers = { authorization: "Bearer a", "content-type": "application/json" };
    const sent = request(api.server.url + path, { method, headers, agent: false });
    sent.flushHeaders();
    await once(api.server.server, "request");
    await api.ask("ops", "GET /token");
    api.use({});
    const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [IncomingMessage];
    expect(response.resume().statusCode).toBe(401);
  });

  test("a read and a backup", async () => {
    api.use({ a: "admin" });
    const node = new GuardedNode(api.server.node, api.tokens, hashOf("a"), false);
    const backup = await node.backup();
    const pieces = backup.pieces[Symbol.asyncIterator]();
    await pieces.next();
    const reading = node.state("b:1", { stale: false, minIndex: 0 });
    api.use({ a: "read a:" });
    await expect(reading).rejects.toThrow('may not read "b:1"');
    await expect(pieces.next()).rejects.toThrow("has no right admin");
    await backup.end();
  });

  test("a callback that the token has set", async () => {
    api.use({ a: "write a:" });
    await api.ask("a", "PUT /state/a:1", { Callback: { Type: 1, URI: "http://127.0.0.1/" } });
    const state = (await api.server.node.state("a:1", { stale: true, minIndex: 0 })).record?.state as State;
    api.use({ "a#2": "write a:" });
    expect(() => api.tokens.checkCall(state)).not.toThrow();
    api.use({ a: "read a:" });
    expect(() => api.tokens.checkCall(state)).toThrow('may not write "a:1"');
    api.use({});
    expect(() => api.tokens.checkCall(state)).toThrow("is gone");
  });
});
