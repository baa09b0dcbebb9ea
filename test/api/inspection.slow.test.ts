/**
 * The routes of docs/reference/routes.md with plain states. Every response is also held against its schema.
 */
import { Ajv } from "ajv";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { TokenList } from "../../api/access/token-list.ts";
import { hashOf, parseTokens } from "../../api/access/tokens.ts";
import { schemas, type ResponseName, type Responses } from "../../api/contract.ts";
import { Client, ready, recv, select, send, statePath } from "./behaviour/client.ts";
import { startLocalServer, type LocalServer } from "./local-server.ts";

const ajv = new Ajv({ allowUnionTypes: true });
let server: LocalServer;
let tokens: TokenList;
const http = new Client(() => ({ url: server.url, attemptsMax: 3 }));

async function read<Name extends ResponseName>(name: Name, path: string): Promise<Responses[Name]> {
  const { body, text } = await http.get(path, { headers: { authorization: "Bearer shop" } });
  expect(ajv.validate(schemas[name], body), text).toBe(true);
  return body as Responses[Name];
}
const why = (id: string) => read("Why", `${statePath(id)}/why`);
const findings = async (query = "") => (await read("Findings", `/findings${query}`)).Findings;
const start = (id: string, ...cases: object[]) => http.put(id, { Selects: [select("1", ...cases)] });
async function next(id: string, ...cases: object[]) {
  const { Lock, Version } = await http.take(id);
  expect((await http.put(id, { Lock, Selects: [select(`v${Version}`, ...cases)] })).status).toBe(200);
}

/** Each sends to the other once. Then both receive. */
async function deadlock(a: string, b: string, ...more: object[]) {
  await start(a, send("shop/x", 1));
  await start(b, recv("shop/x"));
  await next(b, send("shop/y", 2));
  await next(a, recv("shop/y"));
  await next(a, recv("shop/y"));
  await next(b, recv("shop/x"), ...more);
}

describe("inspection", () => {
  beforeEach(async () => {
    tokens = new TokenList();
    server = await startLocalServer({ tokens });
  });
  afterEach(() => server.close());

  test("the history names the other side and the worker, and never the lock", async () => {
    await http.put("a", {
      Selects: [select("1", send("x", 1))],
      Spawn: [{ ID: "b", Selects: [select("1", recv("x"))] }],
    });
    const headers = { "Slct-Worker": Buffer.from("工人 1").toString("latin1") };
    const { Lock } = (await http.post("/state/b/lock", {}, { headers })).body;
    expect(await why("b")).toMatchObject({ Status: "running", Worker: "工人 1", Attempt: 1 });
    expect(JSON.stringify([await why("b"), await read("Timers", "/timers")])).not.toContain(Lock);
    await http.put("b", { Lock });
    const { Changes } = await read("History", "/state/b/history");
    expect(JSON.stringify(Changes)).not.toContain(Lock);
    expect(Changes.toReversed()).toMatchObject([
      { Kind: "created", Other: { ID: "a" } },
      { Kind: "received", Chan: "x", Select: "1", Other: { ID: "a" } },
      { Kind: "handed_out", Worker: "工人 1" },
      { Kind: "put_back" },
      { Kind: "done" },
    ]);
  });

  test("the history keeps the last 100 changes, and goes with its state", async () => {
    await start("a", recv("x"));
    for (let n = 0; n < 130; n++) {
      await server.node.submit({ kind: "pause", id: "a", reason: `${n}\n` });
      await server.node.submit({ kind: "resume", id: "a" });
    }
    const first = await read("History", "/state/a/history?limit=60");
    const rest = await read("History", `/state/a/history?cursor=${first.Cursor}`);
    const reasons = [...first.Changes, ...rest.Changes].flatMap(({ Reason }) => Reason ?? []);
    expect(reasons).toEqual(Array.from({ length: 50 }, (_, n) => `${129 - n}\n`));
    expect(rest).toMatchObject({ Total: 261, Cursor: null });
    await http.delete("/state/a?force=true");
    expect(server.node.view.entries().map(([key]) => key)).toEqual(["m"]);
    expect((await http.get("/state/a/history")).status).toBe(404);
  });

  test("earlier partners make a deadlock, which is reported once, until a value breaks it", async () => {
    await deadlock("a", "b");
    await start("c", recv("shop/x"));
    expect(await findings()).toMatchObject([{ Kind: "circle", Members: ["a", "b"] }]);
    expect(await why("c")).toMatchObject({ Circle: { Members: ["a", "b"] }, Waits: [{ Place: 2, Of: 2 }] });
    await http.send("shop/x", 1);
    expect(await findings()).toEqual([]);
  });

  test("owners and names make a deadlock without any traffic", async () => {
    await http.put("a", { Own: ["booked"], Selects: [select("1", recv("from-b"))] });
    await start("b", send("c/in", 1));
    await start("c", recv("booked"));
    expect((await why("a")).Circle?.Links?.map(({ Because }) => Because)).toEqual(["name", "name", "owner"]);
  });

  test.each(["input", "c/out"])(
    "it is no deadlock if a member also listens to %s, where somebody can act",
    async (chan) => {
      await start("c", recv("input"));
      await http.send("input", 1);
      await deadlock("a", "b", recv(chan));
      expect((await why("a")).Circle).toBeUndefined();
      expect(await findings("?older=0")).toEqual([]);
    },
  );

  test("a deadlock with a timer is a finding only when it is old", async () => {
    await deadlock("a", "b", { Op: 3, At: 4e12 });
    expect((await why("a")).Circle?.Until).toBe(4e12);
    expect(await findings()).toEqual([]);
    expect(await findings("?older=0")).toHaveLength(1);
  });

  test("orphans, full buffers and failures, page by page", async () => {
    await start("alone", recv("approved"));
    await start("patient", recv("paid"), { Op: 3, After: "1 day" });
    await http.put("broken", { Failed: true });
    await http.put("stopped", { Selects: [ready("1")] });
    await http.call("PUT", "/state/stopped/pause");
    await http.call("PUT", "/channel/box", { Buffer: 1 });
    for (const id of ["up-1", "up-2"]) await start(id, send("box", 1));
    const found: string[] = [];
    for (let cursor: string | null = ""; cursor !== null;) {
      const page: Responses["Findings"] = await read("Findings", `/findings?older=0&limit=1&cursor=${cursor}`);
      found.push(...page.Findings.map(({ Kind, Members }) => `${Kind} ${Members.join()}`));
      cursor = page.Cursor;
    }
    expect(found).toEqual(["failed broken", "full up-2", "orphan alone"]);
    expect(await findings()).toMatchObject([{ Kind: "failed" }]);
  });

  test("a channel shows its queue, its buffer and its traffic", async () => {
    await http.call("PUT", "/channel/box", { Buffer: 2 });
    for (const id of "abcdefg") await start(id, send("box", id));
    await http.recv("box");
    const places = await Promise.all([..."defg"].map(async (id) => (await why(id)).Waits[0]?.Place));
    expect(places).toEqual([1, 2, 3, 4]);
    const { Cursor } = await read("Waiters", "/channel/box/waiters?limit=3");
    const rest = await read("Waiters", `/channel/box/waiters?cursor=${Cursor}`);
    expect(rest).toMatchObject({ Waiters: [{ Op: "send", Who: { ID: "g" } }], Cursor: null });
    const { Values } = await read("Values", "/channel/box/values");
    expect(Values).toMatchObject([{ Text: '"b"', From: { ID: "b" } }, { Text: '"c"' }]);
    const { Senders, HandOvers, Minutes } = await read("Traffic", "/channel/box/traffic");
    expect(Senders.map(({ ID }) => ID)).toEqual(["c", "b", "a"]);
    expect(HandOvers).toMatchObject([{ From: { ID: "a" }, To: { Kind: "request" } }]);
    expect(Minutes.reduce((sum, { Sent }) => sum + Sent, 0)).toBe(3);
  });

  test("similar waits are one group with a usual sender, and timers come in their order", async () => {
    for (const n of [1, 2, 3, 4]) await start(`order-${n}`, recv(`paid-${n}`), { Op: 3, At: 4e12 - n });
    await http.put("bank", { Selects: [select("1", send("paid-1", 1)), select("2", send("paid-2", 1))] });
    expect((await read("Groups", "/waits")).Groups).toMatchObject([
      { States: "order-*", Chans: "paid-*", Count: 2, Oldest: "order-3", Partners: [{ ID: "bank", Count: 2 }] },
    ]);
    const first = await read("Timers", "/timers?limit=1");
    const rest = await read("Timers", `/timers?cursor=${first.Cursor}`);
    expect([...first.Timers, ...rest.Timers].map(({ ID }) => ID)).toEqual(["order-4", "order-3"]);
  });

  test("a long deadlock is found, and a search that ends early says so", async () => {
    for (const [name, size] of Object.entries({ ring: 300, huge: 2500 }))
      for (let n = 0; n < size; n++) {
        const cases = [{ op: "recv", chan: `${name}${(n + 1) % size}/out` } as const];
        await server.node.submit({
          kind: "put",
          id: name + n,
          digest: "",
          selects: [{ id: "1", choice: "order", cases }],
        });
      }
    expect((await why("ring7")).Circle?.Members).toHaveLength(300);
    expect(await why("huge7")).toMatchObject({ Complete: false });
  });

  test("a token learns its rights, and no name outside of them", async () => {
    expect(await read("Token", "/token")).toMatchObject({ Name: null, Admin: true });
    await deadlock("shop/a", "secret", { Op: 3, After: "1 day" });
    await start("shop/c", recv("secret-chan"));
    await http.call("PUT", "/channel/shop%2Fbox", { Buffer: 1 });
    await start("secret-2", send("shop/box", 1));
    tokens.use(parseTokens(`shop read shop/ ${hashOf("shop")}`));
    expect(await read("Token", "/token")).toEqual({
      Name: "shop",
      Read: ["shop/"],
      Write: [],
      Metrics: false,
      Admin: false,
    });
    expect(await why("shop/a")).toMatchObject({ Complete: false, Waits: [{ Partners: [{ Kind: "hidden" }] }] });
    const responses = await Promise.all([
      why("shop/a"),
      why("shop/c"),
      findings("?prefix=shop/&older=0"),
      read("History", "/state/shop%2Fa/history"),
      read("Traffic", "/channel/shop%2Fx/traffic"),
      read("Waiters", "/channel/shop%2Fx/waiters"),
      read("Values", "/channel/shop%2Fbox/values"),
      read("Groups", "/waits?prefix=shop/"),
      read("Timers", "/timers?prefix=shop/"),
    ]);
    expect(JSON.stringify(responses)).not.toContain("secret");
  });
});
