/** Repairs under the same ID. one-entry.test.ts has their repetitions, and the reset of an open run. */
import { once } from "node:events";
import { beforeEach, describe, expect, test } from "vitest";
import { repairsMax, repairText } from "../../runs/format/repairs/repair.ts";
import type { Client } from "../../sdk/client.ts";
import { object, activity, encrypted, Failure, implement, typed, workflow } from "../../sdk/sdk.ts";
import type { RunContext, StepContext } from "../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, useTestCluster } from "../sdk/cluster-fixture.ts";
import { pass, recordsOf, startWorker } from "./fixture.ts";
import type { Fetch } from "../../sdk/client.ts";

useTestCluster();

type Code = (p: RunContext) => PromiseLike<unknown>;
let ran: string[] = [];
let trouble: Error | undefined;
let client: Client;
beforeEach(() => void ([ran, trouble] = [[], new Error("the bank is down")]));

function callBank(name: string): string {
  ran.push(name);
  if (trouble) throw trouble;
  return name;
}

const id = "main/1";
const retry = { first: "1h", max: "1h" } as const;
const bank = (p: RunContext, name = "charge") => p.step(name, () => callBank(name), { retry });
const step = (p: RunContext, name: string) => p.step(name, () => void ran.push(name));
const hang = (p: RunContext, name: string, attempts = 10) =>
  p.step(
    name,
    ({ signal, attempt }) => ran.push(name) > 0 && (attempt > 1 || once(signal, "abort").then(() => false)),
    {
      retry: { attempts },
    },
  );
const pay = activity<null, string>("tasks", "pay", { retry });
const activities = [implement(pay, () => callBank("pay"))];
const child = workflow("child", { version: 1 }, (p) => p.call(pay, null));
const secret = { codec: encrypted(new Uint8Array(16)) };

async function begin(code: Code, options: Partial<typeof secret> = {}): Promise<void> {
  const main = workflow("main", { version: 1 }, code);
  cluster.worker({ workflows: [main, child], activities, warn: () => undefined, ...options });
  client = cluster.newClient(options);
  await client.start(main, null, { id: "1" });
  await cluster.untilQuiescent();
}

/** Time passes while its steps run. */
async function beginSlow(code: Code): Promise<void> {
  const main = workflow("main", { version: 1, concurrency: 1 }, code);
  const codec = {
    name: "text",
    encode: (text: string) => Buffer.from(text),
    decode: (bytes: Uint8Array) => Buffer.from(bytes).toString(),
  };
  startWorker({ workflows: [main], codec });
  client = cluster.newClient({ codec });
  await client.start(main, null, { id: "1" });
  await pass(100);
}

async function result(): Promise<unknown> {
  await cluster.untilQuiescent();
  return client.run(id).result({ wait: 0 });
}

async function repairs(): Promise<string[]> {
  await cluster.untilQuiescent();
  return (await recordsOf(id, client)).filter(({ Kind }) => Kind === "repair" || Kind === "retry").map(repairText);
}

describe("try now", () => {
  test("reaches the activities of awaited children, once for each request, and moves no other timer", async () => {
    await begin((p) => Promise.all([bank(p), p.call(child, null), p.sleep("10m")]), secret);
    await cluster.advance("9m");
    expect((await client.previewRetry(id, { now: true })).Again.map(({ Name }) => Name)).toEqual(["charge", "pay"]);
    for (let n = 0; n < 2; n++) {
      await client.run(id).retry({ now: true, requestId: "same" });
      await cluster.untilQuiescent();
    }
    expect(ran).toHaveLength(4);
    trouble = undefined;
    await client.run(id).retry({ now: true });
    await cluster.advance("1m");
    expect(await result()).toEqual(["charge", "pay", undefined]);
    expect(await client.run(id).retry({ now: true })).toBe(false);
  });

  test("reaches the handler of an object", async () => {
    const account = object("account", { version: 1 }, { initial: () => 0, handlers: { pay: (o) => bank(o) } });
    cluster.worker({ workflows: account.workflows, warn: () => undefined });
    await begin((p) => p.call(account.of("ada").pay, null));
    trouble = undefined;
    expect((await client.previewRetry(id, { now: true })).Again).toMatchObject([{ ID: "account/ada" }]);
    await client.run(id).retry({ now: true });
    await cluster.untilQuiescent();
    expect((await client.run(id).get()).Status).toBe("completed");
  });

  test("and a resume leave a running step alone", async () => {
    await beginSlow((p) => Promise.all([hang(p, "upload"), bank(p)]));
    await client.pauseState(id);
    await client.run(id).resume();
    await client.run(id).retry({ now: true });
    await pass(5000);
    expect(ran).toEqual(["upload", "charge", "charge"]);
    expect(await repairs()).toEqual(["resumed by test", "tried now by test"]);
  });
});

test.for([
  ["plain", {}],
  ["encoded", secret],
] as const)("a resume ends the pause of a %s run that its worker has completed meanwhile", async ([, options]) => {
  let hasPaused = false;
  await begin((p) => p.step("charge", () => client.pauseState(id).then(() => (hasPaused = true))), options);
  expect([hasPaused, (await client.getState(id)).Status]).toEqual([true, "paused"]);
  expect(await client.run(id).result({ wait: 0 })).toBe(true);
  await client.run(id).resume();
  expect((await client.getState(id)).Status).toBe("done");
  expect(await client.run(id).resume()).toBe(false);
});

describe("settle", () => {
  describe.for<[string, Code]>([
    ["charge", (p) => bank(p)],
    ["pay", (p) => p.call(pay, null)],
  ])("of %s", ([name, work]) => {
    test.for(["retrying", "failed"])("gives a value while it is %s", async (status) => {
      if (status === "failed") trouble = new Failure("declined");
      await begin(work, secret);
      await client.run(id).settle(name, { value: "dry" }, { dryRun: true });
      expect(await client.run(id).settle(name, { value: new Date(7) })).toMatchObject({ Again: [] });
      expect(await result()).toEqual(new Date(7));
      await cluster.advance("2h");
      expect(ran).toEqual([name]);
    });

    test("gives an error, and its repetition spares the next iteration", async () => {
      await begin((p) => p.loop("", (_, p) => work(p).then(String, ({ code }: Failure) => (ran.push(code), code))));
      for (let n = 0; n < 2; n++) {
        await client.run(id).settle(name, { error: new Failure("no", { code: "declined" }) }, { requestId: "same" });
        await cluster.untilQuiescent();
      }
      expect(ran).toEqual([name, "declined", name]);
      expect(await repairs()).toHaveLength(1);
    });
  });

  test("works in the task of an activity too", async () => {
    await begin((p) => p.call(pay, null, { id: "1" }));
    await client.run("tasks/1").settle("pay", { value: 7 });
    expect(await result()).toBe(7);
  });

  test("takes the run from its worker, and repeats only the other running step", async () => {
    await beginSlow((p) => Promise.all([hang(p, "charge"), hang(p, "upload")]));
    await cluster.complete(client.run(id).settle("charge", { value: 7 }));
    expect(await client.run(id).result()).toEqual([7, true]);
    const upload = (await recordsOf(id, client)).find(({ Name }) => Name === "upload");
    expect(upload?.Attempts?.[0]?.Error.Message).toContain("charge was settled by hand");
  });

  test("does not interrupt another step that has one attempt", async () => {
    await beginSlow((p) => Promise.all([hang(p, "charge", 1), hang(p, "upload")]));
    await expect(client.run(id).settle("upload", { value: 7 })).rejects.toMatchObject({ code: "busy" });
    await client.run(id).settle("charge", { value: 7 });
    expect(await client.run(id).result()).toEqual([7, true]);
  });

  test("ends the debt of a failed compensation, but continues no run that has compensated", async () => {
    trouble = new Failure("declined");
    await begin((p) => (p.defer(() => bank(p, "refund")), bank(p)));
    await expect(client.run(id).reset("charge")).rejects.toThrow("Retry or settle that first");
    expect(await client.run(id).settle("refund", { value: null })).toMatchObject({ Owed: [id] });
    await expect(result()).rejects.toThrow(/^declined$/);
    expect(ran).toEqual(["charge", "refund"]);
    await expect(client.run(id).settle("charge", { value: 1 })).rejects.toThrow("has compensated");
  });

  test("of a failed run repeats the steps that its failure has aborted, as a retry does", async () => {
    trouble = new Failure("declined");
    const wait = ({ signal }: StepContext) => trouble && once(signal, "abort").then(() => signal.throwIfAborted());
    const items: Code[] = [(p) => p.step("upload", wait, { retry: { attempts: 1 } }), (p) => bank(p)];
    await beginSlow((p) => p.map(items, (item, p) => item(p)));
    trouble = undefined;
    const upload = { Name: "upload", Keys: "same" };
    const force = true;
    expect((await client.previewRetry(id, { force })).Again).toMatchObject([{ Name: "charge" }, upload]);
    expect((await client.run(id).settle("charge", { value: 7 }, { force, dryRun: true })).Again).toMatchObject([
      upload,
    ]);
    await client.run(id).settle("charge", { value: 7 }, { force });
    await pass(100);
    expect(await result()).toEqual([undefined, 7]);
  });

  test("needs the operation if several steps have the name", async () => {
    await begin(async (p) => {
      const first = await p.select({ one: bank(p), other: bank(p), child: p.call(child, null, { id: "1" }) } as never);
      return (first as { value: unknown }).value;
    });
    await expect(client.run(id).settle("charge", { value: 7 })).rejects.toThrow("charge (1), charge (2)");
    await expect(client.run(id).settle("child", { value: 7 })).rejects.toThrow("Settle a step of child/1");
    await expect(client.run(id).settle("2", { value: 7 }, { dryrun: true } as never)).rejects.toThrow("dryRun");
    await expect(client.run(id).reset({ dryRun: true } as never)).rejects.toThrow("run.reset: ");
    await client.run(id).settle("2", { value: 7 });
    expect(await result()).toBe(7);
  });
});

describe("reset", () => {
  const order: Code = async (p) => {
    await step(p, "a");
    await step(p, "b");
    const signal = await p.inbox("x");
    await bank(p);
    return signal;
  };

  test.for<[string, () => Promise<unknown>]>([
    ["completed", () => client.run(id).settle("charge", { value: null })],
    ["failed", () => client.run(id).settle("charge", { error: "no" })],
    ["cancelled", () => client.run(id).cancel()],
    ["terminated", () => client.run(id).terminate()],
  ])("continues an encoded run that is %s", async ([Status, end]) => {
    await begin(order, secret);
    await client.run(id).tell("x", 7);
    await cluster.untilQuiescent();
    await end();
    expect(await client.run(id).get({ until: "ended", wait: "1s" })).toMatchObject({ Status });
    [ran, trouble] = [[], undefined];
    expect(await client.run(id).reset("b")).toMatchObject({ Signals: 1 });
    expect([await result(), ran]).toEqual([7, ["b", "charge"]]);
  });

  test("goes to a step that a cancellation has aborted, and to no later one", async () => {
    await begin((p) => (p.defer(() => step(p, "refund")), bank(p)));
    await client.run(id).cancel();
    await cluster.untilQuiescent();
    await expect(client.run(id).reset("refund")).rejects.toThrow("Choose an earlier step");
    trouble = undefined;
    await client.run(id).reset("charge");
    expect(await result()).toBe("charge");
  });

  test("warns that it repeats a parallel step that has ended later", async () => {
    await begin((p) => Promise.all([bank(p), p.sleep("1s").then(() => step(p, "mail"))]));
    trouble = undefined;
    await cluster.advance("2h");
    const { Again, Warnings } = await client.run(id).reset("mail", { dryRun: true });
    expect(Again.map(({ Name }) => Name)).toEqual(["mail", "charge"]);
    expect(Warnings?.at(-1)).toContain("such as charge (1)");
  });

  test("can drop signals, and tells later children why they end", async () => {
    await begin((p) => (p.spawn(child, null), order(p)));
    await client.run(id).tell("x", 7);
    await cluster.untilQuiescent();
    trouble = undefined;
    const { Cancelled = [] } = await client.run(id).reset("start", { dropSignals: true });
    await client.run(id).tell("x", 8);
    expect(await result()).toBe(8);
    await expect(client.run(String(Cancelled[0])).result()).rejects.toThrow("its parent was reset");
  });

  test("does not give the run a request again, and tells its caller", async () => {
    const requests = { plan: { input: typed<number>(), output: typed<number>() } };
    const main = workflow("main", { version: 1, requests }, async (p) => {
      await p.request("plan");
      await p.step("a", () => ran.push("a"));
      await p.sleep("1h");
    });
    quietWorker({ workflows: [main] });
    const run = await cluster.client.start(main, null);
    const asked = failureOf(run.ask("plan", 1));
    await cluster.untilQuiescent();
    await run.reset("start");
    await cluster.untilQuiescent();
    expect([(await asked).code, ran]).toEqual(["unanswered", ["a"]]);
  });

  test("moves a run to another version, also after a wrong one", async () => {
    await begin(order);
    await client.run(id).reset("b", { version: 22 });
    await cluster.untilQuiescent();
    quietWorker({ workflows: [workflow("main", { version: 2 }, (p) => step(p, "a").then(() => "new"))] });
    await client.run(id).reset("b", { version: 2 });
    expect([await cluster.complete(client.run(id).result()), ran]).toEqual(["new", ["a", "b"]]);
  });

  test.for([0, 60_000])("moves a run that begins in %i ms, and keeps that time", async (delayMs) => {
    const main = (version: number) => workflow("main", { version }, (p) => Promise.resolve(p.now()));
    const startAt = cluster.time.now() + delayMs;
    await cluster.client.start(main(2), null, { id: "1", startAt });
    await cluster.client.run(id).reset(undefined, { version: 1 });
    quietWorker({ workflows: [main(1)] });
    expect(await cluster.complete(cluster.client.run(id).result())).toBe(startAt);
  });
});

test.for([{}, { from: "a" }])("a retry with %o that drops a request tells its caller", async (options) => {
  const requests = { plan: { input: typed<number>(), output: typed<number>() } };
  const main = workflow("main", { version: 1, requests }, async (p) => {
    await p.step("a", () => null);
    if (!options.from) p.defer(() => p.step("compensate", () => null));
    await p.request("plan");
    throw new Failure("no");
  });
  quietWorker({ workflows: [main] });
  const run = await cluster.client.start(main, null);
  const ask = () => failureOf(run.ask("plan", 1, { requestId: "same" }));
  await ask();
  await run.retry(options);
  expect((await ask()).code).toBe("unanswered");
});

describe("the timeline", () => {
  test("keeps each repair with its author through later ones, and after the end", async () => {
    await begin((p) => bank(p), secret);
    const steps = [
      () => client.pauseState(id).then(() => client.run(id).resume({ reason: "deployed" })),
      () => client.run(id).retry({ now: true }),
      () => client.run(id).settle("1", { error: "no" }),
      () => client.run(id).retry({ reason: "new card" }),
      () => client.run(id).reset("1"),
      () => client.run(id).terminate(),
    ];
    for (const one of steps) await one().then(() => cluster.advance(1));
    expect(await repairs()).toEqual([
      "resumed by test: deployed",
      "tried now by test",
      "settled charge by test",
      "retried by test: new card",
      "reset to charge by test",
    ]);
  });

  test("keeps only the last repairs, and none of an earlier run with the ID", async () => {
    await begin((p) => p.sleep("1h"));
    for (let n = 0; n <= repairsMax.count; n++) await client.pauseState(id).then(() => client.run(id).resume());
    expect(await repairs()).toHaveLength(repairsMax.count);
    await client.deleteState(id, { force: true });
    await client.start("main", null, { id: "1" });
    expect(await repairs()).toEqual([]);
    await cluster.advance("8 days");
    expect((await client.listChannels({ prefix: `${id}/~repairs` })).Channels).toEqual([]);
  });
});

describe("a filter", () => {
  test("resumes runs, and tries their steps now", async () => {
    await begin((p) => p.call(pay, null));
    await client.pauseState(id);
    trouble = undefined;
    expect(await client.changeRuns("retry", { type: "main" }, { now: true })).toMatchObject({ Changed: [] });
    expect(await client.changeRuns("resume", { type: "main" }, { reason: "up" })).toMatchObject({ Changed: [id] });
    expect(await client.changeRuns("retry", { type: "main" }, { now: true })).toMatchObject({ Changed: [id] });
    expect([await result(), await repairs()]).toEqual(["pay", ["resumed by test: up", "tried now by test"]]);
  });

  test.for([{}, secret])("takes a version, also with a codec (%#)", async (options) => {
    await begin((p) => bank(p), options);
    const terminate = (codeVersion: number) => client.changeRuns("terminate", { type: "main", codeVersion });
    expect([await terminate(0), await terminate(1)]).toMatchObject([{ Changed: [] }, { Changed: [id] }]);
    await expect(result()).rejects.toMatchObject({ code: "terminated" });
  });

  test("gives each run one signal if an interrupted tell is repeated", async () => {
    await begin((p) =>
      p.loop(null, (_, p) =>
        p
          .inbox("x")
          .then(() => step(p, p.info.key))
          .then(() => null),
      ),
    );
    for (const key of "234") await client.start("main", null, { id: key });
    const options = { name: "x", value: 1, requestId: "event-7", retry: false };
    // The first page gets only two runs, and the request for the next one fails.
    const fetch: Fetch = (url, init) => {
      const body = (init.body as string | undefined)?.replace('"Limit":100', '"Limit":2');
      return body?.includes("Cursor")
        ? Promise.reject(new Error("cut"))
        : cluster.fetch(url, { ...init, body: body ?? null });
    };
    await expect(cluster.newClient({ fetch }).changeRuns("tell", { type: "main" }, options)).rejects.toThrow();
    await cluster.untilQuiescent();
    expect(ran).toHaveLength(2);
    await client.changeRuns("tell", { type: "main" }, options);
    await cluster.untilQuiescent();
    expect(ran.sort()).toEqual([..."1234"]);
  });
});
