/** Failed runs: what a retry does again, and what it does not. */
import { beforeEach, expect, test } from "vitest";
import type { RetryRunOptions } from "../../../sdk/client.ts";
import { activity, encrypted, Failure, implement, object, workflow, replay } from "../../../sdk/sdk.ts";
import type { RunContext } from "../../../sdk/sdk.ts";
import { explore } from "../../../src/testing/testing.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

let isDown = true;
let ran: string[] = [];
let keys: string[] = [];
beforeEach(() => void ([isDown, ran, keys] = [true, [], []]));

function act(name: string, key: string): string {
  ran.push(name);
  keys.push(key);
  if (name === "never" || (isDown && name.startsWith("bank"))) throw new Failure(`${name} is down`);
  return name;
}
type Code = (p: RunContext) => PromiseLike<unknown>;
const step = (p: RunContext, name: string) => p.step(name, ({ idempotencyKey }) => act(name, idempotencyKey));
async function steps(p: RunContext, ...names: string[]) {
  for (const name of names) await step(p, name);
}
const task = activity<string, string>("tasks", "act");
const slow = activity("tasks", "slow", { within: "1m" });
const activities = [
  implement(task, (name, a) => act(name, a.idempotencyKey)),
  implement(slow, (_, a) => (isDown ? a.pending() : void ran.push("slow"))),
];
const child = workflow("child", { version: 1 }, (p) => steps(p, "inner", "bank"));
const account = object("account", { version: 1 }, { initial: () => 0, handlers: { pay: (o) => step(o, "bank") } });

async function fail(code: Code) {
  const main = workflow("main", { version: 1 }, code);
  quietWorker({ workflows: [main, child, ...account.workflows], activities });
  await cluster.client.start(main, null, { id: "1", timeout: "1 day" });
  await expect(cluster.complete(cluster.client.run("main/1").result())).rejects.toThrow(Failure);
  await cluster.untilQuiescent();
  return main;
}

async function retried(options?: RetryRunOptions): Promise<string> {
  [isDown, ran] = [false, []];
  expect(await cluster.client.run("main/1").retry(options)).toBe(true);
  await cluster.complete(cluster.client.run("main/1").result());
  return ran.join(" ");
}

const waitIfDown: Code = (p) => p.sleep(isDown ? "2 days" : "1s");
const loop = (p: RunContext, body: (p: RunContext, n: number) => PromiseLike<unknown>) =>
  p.loop(0, async (n, p) => (n === 3 ? p.done() : (await body(p, n), n + 1)));

test.for<[string, Code, string]>([
  ["a step", (p) => steps(p, "a", "bank", "b"), "bank b"],
  ["after a failure that was handled", (p) => step(p, "never").catch(() => steps(p, "a", "bank")), "bank"],
  [
    "beside work that ends later",
    async (p) => {
      const bank = step(p, "bank");
      await Promise.allSettled([bank, p.go((p) => p.sleep("1s").then(() => step(p, "a")))]);
      await bank;
    },
    "bank",
  ],
  ["in a loop", (p) => loop(p, (p, n) => steps(p, `a${n}`, n === 1 ? "bank" : "b")), "bank a2 b"],
  ["in two loops", (p) => loop(p, (p, m) => loop(p, (p, n) => steps(p, "a", m + n === 4 ? "bank" : "b"))), "bank"],
  ["in a called workflow", (p) => step(p, "a").then(() => p.call(child, null, { id: "x" })), "bank"],
  ["in an activity", (p) => p.call(task, "a").then(() => p.call(task, "bank")), "bank"],
  ["in an object", (p) => step(p, "a").then(() => p.call(account.of("x").pay)), "bank"],
  [
    "beside an activity that it cancels",
    (p) => Promise.all([p.call(slow), p.sleep("1s").then(() => step(p, "bank"))]).then(() => ran.sort()),
    "bank slow",
  ],
  ["by the time of a call", (p) => step(p, "a").then(() => p.call(slow)), "slow"],
  [
    "by the time of a scope",
    (p) =>
      p.scope(
        (p) =>
          step(p, "a")
            .then(() => waitIfDown(p))
            .then(() => step(p, "b")),
        { timeout: "1h" },
      ),
    "b",
  ],
  ["by the time of the run", (p) => loop(p, (p, n) => step(p, `a${n}`).then(() => n === 1 && waitIfDown(p))), "a2"],
  ["with a long journal", (p) => p.step("big", () => "x".repeat(20_000)).then(() => steps(p, "a", "bank")), "bank"],
])("fails %s, twice", async ([, code, expected]) => {
  await fail(code);
  await cluster.client.run("main/1").retry();
  await expect(cluster.complete(cluster.client.run("main/1").result())).rejects.toThrow(Failure);
  await cluster.untilQuiescent();
  expect(await retried()).toBe(expected);
});

test("a failed run has its status and its journal, and the step keeps its key", async () => {
  const main = await fail((p) => steps(p, "a", "bank"));
  const state = await cluster.client.getState("main/1");
  expect(state.Status).toBe("failed");
  expect((await replay(main, state)).trace.map(({ is }) => is)).toEqual(["step a", "step bank"]);
  await retried();
  expect(keys[2]).toBe(keys[1]);
  expect(await cluster.client.run("main/1").retry()).toBe(false);
  await expect(cluster.client.run("main/2").retry()).rejects.toMatchObject({ code: "not_found" });
});

test("from a step on, all runs again with new keys", async () => {
  await fail((p) =>
    steps(p, "a", "b")
      .then(() => p.call(task, "c"))
      .then(() => step(p, "bank")),
  );
  await expect(cluster.client.run("main/1").retry({ from: "typo" })).rejects.toMatchObject({ code: "bad_request" });
  expect(await retried({ from: "b" })).toBe("b c bank");
  expect(new Set(keys).size).toBe(7);
});

test("after a compensation it begins at the first step with new keys, and keeps what it had received", async () => {
  void cluster.client.send("paid", 1, { wait: "1m" });
  await fail(async (p) => {
    await p.recv("paid");
    await step(p, "charge");
    p.defer(() => step(p, "refund"));
    await step(p, "bank");
  });
  expect(await retried()).toBe("charge bank");
  expect(new Set(keys).size).toBe(5);
});

test("a rejected promise is open again, and so is the cancellation", async () => {
  const { client } = cluster;
  const main = workflow("main", { version: 1 }, async (p) => {
    const one = p.promise();
    p.vars["id"] = one.id;
    await one;
    await p.sleep("1h");
  });
  quietWorker({ workflows: [main] });
  const { id } = await client.start(main);
  const promise = (await client.run(id).vars({ until: (vars) => vars.id })).id as string;
  await client.reject(promise, new Error("no"));
  await failureOf(client.run(id).result());
  await client.run(id).retry();
  await client.resolve(promise, 1);
  await cluster.untilQuiescent();
  expect(await client.run(id).cancel()).toBe(true);
  expect((await failureOf(client.run(id).result())).code).toBe("cancelled");
  expect([(await client.getState(id)).Status, await client.run(id).retry()]).toEqual(["done", false]);
});

test("many, with a codec, by two clients at once", async () => {
  const codec = encrypted(new Uint8Array(16));
  const client = cluster.newClient({ codec });
  quietWorker({ workflows: [child], codec });
  const ids = ["甲", "a b", "c"];
  for (const id of ids) await failureOf((await client.start(child, null, { id })).result());
  [isDown, ran] = [false, []];
  const [one, other] = await Promise.all([
    client.changeRuns("retry", { prefix: "child/" }),
    client.changeRuns("retry", { type: "child" }),
  ]);
  for (const id of ids) await client.run(`child/${id}`).result();
  expect([one.Changed.length + other.Changed.length, ran]).toEqual([3, ["bank", "bank", "bank"]]);
});

test("a used ID starts again on purpose, once, and not while it runs", async () => {
  const { client } = cluster;
  const echo = workflow("echo", { version: 1 }, (p, n: number) => p.sleep("1s").then(() => n));
  cluster.worker({ workflows: [echo] });
  const start = async (n: number) => (await client.start(echo, n, { id: "1", ifEnded: "restart" })).created;
  expect([await start(1), await start(1)]).toEqual([true, false]);
  await client.run("echo/1").cancel();
  await cluster.untilQuiescent();
  expect((await Promise.all([start(3), start(3), start(3)])).filter(Boolean)).toHaveLength(1);
  expect(await cluster.complete(client.run("echo/1").result())).toBe(3);
});

test("a crash at any write", async () => {
  const main = workflow("main", { version: 1 }, (p) => step(p, "a").then(() => p.call(child)));
  await explore([main, child], {
    runs: 5,
    scenario: async ({ client }) => {
      isDown = true;
      const { id } = await client.start(main);
      await expect(client.run(id).result()).rejects.toThrow("bank is down");
      [isDown, ran] = [false, []];
      await client.run(id).retry();
      await client.run(id).result();
      expect(new Set(ran)).toEqual(new Set(["bank"]));
    },
  });
});

test.each([
  { order: ["send", "fail"], options: {}, sent: ["second"] },
  { order: ["fail", "send"], options: {}, sent: ["second"] },
  { order: ["fail", "send"], options: { from: "begin" }, sent: ["first", "second"] },
])("another branch sends in the delivery of the failure: $order, $options", async ({ order, options, sent }) => {
  const { client } = cluster;
  // A paused run waits at inboxes, but not at shared channels.
  const [out, go] = ["other/1/~in/out", "main/1/~in/go"];
  const main = workflow("main", { version: 1 }, async (p) => {
    await step(p, "begin");
    const first = p.go(async (p) => void (await p.send(out, "first")));
    await p.select({ go: p.recv(go) });
    if (isDown) throw new Failure("down");
    await p.send(out, "second");
    await first;
  });
  quietWorker({ workflows: [main] });
  await client.start(main, null, { id: "1" });
  await cluster.untilQuiescent();
  await client.pauseState("main/1");
  for (const event of order) await (event === "send" ? client.recv(out) : client.closeChannel(go));
  await client.resumeState("main/1");
  await expect(cluster.complete(client.run("main/1").result())).rejects.toThrow(Failure);
  await client.makeChannel(out, 2);
  await retried(options);
  expect(await client.getChannel(out)).toMatchObject({ Values: sent.length });
  for (const value of sent) expect(await client.recv(out)).toMatchObject({ value });
});
