/**
 * What a token may do: every route with every right, and every field that names a state or a channel, inside and outside of the
 * prefixes of the token.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens, writeRights } from "../../api/access/tokens.ts";
import { schemas, type BodyName } from "../../api/contract.ts";
import { routes } from "../../api/routes.ts";
import { startLocalServer, type LocalServer } from "./local-server.ts";
import { stopBudgetClock } from "./token-fixture.ts";
import { newestVersion } from "../../protocol/frozen/versions.ts";
import { typeOf } from "../../protocol/names.ts";

const rights = {
  reader: "read shop/",
  writer: "write shop/",
  everything: "write *",
  metrics: "metrics",
  admin: "admin",
} as const;
type Who = keyof typeof rights;
const everybody = Object.keys(rights) as Who[];
const tokens = new TokenList();
const use = (lines: Readonly<Record<string, string>>) =>
  tokens.use(
    parseTokens(
      Object.entries(lines)
        .map(([name, right]) => `${name} ${right} ${hashOf(name)}`)
        .join("\n"),
    ),
  );

let server: LocalServer;
beforeAll(async () => {
  server = await startLocalServer({ tokens }, { version: newestVersion });
});
afterAll(() => server.close());

/** @param who name of the token, which is its text, too. Undefined: none */
async function ask(who: string | undefined, method: string, path: string, body?: object) {
  const headers = {
    "slct-worker": "test",
    ...(who !== undefined && { authorization: `Bearer ${who}` }),
    ...(body && { "content-type": "application/json" }),
  };
  const response = await fetch(`${server.url}${path}`, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) }),
  });
  void response.body?.cancel();
  return response;
}

/** Whether the token was enough. Other errors do not matter here. */
const mayDo = async (...asked: Parameters<typeof ask>) => ![401, 403].includes((await ask(...asked)).status);

const readers = ["reader", "writer", "everything", "admin"] as const;
const writers = ["writer", "everything", "admin"] as const;
const unlimited = ["everything", "admin"] as const;
/** A request for each route, with a name in the place of NAME, and who may send it if the name begins with `shop/`. */
const requests: Readonly<Record<string, readonly [path: string, inside: readonly Who[], body?: object]>> = {
  "GET /state/poll": ["/state/poll?prefix=NAME", writers],
  "POST /state/resume": ["/state/resume", writers, { Prefix: "NAME" }],
  "GET /state/:id": ["/state/NAME", readers],
  "PUT /state/:id": ["/state/NAME", writers, { Data: 1 }],
  "PATCH /state/:id": ["/state/NAME", writers, { Data: 1 }],
  "DELETE /state/:id": ["/state/NAME", writers],
  "GET /channel/:chan/buffer": ["/channel/NAME/buffer", readers],
  "GET /state/:id/journal": ["/state/NAME/journal", readers],
  "GET /state/:id/why": ["/state/NAME/why", readers],
  "GET /state/:id/history": ["/state/NAME/history", readers],
  "GET /channel/:chan/traffic": ["/channel/NAME/traffic", readers],
  "GET /channel/:chan/waiters": ["/channel/NAME/waiters", readers],
  "GET /channel/:chan/values": ["/channel/NAME/values", readers],
  "GET /findings": ["/findings?prefix=NAME", readers],
  "GET /waits": ["/waits?prefix=NAME", readers],
  "GET /limits": ["/limits?prefix=NAME", readers],
  "GET /namespaces": ["/namespaces?prefix=NAME", readers],
  "GET /state/:id/use": ["/state/NAME/use", readers],
  "GET /timers": ["/timers?prefix=NAME", readers],
  "GET /workers": ["/workers?prefix=NAME", readers],
  "GET /queues": ["/queues?prefix=NAME", readers],
  "GET /run": ["/run?prefix=NAME", readers],
  "GET /run/query": ["/run/query?prefix=NAME&where=true", readers],
  "GET /run/count": ["/run/count?prefix=NAME", readers],
  "GET /run/:id": ["/run/NAME", readers],
  "GET /run/:id/stream/:name": ["/run/NAME/stream/words", readers],
  "GET /run/:id/result": ["/run/NAME/result", readers],
  "GET /run/:id/timeline": ["/run/NAME/timeline", readers],
  "PUT /run/:id": ["/run/NAME%2Frun", writers, { StartAt: "2100-01-01T00:00Z" }],
  "POST /run/:id/tell": ["/run/NAME/tell", writers, { Inbox: "a" }],
  "POST /run/:id/ask": ["/run/NAME/ask?wait=0", writers, { Name: "a" }],
  "POST /run/:id/cancel": ["/run/NAME/cancel", writers],
  "POST /run/:id/terminate": ["/run/NAME/terminate", writers],
  "POST /run/:id/retry": ["/run/NAME/retry", writers, { DryRun: true }],
  "POST /run/:id/reset": ["/run/NAME/reset", writers, { From: "1", DryRun: true }],
  "POST /run/:id/settle": ["/run/NAME/settle", writers, { Step: "1", Value: 1, DryRun: true }],
  "POST /run/:id/resume": ["/run/NAME/resume", writers],
  "POST /run/:id/fork": ["/run/NAME/fork", writers],
  "POST /run/:id/fork/preview": ["/run/NAME/fork/preview", writers],
  "GET /definition": ["/definition", unlimited],
  "PUT /definition": ["/definition", unlimited, { Definitions: [] }],
  "GET /limit": ["/limit", unlimited],
  "PATCH /limit": ["/limit", unlimited, { Name: "none", Concurrency: 1 }],
  "GET /definition/:type": ["/definition/TYPE", readers],
  "PUT /definition/:type": ["/definition/TYPE", unlimited, { Version: 1 }],
  "DELETE /definition/:type": ["/definition/TYPE?version=2", unlimited],
  "GET /queue/:queue/poll": ["/queue/TYPE/poll?serves=none", writers],
  "POST /run/:id/heartbeat": ["/run/NAME/heartbeat", writers, { Lock: "a" }],
  "POST /run/:id/complete": ["/run/NAME/complete", writers, { Lock: "a" }],
  "POST /run/:id/fail": ["/run/NAME/fail", writers, { Lock: "a", Error: { Message: "a" } }],
  "POST /run/:id/release": ["/run/NAME/release", writers, { Lock: "a" }],
  "POST /run/cancel": ["/run/cancel", writers, { Prefix: "NAME", DryRun: true }],
  "POST /run/terminate": ["/run/terminate", writers, { Prefix: "NAME", DryRun: true }],
  "POST /run/resume": ["/run/resume", writers, { Prefix: "NAME", DryRun: true }],
  "POST /run/tell": ["/run/tell", writers, { Prefix: "NAME", Inbox: "a", DryRun: true }],
  "POST /run/retry": ["/run/retry", writers, { Prefix: "NAME", DryRun: true }],
  // batch.test.ts tries the requests in it.
  "POST /batch/lines": ["/batch/lines", everybody, { Requests: [{ Method: "GET", Path: "/state/x" }] }],
  "POST /batch": ["/batch", everybody, { Requests: [] }],
  // The host uses the names, with the token of the worker: test/e2e/host/tokens.alone.test.ts.
  "POST /session": ["/session", readers, { Workflows: [] }],
  "POST /session/:id": ["/session/local.1", everybody, []],
  "GET /leases": ["/leases?prefix=NAME", writers],
  "POST /pulse": ["/pulse", writers],
  "GET /value": ["/value", everybody],
  "POST /value/sweep": ["/value/sweep", ["admin"]],
  // These are about namespaces: values.test.ts.
  "PUT /value/:key": [`/value/${"0".repeat(64)}`, writers],
  "GET /value/:key": [`/value/slctv1~a~~1~${"0".repeat(24)}~${"0".repeat(64)}`, readers],
  "GET /token": ["/token", everybody],
  "POST /channel/:chan/send": ["/channel/NAME/send", writers, { Data: 1 }],
  "POST /channel/:chan/recv": ["/channel/NAME/recv", writers],
  "POST /select": ["/select", writers, { Cases: [{ Op: 1, Chan: "NAME" }] }],
  "POST /state/:id/lock": ["/state/NAME/lock", writers],
  "DELETE /state/:id/lock": ["/state/NAME/lock", writers],
  "GET /state": ["/state?prefix=NAME", readers],
  "PUT /state/:id/pause": ["/state/NAME/pause", writers],
  "PUT /state/:id/resume": ["/state/NAME/resume", writers],
  "GET /channel": ["/channel?prefix=NAME", readers],
  "DELETE /channel": ["/channel?prefix=NAME", writers],
  "GET /channel/:chan": ["/channel/NAME", readers],
  "PUT /channel/:chan": ["/channel/NAME", writers, { Buffer: 1 }],
  "DELETE /channel/:chan": ["/channel/NAME", writers],
  "POST /channel/:chan/close": ["/channel/NAME/close", writers],
  "GET /events": ["/events?prefix=NAME", readers],
  "GET /cluster": ["/cluster", ["admin"]],
  "GET /cluster/health": ["/cluster/health", everybody],
  "POST /cluster/members": ["/cluster/members", ["admin"], { ID: "n9", Peer: "a:1", API: "http://a:2" }],
  "PUT /cluster/members/:node": ["/cluster/members/n9", ["admin"], { Peer: "a:1", API: "http://a:2" }],
  "DELETE /cluster/members/:node": ["/cluster/members/n9", ["admin"]],
  "POST /cluster/transfer": ["/cluster/transfer", ["admin"], { To: "n9" }],
  "GET /cluster/backup": ["/cluster/backup", ["admin"]],
  "GET /cluster/config": ["/cluster/config", ["admin"]],
  "PATCH /cluster/config": ["/cluster/config?dryRun=true", ["admin"], {}],
  "GET /hold": ["/hold", everybody],
  "POST /hold": ["/hold", writers, { Scope: "TYPE/" }],
  "POST /release": ["/release", writers, { Scope: "TYPE/" }],
  "GET /healthz": ["/healthz", everybody],
  "GET /sign-in": ["/sign-in", everybody],
  "GET /readyz": ["/readyz", everybody],
  "GET /metrics": ["/metrics", ["metrics", "admin"]],
  "GET /openapi.json": ["/openapi.json", everybody],
};

describe("routes", () => {
  beforeAll(() => use(rights));

  const all = routes.map(({ method, path, right }) => ({ route: `${method} ${path}`, method, right }));

  test.each(all)("$route", async ({ route, method, right }) => {
    const [path, inside, body] = requests[route] ?? ["", []];
    const may = async (who: string | undefined, name: string) => {
      const named =
        body && (JSON.parse(JSON.stringify(body).replace("NAME", name).replace("TYPE", typeOf(name))) as object);
      return mayDo(who, method, path.replace("NAME", encodeURIComponent(name)).replace("TYPE", typeOf(name)), named);
    };
    const allowed = async (name: string) => {
      const each = await Promise.all(everybody.map(async (who) => ((await may(who, name)) ? [who] : [])));
      return each.flat();
    };
    expect(await allowed("shop/1")).toEqual(inside);
    const isNamed = right === "names";
    expect(await allowed("shop-1")).toEqual(isNamed ? unlimited : inside);
    expect([await may(undefined, "shop/1"), await may("unknown", "shop/1")]).toEqual(Array(2).fill(right === "open"));
  });

  test("a run may take the limits of its type, and a shared one only as its definition lists it", async () => {
    const Limits = [{ Kind: "concurrency", Name: "db", Value: 9 }];
    await ask("admin", "PUT", "/definition/shop", { Version: 1, Limits });
    const startAt = (name: string, Full?: string) => {
      const Needs = [{ Limit: `slct.limit/~rule/concurrency/${name}`, Full, Default: { Count: 9 } }];
      return [{ ID: "start", Cases: [{ Op: "take", As: "start", Needs }] }];
    };
    const starts = [startAt("shop"), startAt("~db"), startAt("~db", "replace"), startAt("other")];
    const outcomes = [];
    for (const [n, Selects] of starts.entries()) {
      const path = `/state/shop%2Ftake-${n}`;
      expect((await ask("writer", "PUT", path, { Selects })).status).toBe(201);
      const state = await fetch(server.url + path, { headers: { authorization: "Bearer admin" } });
      const hasPlace = (await state.text()).includes('"Places"');
      outcomes.push([hasPlace, await mayDo("writer", "PATCH", path, { Force: true, Add: Selects })]);
      await ask("admin", "DELETE", `${path}?force=true`);
    }
    expect(outcomes).toEqual([true, true, false, false].map((may) => [may, may]));
  });

  test("lists and polls need a prefix", async () => {
    const lists = ["/state", "/channel", "/events", "/state/poll", "/state?prefix=", "/state?prefix=sho"];
    expect(await Promise.all(lists.map((path) => mayDo("writer", "GET", path)))).toEqual(lists.map(() => false));
    expect(await mayDo("reader", "GET", "/state?prefix=shop/&chan=other")).toBe(false);
  });
});

describe("fields", () => {
  beforeAll(() => use(rights));
  const selects = [{ ID: "1", Cases: [{ Op: 1, Chan: "other" }] }];
  /** By the schema and the member that they are about. */
  const named: Readonly<Record<string, object>> = {
    "Case.Chan": { Selects: selects },
    "Case.Receipt": { Selects: [{ ID: "1", Cases: [{ Op: 2, Chan: "shop/c", Receipt: "other" }] }] },
    "Make.Owner": { Make: [{ Chan: "shop/c", Owner: "other" }] },
    "Make.Chan": { Make: [{ Chan: "other" }] },
    "CloseItem.Chan": { Close: [{ Chan: "other" }] },
    "PutBody.Close": { Close: ["other"] },
    "PutBody.Own": { Own: ["other"] },
    "PutBody.Disown": { Disown: ["other"] },
    "Spawn.ID": { Spawn: [{ ID: "other" }] },
    "Spawn.Own": { Spawn: [{ ID: "shop/2", Own: ["other"] }] },
    "Spawn.Selects": { Spawn: [{ ID: "shop/2", Selects: selects }] },
    "PatchBody.Close": { Close: ["other"] },
    "PatchBody.Own": { Own: ["other"] },
    "PatchBody.Disown": { Disown: ["other"] },
    "PutBody.AtEnd": { AtEnd: ["other"] },
    "PutBody.Reopen": { Reopen: ["other"] },
    "PutBody.Inherit": { IfEnded: "replace", Inherit: "other" },
    "Need.Limit": { Selects: [{ ID: "1", Cases: [{ Op: 5, Needs: [{ Limit: "other" }] }] }] },
    "Case.Evict": {
      Selects: [{ ID: "1", Cases: [{ Op: 5, Needs: [{ Limit: "shop/l" }], Evict: { Chan: "other" } }] }],
    },
    "Rest.Limit": { Rest: [{ Limit: "other", For: 1 }] },
    "SendItem.Chan": { Send: { Chan: "other/in" } },
    "Spawn.AtEnd": { Spawn: [{ ID: "shop/2", AtEnd: ["other"] }] },
    "PatchBody.AtEnd": { AtEnd: ["other"] },
    "PatchBody.Reopen": { Reopen: ["other"] },
  };
  /** Texts that name neither a state nor a channel, and IDs that must be those of the path. */
  const texts = [
    ...["Case.Op", "Case.At", "Case.After", "Case.NotBefore", "Case.OfRun", "Select.ID", "Callback.URI"],
    ...["PutBody.ID", "PutBody.Lock", "PutBody.Cancel", "PatchBody.ID", "PatchBody.Lock", "PatchBody.Cancel"],
    ...["PutBody.ResumeOn", "PatchBody.ResumeOn", "Spawn.ResumeOn", "PatchBody.Nest"],
    ...["PutBody.CommitID", "PatchBody.CommitID"],
    ...["PutBody.Seen", "PatchBody.Seen", "PutBody.Return", "PatchBody.Return"],
    ...["PutBody.Mute", "PatchBody.Mute", "Select.Group", "PutBody.Dropped", "PatchBody.Dropped"],
    ...[
      "PutBody.Free",
      "PutBody.Spend",
      "PatchBody.Free",
      "PatchBody.Spend",
      "Case.As",
      "PutBody.Replace",
      "PatchBody.Replace",
    ],
    ...[
      "Need.Key",
      "Rest.Key",
      "Rest.For",
      "PutBody.SpendAfter",
      "PatchBody.SpendAfter",
      "Bound.Period",
      "Limit.Period",
    ],
    ...[
      "BatchItem.RequestId",
      "LinesItem.RequestId",
      "LockBody.Lock",
      "LockBody.For",
      "HolderBody.Lock",
      "PauseBody.Reason",
      "CloseBody.KeepFor",
    ],
    ...["ResumeAllBody.URI", "ResumeAllBody.Error", "ResumeAllBody.Reason", "ResumeAllBody.Cursor"],
    ...["MemberBody.ID", "MemberBody.Peer", "MemberBody.API", "AddressBody.Peer", "AddressBody.API", "TransferBody.To"],
    ...["ConfigBody.BackupKeyFile", "ConfigBody.BackupTo", "ConfigBody.ValuesTo"],
  ];

  test("every text of a body is known to be a name or none", () => {
    const isText = ({ type, items, anyOf }: { type?: unknown; items?: object; anyOf?: object[] }): boolean =>
      [type].flat().includes("string") || (items !== undefined && isText(items)) || (anyOf ?? []).some(isText);
    // The names in the bodies for runs, definitions and limits reach the node as those of the other bodies do.
    const withParts = (body: BodyName): BodyName[] => [
      body,
      ...[...JSON.stringify(schemas[body]).matchAll(/schemas\/(\w+)/g)].flatMap(([, part]) =>
        withParts(part as BodyName),
      ),
    ];
    const bodies = routes.flatMap(({ path, body }) =>
      body && !/^\/(run|definition|limit$)/.test(path) ? withParts(body) : [],
    );
    const ofStates = [...new Set(bodies)].map((body) => [body, schemas[body]] as const);
    const found = ofStates.flatMap(([body, whole]) =>
      Object.entries(whole.properties ?? {}).flatMap(([member, schema]) =>
        isText(schema as object) ? [`${body}.${member}`] : [],
      ),
    );
    // The prefix is in the table of routes.
    const known = [
      ...Object.keys(named),
      ...texts,
      ...["HoldBody.Scope", "HoldBody.Reason", "EndHoldBody.Scope"],
      "BufferBody.Owner",
      "ResumeAllBody.Prefix",
      "BatchItem.Path",
      "LinesItem.Path",
    ].filter((one) => one !== "Spawn.Selects" && one !== "Case.Evict");
    expect([...found, "Case.Op"].sort()).toEqual(known.sort());
  });

  test("BufferBody.Owner", async () => {
    expect(await mayDo("writer", "PUT", "/channel/shop%2Fc", { Owner: "shop/1" })).toBe(true);
    expect(await mayDo("writer", "PUT", "/channel/shop%2Fc", { Owner: "bank/1" })).toBe(false);
  });

  test.each(Object.entries(named))("%s", async (member, body) => {
    const isPatch = member.startsWith("PatchBody");
    const inside = JSON.parse(JSON.stringify(body).replace("other", "shop/other")) as object;
    for (const [method, at] of [
      ["PUT", "/state/shop%2Ffields"],
      ["PATCH", "/state/shop%2Ffields"],
    ] as const) {
      if (isPatch !== (method === "PATCH")) continue;
      expect(await mayDo("writer", method, at, inside)).toBe(true);
      expect(await mayDo("writer", method, at, body)).toBe(false);
      expect(await mayDo("everything", method, at, body)).toBe(true);
    }
  });
});

describe("limits", () => {
  test("of requests a second, and of requests that wait", async () => {
    stopBudgetClock();
    use({ hasty: "write shop/ rate=5", patient: "write shop/ waits=1" });
    const many = await Promise.all(Array.from({ length: 8 }, () => ask("hasty", "GET", "/state?prefix=shop/")));
    expect(many.map(({ status }) => status).sort()).toEqual([...Array<number>(5).fill(200), 429, 429, 429]);
    expect(many.find(({ status }) => status === 429)?.headers.get("retry-after")).toBe("1");
    expect((await ask("hasty", "POST", "/pulse")).status).toBe(200);
    const waits = ["a", "b"].map((chan) => ask("patient", "POST", `/channel/shop%2F${chan}/recv?wait=30`));
    await Promise.race(waits);
    for (const chan of ["a", "b"]) await ask("patient", "POST", `/channel/shop%2F${chan}/close`);
    expect((await Promise.all(waits)).map(({ status }) => status).sort()).toEqual([200, 429]);
    for (let n = 0; n < 2; n++)
      expect((await ask("patient", "POST", "/channel/shop%2Fquiet/recv?wait=0.01")).status).toBe(409);
  });
});

test("a limit of states counts those that exist, also spawned ones", async () => {
  stopBudgetClock();
  use({ small: "write few/ states=3" });
  const put = async (id: string, ...spawned: readonly string[]) =>
    (await ask("small", "PUT", `/state/few%2F${id}`, { Spawn: spawned.map((one) => ({ ID: `few/${one}` })) })).status;
  expect([await put("1"), await put("2", "3", "4"), await put("2", "3"), await put("5")]).toEqual([201, 429, 201, 429]);
  expect((await ask("small", "DELETE", "/state/few%2F1?force=true")).status).toBe(200);
  vi.advanceTimersByTime(1);
  expect(await put("5")).toBe(201);
});

test("every change made with a token is a line in the log, without the token", async () => {
  use({ "the-token": "write shop/" });
  const before = server.logged.length;
  await ask("the-token", "GET", "/state/shop%2F9");
  await ask("the-token", "GET", "/state/poll?prefix=shop/");
  const ready = { Selects: [{ ID: "now", Cases: [{ Op: "default" }] }] };
  const put = await ask("the-token", "PUT", "/state/shop%2F9", ready);
  const poll = await ask("the-token", "GET", "/state/poll?prefix=shop/&wait=1");
  const line = { event: "change", address: "127.0.0.1" };
  const indexOf = ({ headers }: Response) => Number(headers.get("slct-index"));
  expect(server.logged.slice(before).map((text) => JSON.parse(text) as object)).toEqual([
    expect.objectContaining({ ...line, method: "PUT", path: "/state/shop%2F9", index: indexOf(put) }),
    expect.objectContaining({ ...line, method: "GET", path: "/state/poll", index: indexOf(poll) }),
  ]);
});

describe("the tokens file", () => {
  const hash = hashOf("secret");

  test("as people save it", () => {
    const text = `\ufeff# clients\r\n\r\nshop\twrite order/ paid-   read *  rate=10 ${hash.toUpperCase()}  \r\nshop  write order/ paid- read * rate=10 ${hashOf("new")}`;
    const [one, two] = parseTokens(text);
    const [read, write] = [[""], ["order/", "paid-"]];
    expect(one).toEqual({ name: "shop", hash, rights: { read, write, metrics: false, admin: false, rate: 10 } });
    expect(two?.rights).toEqual(one?.rights);
  });

  test("any prefix can be written", () => {
    const prefixes = ["", "read", "a b", "100%", "rate=3", "*", "订单/", "\u3000"];
    const written = writeRights({ read: [], write: prefixes, metrics: true, admin: false });
    expect(parseTokens(`all ${written} ${hash}`)[0]?.rights.write).toEqual(prefixes);
  });

  test.each([
    ["", "there is no token"],
    ["shop write order/ secret-token", "line 1: shop has no SHA-256 at its end: 64 hexadecimal digits"],
    [`shop order/ ${hash}`, 'line 1: "order/" is no right: read, write, metrics, admin, rate=, waits=, states='],
    [`a admin ${hash}\na metrics ${hash}`, "line 2: a has other rights in an earlier line"],
    [`a write 100% ${hash}`, 'line 1: "100%" is not well encoded: % is %25'],
  ])("%j is refused", (text, message) => {
    expect(() => parseTokens(text)).toThrow(message);
  });
});
