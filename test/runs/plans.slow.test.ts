/** A dry run counts all its work, and a repair that names its plan does nothing else. */
import { beforeEach, expect, test } from "vitest";
import { summed } from "../../runs/views/totals.ts";
import type { Client, RetryOut } from "../../sdk/client.ts";
import { Failure, packed, workflow } from "../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";

useTestCluster();

let failing: string;
let calls: string[];

function call(name: string): null {
  calls.push(name);
  if (name === failing) throw new Failure(`${name} has failed`);
  return null;
}

const order = workflow("order", { version: 1 }, async (p) => {
  await p.step("check", () => call("check"));
  await p.step("charge", () => call("charge"));
  p.defer(() => p.step("refund", () => call("refund")));
  await p.step("ship", () => call("ship"));
});

beforeEach(() => {
  failing = "check";
  calls = [];
});

async function startFailed(client: Client, ...keys: readonly string[]): Promise<void> {
  for (const id of keys) await client.start(order, null, { id });
  await cluster.untilQuiescent();
}

/** Somebody else retries the run. It charges, fails and refunds, so that a further retry charges again. */
async function failLater(client: Client, id: string): Promise<void> {
  failing = "ship";
  await client.run(id).retry();
  await cluster.untilQuiescent();
  calls = [];
}

interface Verb {
  readonly preview: (client: Client) => Promise<RetryOut>;
  readonly make: (client: Client, options: { ifPlan: string | undefined; requestId: string }) => Promise<unknown>;
}

const id = "order/1";
const verbs: Readonly<Record<string, Verb>> = {
  retry: {
    preview: (client) => client.previewRetry(id),
    make: (client, options) => client.run(id).retry(options),
  },
  reset: {
    preview: (client) => client.run(id).reset("start", { dryRun: true }),
    make: (client, options) => client.run(id).reset("start", options),
  },
  fork: {
    preview: (client) => client.previewFork(id),
    make: (client, options) => client.fork(id, options),
  },
  "retry by filter": {
    preview: (client) => client.changeRuns("retry", { type: "order" }, { dryRun: true }) as Promise<never>,
    make: (client, options) => client.changeRuns("retry", { type: "order" }, options),
  },
};
const cases = Object.keys(verbs).flatMap((verb) => [[verb, "without"] as const, [verb, "with"] as const]);

const reversed = packed("reversed", {
  pack: (value) => Buffer.from(JSON.stringify(value)).reverse(),
  unpack: (bytes): unknown => JSON.parse(Buffer.from(bytes).reverse().toString()),
});

function clientAndWorker(coding: "with" | "without"): Client {
  const codec = coding === "with" ? { codec: reversed } : {};
  quietWorker({ workflows: [order], ...codec });
  return cluster.newClient(codec);
}

test.for(cases)("a %s %s a codec is refused if its dry run has changed", async ([verb, coding]) => {
  const { preview, make } = verbs[verb] as Verb;
  const client = clientAndWorker(coding);
  await startFailed(client, "1");
  const { Plan } = await preview(client);
  await failLater(client, id);
  await expect(make(client, { ifPlan: Plan, requestId: "a" })).rejects.toMatchObject({ code: "plan_changed" });
  await cluster.untilQuiescent();
  expect(calls).toEqual([]);
});

test.for(cases)("a %s %s a codec follows its dry run once, and its repetition succeeds", async ([verb, coding]) => {
  const { preview, make } = verbs[verb] as Verb;
  const client = clientAndWorker(coding);
  await startFailed(client, "1");
  const options = { ifPlan: (await preview(client)).Plan, requestId: "a" };
  failing = "ship";
  calls = [];
  for (let tries = 0; tries < 2; tries++) {
    expect(await make(client, options)).toBeTruthy();
    await cluster.untilQuiescent();
  }
  expect(calls).toEqual(["check", "charge", "ship", "refund"]);
});

test("a settlement and a resume name their dry runs too", async () => {
  const client = clientAndWorker("without");
  await startFailed(client, "1");
  const run = client.run(id);
  const other = { ifPlan: (await client.previewRetry(id)).Plan };
  await expect(run.settle("check", { value: null }, other)).rejects.toMatchObject({ code: "plan_changed" });
  const settling = await run.settle("check", { value: null }, { dryRun: true });
  await run.settle("check", { value: null }, { ifPlan: settling.Plan });
  await cluster.complete(run.result());

  const later = await client.start(order, null, { id: "2", startAt: cluster.time.now() + 60_000 });
  await client.pauseState(later.id);
  await expect(later.resume(other)).rejects.toMatchObject({ code: "plan_changed" });
  expect(await later.resume({ ifPlan: (await client.previewResume(later)).Plan })).toBe(true);
});

test("a retry by filter counts all pages, and changes none if a later one has changed", async () => {
  const client = clientAndWorker("without");
  await startFailed(client, ...Array.from({ length: 120 }, (_, at) => `${100 + at}`));
  const retryAll = (options: object) => client.changeRuns("retry", { type: "order" }, options);
  const seen = await retryAll({ dryRun: true });
  expect(seen.Totals).toEqual([{ Type: "order", Kind: "step", Name: "check", Keys: "same", Count: 120 }]);

  await startFailed(client, "999");
  await expect(retryAll({ ifPlan: seen.Plan })).rejects.toThrow("order/999");
  await client.deleteState("order/999", { force: true });
  await failLater(client, "order/219");
  await expect(retryAll({ ifPlan: seen.Plan })).rejects.toThrow("order/219");
  await cluster.untilQuiescent();
  expect(calls).toEqual([]);

  failing = "";
  await client.run("order/219").retry();
  expect((await retryAll({ ifPlan: seen.Plan })).Changed).toHaveLength(119);
});

test("a wrong plan is refused, and never ignored", async () => {
  const { client } = cluster;
  await expect(client.run(id).retry({ ifPlan: "yes" })).rejects.toThrow("that a dry run has returned");
  await expect(client.run(id).retry({ ifplan: "0".repeat(16) } as object)).rejects.toThrow("ifPlan");
  await expect(client.changeRuns("cancel", { type: "order" }, { ifPlan: "" })).rejects.toThrow("only a retry");
});

test("a dry run names a step behind 1,000 others", async () => {
  const billing = workflow("billing", { version: 1 }, async (p) => {
    const rows = Array.from({ length: 1100 }, (_, row) => row);
    await p.map(rows, (row, p) => p.step("book", () => row), { concurrency: 200 });
    await p.step("charge", () => null);
  });
  quietWorker({ workflows: [billing] });
  const run = await cluster.client.start(billing, null);
  await cluster.complete(run.result());
  const { Again, Totals } = await run.reset("start", { dryRun: true });
  expect(Again).toHaveLength(1000);
  expect(Totals.map(({ Count, Name, Keys }) => `${Count} ${Name} ${Keys}`)).toEqual(["1100 book new", "1 charge new"]);
});

test("too many names count without their numbers", () => {
  const names = [...Array.from({ length: 10_000 }, (_, row) => `book ${row}`), "charge"];
  const { Totals, isCut } = summed(names.map((Name) => ({ Type: "a", Kind: "step", Name, Keys: "new", Count: 1 })));
  expect([Totals.map(({ Count, Name }) => `${Count} ${Name}`), isCut]).toEqual([["10000 book #", "1 charge"], false]);
});

test("the response to a repetition does not claim to be complete", async () => {
  const client = clientAndWorker("without");
  await startFailed(client, "1");
  const reset = () => client.run(id).reset("start", { requestId: "a" });
  expect([await reset(), await reset()]).toMatchObject([{ Complete: true }, { Again: [], Complete: false }]);
});
