/**
 * Runs by callback: what is stored, and whose calls are taken.
 */
import { cluster, until, useTestCluster } from "../cluster-fixture.ts";
import { createServer } from "node:http";
import { describe, expect, test } from "vitest";
import { createClient, type Fetch } from "../../../sdk/client.ts";
import {
  activity,
  Failure,
  implement,
  nodeHandler,
  workflow,
  serve,
  type RunContext,
  type ServeOptions,
} from "../../../sdk/sdk.ts";
import { memoryFetch } from "../../../src/testing/memory-fetch.ts";
import { callAll, callOnce, otherSecret, secret, signedCall } from "./calls.ts";

const callback = "http://app/slct";

useTestCluster({ namespace: undefined });

/** A handler with one run, which is started: under the key 1. */
async function served<T>(run: (p: RunContext) => Promise<T>, options: Partial<ServeOptions> = {}) {
  const definition = workflow<null, T>("served", { version: 1 }, run);
  const warnings: string[] = [];
  const warn = (message: string) => void warnings.push(message);
  const handler = serve({
    ...{
      workflows: [definition],
      secrets: [secret],
      client: cluster.client,
      clock: cluster.time,
      guard: "throw",
      warn,
    },
    ...options,
  });
  const { id } = await cluster.client.start(definition, null, { id: "1", callback });
  return { id, handler, warnings, result: () => cluster.client.run<T>(id).result({ wait: 0 }) };
}

describe("everything is stored by requests", () => {
  test("the sender of a value, and its receipt", async () => {
    const { id, handler, result } = await served(async (p) => {
      if (p.info.key === "1") return (await p.send("jobs", "tea", { receipt: true })).receiver;
      const r = await p.select({ job: p.recv("jobs") });
      return r.ok ? r.from : "closed";
    });
    const other = await cluster.client.start({ name: "served", version: "1" }, null, { id: "2", callback });
    for (const one of [id, other.id, id]) await callAll(cluster, handler, one);
    expect([await result(), await other.result({ wait: 0 })]).toEqual([other.id, id]);
  });

  test("R17 steps, timers, channels, children", async () => {
    const child = workflow("served-child", { version: 1 }, (p, n: number) => p.step("double", () => n * 2));
    let runs = 0;
    const { id, handler, result } = await served(
      async (p) => {
        const first = await p.step("count", () => ++runs);
        await p.sleep("1s");
        p.vars["phase"] = "asked";
        const word = await p.recv<string>("words");
        return [first, word, p.spawn(child, 4).id];
      },
      { cached: 0 },
    );
    expect(await callAll(cluster, handler, id)).toEqual([204]);
    await cluster.advance("1s");
    expect(await callAll(cluster, handler, id)).toEqual([204]);
    expect(await cluster.client.run(id).vars()).toEqual({ phase: "asked" });
    await cluster.client.send("words", "go");
    expect(await callAll(cluster, handler, id)).toEqual([204]);
    const [count, word, childId] = await result();
    expect([count, word, runs]).toEqual([1, "go", 1]);
    const spawned = await cluster.client.getState(String(childId));
    expect([spawned.Status, spawned.Callback?.URI]).toEqual(["pending", callback]);
  });

  test("a step that failed is tried again by a later call", async () => {
    let runs = 0;
    const { id, handler, result } = await served((p) =>
      p.step("flaky", () => {
        if (++runs < 3) throw new Error("not yet");
        return runs;
      }),
    );
    for (let call = 0; call < 3; call++) {
      expect(await callAll(cluster, handler, id)).toEqual([204]);
      await cluster.advance("5s");
    }
    expect(await result()).toBe(3);
  });

  test("its end, with everything that was open", async () => {
    const { id, handler, result } = await served(async (p) => {
      void p.go((p) => p.recv("never"));
      await p.sleep("1s");
      throw new Failure("enough", { code: "stop" });
    });
    await callAll(cluster, handler, id);
    await cluster.advance("1s");
    await callAll(cluster, handler, id);
    await expect(result()).rejects.toMatchObject({ code: "stop" });
    expect((await cluster.client.getState(id)).Selects).toEqual([]);
  });
});

test("a task that the handler lacks has a problem, and a worker gets it when its callback is removed", async () => {
  const print = activity<null, string>("print", "pdf");
  const { client } = cluster;
  const { id, handler, result } = await served(async (p) => await p.call(print, null), { client });
  cluster.worker({ activities: [implement(print, () => "printed")] });
  await callAll(cluster, handler, id);
  const task = (await client.run(id).get()).Now?.[0]?.Child ?? "";
  await callOnce(cluster, handler, task);
  expect((await client.run(task).get()).Problem?.Message).toMatch(/no such queue.*Add its code to .* `serve`/);

  await client.pauseState(task, "wrong receiver");
  await client.resumeStates({ prefix: task, reason: "wrong receiver", callback: null });
  await cluster.advance("10s");
  await callAll(cluster, handler, id);
  expect(await result()).toBe("printed");
});

test("no handler is made without endpoints", () => {
  expect(() => serve({ secrets: [secret] })).toThrow("serve needs `endpoints` or a `client`");
});

test("what takes longer than a response may goes on after 202", async () => {
  let finish: ((value: string) => void) | undefined;
  const works: Promise<void>[] = [];
  const { id, handler, result } = await served(
    (p) => p.step("slow", () => new Promise<string>((resolve) => (finish = resolve))),
    { client: cluster.client, respondWithin: "2s", waitUntil: (work) => void works.push(work) },
  );
  const response = callOnce(cluster, handler, id);
  await until(() => finish !== undefined);
  const end = cluster.time.now() + 2000;
  while ((cluster.time.nextMs ?? Infinity) <= end) cluster.time.step(cluster.time.nextMs ?? end);
  expect(await response).toBe(202);
  await expect(result()).rejects.toMatchObject({ code: "not_ready" });
  finish?.("done");
  await Promise.all(works);
  expect(await result()).toBe("done");
});

describe("calls are refused", () => {
  const ask = async (make: (at: number) => Request | Promise<Request>, options: Partial<ServeOptions> = {}) => {
    const { handler } = await served(() => Promise.resolve("done"), options);
    return (await handler(await make(cluster.time.now()))).status;
  };
  const state = () => cluster.client.takeLock("served/1");
  const fiveMinutes = 300_000;

  test.each<[string, (at: number) => Promise<Request>, number]>([
    ["signed", async (at) => signedCall(await state(), [secret], at), 204],
    ["signed with a secret that comes", async (at) => signedCall(await state(), [otherSecret, secret], at), 204],
    ["signed with another secret", async (at) => signedCall(await state(), [otherSecret], at), 401],
    ["not signed", async (at) => signedCall(await state(), [], at), 401],
    ["five minutes old", async (at) => signedCall(await state(), [secret], at - fiveMinutes), 204],
    ["older", async (at) => signedCall(await state(), [secret], at - fiveMinutes - 1000), 401],
    ["of the future", async (at) => signedCall(await state(), [secret], at + fiveMinutes + 1000), 401],
  ])("or taken, if %s", async (_, make, status) => {
    expect(await ask(make)).toBe(status);
  });

  test("if the body or the ID is another than was signed", async () => {
    const changed = async (at: number, change: (headers: Headers, body: string) => string) => {
      const call = signedCall(await state(), [secret], at);
      const body = change(call.headers, await call.text());
      return new Request(call.url, { method: "POST", body, headers: call.headers });
    };
    expect(await ask((at) => changed(at, (_, body) => body.replace('"input":null', '"input":true')))).toBe(401);
    await cluster.client.deleteState("served/1", { force: true });
    const another = (headers: Headers, body: string) => (headers.set("webhook-id", "served%2F2:1"), body);
    expect(await ask((at) => changed(at, another))).toBe(401);
  });

  test("if they are no calls", async () => {
    const unsigned = { secrets: [], unsigned: true };
    expect(await ask(() => new Request(callback), unsigned)).toBe(405);
    await cluster.client.deleteState("served/1", { force: true });
    expect(await ask(() => new Request(callback, { method: "POST", body: "{" }), unsigned)).toBe(400);
  });

  test("while a secret is replaced both are taken", async () => {
    const make = async (at: number) => signedCall(await state(), [otherSecret], at);
    expect(await ask(make, { secrets: [secret, otherSecret] })).toBe(204);
  });

  test("for a run that is not here another time, for one that breaks the rules for good", async () => {
    const { id, handler, warnings } = await served(async (p) => {
      await p.sleep("1s");
      return crypto.getRandomValues(new Uint8Array(1));
    });
    const other = workflow("elsewhere", { version: 1 }, () => Promise.resolve());
    const { id: unknown } = await cluster.client.start(other, null, { id: "1", callback });
    expect(await callOnce(cluster, handler, unknown)).toBe(204);
    expect((await cluster.client.getState(unknown)).Status).toBe("pending");
    expect(await callOnce(cluster, handler, id)).toBe(204);
    await cluster.advance("1s");
    expect(await callOnce(cluster, handler, id)).toBe(204);
    await expect(cluster.client.run(id).result()).rejects.toThrow("is paused");
    expect(warnings.length).toBe(2);
  });

  test("and no handler is made without secrets, or with what is none", () => {
    expect(() => serve({ workflows: [] })).toThrow("secrets");
    expect(() => serve({ client: cluster.client, secrets: ["secret"] })).toThrow("whsec_");
    expect(() => serve({ client: cluster.client, secrets: ["whsec_%"] })).toThrow("whsec_");
  });
});

test("as a handler for node:http, and what is built on it", async () => {
  const { id, handler, result } = await served(() => Promise.resolve("ünï"));
  const server = createServer(nodeHandler(handler));
  const memory = memoryFetch(server);
  const state = await cluster.client.takeLock(id);
  const call = signedCall(state, [secret], cluster.time.now());
  const headers = Object.fromEntries(call.headers);
  const response = await memory.fetch("http://app/slct", { method: "POST", headers, body: await call.text() });
  expect(response.status).toBe(204);
  expect(await result()).toBe("ünï");
  const get = await memory.fetch("http://app/slct", { method: "GET" });
  expect([get.status, get.headers.get("allow")]).toEqual([405, "POST"]);
  const big = await memory.fetch("http://app/slct", { method: "POST", body: "x".repeat(9 * 1024 * 1024) });
  expect(big.status).toBe(413);
  memory.close();
});

test("W8 behind a body parser, the handler for node:http says what is wrong", async () => {
  const { handler } = await served(() => Promise.resolve("never"));
  const handle = nodeHandler(handler);
  const server = createServer((req, res) => void req.resume().once("end", () => handle(req, res)));
  const memory = memoryFetch(server);
  const response = await memory.fetch("http://app/slct", { method: "POST", body: "{}" });
  expect(response.status).toBe(500);
  expect(await response.text()).toContain("before any body parser");
  memory.close();
});

test("a call after an outage continues with the result that an earlier call has kept", async () => {
  let [charges, isDown] = [0, false];
  const fetch: Fetch = (url, init) =>
    isDown ? Promise.reject(new TypeError("fetch failed")) : cluster.fetch(url, init);
  const client = createClient({ endpoints: "http://slct", fetch, clock: cluster.time });
  const charge = (p: RunContext) => p.step("charge", () => ((isDown = charges === 0), (charges += 1)));
  // The check of a signature takes real time, in which the test's clock could run ahead of the second call.
  const { id, handler, result } = await served(charge, { client, secrets: [], unsigned: true });
  const first = callOnce(cluster, handler, id);
  await until(() => isDown);
  await cluster.advance("2m");
  isDown = false;
  expect([await first, await cluster.complete(callOnce(cluster, handler, id))]).toEqual([202, 204]);
  expect([await result(), charges]).toEqual([1, 1]);
});

test("a handler releases a run that is held during its call", async () => {
  const steps: string[] = [];
  const { id, handler, warnings } = await served(async (p) => {
    await p.step("charge", async () => (steps.push("charge"), void (await cluster.client.hold("served/"))));
    await p.step("ship", () => void steps.push("ship"));
  });
  expect([await callOnce(cluster, handler, id), steps]).toEqual([204, ["charge"]]);
  await cluster.client.release("served/");
  await callAll(cluster, handler, id);
  expect([(await cluster.client.run(id).get()).Status, steps, warnings]).toEqual(["completed", ["charge", "ship"], []]);
});
