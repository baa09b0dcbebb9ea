/** What a worker of 0.4.0 does with the repairs that came after it (docs/internals/formats.md). */
import { beforeEach, expect, test } from "vitest";
import type { RunContext } from "../../../../sdk/sdk.js";
import { cluster, dataOf, useTestCluster } from "../../cluster-fixture.js";
import { releases, type Version } from "../../releases.js";

useTestCluster({ namespace: undefined });

type Code = (p: RunContext) => PromiseLike<unknown>;

const id = "job/1";
let did: string[] = [];
beforeEach(() => {
  did = [];
});

const effect = (p: RunContext, name: string) => p.step(name, () => did.push(name));
const problemOf = async () => (await cluster.client.getRun(id)).Problem;

/** A worker of this release serves the workflow `job` for a while. */
async function work(version: Version, code: Code, time = "10m"): Promise<void> {
  const { createClient, workflow, worker } = releases[version];
  const { fetch, time: clock } = cluster;
  const retry = { timeoutMs: Infinity, attemptTimeoutMs: Infinity };
  const client = createClient({ endpoints: "http://memory", fetch, clock, retry });
  const workflows = [workflow("job", { version: 1 }, code)];
  const running = worker({ workflows, client, clock, cached: 0, grace: 0, warn: () => undefined });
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
])("it still owes a compensation with `$field`, which a newer worker then finishes", async ({ field, operation }) => {
  const code = saga((p) => operation(p).then(() => effect(p, "refund")));
  const skip = async () => cluster.client.settle(id, (await problemOf())?.Op ?? "", { value: null });
  await cluster.client.closeChannel("shut");
  await start();
  await work("today", code);
  await cluster.client.cancel(id);
  await work("today", code);
  await skip();
  expect(JSON.stringify(await dataOf(id))).toContain(`"${field}"`);
  await work("0.4.0", code);
  expect([did, (await problemOf())?.Code]).toEqual([["charge"], "owed"]);

  // The old worker has used up the settlement. After a retry, the problem names the operation again.
  await cluster.client.retry(id);
  await work("today", code);
  await skip();
  await work("today", code);
  expect([did, await problemOf()]).toEqual([["charge", "refund"], undefined]);
});

test.for(["cancel", "terminate"] as const)("it keeps the start time of a reset after a %s", async (verb) => {
  const code: Code = (p) => effect(p, "pay");
  await start({ startAt: cluster.time.now() + 86_400_000 });
  await cluster.client[verb](id);
  await work("today", code);
  await cluster.client.reset(id, "start");
  await work("0.4.0", code, "23h");
  expect(did).toEqual([]);
  await work("0.4.0", code, "2h");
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
])("it leaves the reset of a run that %s to a newer worker, which makes another one", async ([, code]) => {
  await start();
  await work("0.4.0", code);
  await cluster.client.reset(id, "quote");
  await work("0.4.0", code);
  expect(did).toHaveLength(2);
  await work("today", code);
  expect(new Set(did).size).toBe(3);
});

test.for<[string, Code]>([
  ["keeps its promise", approval()],
  ["has no promise", saga((p) => effect(p, "refund"))],
])("it continues the reset of a run that %s", async ([name, code]) => {
  await start();
  await work("0.4.0", code);
  const [step, again] = name === "has no promise" ? ["charge", did[0]] : ["mail", did[1]];
  await cluster.client.reset(id, step);
  did = [];
  await work("0.4.0", code);
  expect(did).toEqual([again]);
});

test("it leaves a run that waits for an unawaited refund to a newer worker", async () => {
  const refund = () => {
    if (!did.includes("bank is up")) throw new Error("the bank is down");
    did.push("refund");
  };
  const code = saga((p) => Promise.resolve(void p.step("refund", refund, { retry: { first: "1h", max: "1h" } })));
  await start();
  await work("today", code);
  await cluster.client.cancel(id);
  await work("today", code, "10s");
  did.push("bank is up");
  await work("0.4.0", code, "2h");
  expect([did, (await problemOf())?.Code]).toEqual([["charge", "bank is up"], "no_version"]);

  await work("today", code, "1h");
  expect((await problemOf())?.Code).toBe("owed");
  await cluster.client.retry(id);
  await work("today", code);
  expect(did).toEqual(["charge", "bank is up", "refund"]);
  expect(await cluster.client.getRun(id)).toMatchObject({ Status: "cancelled" });
});

test.for<[Version, Version]>([
  ["0.4.0", "0.4.0"],
  ["0.4.0", "today"],
  ["today", "today"],
])("a retry waits for unawaited work only where the rounds of %s and %s have waited", async (versions) => {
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
  await work("0.4.0", code);
  await cluster.client.cancel(id);
  for (const version of versions) {
    await work(version, code);
    await cluster.client.retry(id);
  }
  isDown = false;
  await work("today", code);
  expect([did.toSorted(), await problemOf()]).toEqual([["refund", "release"], undefined]);
});
