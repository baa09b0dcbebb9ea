/** Programs keep running while their cluster is restored to an earlier moment. They must not act on what it has removed. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { createClient, type Client } from "../../../sdk/client.ts";
import { Failure, typed, worker, workflow } from "../../../sdk/sdk.ts";
import type { WorkerOptions } from "../../../sdk/worker/options.ts";
import { ProcessCluster, waitFor } from "../harness.ts";

const restoreScript = join(import.meta.dirname, "../../../scripts/restore.ts");
const logger = { debug() {}, info() {}, warn() {}, error() {} };

/** One node. `restore` replaces it by a new one at the same port, with the records of the last `backUp`. */
async function openSite() {
  const root = mkdtempSync(join(tmpdir(), "slct-restored-"));
  const file = join(root, "backup");
  let cluster = await ProcessCluster.open(1);
  let restores = 0;
  onTestFinished(() => cluster.close().then(() => rmSync(root, { recursive: true, force: true })));
  const endpoints = cluster.member("n1").api;
  return {
    endpoints,
    client: createClient({ endpoints }),
    async backUp() {
      writeFileSync(file, Buffer.from(await (await fetch(`${endpoints}/cluster/backup`)).arrayBuffer()));
    },
    async restore({ isReleased = true } = {}) {
      const { port } = cluster;
      const dir = join(root, `restored-${++restores}`);
      const flags = ["--from", file, "--data", dir, "--nodes", "1", "--port", String(port)];
      await promisify(execFile)(process.execPath, [restoreScript, ...flags]);
      await cluster.close();
      cluster = ProcessCluster.over(dir, port, 1);
      await cluster.startAll();
      if (isReleased) await createClient({ endpoints }).release("");
    },
  };
}

/** A worker that reaches the node only while its gate is open. */
function gatedWorker(endpoints: string, options: WorkerOptions) {
  const gate = { isOpen: true, requests: new AbortController() };
  const gated = (url: string, init: RequestInit) => {
    if (!gate.isOpen) return Promise.reject(new TypeError("the gate is shut"));
    return fetch(url, { ...init, signal: AbortSignal.any([gate.requests.signal, init.signal ?? []].flat()) });
  };
  const retry = { pauseMaxMs: 100 };
  const client = createClient({ endpoints, fetch: gated, retry });
  const running = worker({ ...options, client, logger, warn() {}, linger: 0 });
  onTestFinished(() => (gate.isOpen ? running.stop() : void running.stop()));
  return {
    stop: () => running.stop(),
    open: () => void Object.assign(gate, { isOpen: true, requests: new AbortController() }),
    shut() {
      gate.isOpen = false;
      gate.requests.abort();
    },
  };
}

function waitsFor(client: Client, id: string, inbox: string) {
  return waitFor(`${id} to wait for ${inbox}`, async () => {
    const { Status, Selects } = await client.getState(id);
    return Status === "waiting" && JSON.stringify(Selects).includes(`${id}/${inbox}`);
  });
}

test("a worker drops the run that it keeps in memory", async () => {
  const site = await openSite();
  const { client, endpoints } = site;
  const payout = workflow("payout", { version: 1 }, async (p) => {
    const amount = await p.recv(`${p.info.id}/amount`);
    await p.recv(`${p.info.id}/approve`);
    return p.step("pay", () => amount);
  });
  const keptRunning = gatedWorker(endpoints, { workflows: [payout] });
  const run = await client.start(payout, null, { id: "17" });
  const sendAmount = async (amount: number) => {
    await client.send(`${run.id}/amount`, amount, { wait: "30s" });
    await waitsFor(client, run.id, "approve");
  };
  await waitsFor(client, run.id, "amount");
  await site.backUp();
  await sendAmount(1_000_000);

  keptRunning.shut();
  await site.restore();
  const other = gatedWorker(endpoints, { workflows: [payout] });
  await sendAmount(5);
  await other.stop();
  keptRunning.open();
  await client.send(`${run.id}/approve`, 1, { wait: "30s" });

  expect(await run.result()).toBe(5);
});

test("a worker cannot write back a signal with the lease that it had", async () => {
  const site = await openSite();
  const { client, endpoints } = site;
  let finish = () => {};
  const finished = new Promise<void>((resolve) => (finish = resolve));
  const seen: unknown[] = [];
  const payout = workflow("payout", { version: 1, signals: { amount: typed<number>() } }, async (p) => {
    const checking = p.step("check", () => finished);
    const { value } = await p.select({ amount: p.inbox("amount") });
    await p.step("note", () => seen.push(value));
    await checking;
    return value;
  });
  const holder = gatedWorker(endpoints, { workflows: [payout], lease: "10m" });
  const run = await client.start(payout, null, { id: "17" });
  await waitFor("the step", async () => JSON.stringify((await client.getState(run.id)).Selects).includes("amount"));
  await site.backUp();
  await run.tell("amount", 1_000_000);
  await waitFor("the signal", () => seen.length > 0);

  holder.shut();
  await site.restore();
  await run.tell("amount", 5);
  finish();
  holder.open();

  expect(await run.result()).toBe(5);
});

test("a worker that is in the middle of a run begins no step until the release", async () => {
  const site = await openSite();
  const { client, endpoints } = site;
  const { promise: charged, resolve: endCharge } = Promise.withResolvers<void>();
  const steps: string[] = [];
  const order = workflow("order", { version: 1 }, async (p) => {
    await p.step("charge", () => (steps.push("charge"), charged));
    await p.step("ship", () => steps.push("ship"));
  });
  const holder = gatedWorker(endpoints, { workflows: [order], lease: "10m" });
  const run = await client.start(order, null);
  await waitFor("the step", () => steps.length > 0);
  await site.backUp();

  holder.shut();
  await site.restore({ isReleased: false });
  endCharge();
  holder.open();
  await waitFor("the worker to take the run by its ID, and to release it", async () =>
    JSON.stringify(await client.getHistory(run.id)).includes("released"),
  );
  expect([steps, (await run.get()).Problem?.Code]).toEqual([["charge"], "held"]);

  await client.release("");
  await run.result();
  expect(steps).toEqual(["charge", "charge", "ship"]);
});

test("a start that is repeated after two restores has its keys, whatever else was deleted", async () => {
  const site = await openSite();
  const { client, endpoints } = site;
  const order = workflow<number, string>("order", { version: 1 }, (p) =>
    p.step("charge", (step) => step.idempotencyKey),
  );
  gatedWorker(endpoints, { workflows: [order] });
  const keyOf = async (id: string, input = 30, ifEnded?: "restart") =>
    (await client.start(order, input, { id, ...(ifEnded && { ifEnded }) })).result();
  const remove = (id: string) => client.deleteState(`order/${id}`, { force: true });
  const earlier = [await keyOf("before"), await keyOf("after"), await keyOf("restarted"), await keyOf("spare")];
  await remove("before");
  await site.backUp();

  const lostWork = async () => {
    await remove("after");
    return [await keyOf("new"), await keyOf("before"), await keyOf("after"), await keyOf("restarted", 30, "restart")];
  };
  const lost = [...(await lostWork()), await keyOf("other")];
  await site.restore();
  await remove("spare");
  await site.backUp();
  await site.restore();

  expect(await lostWork()).toEqual(lost.slice(0, -1));
  expect(new Set([...earlier, ...lost, await keyOf("other", 31)]).size).toBe(10);
});

test("readers, limits and idempotency keys", async () => {
  const site = await openSite();
  const { client, endpoints } = site;
  const keys: string[] = [];
  const charge = workflow("charge", { version: 1 }, (p) => p.step("charge", (step) => keys.push(step.idempotencyKey)));
  const order = workflow("order", { version: 1, concurrency: 3 }, async (p) => {
    await p.step("reserve", (step) => keys.push(step.idempotencyKey));
    await p.call(charge);
  });
  const echo = workflow("echo", { version: 1, signals: { word: typed<string>() } }, (p) =>
    p.loop(null, async (_, p) => {
      const { value } = await p.select({ word: p.inbox("word") });
      await p.step("say", (step) => step.publish("words", value));
      return null;
    }),
  );
  const read = async (position: { from?: number; run?: string | undefined }) => {
    const values = [];
    for await (const one of client.subscribe("echo/1", "words", { ...position, follow: false })) values.push(one);
    return values;
  };
  const say = async (word: string) => {
    await client.run("echo/1").tell("word", word);
    return waitFor(word, async () => (await read({})).find(({ value }) => value === word));
  };
  gatedWorker(endpoints, { workflows: [echo] });
  await client.start(echo, null, { id: "1" });
  const { run } = await say("kept");
  // A value is stored before the end of its step. A backup between the two would make the step publish it again.
  await waitFor("the end of the step", async () => (await client.getState("echo/1")).Status === "waiting");
  await site.backUp();

  await say("lost");
  gatedWorker(endpoints, { workflows: [order, charge] });
  await (await client.start(order, null, { id: "1" })).result();
  const session = createClient({ endpoints, freshness: "session" });
  for (let n = 0; n < 100; n++) await client.makeChannel(`lost-${n}`, 1);
  await session.getState("echo/1");
  const events = client.events({ prefix: "later-" });
  const next = events.next().catch((error: unknown) => error);
  await client.listEvents({ after: client.index });
  const lostIndex = client.index;
  await site.restore();

  expect((await session.getState("echo/1")).ID).toBe("echo/1");
  expect(await next).toMatchObject({ code: "compacted" });
  await say("new");
  await say("newer");
  expect((await read({ from: 1, run })).map(({ value }) => value)).toEqual(["new", "newer"]);
  await expect(read({ from: 2, run })).rejects.toThrow(/was restored from a backup/);
  await waitFor("the limit", async () => JSON.stringify(await client.listLimits()).includes("order"));
  for (const id of ["1", "2"]) await (await client.start(order, null, { id })).result();
  expect(keys.slice(2, 4)).toEqual(keys.slice(0, 2));
  expect(new Set(keys).size).toBe(4);
  for (let n = 0; client.index <= lostIndex; n++) await client.makeChannel(`new-${n}`, 1);
  await expect(client.listEvents({ after: lostIndex })).rejects.toMatchObject({ code: "compacted" });
});

test("a repair starts a child with a fixed ID again that has failed before the restore", async () => {
  const site = await openSite();
  const { client, endpoints } = site;
  let isDown = true;
  const child = workflow("child", { version: 1 }, (p) =>
    p.step("pay", () => (isDown ? Promise.reject(new Failure("the bank is down")) : "paid")),
  );
  const parent = workflow("parent", { version: 1 }, (p) => p.call(child, null, { id: p.info.key }));
  gatedWorker(endpoints, { workflows: [parent, child] });
  const operators = [client, createClient({ endpoints, headers: { "slct-worker": "operator" } })];
  for (const key of operators.keys())
    await expect((await client.start(parent, null, { id: `${key}` })).result()).rejects.toThrow("the bank is down");
  await site.backUp();
  await site.restore();

  isDown = false;
  for (const [key, operator] of operators.entries()) {
    await operator.run(`parent/${key}`).reset("start");
    expect(await client.run(`parent/${key}`).result()).toBe("paid");
  }
});
