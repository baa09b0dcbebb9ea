/** Runs whose compensation has failed: how they are found, and what a retry does with them. */
import { beforeEach, describe, expect, test } from "vitest";
import { activity, encrypted, Failure, implement, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

let down = new Set<string>();
let ran: string[] = [];
let keys = new Map<string, Set<string>>();
beforeEach(() => void ([down, ran, keys] = [new Set(["ship", "refund"]), [], new Map<string, Set<string>>()]));

function act(name: string, key: string): null {
  ran.push(name);
  keys.set(name, (keys.get(name) ?? new Set<string>()).add(key));
  if (down.has(name)) throw new Failure(`${name} is down`);
  return null;
}
type Code = (p: RunContext) => PromiseLike<unknown>;
const step = (p: RunContext, name: string) => p.step(name, ({ idempotencyKey }) => act(name, idempotencyKey));
const task = activity<string, null>("tasks", "act");
const activities = [implement(task, (name, a) => act(name, a.idempotencyKey))];
const refund: Code = (p) => step(p, "refund");
const ship: Code = (p) => step(p, "ship");

/** Its second compensation is the given one. The first and the third succeed. */
const saga =
  (compensation = refund, last = ship): Code =>
  async (p) => {
    p.defer(() => step(p, "release"));
    await step(p, "charge");
    p.defer(() => compensation(p));
    p.defer(() => step(p, "mail"));
    await last(p);
  };
const payment = workflow("payment", { version: 1 }, saga());
const bank = workflow("bank", { version: 1 }, refund);

async function end(id = "main/1"): Promise<string> {
  const { message } = await failureOf(cluster.complete(cluster.client.run(id).result()));
  await cluster.untilQuiescent();
  return message;
}

async function begin(code: Code, id = "1") {
  const main = workflow("main", { version: 1 }, code);
  const worker = quietWorker({ workflows: [main, payment, bank], activities });
  await cluster.client.start(main, null, { id, timeout: "1 day" });
  await cluster.untilQuiescent();
  return worker;
}

/** @returns the steps that the retry has run */
async function retried(id = "main/1", options: { readonly from?: string } = {}): Promise<string> {
  ran = [];
  expect(await cluster.client.run(id).retry(options)).toBe(true);
  await cluster.complete(
    cluster.client
      .run(id)
      .result()
      .catch(() => undefined),
  );
  await cluster.untilQuiescent();
  return ran.join(" ");
}

const idsOf = async (status: "owed" | "cancelled" | "failed" | "completed") =>
  (await cluster.client.listRuns({ status })).Runs.map(({ ID }) => ID);
const findings = async () =>
  (await cluster.client.listFindings()).Findings.map(({ Kind, Members }) => `${Kind} ${Members.join()}`);
const forEver: Code = (p) => p.inbox("never");

describe.for([
  { way: "a failure", last: ship, status: "failed", first: "ship is down" },
  { way: "the end of its time", last: forEver, status: "failed", first: "took longer" },
  { way: "a cancellation", last: forEver, status: "cancelled", first: "cancelled" },
] as const)("after $way", ({ last, status, first }) => {
  beforeEach(async () => {
    await begin(saga(refund, last));
    if (status === "cancelled") await cluster.client.run("main/1").cancel();
    await end();
  });

  test("the run, the filters, the counts and the findings show it", async () => {
    expect(await cluster.client.run("main/1").get()).toMatchObject({
      Status: status,
      Problem: { Code: "owed", Message: "A compensation has failed in step refund: refund is down" },
    });
    expect([await idsOf("owed"), await idsOf(status), await idsOf("completed")]).toEqual([["main/1"], ["main/1"], []]);
    const { Counts } = await cluster.client.listRuns({ counts: true });
    expect(Counts).toMatchObject({ owed: 1, [status]: 1, completed: 0 });
    expect(await findings()).toEqual(["owed main/1"]);
    const { Records } = await cluster.client.getTimeline("main/1");
    expect(Records.find(({ Kind }) => Kind === "undo")?.Status).toBe("failed");
  });

  test("a retry only finishes the compensation, as often as that fails", async () => {
    expect(await cluster.client.previewRetry("main/1")).toMatchObject({
      Again: [{ Name: "refund", Keys: "same" }],
      Owed: ["main/1"],
    });
    expect([await retried(), await idsOf("owed")]).toEqual(["refund", ["main/1"]]);
    down.clear();
    expect([await retried(), await idsOf("owed"), keys.get("refund")?.size]).toEqual(["refund", [], 1]);
    const { Status, Problem, Error } = await cluster.client.run("main/1").get();
    expect([Status, Problem]).toEqual([status, undefined]);
    expect(Error?.Message).toContain(first);
    expect(Error?.Message).not.toContain("refund");
  });
});

test.for<[string, Code, string]>([
  ["an activity", (p) => p.call(task, "refund"), "refund"],
  ["a child", (p) => p.call(bank, null), "refund"],
  ["the second of three steps", (p) => step(p, "a").then(() => refund(p).then(() => step(p, "b"))), "refund b"],
  ["one of two steps at once", (p) => Promise.all([refund(p), step(p, "a")]), "refund"],
  ["a branch", (p) => p.go(refund), "refund"],
  [
    "an iteration",
    (p) => p.loop(0, async (n, p) => (await step(p, ["a", "refund", "b"][n] ?? ""), n === 2 ? p.done() : n + 1)),
    "refund b",
  ],
  [
    "a step with a catch that throws again",
    (p) => step(p, "refund").catch((error: unknown) => step(p, "alert").then(() => Promise.reject(error as Error))),
    "refund",
  ],
])("a compensation that has failed in %s goes on there", async ([, compensation, again]) => {
  await begin(saga(compensation));
  expect(await end()).toBe("ship is down; undoing it: refund is down");
  down.clear();
  expect([await retried(), await end(), keys.get("refund")?.size]).toEqual([again, "ship is down", 1]);
  // Only now is its work compensated, so that it can begin again.
  expect([await retried("main/1", { from: "start" }), keys.get("charge")?.size]).toEqual(["charge ship", 2]);
  expect(await idsOf("completed")).toContain("main/1");
});

test("two failed compensations are finished in their order, each when it can be", async () => {
  down.add("mail");
  await begin(saga());
  down.delete("refund");
  expect([await retried(), await end()]).toEqual(["mail refund", "ship is down; undoing it: mail is down"]);
  down.clear();
  expect([await retried(), await end()]).toEqual(["mail", "ship is down"]);
});

test("a compensation that has thrown runs in the corrected code", async () => {
  const worker = await begin(saga(() => Promise.reject(new Failure("no account"))));
  expect(await idsOf("owed")).toEqual(["main/1"]);
  await worker.stop();
  down.clear();
  quietWorker({ workflows: [workflow("main", { version: 1 }, saga())] });
  expect([await retried(), await end()]).toEqual(["refund", "ship is down"]);
});

describe.for([1, 2])("other code in version %i", (version) => {
  const order =
    (compensation: Code | undefined, last: Code = () => Promise.reject(new Failure("not allowed"))): Code =>
    async (p) => {
      await step(p, "charge");
      if (compensation) p.defer(() => compensation(p));
      return last(p);
    };
  test.for<[string, Code]>([
    ["does not fail any more", order(refund, () => Promise.resolve("confirmed"))],
    ["goes on with another step", order(refund, ship)],
    ["has no compensation", order(undefined)],
    ["has another step in the place of the failed one", order((p) => step(p, "look").then(() => refund(p)))],
  ])("that %s is not run, and the old code finishes the compensation", async ([, code]) => {
    await (await begin(order(refund))).stop();
    [down, ran] = [new Set(), []];
    const other = quietWorker({
      workflows: [workflow("main", { version, ...(version > 1 && { migrate: () => ({}) }) }, code)],
    });
    await cluster.client.run("main/1").retry();
    await cluster.untilQuiescent();
    expect([(await cluster.client.run("main/1").get()).Problem?.Code, ran]).toEqual(["code_changed", []]);
    await other.stop();
    quietWorker({ workflows: [workflow("main", { version: 1 }, order(refund))] });
    await cluster.client.resumeState("main/1");
    expect([await end(), ran, keys.get("refund")?.size]).toEqual(["not allowed", ["refund"], 1]);
  });
});

test("from names only the failed compensation meanwhile", async () => {
  await begin(saga());
  await expect(cluster.client.run("main/1").retry({ from: "charge" })).rejects.toThrow('Retry it without "from" first');
  expect((await cluster.client.previewRetry("main/1", { from: "refund" })).Again).toMatchObject([{ Name: "refund" }]);
});

test("a list of cancelled runs has those that owe too, on any page", async () => {
  for (const id of ["1", "2", "3", "4"]) {
    if (id === "3") down.clear();
    await begin(saga(refund, forEver), id);
    await cluster.client.run(`main/${id}`).cancel();
    await end(`main/${id}`);
  }
  for (const limit of [1, 2, 3]) {
    const ids = [];
    for (let cursor: string | null | undefined; cursor !== null;) {
      const page = await cluster.client.listRuns({ status: "cancelled", limit, ...(cursor && { cursor }) });
      ids.push(...page.Runs.map(({ ID }) => ID));
      cursor = page.Cursor;
    }
    expect(ids).toEqual(["main/1", "main/2", "main/3", "main/4"]);
  }
  const { Changed } = await cluster.client.changeRuns("retry", { type: "main", status: "owed" });
  expect(Changed.toSorted()).toEqual(["main/1", "main/2"]);
});

test("a codec hides the error, but not that the run owes", async () => {
  const codec = encrypted(new Uint8Array(16));
  const [main, client] = [workflow("main", { version: 1 }, saga()), cluster.newClient({ codec })];
  quietWorker({ workflows: [main], codec });
  await client.start(main, null, { id: "1" });
  await cluster.untilQuiescent();
  expect([await idsOf("owed"), await findings()]).toEqual([["main/1"], ["owed main/1"]]);
  expect(JSON.stringify(await cluster.client.getState("main/1"))).not.toContain("is down");
  [down, ran] = [new Set(), []];
  await client.run("main/1").retry();
  await cluster.untilQuiescent();
  expect([ran, await idsOf("owed")]).toEqual([["refund"], []]);
});

describe("the retry of a parent", () => {
  const pay: Code = (p) => p.call(payment, null, { id: "1" });

  test("finishes the compensation of the child that it waits for", async () => {
    await begin(pay);
    expect(await idsOf("owed")).toEqual(["payment/1"]);
    down.clear();
    expect([await retried(), await end()]).toEqual(["refund", "ship is down"]);
    expect(await retried("main/1", { from: "payment" })).toBe("charge ship");
  });

  test.for<[string, Code]>([
    ["has compensated its own work", saga(() => Promise.resolve(), pay)],
    ["has waited for a child that was cancelled", (p) => p.call(waiter, null)],
  ])("is refused if it %s, until the child is retried", async ([, code]) => {
    quietWorker({ workflows: [waiter] });
    await begin(code);
    await cluster.client.changeRuns("cancel", { type: "waiter" });
    await end();
    const [child = ""] = await idsOf("owed");
    await expect(cluster.client.run("main/1").retry()).rejects.toThrow(
      /whose compensation has failed\. Retry \S+ first/,
    );
    down.clear();
    expect(await retried(child)).toBe("refund");
    expect(await retried()).toContain("charge");
  });
  const waiter = workflow("waiter", { version: 1 }, saga(refund, forEver));
});

test("a retry that repeats nothing warns, and names the step for from", async () => {
  await begin(async (p) => {
    await ship(p).then(null, () => step(p, "mail"));
    throw new Failure("not shipped");
  });
  const warning: unknown = expect.stringMatching(/repeats no step.*"from", such as "ship"/);
  expect(await cluster.client.previewRetry("main/1")).toMatchObject({ Again: [], Warnings: [warning] });
  expect(await cluster.client.previewRetry("main/1", { from: "end" })).not.toHaveProperty("Warnings");
  const heard: string[] = [];
  await cluster
    .newClient({ onWarning: (one) => heard.push(one) })
    .run("main/1")
    .retry();
  expect(heard).toEqual([warning]);
  await cluster.untilQuiescent();
  expect(await cluster.client.run("main/1").retry({ from: "ship" })).toBe(true);
});
