/** Queries over runs: what they select, what they refuse, and how they count and change. */
import { describe, expect, test, vi } from "vitest";
import { groupsMax } from "../../protocol/http/queries.ts";
import type { Client, Fetch, ListRunsOptions, SlctError } from "../../sdk/client.ts";
import { Failure, workflow, type RunContext } from "../../sdk/sdk.ts";
import type { MemoryNode } from "../../src/testing/memory-node.ts";
import { ask } from "../api/run-fixture.ts";
import { invoke } from "../cli/invoke.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

const order = workflow("order", { version: 2 }, async (p: RunContext, vars: Record<string, unknown>) => {
  Object.assign(p.vars, vars);
  if (vars["fails"]) throw new Failure("the bank said HTTP 503");
  for (;;) {
    const changes = await p.inbox<object | null>("edit");
    if (changes === null) return;
    Object.assign(p.vars, changes);
  }
});

async function startOrders(all: Record<string, object>, client = cluster.client): Promise<void> {
  for (const [id, vars] of Object.entries(all))
    await client.start(order, { ...vars }, { id, labels: id === "a" ? { tenant: "acme" } : {} });
  await cluster.untilQuiescent();
}

/** `a` and `b` have waited 15 minutes, and `c` and `d` not at all. `e` has failed, and `f` is cancelled. */
async function openShop(): Promise<void> {
  quietWorker({ workflows: [order] });
  await startOrders({
    a: { city: "Berlin", total: 60, due: new Date("2020-01-01T00:00:00Z"), items: [{ sku: "x" }], big: 2n ** 60n },
    b: { city: "Berlin", total: 50, due: "2999-01-01", tags: new Set(["vip"]), address: { constructor: 1, zip: "1" } },
  });
  await cluster.advance("15m");
  await startOrders({ c: { city: "Rome", total: 70.5 }, d: { total: "many" }, e: { fails: true }, f: {} });
  const Vars = {
    ...(await cluster.client.run("order/c").vars()),
    price: { $slct: "decimal", value: "9.99" },
    grace: { $slct: "duration", value: 1.5 },
    paid: { $slct: "datetime", value: "2020-01-01T10:00:00.000001+02:00" },
  };
  const { Version: ifVersion } = await cluster.client.getState("order/c");
  await cluster.client.patchState("order/c", { Vars, Amend: true }, { ifVersion });
  await cluster.client.run("order/f").cancel();
  await cluster.client.putState("order/plain", { Data: 1, Vars: { city: "Berlin" } });
  await cluster.untilQuiescent();
}

async function found(where: string, options: ListRunsOptions = {}, client: Client = cluster.client) {
  const all = { keys: "", warnings: [] as string[] };
  for (let cursor: string | null | undefined; cursor !== null;) {
    const page = await client.listRuns({ where, ...options, ...(cursor && { cursor }) });
    all.keys += page.Runs.map(({ ID }) => ID.split("/")[1]).join("");
    all.warnings.push(...(page.Warnings ?? []));
    cursor = page.Cursor;
  }
  return all;
}

async function keysOf(queries: readonly string[], options?: ListRunsOptions): Promise<Record<string, string>> {
  const keys: Record<string, string> = {};
  for (const where of queries) keys[where] = (await found(where, options)).keys;
  return keys;
}

const errorOf = (promise: Promise<unknown>) => promise.then(null, (error: unknown) => error) as Promise<SlctError>;

const slct = (...args: string[]) =>
  invoke(args, {
    fetch: cluster.fetch,
    env: { SLCT_ENDPOINTS: "http://memory", SLCT_NAMESPACE: "app", SLCT_TOKEN: "slct_test" },
  });

test("a run matches if the query is true for it", async () => {
  await openShop();
  const expected = {
    true: "abcdef",
    'vars.city == "Berlin" && vars.total > 50 && waiting > duration("10m")': "a",
    'vars.city != "Berlin"': "c",
    '!(vars.city == "Berlin")': "c",
    'vars["city"] in ["Rome", "Oslo"] || vars.total == 50': "bc",
    "!has(vars.city)": "def",
    '!("tenant" in labels) && has(vars.city)': "bc",
    "vars.total == 50.0 || vars.total in [60]": "ab",
    "vars.total * 2 + 1 > 120": "ac",
    "vars.big == 1152921504606846976 && vars.big != 1152921504606846977": "a",
    "vars.due < now": "a",
    'vars.due > timestamp("2021-01-01T00:00:00Z")': "b",
    'vars.due == "2020-01-01" && now - timestamp(vars.due) > duration("1h")': "a",
    '"vip" in vars.tags && vars.address.zip == "1"': "b",
    'vars.items.exists(item, item.sku == "x")': "a",
    'vars.city.matches("^R.me$")': "c",
    'labels.tenant == "acme"': "a",
    'vars.price > 9.5 && vars.grace < duration("1m") && vars.paid < now': "c",
    'labels.slct == "cancelled"': "",
    'id == "order/b" && workflow == "order" && version == "2"': "b",
    'workflow == "other"': "",
    'status == "cancelled"': "f",
    'status in ["failed", "completed"] && error.contains("503")': "e",
    'status != "waiting" && ended <= now && ended >= created': "ef",
    'age < duration("1m") && updated > "2000-01-01" && problem == ""': "cdef",
    'waiting == duration("0s") && !("edit" in waits.signals)': "ef",
  };
  expect(await keysOf(Object.keys(expected))).toEqual(expected);
  expect((await found("has(vars.total)", { limit: 1, order: "newest", labels: { tenant: "acme" } })).keys).toBe("a");
  expect((await found("true", { limit: 1, status: "open" })).keys).toBe("abcd");
  expect((await found('status == "waiting"', { status: "cancelled" })).keys).toBe("");
  expect((await found("true", { chan: "order/c/~in/edit" })).keys).toBe("c");
});

test("a misspelt variable or label selects nothing, and says so", async () => {
  await openShop();
  const queries = ["vars.ctiy != 1", "!(vars.ctiy == 1)", "vars.ctiy != 1 || vars.ctiy == 1", "has(vars.ctiy)"];
  for (const where of queries)
    expect(await found(where)).toEqual({ keys: "", warnings: [expect.stringContaining("the variable ctiy")] });
  expect(await found('labels.tenat != "x"')).toMatchObject({ keys: "", warnings: [/label tenat/] });
  for (const where of ["!has(vars.ctiy)", '!("tenat" in labels)', "has(vars.address.zp) == false"])
    expect((await errorOf(found(where))).message).toMatch(/at position \d.* may be misspelt/);
  // Only a run that has ended has this variable.
  for (const where of ['!("aproved" in waits.signals)', 'workflow != "ordr"', '!(workflow in ["ordr"])', 'id != "a"'])
    await expect(found(where), where).rejects.toThrow("may be misspelt");
  expect((await found("!has(vars.fails)", { status: "open" })).keys).toBe("abcd");
  expect(await found("!has(vars.ctiy)", { type: "other" })).toEqual({ keys: "", warnings: [] });
});

test("a run with another type does not match, and a warning names it", async () => {
  await openShop();
  expect(await found("vars.total > 50")).toEqual({
    keys: "ac",
    warnings: ["The query fails for order/d, and perhaps for more runs: no such overload: string > int."],
  });
});

test("a time without a zone does not match, and the warning says what it lacks", async () => {
  quietWorker({ workflows: [order] });
  await startOrders({ a: { due: "2020-01-01T12:00:00" }, b: { due: "2020-02-29T23:00:00-06:00" } });
  expect(await found("vars.due < now")).toEqual({ keys: "b", warnings: [expect.stringMatching(/order\/a.* zone/)] });
});

test("a mistake is refused with its position", async () => {
  const mistakes: readonly (readonly [where: string, position: number, advice: string])[] = [
    ['true && stauts != "failed"', 9, "Did you mean status?"],
    ["vars.city == Berlin", 14, '"Berlin" for a string'],
    ['type == "order"', 1, "Did you mean workflow?"],
    ['status != "faild"', 11, "Did you mean failed?"],
    ['!(status in ["failed", "open"])', 24, "status filter"],
    ['"stuk" != problem', 1, "Did you mean stuck?"],
    ['!status.startsWith("x")', 2, "Compare status with a string"],
    ['!("a" in waits.signal)', 10, "Did you mean signals?"],
    ["!has(waits.untl)", 6, "Did you mean until?"],
    ["size(vars) > 0", 6, "Name one of the vars"],
    ["vars.total = 5", 12, "Write == to compare"],
    ["true and false", 6, "Write &&"],
    ["vars.total >", 13, "at its end"],
    ["age", 1, "must be a condition"],
    ['waiting > "10m"', 1, 'duration("10m")'],
    ['waiting > duration("1d")', 11, '"24h"'],
    ['created > "yesterday"', 11, "Write a time"],
    ['created < "2027-02-30"', 11, "Write a time"],
    ['created < timestamp("2027-04-31T00:00:00Z")', 11, "Write a timestamp"],
    ['created > timestamp("2027-01-01")', 11, "its zone"],
    ["version == 2", 1, "as a string"],
    ['id.matches("(")', 12, "Invalid regular expression"],
    ["vars.a.map(x, x + x) == []", 1, "no map()"],
    ["vars.a.all(x, x.all(y, y.all(z, true)))", 24, "at most 2 macros"],
    ["vars.a.all(x, !has(x.b))", 16, "has() takes"],
  ];
  const got = [];
  for (const [where] of mistakes) {
    const { code, details, message } = await errorOf(found(where));
    got.push([where, code, details["Position"], message]);
  }
  expect(got).toEqual(
    mistakes.map(([where, at, advice]) => [where, "bad_request", at, expect.stringContaining(advice) as unknown]),
  );
  const { details } = await errorOf(cluster.client.countRuns({ by: ["vars.city", "stauts"] }));
  expect(details["Position"]).toBe(11);
});

test("a query that could be ignored or cut off is refused", async () => {
  const paths = ["?where=true", "/query?where=", "/query?wehre=true", "/count?cursor=W10", "/query?id=a/b&label=a=b"];
  for (const path of paths) expect((await ask(`GET /run${path}&prefix=app:`)).status, path).toBe(400);
  expect((await ask("POST /run/cancel", { Type: "app:order", Where: "" })).status).toBe(400);
});

test("a query that takes long for one run is refused", async () => {
  quietWorker({ workflows: [order] });
  await startOrders({ a: { text: `${"a".repeat(64)}!`, list: Array.from({ length: 10_000 }, (_, n) => n) } });
  for (const where of ['vars.text.matches("^(a+)+$")', "vars.list.all(x, vars.list.all(y, x + y >= 0))"])
    expect((await errorOf(found(where))).message).toMatch(/takes more than \d+ ms for order\/a/);
  expect((await found("vars.list[1] == 1")).keys).toBe("a");
});

test("a query sees the waits and the problem of a run", async () => {
  const gate = workflow("gate", { version: 1, concurrency: 1 }, (p) => p.sleep("1h"));
  const bodies: Record<string, (p: RunContext) => PromiseLike<unknown>> = {
    c: (p) => p.recv("jobs"),
    n: (p) =>
      p.call(
        workflow("unserved", { version: 1 }, () => Promise.resolve()),
        null,
        { id: "u" },
      ),
    r: (p) => p.step("flaky", () => Promise.reject(new Error("down")), { retry: { first: "1h" } }),
    s: (p) => p.inbox("a/b"),
    t: (p) => p.recv("job/missing/result"),
  };
  const job = workflow("job", { version: 1 }, async (p: RunContext, key: string) => void (await bodies[key]?.(p)));
  quietWorker({ workflows: [gate, job] });
  for (const id of ["1", "2"]) await cluster.client.start(gate, null, { id });
  for (const id of Object.keys(bodies)) await cluster.client.start(job, id, { id });
  await cluster.advance("1m");
  const expected = {
    '"gate" in waits.limits': "2",
    'waits.until > now + duration("10m") && workflow == "gate"': "1",
    '"jobs" in waits.channels': "c",
    '"unserved/u" in waits.runs': "n",
    '"a/b" in waits.signals': "s",
    'problem == "retrying"': "r",
    'problem == "stuck"': "t",
    'problem == "no_worker" && waiting >= duration("1m")': "u",
  };
  expect(await keysOf(Object.keys(expected))).toEqual(expected);
  expect((await cluster.client.listRuns({ prefix: "job/t" })).Runs[0]?.Problem?.Code).toBe("stuck");
  const Blocker = { ID: "unserved/u", Message: "No worker polls for app:unserved." };
  for (const filter of [{ prefix: "job/n" }, { where: 'id == "job/n"' }])
    expect((await cluster.client.listRuns(filter)).Runs).toMatchObject([{ Blocker }]);
});

test("a query by problem reads waiting and ended runs once, and only the first batch of a backlog twice", async () => {
  await openShop();
  const reads = vi.spyOn(cluster.node as MemoryNode, "state");
  const count = async (where: string) => (await cluster.client.countRuns({ where })).Count;
  expect([await count('problem == ""'), reads.mock.calls]).toEqual([6, []]);
  const unserved = workflow("unserved", { version: 1 }, () => Promise.resolve());
  for (let n = 0; n < 100; n++) await cluster.client.start(unserved, null, { id: String(n) });
  await cluster.advance("1m");
  reads.mockClear();
  expect(await count('problem == "no_worker"')).toBe(100);
  expect(reads.mock.calls.length).toBeLessThanOrEqual(16);
});

test("a count is whole over many batches, and has a bound on its groups", async () => {
  quietWorker({ workflows: [order] });
  await startOrders({ a: {} });
  const { Data } = await cluster.client.getState("order/a");
  const Selects = [{ ID: "cancel", Cases: [{ Op: 1, Chan: "never" }] }] as const;
  for (const part of [0, 1]) {
    const copy = (n: number) => ({ ID: `order/${part}-${n}`, Data, Selects, Vars: { part } });
    await cluster.client.putState(`loader-${part}`, { Spawn: Array.from({ length: 501 }, (_, n) => copy(n)) });
  }
  expect(await cluster.client.countRuns({ by: ["vars.part"] })).toEqual({
    Count: 1003,
    By: ["vars.part"],
    Groups: [0, 1, null].map((key) => ({ Keys: [key], Count: key === null ? 1 : 501 })),
  });
  const { code, message } = await errorOf(cluster.client.countRuns({ by: ["id"] }));
  expect([code, message]).toEqual(["too_many", expect.stringContaining(String(groupsMax))]);
});

test("a token counts only its own runs, and learns no name of others", async () => {
  await openShop();
  for (const path of ["count?by=id", "query?where=true", "query?id=other:order/a", "count?prefix=other:"])
    expect((await ask(`GET /run/${path}`)).status, path).toBe(403);
  // Without `namespace`, names are as the responses have them.
  const where = encodeURIComponent('id == "app:order/a" && workflow == "app:order"');
  expect((await ask(`GET /run/count?prefix=app:&where=${where}`)).body).toMatchObject({ Count: 1, Cursor: null });
});

test("the command lists with columns, and counts in groups", async () => {
  await openShop();
  const where = 'vars.city == "Berlin" && vars.total > 50 && waiting > duration("10m")';
  const listed = await slct("run", "ls", "--type", "order", "--where", where, "--columns", "vars.due,(vars.total)");
  expect(listed.out).toMatch(/vars.due +\(vars.total\) +NOTE\norder\/a +waiting .* 2020-01-01T00:00:00.000Z +60\n$/);
  expect((await slct("run", "count", "--type", "order", "--by", "vars.city,status")).out).toMatchInlineSnapshot(`
    "vars.city  status     COUNT
    Berlin     waiting    2
    Rome       waiting    1
    -          cancelled  1
    -          failed     1
    -          waiting    1
    "
  `);
  expect(await slct("run", "count", "--where", "vars.ctiy != 1")).toMatchObject({ code: 0, out: "0\n", err: /ctiy/ });
  expect((await slct("run", "ls", "--counts", "--where", "vars.fails")).out).toMatch(/failed +1\n/);
  const told = await slct("run", "tell", "--type", "order", "--where", 'vars.city == "Rome"', "edit", "{}");
  expect(told.out).toBe("order/c is told\n1 run told.\n");
  const cancelled = await slct("run", "cancel", "--type", "order", "--where", where);
  expect(cancelled.out).toBe("order/a is being cancelled\n1 run cancelled.\n");
});

describe("a change by filter", () => {
  /** With a codec, a retry and a resume run in the client. So the test can change a run after the search. */
  const codec = {
    name: "same",
    encode: (text: string) => Buffer.from(text),
    decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
  };

  test.for(["cancel", "terminate", "tell", "resume"] as const)("%s checks each run again", async (action) => {
    quietWorker({ workflows: [order] });
    await startOrders({ a: { city: "Berlin" }, b: { city: "Berlin" }, c: { city: "Rome" } });
    if (action === "resume") for (const id of "abc") await cluster.client.pauseState(`order/${id}`);
    let hasMoved = false;
    // The run moves after its own check, which is the last moment before the write. A signal names no version.
    const trigger = action === "tell" ? /\/run\/query/ : /\/run\/query.*id=app%3Aorder%2Fb/;
    const fetch: Fetch = async (url, init) => {
      const response = await cluster.fetch(url, init);
      if (hasMoved || !trigger.test(url)) return response;
      hasMoved = true;
      const { Version } = await cluster.client.getState("order/b");
      await cluster.client.patchState("order/b", { Vars: { city: "Oslo" }, Amend: true }, { ifVersion: Version });
      return response;
    };
    const filter = { type: "order", codeVersion: 2, where: 'vars.city == "Berlin"' };
    const signal = action === "tell" ? { name: "edit", value: {} } : {};
    const { Changed, Refused } = await cluster.newClient({ fetch, codec }).changeRuns(action, filter, signal);
    expect({ hasMoved, Changed, Refused }).toEqual({ hasMoved: true, Changed: ["order/a"], Refused: [] });
  });

  test("a codec hides the version and the error from a query, but not the variables", async () => {
    const client = cluster.newClient({ codec });
    cluster.worker({ workflows: [order], codec, warn: () => undefined });
    await startOrders({ a: { city: "Berlin" }, b: { fails: true } }, client);
    expect((await found('vars.city == "Berlin" || status == "failed"')).keys).toBe("ab");
    expect((await errorOf(found('version != "1"'))).code).toBe("encoded");
    expect((await errorOf(found('!error.contains("503")'))).code).toBe("encoded");
    expect((await client.changeRuns("retry", { type: "order", where: "vars.fails" })).Changed).toEqual(["order/b"]);
  });
});
