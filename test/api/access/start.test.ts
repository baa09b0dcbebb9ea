/**
 * The right `start`: in the tokens file, over HTTP, in the client and in the gateway.
 */
import { beforeEach, describe, expect, test } from "vitest";
import { parseRights, writeRights } from "../../../api/access/tokens.ts";
import { createClient, encrypted, external, ingress, workflow, type StandardSchema } from "../../../sdk/sdk.ts";
import { TokenFixture } from "../token-fixture.ts";

const api = new TokenFixture();
const ask = api.ask.bind(api);
const statusOf = async (...request: Parameters<typeof ask>) => (await ask(...request)).status;
beforeEach(() =>
  api.use({ web: "start order/ shop:order/ slct.", both: "start order/ read order/", graphs: "metrics" }),
);

test.each([
  ["start a/ b/ read c/", { start: ["a/", "b/"], read: ["c/"], write: [] }, 0],
  ["write start a/", { read: [], write: ["start", "a/"] }, 0],
  ["read a/ start", { read: ["a/", "start"], write: [] }, 0],
  ["write a/ start b/", { read: [], write: ["a/", "start", "b/"] }, 1],
])("the rights %s", (text, expected, slipCount) => {
  const slips: string[] = [];
  const rights = parseRights(text.split(" "), (slip) => slips.push(slip));
  expect(rights).toEqual({ ...expected, metrics: false, admin: false });
  expect(parseRights(writeRights(rights).split(" "), (slip) => slips.push(slip))).toEqual(rights);
  expect(slips).toHaveLength(slipCount);
});

describe("over HTTP", () => {
  test("a start and its repetition show only the ID, unless the token may read", async () => {
    const start = (token: string, Input: unknown) => ask(token, "PUT /run/order%2F1", { Input });
    expect(await start("web", "secret")).toEqual({ status: 201, body: { ID: "order/1" } });
    expect(await start("web", "secret")).toEqual({ status: 200, body: { ID: "order/1" } });
    const other = await start("web", "other");
    expect([other.status, JSON.stringify(other.body).includes("secret")]).toEqual([409, false]);
    expect(await start("both", "secret")).toMatchObject({ status: 200, body: { Input: "secret" } });
  });

  test("all else is refused", async () => {
    await ask("web", "PUT /run/order%2F1");
    const requests: readonly (readonly [string, object?])[] = [
      ["PUT /run/pay%2F1"],
      ["PUT /run/slct.schedule%2Fx"],
      ["PUT /run/order%2F2", { Callback: { Type: 1, URI: "https://example.org/" } }],
      ["PUT /run/order%2F2", { Labels: { slct: "owed" } }],
      ["PUT /run/order%2F2", { Input: { $slct: "history", chan: "order/1/~history", last: "x" } }],
      ["POST /run/order%2F2/tell", { Inbox: "a", Start: {} }],
      ["POST /run/order%2F1/terminate"],
      ["GET /run/order%2F1"],
      ["GET /run?prefix=order/"],
      ["PUT /state/order%2F2", { Data: {} }],
      ["POST /channel/order%2F1%2Fx/close"],
      ["GET /state/poll?prefix=order/"],
      ["PUT /definition/order", { Version: "1" }],
      [`GET /value/slctv1~c~~1~${"0".repeat(24)}~${"0".repeat(64)}`],
      ["POST /session", { Workflows: [] }],
    ];
    for (const [request, body] of requests) expect(await statusOf("web", request, body), request).toBe(403);
    expect(await statusOf("graphs", "POST /session", { Workflows: [] })).toBe(403);
  });

  test("its runs count as its states, and it may upload an input", async () => {
    api.use({ web: "states=1 start order/" });
    expect([await statusOf("web", "PUT /run/order%2F1"), await statusOf("web", "PUT /run/order%2F2")]).toEqual([
      201, 429,
    ]);
    expect((await ask("web", `PUT /value/${"0".repeat(64)}`, {})).body["code"]).toBe("no_store");
  });
});

describe("in TypeScript", () => {
  const order = workflow("order", { version: 2 }, (_, input: unknown) => Promise.resolve(input));
  const inCents: StandardSchema = {
    "~standard": { version: 1, vendor: "test", validate: (euros) => ({ value: 100 * Number(euros) }) },
  };
  const converting = { name: "order", version: "2", accepts: inCents };
  const clientOf = (token: string, options = {}) => createClient({ endpoints: api.server.url, token, ...options });

  test("a start keeps its options, and a second one has no effect", async () => {
    const web = clientOf("web", { namespace: "shop" });
    const options = { id: "1", labels: { id: "7" }, priority: 3, headers: { id: "x" }, timeout: "1h" };
    expect(await web.start(order, { n: 1 }, options)).toEqual({ id: "order/1", created: true });
    expect(await web.start("order", { n: 1 }, options)).toEqual({ id: "order/1", created: false });
    await expect(web.start(order, { n: 2 }, options)).rejects.toMatchObject({ code: "exists" });
    await expect(web.start(order, { n: 2 }, { ...options, request: 2 })).rejects.toMatchObject({ code: "exists" });
    expect(await clientOf("ops").getState("shop:order/1")).toMatchObject({
      Labels: { id: "7" },
      Priority: 3,
      Data: { version: "2", input: { n: 1 }, raw: "outside", headers: { id: "x" }, timeoutMs: 3_600_000 },
    });
  });

  test("what the node would start differently is refused", async () => {
    const web = clientOf("web");
    await expect(web.start(converting, 500)).rejects.toThrow("its schema converts a value");
    await expect(web.start(order, 1, { ifEnded: "restart" })).rejects.toThrow("the right write for a restart");
    expect((await clientOf("ops").listRuns()).Runs).toEqual([]);
    expect((await web.start(external(converting), 5)).created).toBe(true);
  });

  test("a codec hides the input and the headers", async () => {
    const codec = encrypted(new Uint8Array(32));
    const { id } = await clientOf("web", { codec }).start(order, "secret", { headers: { user: "secret" } });
    expect(JSON.stringify(await clientOf("ops").getState(id))).not.toContain("secret");
    expect((await clientOf("ops", { codec }).run(id).get()).Input).toBe("secret");
  });

  test("the gateway accepts a call, and leaves the schema to the worker", async () => {
    const gateway = ingress({ services: [{ name: "shop", handlers: { order: converting } }], client: clientOf("web") });
    const post = async (body: string) => {
      const init = { method: "POST", headers: { "idempotency-key": "1" }, body };
      return (await gateway(new Request("http://gateway/shop/order", init))).status;
    };
    expect([await post("5"), await post("5"), await post("6")]).toEqual([202, 202, 409]);
    expect((await gateway(new Request("http://gateway/shop/order/1"))).status).toBe(403);
    expect((await clientOf("ops").run("order/1").get()).Input).toBe(5);
  });
});
