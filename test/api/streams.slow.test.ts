/** The route of docs/api/runs.md. Who may use it: access.test.ts. */
import { expect, test } from "vitest";
import type { StreamOut } from "../../runs/format/values/streams.ts";
import { channel, encrypted, workflow } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";
import { ask, run } from "./run-fixture.ts";

useTestCluster({ namespace: "shop" });

const told = channel<string[]>("say");

/** It publishes each list of words that it is told in one step, until the list is empty. */
const talk = workflow("talk", { version: 1 }, async (p) => {
  for (let words: string[]; (words = await p.inbox(told)).length > 0;)
    await p.step("say", async ({ publish }) => {
      for (const word of words) await publish("words", word, { buffered: true });
    });
});
const path = `${run("talk/1")}/stream/words`;

async function say(words: string[], client = cluster.client): Promise<void> {
  await client.startAndTell(talk, null, told, words, { id: "1", ifEnded: "restart" });
  await cluster.untilQuiescent();
}

async function page(query = ""): Promise<StreamOut> {
  return (await ask(`GET ${path}?${query}`)).body as unknown as StreamOut;
}

function events(lastId?: string): Promise<Response> {
  const headers = { authorization: "Bearer slct_test", accept: "text/event-stream" };
  return cluster.fetch(`http://memory${path}?from=0`, {
    method: "GET",
    headers: { ...headers, ...(lastId && { "last-event-id": lastId }) },
  });
}

test("pages have limits, wait for a value, and write nothing", async () => {
  quietWorker({ workflows: [talk] });
  await say(Array.from({ length: 1200 }, (_, n) => `${n}`));
  await say(Array.from({ length: 5 }, () => "x".repeat(400_000)));
  const index = async () => (await ask(`GET ${path}?limit=1`)).headers.get("slct-index");
  await cluster.advance("10s");
  const before = await index();
  const outline = ({ Values, Next, More, Ended }: StreamOut) => [Values[0]?.Offset, Next, More, Ended];
  const queries = ["", "from=155&limit=2", "from=1200", "from=1203", "from=5000", "from=1205&wait=1"];
  const pages = Promise.all(queries.map(page));
  await cluster.advance("2s");
  expect((await pages).map(outline)).toEqual([
    [0, 1000, true, false],
    [155, 157, true, false],
    [1200, 1203, true, false],
    [1203, 1205, false, false],
    [undefined, 5000, false, false],
    [undefined, 1205, false, false],
  ]);
  expect(await index()).toBe(before);
  const waiting = page("from=1205&wait=30");
  await say(["last"]);
  expect((await waiting).Values).toMatchObject([{ Offset: 1205, Value: "last", StepName: "say", Attempt: 1 }]);
  await say([]);
  expect(outline(await page("from=1206&wait=30"))).toEqual([undefined, 1206, false, true]);
});

test("events go on after their last ID, have heartbeats, and stop a browser after the end", async () => {
  quietWorker({ workflows: [talk] });
  await say(["a", "b"]);
  const { Run } = await page();
  const text = (await events(`${Run}:1`)).text();
  await cluster.advance("16s");
  await say(["c\n\ndata: 1"]);
  await say([]);
  expect((await text).replaceAll(Run, "R").split("\n\n")).toEqual([
    'id: R:2\ndata: {"Offset":1,"Value":"b","Step":"2","StepName":"say","Attempt":1,"Run":"R"}',
    "id: R:2\n: still here",
    'id: R:3\ndata: {"Offset":2,"Value":"c\\n\\ndata: 1","Step":"4","StepName":"say","Attempt":1,"Run":"R"}',
    'event: end\nid: R:3:end\ndata: {"Run":"R","Next":3}',
    "",
  ]);
  expect((await events(`${Run}:3:end`)).status).toBe(204);
});

test("a reader of a run that is gone gets nothing of the next one, also in the same millisecond", async () => {
  quietWorker({ workflows: [talk] });
  await say(["a"]);
  const { Run } = await page();
  const following = (await events()).text();
  await cluster.client.deleteState("talk/1", { force: true });
  await say(["x", "y"]);
  expect(await following).toMatch(/"Value":"a".*\n\nevent: error\ndata: .*"not_found".*\n\n$/);
  expect((await events(`${Run}:1`)).status).toBe(404);
  const refusal = { code: "not_found", detail: expect.stringContaining("a new run") as string };
  expect((await ask(`GET ${path}?from=1&run=${Run}`)).body).toMatchObject(refusal);
});

test("encoded batches are passed on", async () => {
  const codec = encrypted(new Uint8Array(16));
  quietWorker({ workflows: [talk], codec });
  for (const word of "abc") await say([word], cluster.newClient({ codec }));
  const Batches = [1, 2].map((Offset) => ({ Offset, Encoded: { codec: "aes-gcm:1" } }));
  expect(await page("from=1")).toMatchObject({ Values: [], Batches, Next: 3 });
});

test("wrong requests are refused", async () => {
  await say([]);
  const statuses = [ask(`GET ${path}?from=-1`), events("17"), ask(`GET ${run("talk/2")}/stream/words`)];
  expect((await Promise.all(statuses)).map(({ status }) => status)).toEqual([400, 400, 404]);
});
