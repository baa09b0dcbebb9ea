/** Signals that do not fit their schema: when a run refuses them, and what goes on meanwhile. */
import { beforeEach, describe, expect, test } from "vitest";
import { z } from "zod";
import { channel, encrypted, Failure, workflow, type RunContext, type SlctError } from "../../../sdk/sdk.ts";
import { cluster, quietWorker, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

let ran: string[] = [];
let keys = new Set<string>();
beforeEach(() => void ([ran, keys] = [[], new Set()]));

type Code = (p: RunContext) => PromiseLike<unknown>;
const step = (p: RunContext, name: string) =>
  p.step(name, ({ idempotencyKey }) => (ran.push(name), keys.add(idempotencyKey), name));
const define = (code: Code) => workflow("main", { version: 1 }, code);

async function begin(code: Code) {
  const worker = quietWorker({ workflows: [define(code)] });
  await cluster.client.start(define(code), null, { id: "1" });
  await cluster.untilQuiescent();
  return worker;
}

async function tell(...values: unknown[]): Promise<void> {
  for (const value of values) await cluster.client.run("main/1").tell("amount", value);
  await cluster.untilQuiescent();
}

const run = () => cluster.client.run("main/1").get();
const refusals = async () =>
  (await cluster.client.getTimeline("main/1")).Records.filter(({ Status }) => Status === "refused");
const amount = channel("amount", z.number());

describe.for([
  { kind: "a synchronous", amount },
  { kind: "an asynchronous", amount: channel("amount", z.unknown().refine(isNumberLater)) },
])("with $kind schema", ({ amount }) => {
  const timed = (p: RunContext) => p.select({ got: p.inbox(amount), late: p.after("30s") });

  test.for<[string, Code]>([
    ["the workflow", (p) => p.inbox(amount)],
    ["a branch", (p) => p.go((p) => p.inbox(amount))],
    ["a scope", (p) => p.scope((p) => p.inbox(amount), { timeout: "1h" })],
    ["a loop", (p) => p.loop(0, async (_, p) => p.done(await p.inbox(amount)))],
  ])("%s gets the next valid signal, also on another worker", async ([, wait]) => {
    const code: Code = async (p) => {
      p.defer(() => step(p, "release"));
      return [await step(p, "reserve"), await wait(p), await step(p, "pay")];
    };
    const worker = await begin(code);
    await tell("one", "two");
    expect([(await run()).Status, (await run()).Problem]).toEqual(["waiting", undefined]);
    expect(await refusals()).toHaveLength(2);
    await worker.stop();
    quietWorker({ workflows: [define(code)] });
    await tell(3);
    expect([(await run()).Output, ran, keys.size]).toEqual([["reserve", 3, "pay"], ["reserve", "pay"], 2]);
  });

  test.for<[string, Code]>([
    ["the same select", timed],
    ["a select in a loop", (p) => p.loop(0, async (_, p) => p.done(await timed(p)))],
    ["a select around a branch", (p) => p.select({ got: p.go((p) => p.inbox(amount)), late: p.after("30s") })],
  ])("the timer of %s keeps its time", async ([, code]) => {
    await begin(code);
    await cluster.advance("10s");
    await tell("one");
    await cluster.advance("19s");
    expect((await run()).Status).toBe("waiting");
    await cluster.advance("1s");
    expect((await run()).Output).toMatchObject({ tag: "late" });
  });

  test("code that catches the error gets it, also in a replay", async () => {
    await begin(async (p) => [await p.inbox(amount).then(null, ({ code }: SlctError) => code), await p.inbox(amount)]);
    await tell("one");
    await tell(2);
    expect((await run()).Output).toEqual(["invalid_value", 2]);
  });

  test("a catch that runs a step and throws again pauses the run, and no later step gets its key", async () => {
    const paying = (handle: (p: RunContext, error: Error) => PromiseLike<unknown>): Code => {
      return async (p) => {
        await p.inbox(amount).then(null, (error: Error) => step(p, "alert").then(() => handle(p, error)));
        return step(p, "pay");
      };
    };
    const worker = await begin(paying((_, error) => Promise.reject(error)));
    await tell("one", 2);
    expect([await run(), ran]).toMatchObject([{ Status: "paused", Problem: { Code: "bug" } }, ["alert"]]);
    await worker.stop();
    quietWorker({ workflows: [define(paying((p) => p.inbox(amount)))] });
    await cluster.client.resumeState("main/1");
    await cluster.untilQuiescent();
    expect([(await run()).Output, ran, keys.size]).toEqual(["pay", ["alert", "pay"], 2]);
  });
});

function isNumberLater(value: unknown): Promise<boolean> {
  return Promise.resolve(typeof value === "number");
}

test("the timeline and the log have the error of the schema", async () => {
  const warnings: string[] = [];
  const main = define((p) => p.inbox(amount));
  quietWorker({ workflows: [main], warn: (message) => void warnings.push(message) });
  await cluster.client.startAndTell(main, null, channel("amount"), "one", { id: "1" });
  await cluster.untilQuiescent();
  await tell(2);
  const error = expect.stringContaining("expected number") as string;
  expect([await refusals(), warnings]).toMatchObject([[{ Name: "amount", Error: { Message: error } }], [error]]);
});

test("a retry after a compensation keeps the valid signal", async () => {
  await begin(async (p) => {
    const got = await p.inbox(amount);
    await step(p, "charge");
    p.defer(() => step(p, "refund"));
    await p.step("ship", () => (ran.includes("refund") ? null : Promise.reject(new Failure("closed"))));
    return got;
  });
  await tell("one", 2);
  expect(await cluster.client.run("main/1").retry()).toBe(true);
  await cluster.untilQuiescent();
  expect((await run()).Output).toBe(2);
});

test("a worker with a codec refuses encoded and plain signals", async () => {
  const codec = encrypted(new Uint8Array(16));
  const [main, client] = [define((p) => p.inbox(amount)), cluster.newClient({ codec })];
  quietWorker({ workflows: [Object.assign(main, { requireCodec: false })], codec });
  await client.startAndTell(main, null, channel("amount"), "one", { id: "1" });
  await tell("two");
  await client.run("main/1").tell(amount, 3);
  expect(await cluster.complete(client.run("main/1").result())).toBe(3);
});

test("a compensation gets the next valid signal too", async () => {
  await begin((p) => {
    p.defer(() => p.inbox(amount).then(() => step(p, "refund")));
    throw new Failure("not shipped");
  });
  await tell("much");
  await tell(5);
  const { Error, Problem } = await run();
  expect([Error?.Message, Problem, ran, (await refusals()).length]).toEqual(["not shipped", undefined, ["refund"], 1]);
});
