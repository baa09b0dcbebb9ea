/** In cluster version 3, each change of a run is one entry, and what cannot outlive a run ends with it. */
import { once } from "node:events";
import { beforeEach, describe, expect, test } from "vitest";
import { activity, encrypted, Failure, implement, object, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, until, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
let ran: unknown[] = [];
let isDown = true;
beforeEach(() => void ([ran, isDown] = [[], true]));

const bank = (p: RunContext, value: unknown = "bank") =>
  p.step("bank", () => {
    if (isDown) throw new Failure("the bank is down");
    ran.push(value);
  });
const wait: Code = (p) => p.sleep("1h");
const backOff: Code = (p) => p.step("bank", () => Promise.reject(new Error("the bank is down")));
const codeOf = ({ code }: Failure) => code;
const pay = activity<string, null>("tasks", "pay");
const activities = [implement(pay, (what) => (ran.push(what), null))];
const sleeper = workflow("sleeper", { version: 1 }, wait);
const failing = workflow("failing", { version: 1 }, (p) => bank(p));
const account = object("account", { version: 1 }, { initial: () => 0, handlers: { wait } });
const authorization = "Bearer slct_test";
const secret = { codec: encrypted(new Uint8Array(16)) };

/** Starts `main/1`, and lets it run until it waits. No worker serves its activities. */
async function begin(code: Code, options: Partial<typeof secret> = {}) {
  const main = workflow("main", { version: 1 }, code);
  const worker = quietWorker({ workflows: [main, sleeper, failing, ...account.workflows], ...options });
  const client = cluster.newClient(options);
  await client.start(main, null, { id: "1" });
  await cluster.untilQuiescent();
  return { main, client, worker };
}

async function post(verb: string, body: object = {}, requestId = "same") {
  const headers = { authorization, "content-type": "application/json", "request-id": requestId };
  const init = { method: "POST", headers, body: JSON.stringify(body) };
  const response = await cluster.fetch(`http://memory/run/app:main%2F1/${verb}`, init);
  const json = JSON.parse(await response.text()) as object;
  await cluster.untilQuiescent();
  return { ...json, status: response.status, index: Number(response.headers.get("slct-index")) };
}

async function lastIndex(): Promise<number> {
  await cluster.untilQuiescent();
  const response = await cluster.fetch("http://memory/run/app:main%2F1", { method: "GET", headers: { authorization } });
  await response.text();
  return Number(response.headers.get("slct-index"));
}

const statusOf = async (id = "main/1") => (await cluster.client.run(id).get()).Status;
const remove = (id: string) => cluster.client.deleteState(id, { force: true });
const restart = { Inbox: "a", Data: 1, Start: {}, IfEnded: "restart" };

describe("a change", () => {
  test.for<[string, string, Code, object]>([
    ["terminate", "waiting", wait, {}],
    ["cancel", "paused", () => Promise.reject(new Error("a bug")), {}],
    ["retry", "failed", (p) => bank(p), {}],
    ["reset", "waiting", wait, { From: "1" }],
    ["reset", "completed", () => Promise.resolve(), { From: "start" }],
    ["retry", "waiting", backOff, { Now: true }],
    ["settle", "waiting", backOff, { Step: "bank", Value: null }],
    ["settle", "failed", (p) => bank(p), { Step: "bank", Error: { Message: "no", Code: "declined" } }],
    ["resume", "paused", () => Promise.reject(new Error("a bug")), {}],
    ["tell", "waiting", wait, restart],
    ["tell", "failed", (p) => bank(p), restart],
  ])("%s of a %s run is one entry, and its repetition spares the next run", async ([verb, status, code, body]) => {
    const { worker } = await begin(code);
    await worker.stop();
    expect(await statusOf()).toBe(status);
    const index = await lastIndex();
    expect(await post(verb, body)).toMatchObject({ status: 200, index: index + 1 });
    await remove("main/1");
    await begin(code);
    const next = await cluster.client.getState("main/1");
    expect(await post(verb, body)).toMatchObject({ status: 200 });
    expect(await cluster.client.getState("main/1")).toEqual(next);
  });

  test.for(["terminate", "cancel"])("%s counts once, even if it had nothing to do", async (verb) => {
    const { main } = await begin(wait);
    await post(verb, {}, "first");
    await post(verb);
    await cluster.client.start(main, null, { id: "1", ifEnded: "restart" });
    await post(verb);
    expect(await statusOf()).toBe("waiting");
    await cluster.advance("1h");
    expect([(await post(verb)).status, (await post(verb, {}, "new")).status]).toEqual([200, 409]);
  });

  test("only a new cancellation ends a later pause", async () => {
    await (await begin(wait)).worker.stop();
    await post("cancel");
    await cluster.client.pauseState("main/1");
    await post("cancel");
    expect(await statusOf()).toBe("paused");
    await post("cancel", {}, "new");
    expect(await statusOf()).toBe("pending");
  });

  test("a retry that is repeated after a later one leaves the children alone", async () => {
    await begin((p) => p.call(failing, null, { id: "1" }));
    await post("retry");
    await post("retry", {}, "later");
    isDown = false;
    expect(await post("retry")).toMatchObject({ status: 200, Again: [] });
    expect(ran).toEqual([]);
  });

  test("a repeated fork does not start a deleted run again", async () => {
    await begin(wait);
    await post("fork", { ID: "2" });
    await remove("main/2");
    await post("fork", { ID: "2" });
    expect(await cluster.client.hasState("main/2")).toBe(false);
  });

  test("a termination keeps what the run owes", async () => {
    await begin((p) => {
      p.defer(() => p.inbox("go"));
      p.defer(() => bank(p, "refund"));
      throw new Failure("no stock");
    });
    expect(await post("terminate")).toMatchObject({ Status: "terminated", Problem: { Code: "owed" } });
    expect((await cluster.client.listRuns({ status: "owed" })).Runs).toHaveLength(1);
    await post("retry");
    expect(await post("terminate", {}, "new")).toMatchObject({ Status: "terminated", Problem: { Code: "owed" } });
    isDown = false;
    await post("retry", {}, "new");
    await post("tell", { Inbox: "go" });
    expect([await statusOf(), ran]).toEqual(["failed", ["refund"]]);
  });
});

describe("a reset", () => {
  const step = (p: RunContext, name: string) => p.step(name, (s) => void ran.push(`${name} ${s.idempotencyKey}`));
  const names = () => ran.map((one) => String(one).split(" ")[0]).join(" ");

  test.for([0, 250])("after %i steps repeats what its dry run lists, with new keys", async (fillers) => {
    await begin(async (p) => {
      for (let n = 0; n < fillers; n++) await p.step("filler", () => "x".repeat(100));
      for (const name of "abc") await step(p, name);
      await wait(p);
    });
    await cluster.client.pauseState("main/1");
    const Again = ["b", "c"].map((Name) => ({ Name, Keys: "new" }));
    expect(await post("reset", { From: "b", DryRun: true })).toMatchObject({ DryRun: true, Again });
    expect(await statusOf()).toBe("paused");
    expect(await post("reset", { From: "b" })).toMatchObject({ DryRun: false, Again });
    await cluster.advance("1h");
    expect(await post("reset", { From: "b" })).toMatchObject({ status: 200, Again: [] });
    expect([await statusOf(), names(), new Set(ran).size]).toEqual(["completed", "a b c b c", 5]);
  });

  test("returns later signals, and cancels only later calls", async () => {
    const code: Code = async (p) => {
      const early = p.call(pay, "early");
      await step(p, "a");
      const late = p.call(pay, "late");
      const signals = [await p.inbox("x"), await p.inbox("x"), await p.inbox("x")];
      await Promise.all([early, late]);
      return signals;
    };
    const { worker, main } = await begin(code);
    await post("tell", { Inbox: "x", Data: 1 });
    await worker.stop();
    for (const n of [2, 3]) await cluster.client.run("main/1").tell("x", n);
    await post("reset", { From: "a" });
    quietWorker({ workflows: [main], activities });
    expect(await cluster.client.run("main/1").result()).toEqual([1, 2, 3]);
    expect(names().split(" ").sort()).toEqual(["a", "a", "early", "late"]);
  });

  test("takes a limited run from the worker that executes its step", async () => {
    const hang = (p: RunContext) =>
      p.step("hang", ({ signal }) => ran.push("hang") > 2 || once(signal, "abort").then(() => false));
    const main = workflow("main", { version: 1, concurrency: 1 }, (p) => step(p, "a").then(() => hang(p)));
    cluster.worker({ workflows: [main], warn: () => undefined });
    await cluster.client.start(main, null, { id: "1" });
    await until(() => ran.includes("hang"));
    expect(await post("reset", { From: "hang" })).toMatchObject({ Again: [{ Name: "hang", Status: "running" }] });
    expect(await cluster.client.run("main/1").result()).toBe(true);
  });

  test.for<[string, Code, object, RegExp]>([
    ["no step", wait, {}, /needs From/],
    ["a misspelt step", (p) => step(p, "charge").then(() => wait(p)), { From: "chrage" }, /Did you mean/],
    ["a compensation", (p) => (p.defer(() => step(p, "a")), bank(p)), { From: "a" }, /Choose an earlier step/],
  ])("refuses %s", async ([, code, body, message]) => {
    await begin(code);
    expect(JSON.stringify(await post("reset", body))).toMatch(message);
  });
});

describe("a restart with a signal", () => {
  const cart: Code = async (p) => {
    for (;;) await bank(p, await p.inbox("a"));
  };

  test.for<[string, Code]>([
    ["in its inbox", (p) => p.inbox("go").then(() => bank(p))],
    [
      "on their way to a branch",
      (p) => Promise.all([p.inbox("go").then(() => Promise.reject(new Failure("no"))), cart(p)]),
    ],
  ])("gives the new run the signals that a failed run had %s", async ([, code]) => {
    await (await begin(code)).worker.stop();
    await cluster.client.run("main/1").tell("go", null);
    for (const n of [1, 2]) await cluster.client.run("main/1").tell("a", n);
    await (await begin(code)).worker.stop();
    expect(await statusOf()).toBe("failed");
    isDown = false;
    await post("tell", { ...restart, Data: 3 });
    await begin(cart);
    expect(ran).toEqual([1, 2, 3]);
  });

  test.for<[string, () => Promise<unknown>]>([
    ["paused", () => cluster.client.pauseState("main/1")],
    ["held", () => cluster.client.takeLock("main/1")],
  ])("replaces a run that has ended and is %s", async ([, keep]) => {
    await (await begin(() => Promise.resolve())).worker.stop();
    await keep();
    expect(await post("tell", { ...restart, IfEnded: null })).toMatchObject({ code: "ended" });
    expect(await post("tell", restart)).toMatchObject({ Created: true });
  });
});

describe.for<[string, (id: string) => Promise<unknown>]>([
  ["terminated", (id) => cluster.client.run(id).terminate()],
  ["deleted", remove],
])("an encoded run that is %s", ([how, end]) => {
  test("cancels the activities that it has called, and no spawned one", async () => {
    // A wide run stores its calls in several commits.
    const length = how === "deleted" ? 260 : 1;
    await begin((p) => {
      p.spawn(pay, "spawned");
      const calls = Array.from({ length }, () => p.call(pay, "called"));
      return wait(p).then(() => Promise.all(calls));
    }, secret);
    await end("main/1");
    await cluster.advance(1);
    quietWorker({ workflows: [], activities, ...secret });
    await cluster.untilQuiescent();
    expect(ran).toEqual(["spawned"]);
    expect((await cluster.client.listRuns({ status: "cancelled", limit: 1000 })).Runs).toHaveLength(length);
  });

  test("gives its caller an error", async () => {
    const { client } = await begin((p) => p.call(sleeper, null, { id: "1" }).catch(codeOf), secret);
    await end("sleeper/1");
    await cluster.untilQuiescent();
    expect(await client.run("main/1").result({ wait: 0 })).toBe(how);
  });

  test("fails all its messages, if it is an object", async () => {
    const calls: Code = (p) => Promise.all([1, 2].map(() => p.call(account.of("a").wait).catch(codeOf)));
    const { client } = await begin(calls, secret);
    await end("account/a");
    await cluster.untilQuiescent();
    expect(await client.run("main/1").result({ wait: 0 })).toEqual([how, "ended"]);
  });

  test("lets the next run with its ID call activities", async () => {
    const { main, client } = await begin((p) => p.call(pay, "called"), secret);
    await end("main/1");
    await client.start(main, null, { id: "1", ifEnded: "restart" });
    quietWorker({ workflows: [], activities, ...secret });
    await cluster.untilQuiescent();
    expect(ran).toEqual(["called"]);
  });
});

test("a paused run times out", async () => {
  await begin((p) => p.call(sleeper, null, { id: "1", timeout: "1m" }));
  await cluster.client.pauseState("sleeper/1");
  await cluster.advance("1m");
  expect(codeOf(await failureOf(cluster.client.run("sleeper/1").result({ wait: 0 })))).toBe("timeout");
});

test.for(["cancel", "terminate"])("%s ends a paused run of cluster version 2, and its activity", async (verb) => {
  await begin((p) => (void p.call(pay, "called"), wait(p)));
  const { Lock } = await cluster.client.takeLock("main/1");
  await cluster.client.patchState("main/1", { Lock, AtEnd: null, ResumeOn: null });
  await cluster.client.pauseState("main/1");
  await post(verb);
  quietWorker({ workflows: [], activities });
  await cluster.untilQuiescent();
  expect([await statusOf(), ran]).toEqual([expect.stringContaining(verb), []]);
});
