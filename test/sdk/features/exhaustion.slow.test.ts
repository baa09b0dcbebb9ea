/** What follows the last attempt of a step: by default, and with `exhausted: "pause"`. */
import { describe, expect, test } from "vitest";
import { activity, Failure, implement, workflow, type RetryPolicy, type StepContext } from "../../../sdk/sdk.ts";
import { cluster, failureOf, quietWorker, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster();

const retry: RetryPolicy = { attempts: 3, exhausted: "pause" };

class Bank {
  isDown = true;
  readonly calls: { key: string; atMs: number }[] = [];
  readonly charge = ({ idempotencyKey }: StepContext): string => {
    this.calls.push({ key: idempotencyKey, atMs: cluster.time.now() });
    if (this.isDown) throw new Error("the bank\nis down");
    return "paid";
  };
}

test("the log tells the last attempt from those that are repeated", async () => {
  const warnings: string[] = [];
  const policy = { ...retry, attempts: 1 };
  await start((p) => p.step("charge", new Bank().charge, { retry: policy }), { warn: (one) => warnings.push(one) });
  await cluster.advance("1h");
  expect(warnings.join()).toContain("has used up its attempts");
  expect(warnings.join()).not.toContain("tried again");
});

describe.for(["step", "activity"] as const)("by default, a %s", (kind) => {
  async function order(charge: (step: StepContext) => unknown, policy: RetryPolicy = {}) {
    const compensated: string[] = [];
    const task = activity<null, unknown>("bank", "charge", { retry: policy });
    const definition = workflow("order", { version: 1 }, async (p) => {
      p.defer(() => p.step("release", () => compensated.push("released")));
      await (kind === "step" ? p.step("charge", charge, { retry: policy }) : p.call(task, null));
    });
    quietWorker({ workflows: [definition], activities: [implement(task, (_, a) => charge(a))] });
    const run = await cluster.client.start(definition, null);
    const own = async () => (await cluster.client.listRuns({ type: kind === "step" ? "order" : "bank" })).Runs[0];
    return { run, compensated, own };
  }

  test.for<RetryPolicy>([{}, { first: "5s", factor: 1 }])("is retried for an hour, and pauses: %j", async (policy) => {
    const bank = new Bank();
    const { run, compensated, own } = await order(bank.charge, policy);
    await cluster.advance("45m");
    expect(await own()).toMatchObject({ Problem: { Code: "retrying" } });
    await cluster.advance("20m");
    const paused = await own();
    expect(paused).toMatchObject({ Status: "paused", Problem: { Code: "out_of_attempts" } });
    bank.isDown = false;
    await cluster.complete(cluster.client.run(paused?.ID ?? "").resume());
    await cluster.complete(run.result());
    expect([compensated, new Set(bank.calls.map(({ key }) => key)).size]).toEqual([[], 1]);
  });

  test("is a finding from its tenth attempt on", async () => {
    const bank = new Bank();
    await order(bank.charge);
    const kinds = async () => (await cluster.client.listFindings({ older: "1h" })).Findings.map(({ Kind }) => Kind);
    await cluster.advance("90s");
    expect([bank.calls.length < 9, await kinds()]).toEqual([true, []]);
    await cluster.advance("3m");
    expect(await kinds()).toEqual(["retrying"]);
  });

  test.for([
    [2, "completed", 21],
    [1, "failed", 1],
  ] as const)("that is asked to wait, with %i attempts, is %s", async ([attempts, Status, calls]) => {
    let count = 0;
    const limited = (step: StepContext) => {
      if (++count > 20) return;
      step.retryAfter("1s");
      throw new Error("429");
    };
    const { run } = await order(limited, { attempts });
    await cluster.advance("1m");
    expect([(await run.get()).Status, count]).toEqual([Status, calls]);
  });

  test("that shows no progress for an hour is a finding, until its next heartbeat", async () => {
    let running: StepContext | undefined;
    const { own } = await order((step) => new Promise(() => (running = step)));
    await until(() => running !== undefined);
    const findingsAfter = async (seconds: number) => {
      for (let passed = 0; passed < seconds; passed += 10) {
        cluster.time.step(cluster.time.now() + 10_000);
        for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
      }
      return (await cluster.client.listFindings()).Findings.map(({ Kind }) => Kind);
    };
    expect(await findingsAfter(3500)).toEqual([]);
    expect(await findingsAfter(200)).toEqual(["stalled"]);
    expect((await cluster.client.run((await own())?.ID ?? "").get()).Problem).toMatchObject({ Code: "stalled" });
    running?.heartbeat();
    expect([await findingsAfter(20), running?.attempt]).toEqual([[], 1]);
  });
});

test("by default, a step of a compensation fails after an hour, and the others execute", async () => {
  const done: string[] = [];
  const { id } = await start(
    (p) => {
      p.defer(() => p.step("release", () => done.push("released")));
      p.defer(() => p.step("refund", new Bank().charge));
      throw new Failure("sold out");
    },
    { warn: () => undefined },
  );
  await cluster.advance("65m");
  expect([done, await cluster.client.run(id).get()]).toMatchObject([["released"], { Problem: { Code: "owed" } }]);
});

describe.for(["step", "activity"] as const)("the last attempt of a %s", (kind) => {
  async function pausedOrder(policy = retry) {
    const bank = new Bank();
    const compensated: string[] = [];
    const charge = activity<null, string>("bank", "charge", { retry: policy });
    const order = workflow("order", { version: 1, timeout: "60h" }, async (p) => {
      p.defer(() => p.step("release", () => compensated.push("released")));
      return kind === "step" ? p.step("charge", bank.charge, { retry: policy }) : p.call(charge, null);
    });
    quietWorker({ workflows: [order], activities: [implement(charge, (_, a) => bank.charge(a))] });
    const run = await cluster.client.start(order, null);
    await cluster.advance("1 day");
    const { Runs } = await cluster.client.listRuns({ status: "paused" });
    expect(Runs).toMatchObject([{ Type: kind === "step" ? "order" : "bank", Problem: { Code: "out_of_attempts" } }]);
    return { bank, compensated, run, paused: cluster.client.run(Runs[0]?.ID ?? "") };
  }

  test.for([1, 3])("pauses the run, and each resume brings %i more with the same key", async (attempts) => {
    const { bank, run, paused, compensated } = await pausedOrder({ ...retry, attempts });
    expect(bank.calls).toHaveLength(attempts);
    await paused.resume();
    await cluster.advance("1 day");
    expect(bank.calls).toHaveLength(2 * attempts);
    expect((await paused.get()).Problem?.Message).toBe(
      `Step charge has failed ${2 * attempts} times: the bank\nis down`,
    );
    // The backoff begins again too.
    expect((bank.calls.at(-1)?.atMs ?? 0) - (bank.calls[attempts]?.atMs ?? 0)).toBeLessThanOrEqual(3000);
    bank.isDown = false;
    await paused.resume();
    expect(await run.result()).toBe("paid");
    expect([new Set(bank.calls.map(({ key }) => key)).size, compensated]).toEqual([1, []]);
  });

  test.for(["cancelled", "timeout"])("is followed by no other one if the run ends with %s", async (code) => {
    const { bank, run, compensated } = await pausedOrder();
    if (code === "cancelled") await run.cancel();
    await cluster.advance("2 days");
    expect(await failureOf(run.result())).toMatchObject({ code });
    expect([bank.calls.length, compensated]).toEqual([3, ["released"]]);
    expect((await cluster.client.listRuns({ status: "open" })).Runs).toEqual([]);
  });

  test("can be settled", async () => {
    const { bank, run } = await pausedOrder();
    await run.settle("charge", { value: "paid by hand" });
    await cluster.advance("1m");
    expect([await run.result(), bank.calls.length]).toEqual(["paid by hand", 3]);
  });

  test("can be followed by a retry now", async () => {
    const { bank, run } = await pausedOrder();
    bank.isDown = false;
    expect((await cluster.client.previewRetry(run.id, { now: true })).Again).toMatchObject([
      { Name: "charge", Keys: "same" },
    ]);
    await run.retry({ now: true });
    expect(await run.result()).toBe("paid");
  });
});

test.for([
  ["a Failure", new Failure("declined", { code: "declined" })],
  ["an error of never", Object.assign(new Error("declined"), { code: "declined" })],
] as const)("%s still fails the step", async ([, error]) => {
  const policy = { ...retry, attempts: 1, never: ["declined"] };
  const order = workflow("order", { version: 1 }, (p) =>
    p.step("charge", () => Promise.reject(error), { retry: policy }),
  );
  quietWorker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  expect(await failureOf(run.result())).toMatchObject({ code: "declined" });
});

test("a step that runs ends before the pause, and the next one begins after it", async () => {
  const bank = new Bank();
  const begun: string[] = [];
  const order = workflow("order", { version: 1 }, (p) =>
    Promise.all([
      p.step("charge", bank.charge, { retry: { ...retry, attempts: 1 } }),
      p.go(async (p) => {
        await p.step("pack", async () => {
          begun.push("pack");
          for (let turn = 0; turn < 200; turn++) await new Promise((resolve) => setImmediate(resolve));
        });
        return p.step("ship", () => begun.push("ship"));
      }),
    ]),
  );
  quietWorker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await cluster.advance("1h");
  expect([(await run.get()).Status, begun, bank.calls.length]).toEqual(["paused", ["pack"], 1]);
  bank.isDown = false;
  await run.resume();
  expect(await run.result()).toEqual(["paid", 2]);
});

test("a worker that dies in the only attempt pauses the run", async () => {
  let attempts = 0;
  const charge = () => (++attempts === 1 ? new Promise<string>(() => undefined) : "paid");
  const order = workflow("order", { version: 1 }, (p) =>
    p.step("charge", charge, { retry: { ...retry, attempts: 1 } }),
  );
  const dying = quietWorker({ workflows: [order] });
  const run = await cluster.client.start(order, null);
  await until(() => attempts === 1);
  dying.kill();
  quietWorker({ workflows: [order] });
  await cluster.advance("1h");
  expect([(await run.get()).Problem?.Message, attempts]).toEqual([expect.stringContaining("the worker died"), 1]);
  await run.resume();
  expect(await run.result()).toBe("paid");
});
