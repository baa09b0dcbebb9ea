/**
 * A client without a codec sends each verb of a run as one request below `/run`, and may lose its response.
 */
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { encrypted, type Client } from "../../../sdk/client.ts";
import { activity, Failure, object, typed, workflow } from "../../../sdk/sdk.ts";
import { createTestCluster } from "../../../src/testing/testing.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const shop = workflow("shop", { version: 1, signals: { go: typed<number>() } }, async (p, input: unknown) => {
  await p.step("first", () => input);
  if (input === "fail") await p.step("pay", () => Promise.reject(new Failure("declined")), { retry: { attempts: 1 } });
  if (input === "wait") await p.inbox("go");
  return "done";
});
const counter = object("counter", { version: 1 }, { initial: () => 0, handlers: { add: (o) => ++o.state } });
const stamp = activity("office", "stamp", { timeout: "1s", retry: { attempts: 2 } });

const headers = { "content-type": "application/json", authorization: "Bearer slct_test" };

/** The method and the route of each request of the test's own client. */
let sent: string[] = [];

function record(fault?: "lose"): void {
  sent = [];
  cluster.onRequest = ({ method, path, worker }) => {
    if (worker !== undefined) return undefined;
    const route = path.replace(/\?.*/, "").replace(/^\/(\w+)\/[^/]*%2F[^/]*/, "/$1/ID");
    return sent.push(`${method} ${route}`) === 1 ? fault : undefined;
  };
}

beforeEach(async () => {
  quietWorker({ workflows: [shop] });
  for (const id of ["fail", "wait", "end"]) await cluster.client.start(shop, id, { id });
  await cluster.client.start(shop, "wait", { id: "paused" });
  await cluster.untilQuiescent();
  await cluster.client.pauseState("shop/paused");
});

const created = { created: true };
const verbs: [string, string, (client: Client) => Promise<unknown>, unknown][] = [
  ["start", "PUT /run/ID", (client) => client.start(shop, new Date(0)), created],
  ["start by name", "PUT /run/ID", (client) => client.start("shop", 1), created],
  ["second start", "PUT /run/ID", (client) => client.start(shop, "end", { id: "end" }), { created: false }],
  ["restart", "PUT /run/ID", (client) => client.start(shop, 1, { id: "end", ifEnded: "restart" }), created],
  ["message", "PUT /run/ID", (client) => client.start(counter.of("a").add), created],
  ["activity", "PUT /run/ID", (client) => client.start(stamp, null), created],
  ["start and tell", "POST /run/ID/tell", (client) => client.startAndTell("shop", 1, "go", 1, { id: "new" }), created],
  ["tell", "POST /run/ID/tell", (client) => client.run("shop/wait").tell("go", 1), undefined],
  ["result", "GET /run/ID/result", (client) => client.run("shop/end").result(), "done"],
  ["get", "GET /run/ID", (client) => client.run("shop/end").get(), { Status: "completed" }],
  ["timeline", "GET /run/ID/timeline", (client) => client.getTimeline("shop/end"), { Cursor: null }],
  ["list", "GET /run", (client) => client.listRuns(), { Cursor: null }],
  ["cancel", "POST /run/ID/cancel", (client) => client.run("shop/wait").cancel(), true],
  ["cancel ahead", "POST /run/ID/cancel", (client) => client.run("shop/new").cancel(null, { ahead: true }), true],
  ["late cancel", "POST /run/ID/cancel", (client) => client.run("shop/end").cancel(), false],
  ["terminate", "POST /run/ID/terminate", (client) => client.run("shop/wait").terminate(), true],
  ["retry", "POST /run/ID/retry", (client) => client.run("shop/fail").retry(), true],
  ["preview", "POST /run/ID/retry", (client) => client.previewRetry("shop/fail"), { Again: [{ ID: "shop/fail" }] }],
  ["reset", "POST /run/ID/reset", (client) => client.run("shop/wait").reset("first"), { ID: "shop/wait" }],
  ["settle", "POST /run/ID/settle", (client) => client.run("shop/fail").settle("pay", { value: 1 }), { DryRun: false }],
  ["resume", "POST /run/ID/resume", (client) => client.run("shop/paused").resume(), true],
  ["fork", "POST /run/ID/fork", (client) => client.fork("shop/end", { id: "2" }), { id: "shop/2", ...created }],
  ["fork preview", "POST /run/ID/fork/preview", (client) => client.previewFork("shop/end"), { DryRun: true }],
  [
    "tell all",
    "POST /run/tell",
    (client) => client.changeRuns("tell", { type: "shop" }, { name: "x" }),
    { Refused: [] },
  ],
  ["retry all", "POST /run/retry", (client) => client.changeRuns("retry", { type: "shop" }), { Refused: [] }],
];

describe.each(verbs)("%s", (_, route, call, outcome) => {
  test("is one request", async () => {
    record();
    expect({ outcome: await call(cluster.client) }).toMatchObject({ outcome });
    expect(sent).toEqual([route]);
  });

  test("has the same outcome if its response is lost", async () => {
    record("lose");
    expect({ outcome: await cluster.complete(call(cluster.client)) }).toMatchObject({ outcome });
    expect(sent).toEqual([route, route]);
  });
});

test("an ask is one request", async () => {
  const requests = { open: { input: typed<null>(), output: typed<Date>() } };
  const desk = workflow("desk", { version: 1, requests }, async (p) => (await p.request("open")).reply(new Date(7)));
  quietWorker({ workflows: [desk] });
  const { id } = await cluster.client.start(desk);
  record();
  expect(await cluster.complete(cluster.client.run(id).ask("open", null))).toEqual(new Date(7));
  expect(sent).toEqual(["POST /run/ID/ask"]);
});

test("a second cancellation is false even if its response is lost", async () => {
  const { id } = await cluster.client.start("nobody");
  await cluster.client.run(id).cancel();
  record("lose");
  expect(await cluster.complete(cluster.client.run(id).cancel())).toBe(false);
});

test("a start and a signal take one entry each, and a lost response stores no second signal", async () => {
  const { client } = cluster;
  await client.listRuns();
  const before = client.index;
  const { id } = await client.start("nobody");
  expect(client.index).toBe(before + 1);
  // Only a real node lets the first signal share its entry with the making of the inbox.
  await client.run(id).tell("go", 0);
  const made = client.index;
  await client.run(id).tell("go", 1);
  expect(client.index).toBe(made + 1);
  record("lose");
  await cluster.complete(client.run(id).tell("go", 2));
  expect(await client.getChannel(`${id}/~in/go`)).toMatchObject({ Values: 3 });
});

test("a request ID may be any text, and two different ones never count as one", async () => {
  const { client } = cluster;
  const { id } = await client.start("nobody");
  const ids = ["k", "k ", " k", "注文-1", "注文-2", "pay–1", "a\nb", "x".repeat(129), "x".repeat(130)];
  for (const requestId of [...ids, ...ids]) await client.run(id).tell("go", 0, { requestId });
  expect(await client.getChannel(`${id}/~in/go`)).toMatchObject({ Values: ids.length });
});

test("a test cluster that asks for a version that is no longer served starts, signals and returns a result", async () => {
  const held = createTestCluster({ clusterVersion: 4 });
  onTestFinished(() => held.close());
  held.worker({ workflows: [shop] });
  const run = await held.client.start(shop, "wait");
  await run.tell("go", 1);
  expect(await held.complete(run.result())).toBe("done");
});

test("the wait for a result does not poll", async () => {
  const nap = workflow("nap", { version: 1 }, (p) => p.sleep("30s"));
  quietWorker({ workflows: [nap] });
  const run = await cluster.client.start(nap);
  record();
  await cluster.complete(run.result());
  expect(sent).toEqual(["GET /run/ID/result"]);
});

test("the response with a result does not grow with the input or the journal", async () => {
  const sizeAfter = async (input: string) => {
    const { id } = await cluster.client.start(shop, input);
    await cluster.untilQuiescent();
    const response = await cluster.fetch(`http://test/run/app:${encodeURIComponent(id)}/result`, { headers });
    const text = await response.text();
    expect(JSON.parse(text)).toMatchObject({ Status: "completed", Output: "done" });
    return text.length;
  };
  expect(await sizeAfter('"},\\'.repeat(2000))).toBe(await sizeAfter("x"));
});

test("a codec for all values still lets the node start and signal, and no request has plain text", async () => {
  const client = cluster.newClient({ codec: encrypted(new Uint8Array(32), { covers: "all" }) });
  await client.listRuns();
  const bodies: string[] = [];
  cluster.onRequest = ({ method, path, body }) => void bodies.push(`${method} ${path.slice(0, 5)} ${body}`);
  const run = await client.start("nobody", { secret: new Date(0) }, { headers: { user: "secret" } });
  await run.tell("go", { secret: new Date(0) });
  expect(bodies.map((body) => body.split(" ", 2).join(" "))).toEqual(["PUT /run/", "POST /run/"]);
  await run.reset("start", { reason: "secret" });
  expect(bodies.join()).not.toContain("secret");
});

test.each([
  { seed: 1 },
  { seed: "a", needs: [null] },
  { seed: "a", needs: [{ Limit: "slct.limit/a", Key: 1 }] },
  { seed: "a", needs: [{ Limit: "slct.limit/a", Full: "never" }] },
  { seed: "a", defaults: 1 },
])("a start with the wrong Code %j is refused", async (Code) => {
  const init = { method: "PUT", headers, body: JSON.stringify({ Code }) };
  expect((await cluster.fetch("http://test/run/app:shop%2Fbad", init)).status).toBe(400);
});
