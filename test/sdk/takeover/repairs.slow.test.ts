/** Each part of these repairs has another worker, so all that it needs must be stored. */
import { beforeEach, expect, test } from "vitest";
import { workflow, type RunContext } from "../../../sdk/sdk.ts";
import { cluster, dataOf, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

type Code = (p: RunContext) => PromiseLike<unknown>;

const id = "job/1";
let did: string[] = [];
beforeEach(() => {
  did = [];
});

const effect = (p: RunContext, name: string) => p.step(name, () => did.push(name));
const problemOf = async () => (await cluster.client.run(id).get()).Problem;

/** A new worker serves the workflow `job` for a while. */
async function work(code: Code, time = "10m"): Promise<void> {
  const running = quietWorker({ workflows: [workflow("job", { version: 1 }, code)] });
  await cluster.advance(time);
  await cluster.complete(running.stop());
}

function start(options: { readonly startAt?: number } = {}) {
  return cluster.client.start({ name: "job", version: "1" }, null, { id: "1", ...options });
}

/** It charges, and is then cancelled by the test. */
function saga(compensation: Code): Code {
  return async (p) => {
    await effect(p, "charge");
    p.defer(async () => void (await compensation(p)));
    await p.sleep("1d");
  };
}

test.for([
  { field: "closed", operation: (p: RunContext) => Promise.resolve(p.close("shut", 1)) },
  { field: "received", operation: (p: RunContext) => p.send("shut", 1) },
])("a compensation continues after its operation is settled, with `$field`", async ({ field, operation }) => {
  const code = saga((p) => operation(p).then(() => effect(p, "refund")));
  const skip = async () => cluster.client.run(id).settle((await problemOf())?.Op ?? "", { value: null });
  await cluster.client.closeChannel("shut");
  await start();
  await work(code);
  await cluster.client.run(id).cancel();
  await work(code);
  await skip();
  expect(JSON.stringify(await dataOf(id))).toContain(`"${field}"`);
  await work(code);
  expect([did, await problemOf()]).toEqual([["charge", "refund"], undefined]);
});

test.for(["cancel", "terminate"] as const)("a reset keeps the start time after a %s", async (verb) => {
  const code: Code = (p) => effect(p, "pay");
  await start({ startAt: cluster.time.now() + 86_400_000 });
  await cluster.client.run(id)[verb]();
  await work(code);
  await cluster.client.run(id).reset("start");
  await work(code, "23h");
  expect(did).toEqual([]);
  await work(code, "2h");
  expect(did).toEqual(["pay"]);
});

/** It mails the ID of a promise for the approval of a quote. */
function approval(meanwhile: Code = () => Promise.resolve()): Code {
  return async (p) => {
    await effect(p, "quote");
    const approved = p.promise();
    await p.step("mail", () => did.push(approved.id));
    await meanwhile(p);
    await approved;
  };
}

test.for<[string, Code]>([
  ["waits for a promise", approval()],
  ["has only passed a promise on", approval((p) => p.sleep("1d"))],
])("the reset of a run that %s makes another one", async ([, code]) => {
  await start();
  await work(code);
  await cluster.client.run(id).reset("quote");
  await work(code);
  expect(new Set(did).size).toBe(3);
});

test.for<[string, Code]>([
  ["keeps its promise", approval()],
  ["has no promise", saga((p) => effect(p, "refund"))],
])("the reset of a run that %s repeats only its step", async ([name, code]) => {
  await start();
  await work(code);
  const [step, again] = name === "has no promise" ? ["charge", did[0]] : ["mail", did[1]];
  await cluster.client.run(id).reset(step);
  did = [];
  await work(code);
  expect(did).toEqual([again]);
});

test("a run waits for an unawaited refund, and then owes it", async () => {
  const refund = () => {
    if (!did.includes("bank is up")) throw new Error("the bank is down");
    did.push("refund");
  };
  const code = saga((p) => Promise.resolve(void p.step("refund", refund, { retry: { first: "1h", max: "1h" } })));
  await start();
  await work(code);
  await cluster.client.run(id).cancel();
  await work(code, "10s");
  did.push("bank is up");
  await work(code, "1h");
  expect((await problemOf())?.Code).toBe("owed");
  await cluster.client.run(id).retry();
  await work(code);
  expect(did).toEqual(["charge", "bank is up", "refund"]);
  expect(await cluster.client.run(id).get()).toMatchObject({ Status: "cancelled" });
});

test("a retry waits for unawaited work only where its earlier rounds have waited", async () => {
  let isDown = true;
  const fragile = (p: RunContext, name: string, attempts: number) => {
    const run = () => {
      if (isDown) throw new Error("the bank is down");
      did.push(name);
    };
    return p.step(name, run, { retry: { attempts } });
  };
  const code: Code = async (p) => {
    p.defer(() => Promise.resolve(void fragile(p, "refund", Infinity)));
    p.defer(() => fragile(p, "release", 1));
    await p.sleep("1d");
  };
  await start();
  await work(code);
  await cluster.client.run(id).cancel();
  for (let round = 0; round < 2; round++) {
    await work(code);
    await cluster.client.run(id).retry();
  }
  isDown = false;
  await work(code);
  expect([did.toSorted(), await problemOf()]).toEqual([["refund", "release"], undefined]);
});
