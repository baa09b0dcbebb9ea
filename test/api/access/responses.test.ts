/**
 * What a token gets back: no name, value or remembered response of others, and its own first response also at its limits.
 */
import { beforeEach, describe, expect, test, vi } from "vitest";
import type { PutCommand } from "../../../select/command.ts";
import type { State } from "../../../select/types.ts";
import { TokenFixture } from "../token-fixture.ts";

const api = new TokenFixture();
const ask = api.ask.bind(api);
const ready = { Selects: [{ ID: "go", Cases: [{ Op: "default" }] }] };
const recv = (Chan: string) => ({ Cases: [{ Op: "recv", Chan }] });
const send = (Chan: string, Data: unknown) => ({ Cases: [{ Op: "send", Chan, Data }] });
const valuesIn = async (chan: string) => (await ask("ops", `GET /channel/${chan}`)).body["Values"];
const teams = { a: "write a: both:", b: "write b: both:" };

describe("a Request-Id", () => {
  beforeEach(async () => {
    api.use(teams);
    for (const chan of ["a:c", "b:c", "both:c"]) await ask("ops", `PUT /channel/${chan}`, { Buffer: 9 });
  });

  test("of a select belongs to the name of its token, also in a batch", async () => {
    await ask("b", "POST /channel/b:c/send", { Data: "secret" });
    expect((await ask("b", "POST /select", recv("b:c"), "1")).body["Data"]).toBe("secret");
    const Requests = [{ Method: "POST", Path: "/select", RequestId: "1", Body: send("a:c", 1) }];
    expect((await ask("a", "POST /batch", { Requests })).body).toMatchObject({ Answers: [{ Body: { Chan: "a:c" } }] });
    api.use({ "a#2": teams.a, "b#2": teams.b });
    expect((await ask("a#2", "POST /select", send("a:c", 1), "1")).body["Chan"]).toBe("a:c");
    expect((await ask("b#2", "POST /select", recv("b:c"), "1")).body["Data"]).toBe("secret");
    expect(await valuesIn("a:c")).toBe(1);
  });

  test("does not join the wait of another token", async () => {
    const waiting = ask("b", "POST /select?wait=30", recv("b:c"), "1");
    await vi.waitFor(async () => expect((await ask("b", "GET /channel/b:c")).body["Receivers"]).toBe(1), {
      timeout: 30_000,
    });
    expect((await ask("a", "POST /select?wait=0.01", recv("a:c"), "1")).status).toBe(409);
    await ask("b", "POST /channel/b:c/send", { Data: 7 });
    expect((await waiting).body["Data"]).toBe(7);
  });

  test("counts for each token on a channel that they share", async () => {
    for (const token of ["a", "b", "a", "b"]) await ask(token, "POST /channel/both:c/send", { Data: token }, "1");
    const taken = async (token: string) => (await ask(token, "POST /channel/both:c/recv", undefined, "1")).body["Data"];
    expect([await taken("b"), await taken("a"), await taken("b"), await valuesIn("both:c")]).toEqual([
      "a",
      "b",
      "a",
      0,
    ]);
  });

  test("keeps the order of a batch", async () => {
    const Requests = [
      { Method: "POST", Path: "/channel/a:c/send", Body: { Data: 1 } },
      { Method: "POST", Path: "/channel/a:c/close" },
    ];
    const { body } = await ask("a", "POST /batch", { Requests }, "1");
    expect(body).toMatchObject({ Answers: [{ Body: { Ok: true } }, { Body: { Values: 1, Closed: true } }] });
  });

  test("does not repeat a value that the token may no longer read", async () => {
    await ask("a", "POST /channel/both:c/send", { Data: 1 });
    await ask("a", "POST /select", recv("both:c"), "1");
    api.use({ a: "write a:" });
    expect((await ask("a", "POST /select", recv("a:c"), "1")).status).toBe(403);
  });

  test("of a shared state does not tell what another token has spawned", async () => {
    await ask("b", "PUT /state/both:1", { Spawn: [{ ID: "b:child" }, { ID: "both:child" }] }, "1");
    expect((await ask("a", "PUT /state/both:1", { Data: 1 }, "1")).body["Spawned"]).toMatchObject([
      { ID: "both:child" },
    ]);
  });
});

test("a select without channels needs a right to write", async () => {
  api.use({ metrics: "metrics", reader: "read *", writer: "write a:" });
  const statusOf = async (token: string) => (await ask(token, "POST /select", { Cases: [{ Op: "default" }] })).status;
  expect([await statusOf("metrics"), await statusOf("reader"), await statusOf("writer")]).toEqual([403, 403, 200]);
});

test("a channel shows only owners that the token may read", async () => {
  api.use(teams);
  for (const team of ["a", "b"]) await ask(team, `PUT /state/${team}:1`, { ...ready, Own: ["both:c"] });
  const owned = { Owners: ["a:1"] };
  expect((await ask("a", "PUT /channel/both:c", { Buffer: 1 })).body).toMatchObject(owned);
  expect((await ask("a", "GET /channel/both:c")).body).toMatchObject(owned);
  expect((await ask("a", "GET /channel?prefix=both:")).body).toMatchObject({ Channels: [owned] });
  expect((await ask("ops", "POST /channel/both:c/close", {}, "1")).body).toMatchObject({ Owners: ["a:1", "b:1"] });
  expect((await ask("a", "POST /channel/both:c/close", {}, "1")).body).toMatchObject(owned);
});

describe("at the limit of states", () => {
  test("a repetition gets its first response, and a state that exists says so", async () => {
    api.use({ a: "states=3 write a: a:1" });
    await ask("a", "PUT /state/a:1", ready, "create");
    const { Lock } = (await ask("a", "POST /state/a:1/lock")).body;
    const commit = { Lock, Spawn: [{ ID: "a:2" }, { ID: "a:3" }] };
    await vi.waitFor(async () => expect((await ask("a", "PATCH /state/a:1", commit)).status).toBe(200), {
      timeout: 30_000,
    });
    expect((await ask("a", "PUT /state/a:4", ready, "create")).status).toBe(429);
    expect((await ask("a", "PUT /state/a:4?wait=1", ready)).status).toBe(429);
    expect((await ask("a", "PATCH /state/a:1", commit)).status).toBe(200);
    expect((await ask("a", "PUT /state/a:1", ready, "create")).status).toBe(200);
    expect((await ask("a", "PUT /state/a:1", ready)).body).toMatchObject({ code: "lock_error", reason: "exists" });
    expect((await ask("a", "GET /state/a:4")).status).toBe(404);
  });

  test("the response of a callback is refused, and shares the count with requests", async () => {
    api.use({ a: "states=2 write a:" });
    const Selects = [{ ID: "open", Cases: [{ Op: "recv", Chan: "a:never" }] }];
    await ask("a", "PUT /state/a:1", { Selects, Callback: { Type: 1, URI: "http://127.0.0.1/" } });
    const { node } = api.server;
    const sent = (await node.state("a:1", { stale: true, minIndex: 0 })).record?.state as State;
    const respond = (...ids: readonly string[]) => {
      const spawn = ids.map((id) => ({ id, selects: [] }));
      const command: PutCommand = { kind: "put", id: "a:1", lock: "l", digest: "", selects: [], spawn };
      return api.tokens.checkResponse(command, sent, node);
    };
    await expect(respond("a:2", "a:3")).rejects.toThrow("The token a has 2 states.");
    await expect(respond("a:2")).resolves.toMatchObject({ id: "a:1" });
  });
});

test("at the limit of waits only a request that would have to wait is refused", async () => {
  api.use({ a: "waits=1 write a:", "a#2": "waits=1 write a:" });
  const waiting = ask("a#2", "POST /channel/a:held/recv?wait=30");
  await vi.waitFor(() => expect(api.server.node.parked).toBe(1), { timeout: 30_000 });
  await ask("a", "PUT /channel/a:c", { Buffer: 1 });
  await ask("a", "PUT /state/a:1", ready);
  const twice = async (request: string, second = request) => [
    (await ask("a", request)).status,
    (await ask("a", second)).status,
  ];
  expect(await twice("POST /channel/a:c/send?wait=30")).toEqual([200, 429]);
  expect(await twice("POST /channel/a:c/recv?wait=30")).toEqual([200, 429]);
  expect(await twice("GET /state/poll?prefix=a:&wait=30")).toEqual([200, 429]);
  expect(await twice("GET /state/a:1?wait=30&until=running", "GET /state/a:1?wait=30&until=done")).toEqual([200, 429]);
  expect(await twice("GET /events?prefix=a:&wait=30", "GET /events?prefix=a:x&wait=30")).toEqual([200, 429]);
  expect((await ask("a", "PUT /state/a:2?wait=30", ready)).body).toMatchObject({ Status: "running" });
  const later = { Selects: [{ ID: "s", ...recv("a:never") }] };
  expect(await ask("a", "PUT /state/a:3?wait=30", later)).toMatchObject({ status: 201, body: { Status: "waiting" } });
  await ask("ops", "POST /channel/a:held/close");
  await waiting;
});
