/**
 * The routes of docs/api/runs.md, with a real worker and a token for one namespace. Who may use them: access.test.ts.
 */
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { examples } from "../../tools/reference/openapi/examples.ts";
import { activity, channel, encrypted, Failure, implement, workflow } from "../../sdk/sdk.ts";
import { cluster, dataOf, until, useTestCluster } from "../sdk/cluster-fixture.ts";
import { startLocalServer } from "./local-server.ts";
import { ask, change, run } from "./run-fixture.ts";
import { TokenFixture } from "./token-fixture.ts";

useTestCluster({ namespace: "shop" });

let done: string[];
let isBankDown: boolean;
let release: (() => void) | undefined;

const order = workflow<{ total: number }, unknown>("order", { version: 1 }, async (p, { total }) => {
  await p.step("reserve", () => done.push("reserve"));
  const said = await p.inbox(channel<{ yes: boolean }>("approve"));
  await p.step("charge", () => {
    if (isBankDown) throw new Failure("the bank is down");
    done.push("charge");
  });
  return { total, said };
});
const stuck = workflow("stuck", { version: 1 }, (p) =>
  p.step("hang", () => new Promise<void>((resolve) => (release = resolve))),
);
const double = implement(activity<number, number>("math", "double"), (n) => 2 * n);

beforeEach(() => {
  [done, isBankDown, release] = [[], false, undefined];
  cluster.worker({ name: "pay", workflows: [order, stuck], activities: [double], warn: () => undefined });
});

const start = (key: string | number, more = {}) =>
  change(`PUT ${run(`order/${key}`)}`, { Input: { total: 30 }, ...more });
const approve = (key: string | number, init?: RequestInit) =>
  change(`POST ${run(`order/${key}`)}/tell`, examples.TellBody, init);
const read = async (id: string) => (await ask(`GET ${run(id)}`)).body;
const listed = async (query: string) => (await ask(`GET /run?${query}`)).body.Runs?.map(({ ID }) => ID.slice(11));
const once = { headers: { "request-id": "r".repeat(128) } };

async function fail(key: string | number): Promise<void> {
  isBankDown = true;
  await start(key);
  await approve(key);
  isBankDown = false;
}

describe("one run", () => {
  test("is started, told, awaited and shown", async () => {
    const started = await change(`PUT ${run("order/17")}`, examples.StartBody);
    expect(started).toMatchObject({ status: 201, body: { ID: "shop:order/17", Type: "shop:order" } });
    expect(Number(started.headers.get("slct-index"))).toBeGreaterThan(1);
    expect(await read("order/17")).toMatchObject({
      ...{ Status: "waiting", CodeVersion: "1", Input: { total: 30 }, Labels: { tenant: "acme" } },
      Now: [{ Kind: "message", Name: "approve" }],
    });
    const { seed } = await dataOf("order/17");
    const ended = ask(`GET ${run("order/17")}?until=ended&wait=30`);
    expect((await approve(17)).body).toEqual({ ID: "shop:order/17", Inbox: "approve" });
    expect((await ended).body).toMatchObject({ Status: "completed", Output: { total: 30, said: { yes: true } } });
    const { body } = await ask(`GET ${run("order/17")}/timeline`);
    expect(body.Records).toMatchObject([
      { Kind: "start", Output: { total: 30 } },
      { Kind: "step", Name: "reserve" },
      { Kind: "message", Name: "approve", From: "test" },
      { Kind: "step", Name: "charge" },
      { Kind: "end" },
    ]);
    expect(JSON.stringify([started.body, body, (await ended).body])).not.toContain(seed);
    expect(await approve(17)).toMatchObject({ status: 409, body: { code: "ended" } });
  });

  test("starts once, and not with another input", async () => {
    const statuses = [await start(1), await start(1), await start(1, { Input: { total: 31 } })].map(
      (one) => one.status,
    );
    expect([statuses, done]).toEqual([[201, 200, 409], ["reserve"]]);
  });

  test.each([
    [58, 201],
    [59, 400],
  ])("with an input of %i levels gets %i, as in the SDK", async (levels, status) => {
    const deep = "[".repeat(levels) + "]".repeat(levels);
    expect((await ask(`PUT ${run("deep/1")}`, `{"Input":${deep}}`)).status).toBe(status);
    const told = await ask(`POST ${run("deep/1")}/tell`, `{"Inbox":"go","Data":${deep}}`);
    expect(told.body.detail).toBe(status === 400 ? "Data has more than 58 levels." : undefined);
  });

  test("can be a task, and start later", async () => {
    await change(`PUT ${run("math/1")}`, { Activity: "double", Input: 21, StartAt: cluster.time.now() + 60_000 });
    expect(await read("math/1")).toMatchObject({ Status: "waiting", Activity: "double", Input: 21 });
    await cluster.advance("1 min");
    expect(await read("math/1")).toMatchObject({ Status: "completed", Output: 42 });
  });

  test("has a timeline in pages from either end, with or without values", async () => {
    await start(1);
    const page = async (query: string) => (await ask(`GET ${run("order/1")}/timeline?${query}`)).body;
    await fail(1);
    const [first, last] = [await page("limit=1&values=none"), await page("limit=1&order=newest")];
    expect(first.Records?.filter((one) => "Output" in one)).toEqual([]);
    expect([first.Records?.[0]?.Kind, last.Records?.at(-1)?.Kind]).toEqual(["start", "end"]);
    const rest = await page(`cursor=${first.Cursor}&values=none`);
    expect([...(first.Records ?? []), ...(rest.Records ?? [])]).toEqual((await page("values=none")).Records);
  });

  test("is cancelled", async () => {
    await start(1);
    expect((await change(`POST ${run("order/1")}/cancel`, examples.CancelBody)).status).toBe(200);
    expect(await change(`POST ${run("order/1")}/cancel`)).toMatchObject({ status: 200, body: { Status: "cancelled" } });
    expect((await ask(`POST ${run("order/1")}/terminate`)).body.code).toBe("ended");
  });

  test("is terminated while a worker holds it, and no response has the lock", async () => {
    await ask(`PUT ${run("stuck/1")}`);
    await until(() => release !== undefined);
    const [{ Lock = "" } = {}] = (await cluster.client.listLeases("pay", { prefix: "stuck/" })).Leases;
    const shown = [await read("stuck/1"), (await ask(`GET ${run("stuck/1")}/timeline`)).body];
    expect(shown[0]).toMatchObject({ Status: "running", Worker: "pay" });
    const { body } = await ask(`POST ${run("stuck/1")}/terminate`, examples.TerminateBody);
    expect(body).toMatchObject({ Status: "terminated", Error: { Code: "terminated", Message: "its code is gone" } });
    expect(JSON.stringify([shown, body])).not.toContain(Lock);
    release?.();
    expect(await change(`POST ${run("stuck/1")}/terminate`)).toMatchObject({
      status: 200,
      body: { Status: "terminated" },
    });
  });

  test("is retried, first as a dry run", async () => {
    await fail(1);
    const dry = await change(`POST ${run("order/1")}/retry`, examples.RetryRunBody);
    expect(dry.body).toMatchObject({ DryRun: true, Again: [{ ID: "shop:order/1", Name: "charge" }] });
    expect(await read("order/1")).toMatchObject({ Status: "failed", Error: { Message: "the bank is down" } });
    expect((await change(`POST ${run("order/1")}/retry`)).body).toEqual({ ...dry.body, DryRun: false });
    expect([(await read("order/1")).Status, done]).toEqual(["completed", ["reserve", "charge"]]);
    expect((await ask(`POST ${run("order/1")}/retry`)).body.code).toBe("not_failed");
  });

  test("that has a codec can be told and terminated, but not shown", async () => {
    const codec = encrypted(new Uint8Array(16));
    const secret = workflow<string, unknown>("secret", { version: 1, requireCodec: false }, (p) =>
      p.inbox(channel("approve")),
    );
    const client = cluster.newClient({ codec });
    cluster.worker({ workflows: [secret], codec });
    for (const id of ["1", "2"]) await client.start(secret, "hidden", { id });
    await cluster.untilQuiescent();
    expect(await read("secret/1")).toMatchObject({ Status: "waiting", Codec: codec.name, Now: [{ Name: "approve" }] });
    expect((await ask(`GET ${run("secret/1")}/timeline`)).body.code).toBe("encoded");
    expect((await ask(`POST ${run("secret/1")}/fork`)).body.code).toBe("encoded");
    await change(`POST ${run("secret/1")}/tell`, examples.TellBody);
    expect(await client.run("secret/1").result()).toEqual({ yes: true });
    expect((await change(`POST ${run("secret/2")}/terminate`)).body.Status).toBe("terminated");
  });

  test("is forked", async () => {
    await fail(1);
    const body = { ...examples.ForkBody, From: "charge" };
    expect(await change(`POST ${run("order/1")}/fork/preview`, body)).toMatchObject({ body: { DryRun: true } });
    const fork = () => change(`POST ${run("order/1")}/fork`, body);
    expect(await fork()).toMatchObject({ status: 201, body: { ID: "shop:order/18", ForkOf: "shop:order/1" } });
    expect(await fork()).toMatchObject({ status: 200, body: { Status: "completed" } });
    expect([(await read("order/1")).Status, done]).toEqual(["failed", ["reserve", "charge"]]);
  });
});

describe("a request that is repeated with its Request-Id takes effect once", () => {
  test("tell", async () => {
    await start(1, { StartAt: cluster.time.now() + 1000 });
    expect([(await approve(1, once)).status, (await approve(1, once)).status]).toEqual([200, 200]);
    const { Records = [] } = (await ask(`GET ${run("order/1")}/timeline`)).body;
    expect(Records.filter(({ Status }) => Status === "unread")).toHaveLength(1);
    await cluster.advance("1s");
    expect([(await read("order/1")).Status, (await approve(1, once)).status]).toEqual(["completed", 200]);
  });

  test("tell with Start, whether it has started the run or found it", async () => {
    const tell = async (requestId: string, more = {}) => {
      const body = { Inbox: "approve", Data: requestId, Start: { Input: { total: 30 } }, ...more };
      const response = await change(`POST ${run("order/1")}/tell`, body, { headers: { "request-id": requestId } });
      return response.body.code ?? (response.body as { Created?: boolean }).Created;
    };
    const restart = { IfEnded: "restart" };
    expect([await tell("a"), await tell("a", restart), await tell("b")]).toEqual([true, true, "ended"]);
    expect((await read("order/1")).Output).toEqual({ total: 30, said: "a" });
    const later = { ...restart, Start: { Input: { total: 30 }, StartAt: cluster.time.now() + 1000 } };
    expect([await tell("b", later), await tell("c"), await tell("a", restart)]).toEqual([true, false, true]);
    expect([await tell("b", later), await tell("c")]).toEqual([true, false]);
    const { Records = [] } = (await ask(`GET ${run("order/1")}/timeline`)).body;
    expect(Records.filter(({ Status }) => Status === "unread")).toMatchObject([
      { Name: "approve", Output: "b", From: "test" },
      { Name: "approve", Output: "c" },
    ]);
  });

  test("retry, also if the run has failed again", async () => {
    await fail(1);
    isBankDown = true;
    await change(`POST ${run("order/1")}/retry`, {}, once);
    const { Version } = await read("order/1");
    expect((await change(`POST ${run("order/1")}/retry`, {}, once)).status).toBe(200);
    expect(await read("order/1")).toMatchObject({ Status: "failed", Version });
  });

  test("fork", async () => {
    await start(1);
    const fork = () => change(`POST ${run("order/1")}/fork`, {}, once);
    const [first, second] = [await fork(), await fork()];
    expect([first.status, second.status, second.body.ID]).toEqual([201, 200, first.body.ID]);
  });
});

describe("a wait", () => {
  test("ends with a newer version, a pause or its time, and needs something to wait for", async () => {
    await start(1);
    const { Version } = await read("order/1");
    const waited = async (query: string, meanwhile?: () => Promise<unknown>) => {
      const response = ask(`GET ${run("order/1")}?wait=30&${query}`);
      await cluster.untilQuiescent();
      await meanwhile?.();
      return (await response).body.Status;
    };
    expect([await waited(""), await waited("until=waiting")]).toEqual(["waiting", "waiting"]);
    expect(await waited("until=ended", () => cluster.advance("31s"))).toBe("waiting");
    expect(await waited("until=completed", () => cluster.client.pauseState("order/1"))).toBe("paused");
    expect(await waited(`after=${Number(Version) + 1}`, () => cluster.client.resumeState("order/1"))).toBe("waiting");
  });
});

describe("many runs", () => {
  beforeEach(async () => {
    await fail(1);
    for (const key of [2, 3, 4]) await start(key, { Labels: { tenant: key === 4 ? "other" : "acme" } });
    await cluster.client.putState("order/plain", { Data: 1 });
  });

  test("are listed and counted", async () => {
    expect(await listed("type=shop:order")).toEqual(["1", "2", "3", "4"]);
    expect(await listed("prefix=shop:&status=waiting&label=tenant=acme")).toEqual(["2", "3"]);
    const { body } = await ask("GET /run?prefix=shop:&limit=3&counts=true");
    expect(body.Counts).toMatchObject({ waiting: 3, failed: 1 });
    expect(await listed(`prefix=shop:&cursor=${body.Cursor}`)).toEqual(["4"]);
    expect((await ask("GET /run")).status).toBe(403);
  });

  test.each(["cancel", "terminate"])("%s by filter, page by page, leaves later runs alone", async (action) => {
    const filter = { type: "shop:order", labels: { tenant: "acme" }, limit: 1 };
    const dry = await change(`POST /run/${action}`, { ...filter, dryrun: true });
    expect([dry.body.Changed, await listed("prefix=shop:&status=waiting")]).toEqual([
      ["shop:order/2"],
      ["2", "3", "4"],
    ]);
    const changed: string[] = [];
    for (let Cursor: string | null | undefined; Cursor !== null;) {
      const { body } = await change(`POST /run/${action}`, { ...filter, Cursor });
      changed.push(...(body.Changed ?? []));
      Cursor = body.Cursor ?? null;
      await cluster.advance("1s");
      await start(5, { Labels: filter.labels });
    }
    expect(changed).toEqual(["shop:order/2", "shop:order/3"]);
    expect(await listed("prefix=shop:&status=waiting")).toEqual(["4", "5"]);
  });

  test("retry by filter", async () => {
    expect((await change("POST /run/retry", { Prefix: "shop:" })).body.Changed).toEqual(["shop:order/1"]);
    expect(await listed("prefix=shop:&status=completed")).toEqual(["1"]);
  });
});

test("wrong requests get a clear error and change nothing", async () => {
  await fail("failed");
  await start(1);
  await cluster.client.putState("order/plain", { Selects: [{ ID: "1" }] });
  const [one, fresh, failed, Type] = [run("order/1"), run("order/new"), run("order/failed"), "shop:order"];
  const rows: readonly (readonly [request: string, body: object | string | undefined, error: string])[] = [
    ["GET /run/shop:order/17", undefined, "not_found: A / in a name is %2F: /run/shop:order%2F17"],
    ["POST /run/shop:order/17/tell", {}, "not_found: %2F: /run/shop:order%2F17/tell"],
    ["GET /run/", undefined, "bad_id: empty name"],
    ["PUT /run/shop:order", {}, "bad_id: a type, a slash and a key"],
    [`GET ${fresh}`, undefined, "not_found: There is no run"],
    [`POST ${fresh}/tell`, { Inbox: "a" }, "not_found: There is no run"],
    [`POST ${fresh}/tell`, { Inbox: "a", IfEnded: "restart" }, "bad_request: IfEnded needs Start"],
    [`POST ${fresh}/tell`, { Inbox: "a", Start: {}, IfEnded: "again" }, 'bad_request: must be one of "restart"'],
    [`POST ${fresh}/tell`, { Inbox: "a", Start: { Inptu: 1 } }, 'bad_request: "Input"'],
    [`POST ${fresh}/tell`, { Inbox: "a", Start: { Activity: "a" } }, "bad_request: A task has no inbox"],
    [`POST ${run("order/plain")}/tell`, { Inbox: "a", Start: {} }, "exists: is not a run"],
    [`POST ${fresh}/cancel`, {}, "not_found: There is no run"],
    [`POST ${run("order/plain")}/terminate`, {}, "not_found: is not a run"],
    [`POST ${run("order/plain")}/tell`, { Inbox: "a" }, "not_found: is not a run"],
    [`PUT ${run("order/plain")}`, {}, "exists: is not a run"],
    [`PUT ${fresh}`, { Data: 1, Priority: 1 }, 'bad_request: Use "Input"'],
    [`PUT ${fresh}`, { Version: 2, Input: 1 }, 'bad_request: Use "CodeVersion"'],
    [`PUT ${fresh}`, { Timeout: "soon" }, "bad_request: Timeout must be"],
    [`PUT ${fresh}`, { Timeout: "0s" }, "bad_request: Timeout must be above 0"],
    [`PUT ${fresh}`, { StartAt: "2030-01-01" }, "bad_request: has no time zone"],
    [`PUT ${fresh}`, { Labels: { n: 1 } }, "bad_request: Labels must be an object of texts"],
    [`PUT ${fresh}`, { Headers: ["a"] }, "bad_request: Headers must be an object of texts"],
    [`PUT ${fresh}`, { Activity: "" }, "bad_request: Activity is empty"],
    [`PUT ${fresh}`, '{"Input": [9007199254740993]}', "unsafe_number: cannot hold"],
    [`PUT ${fresh}`, '{"Input": {"a": "\\"", "b": 0.12345678901234567891}}', "unsafe_number: would be rounded"],
    [`POST ${one}/tell`, '{"Inbox": "approve", "Data": 9007199254740993.0}', "unsafe_number: would be rounded"],
    [`POST ${one}/tell`, '{"Inbox": "approve", "Data": -1e-400}', "unsafe_number: would be rounded"],
    [`POST ${one}/tell`, { Data: 1 }, "bad_request: needs Inbox"],
    [`POST ${one}/tell`, { Inbox: "" }, "bad_request: Inbox is empty"],
    [`POST ${one}/tell`, { Inbox: "approve", Value: 1 }, 'bad_request: Use "Data"'],
    [`POST ${one}/fork`, { From: "nowhere" }, "bad_request: nowhere"],
    [`POST ${one}/fork`, { ID: "bank:order/1" }, "bad_id: begins with shop:order/"],
    [`POST ${failed}/retry`, { From: "nowhere" }, "bad_request: nowhere"],
    [`POST ${failed}/retry`, { From: "charge", Preview: true }, "bad_request: no field has this name"],
    [`POST ${failed}/retry?DryRun=true`, {}, "bad_request: has no field or parameter"],
    [`GET ${one}?until=done&wait=1`, undefined, "bad_request: until must be one of"],
    [`GET ${one}?consistency=any`, undefined, "bad_request: consistency must be"],
    [`GET ${one}/timeline?values=all`, undefined, "bad_request: values must be one of"],
    [`GET ${one}/timeline?cursor=x`, undefined, "bad_request: not a cursor"],
    ["GET /run?prefix=shop:&status=done", undefined, "bad_request: status must be one of"],
    ["GET /run?prefix=shop:&label=a", undefined, "bad_request: name=value"],
    ["POST /run/terminate", undefined, "bad_request: needs a Type or a Prefix"],
    ["POST /run/terminate", { Type, Before: 1 }, 'bad_request: "Before": no field has this name'],
    ["POST /run/terminate", { Type, From: "charge" }, "bad_request: no field has this name"],
    ["POST /run/terminate", { Type, Prefix: "" }, "bad_request: Prefix is empty"],
    ["POST /run/terminate", { Type, Labels: {} }, "bad_request: Labels is empty"],
    ["POST /run/terminate", { Type, Status: "" }, "bad_request: Status is empty"],
    ["POST /run/terminate", { Type, Status: null }, "bad_request: Status must be text"],
    ["POST /run/terminate", { Type, Status: "stuck" }, "bad_request: Status must be one of"],
    ["POST /run/terminate", { Type, Cursor: "x" }, "bad_request: not a cursor"],
    ["POST /run/terminate?status=paused", { Type }, "bad_request: has no field or parameter"],
    ["POST /run/cancel", { Type: "order" }, "forbidden: may not write"],
  ];
  const events = async () => (await cluster.client.listEvents({ limit: 1000 })).length;
  const before = await events();
  for (const [request, body, error] of rows) {
    const { code, detail } = (await ask(request, body)).body;
    const [, wanted, text = ""] = /^(\w+): (.*)$/.exec(error) ?? [];
    expect.soft({ code, detail }, request).toEqual({ code: wanted, detail: expect.stringContaining(text) as unknown });
  }
  expect((await ask(`POST ${one}/terminate`, {}, { headers: { "if-match": '"1"' } })).status).toBe(400);
  expect((await ask(`GET ${one}`, undefined, { headers: { "slct-min-index": "99999" } })).status).toBe(504);
  expect(await events()).toBe(before);
});

test("a restart is refused if it would find a child whose work the old run has compensated", async () => {
  const payment = workflow("payment", { version: 1 }, (p) => p.step("charge", () => null));
  const saga = workflow("saga", { version: 1 }, async (p) => {
    await p.call(payment, null, { id: "1" });
    p.defer(() => p.step("refund", () => null));
    throw new Failure("the warehouse is closed");
  });
  cluster.worker({ name: "sagas", workflows: [saga, payment], warn: () => undefined });
  const tell = () => change(`POST ${run("saga/1")}/tell`, { Inbox: "go", Start: {}, IfEnded: "restart" });
  await tell();
  expect((await tell()).body).toMatchObject({ code: "owed", detail: expect.stringContaining("payment/1") as string });
  expect((await change(`PUT ${run("saga/1")}`, { IfEnded: "restart" })).body.code).toBe("owed");
  await cluster.client.deleteState("payment/1", { force: true });
  expect((await tell()).body).toMatchObject({ Created: true });
});

test("values arrive as they were meant", async () => {
  const numbers = '[0.10000000000000001, 1.50, 1e300, -0.0, 0.30000000000000004, "0.12345678901234567891"]';
  const body = `{"input": {"total": ${numbers}, "__proto__": "<b>"}, "codeversion": 1}`;
  await change(`PUT ${run("order/a b?%")}`, body);
  expect(JSON.stringify((await read("order/a b?%")).Input)).toBe(
    '{"total":[0.1,1.5,1e+300,0,0.30000000000000004,"0.12345678901234567891"],"__proto__":"<b>"}',
  );
});

test("data that only looks like that of a run breaks no list", async () => {
  const head = { slct: 1, process: "odd", version: "1" };
  const odd = [
    { retries: { 1: null } },
    { retries: { 1: {} } },
    { task: true, input: null },
    { result: 1 },
    { run: 1, result: {} },
  ];
  for (const [n, more] of odd.entries())
    await cluster.client.putState(`odd/${n}`, {
      Data: { ...head, ...more },
      Labels: { slct: "retrying" },
      Selects: [{ ID: "1" }],
    });
  for (const path of ["/run", "/findings"]) expect((await ask(`GET ${path}?prefix=shop:`)).status, path).toBe(200);
});

describe("over a real connection", () => {
  const api = new TokenFixture();
  beforeEach(() => api.use({ shop: "write shop: waits=1 states=1" }));

  test("a token that may not read limits gets the run and the name of its limit", async () => {
    api.use({ orders: "read shop:order/" });
    const Cases = [
      {
        Op: 5,
        Needs: [{ Limit: "shop:slct.limit/~rule/rate/order/keys", Key: "acme", Default: { Count: 0, Period: 1 } }],
      },
    ];
    const Data = { slct: 1, process: "order", version: "1", journal: [] };
    await api.ask("ops", "PUT /state/shop:order%2F1", { Data, Selects: [{ ID: "start", Cases }] });
    const Limit = { Name: "order", Kind: "rate", Key: "acme", Message: "Waits for the rate limit order, key acme." };
    expect((await api.ask("orders", `GET ${run("order/1")}`)).body["Limit"]).toEqual(Limit);
  });

  test("a wait ends when its client leaves, and counts for the limit of its token", async () => {
    await api.ask("shop", `PUT ${run("order/1")}`);
    const [path, left] = [`${run("order/1")}?until=ended&wait=30`, new AbortController()];
    const waiting = fetch(api.server.url + path, { headers: { authorization: "Bearer shop" }, signal: left.signal });
    await until(() => api.server.node.parked === 1);
    expect((await api.ask("shop", `GET ${path}`)).status).toBe(429);
    left.abort();
    await expect(waiting).rejects.toThrow();
    await until(() => api.server.node.parked === 0);
  });

  test("the limit of states applies, and the log has one line for each change", async () => {
    const statuses: number[] = [];
    for (const request of ["PUT ~", "PUT ~", "PUT ~0", "GET ~", "POST ~/fork", "POST ~/terminate", "POST ~/terminate"])
      statuses.push((await api.ask("shop", request.replace("~", run("order/1")))).status);
    await api.ask("shop", "POST /run/cancel", { Prefix: "shop:", DryRun: true });
    expect(statuses).toEqual([201, 200, 429, 200, 429, 200, 200]);
    expect(api.server.logged.map((line) => JSON.parse(line) as object)).toMatchObject([
      { event: "change", token: "shop", method: "PUT", path: run("order/1") },
      { event: "change", token: "shop", method: "POST", path: `${run("order/1")}/terminate` },
    ]);
  });
});

test("an ID and an inbox that are too long together are refused in these words", async () => {
  const id = `order/${"k".repeat(174)}`;
  const path = `/run/${"n".repeat(40)}:${encodeURIComponent(id)}/tell`;
  const server = await startLocalServer();
  onTestFinished(() => server.close());
  for (const Start of [{}, undefined]) {
    const body = JSON.stringify({ Inbox: "i".repeat(48), Start });
    const response = await fetch(server.url + path, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
    expect(await response.text()).toMatch(/and the name of its inbox .* are 18 bytes too long together/);
  }
});
