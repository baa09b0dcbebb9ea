/** The work of a compensation is finished once, whatever repair follows it. */
import { describe, expect, test } from "vitest";
import { activity, Failure, implement, object, typed, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { flow, flows, flowWorkflows, step as flowStep, type StepContext } from "../../../sdk/sdk.ts";
import { cluster, quietWorker } from "../../sdk/cluster-fixture.ts";
import { begin, client, did, effect, fragile, id, outputOf, outside, repair, useStage, type Code } from "./stage.ts";

useStage();

const refund = workflow("refund", { version: 1 }, async (p) => {
  await p.sleep("1h");
  await fragile(p, "refund");
});
const workflows = [refund];
const callRefund: Code = (p) => p.call(refund, null);
const spawnRefund: Code = (p) => Promise.resolve(p.spawn(refund, null).id);

function saga(compensation: Code): Code {
  return async (p) => {
    await effect(p, "charge");
    p.defer(() => compensation(p));
    await fragile(p);
  };
}

async function problemOf(): Promise<string | undefined> {
  return (await client.run(id).get()).Problem?.Code;
}

test("a retry is refused until the refund that a compensation has spawned has completed", async () => {
  await begin(saga(spawnRefund), { workflows });
  await expect(client.run(id).retry()).rejects.toThrow(
    /has started refund\/\w+, which has not completed.*Wait for its end/,
  );
  await cluster.advance("1h");
  await expect(client.run(id).retry()).rejects.toThrow(/Retry refund\/\w+ first/);
  await repair(() => client.changeRuns("retry", { type: "refund" }));
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund", "charge", "ship"]);
});

test.for([
  { how: "called", compensation: callRefund, expected: ["charge", "refund", "charge", "ship"] },
  { how: "spawned", compensation: spawnRefund, expected: ["charge", "charge", "ship", "refund"] },
])("a reset does not cancel the refund that a child has $how", async ({ compensation, expected }) => {
  const order = workflow("order", { version: 1 }, saga(compensation));
  await begin((p) => p.call(order, null), { workflows: [order, refund] });
  await repair(() => client.run(id).reset("start"));
  expect(did).toEqual(expected);
});

test("a compensation can spawn with the p of a scope", async () => {
  await begin((p) => p.scope(saga(spawnRefund)), { workflows });
  await repair(() => Promise.resolve());
  expect(did).toEqual(["charge", "refund"]);
});

test("a step that a compensation does not await executes, and is owed if it fails", async () => {
  await begin(saga((p) => Promise.resolve(void fragile(p, "refund"))));
  expect(await problemOf()).toBe("owed");
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund"]);
  expect(await problemOf()).toBeUndefined();
});

async function lookUpAndRefund(p: RunContext): Promise<void> {
  await p.step("look up", () => null);
  await fragile(p, "refund");
}

const refundTask = activity<null, void>("bank", "refund", { retry: { attempts: 1 } });

describe.for<[string, (p: RunContext) => unknown]>([
  ["a helper function", lookUpAndRefund],
  ["a map", (p) => p.map([1], (_, p) => lookUpAndRefund(p))],
  ["a scope", (p) => p.scope(lookUpAndRefund, { timeout: "1 day" })],
  ["an activity", (p) => p.call(refundTask, null)],
])("a refund in %s that a compensation does not await", ([, work]) => {
  test.for([0, 1, 4])("is owed if it fails, with %i steps in the next compensation", async (count) => {
    quietWorker({ activities: [implement(refundTask, refundOrThrow)] });
    await begin(async (p) => {
      p.defer(async () => {
        for (let done = 0; done < count; done++) await p.step("note", () => null);
      });
      await saga((p) => Promise.resolve(void work(p)))(p);
    });
    expect(await problemOf()).toBe("owed");
    await repair(() => client.run(id).retry());
    expect(did).toEqual(["charge", "refund"]);
    expect(await problemOf()).toBeUndefined();
  });
});

test("a signal that a compensation does not await is sent", async () => {
  const reader = workflow("reader", { version: 1, signals: { refund: typed<number>() } }, (p) => p.inbox("refund"));
  const run = await cluster.client.start(reader, null, { id: "1" });
  const tell: Code = (p) => Promise.resolve(void p.run(reader, "1").tell("refund", 5));
  await begin(saga(tell), { workflows: [reader] });
  expect(await run.get()).toMatchObject({ Output: 5 });
});

const untilAborted = (p: RunContext) =>
  p.step("hang", () => Promise.reject(new Error("down")), { retry: { attempts: Infinity } });

test.for<[string, Code]>([
  ["an error that it catches", (p) => Promise.resolve(void lookUpAndRefund(p).catch(() => null))],
  ["the loser of a race", (p) => Promise.race([untilAborted(p), p.step("note", () => null)])],
  ["the loser of a select", (p) => p.select({ slow: p.call(refund, null), note: p.step("note", () => null) })],
  ["a branch", (p) => Promise.resolve(void p.go(untilAborted))],
])("a compensation neither waits for nor owes %s", async ([, compensation]) => {
  await begin(saga(compensation), { workflows });
  expect((await client.run(id).get()).Status).toBe("failed");
  expect(await problemOf()).toBeUndefined();
});

const lateRefund: Code = (p) => p.sleep("1m").then(() => effect(p, "refund"));
const note: Code = (p) => p.step("note", () => null);

test.for<[string, boolean, (p: RunContext) => unknown]>([
  ["a timer", true, (p) => void lateRefund(p)],
  ["a branch that waits for a timer", false, (p) => void p.go(lateRefund)],
  ["a branch that waits for a value", false, (p) => void p.go((p) => p.recv("go").then(() => effect(p, "refund")))],
  ["an awaited branch", false, (p) => p.go(lateRefund)],
  ["a branch that ends with its scope", false, (p) => p.scope((p) => (void p.go(lateRefund), note(p)))],
  ["a branch that has lost a race", false, (p) => Promise.race([p.go(lateRefund), note(p)])],
  ["a branch that has lost a select", false, (p) => p.select({ late: p.go(lateRefund), soon: p.after("1s") })],
  ["an idle timer that has lost a select", false, (p) => p.select({ idle: p.idle("1m"), soon: p.after("1s") })],
])("the end of the compensations is refused for %s: %s", async ([, isRefused, work]) => {
  const code: Code = (p) => {
    // The race of a later compensation must not hide the loss.
    p.defer(() => Promise.race([note(p)]));
    return saga((p) => Promise.resolve(work(p)))(p);
  };
  await begin(code);
  expect((await client.run(id).get()).Status).toBe(isRefused ? "paused" : "failed");
});

function waitForAbort({ signal }: StepContext): Promise<void> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve()));
}

test.for([
  { throws: false, problem: undefined },
  { throws: true, problem: "owed" },
])("a step that a compensation leaves running is aborted: %j", async ({ throws, problem }) => {
  const renew = async (step: StepContext) => {
    await waitForAbort(step);
    did.push("aborted");
    if (throws) throw new Error("aborted");
  };
  const compensation: Code = (p) => {
    void p.step("renew", renew);
    return effect(p, "refund");
  };
  await begin(saga(compensation));
  expect(did).toEqual(["charge", "refund", "aborted"]);
  expect((await client.run(id).get()).Status).toBe("failed");
  expect(await problemOf()).toBe(problem);
});

const endless = { retry: { attempts: Infinity, max: "1h" } } as const;
const ignore = () => null;

describe.for<[string, (p: RunContext) => unknown]>([
  ["a step with endless attempts", (p) => p.step("refund", refundOrThrow, endless)],
  ["such a step with a catch", (p) => p.step("refund", refundOrThrow, endless).catch(ignore)],
  ["an activity without a worker", (p) => p.call(refundTask, null)],
  ["such an activity with a catch", (p) => p.call(refundTask, null).catch(ignore)],
  ["a step that ignores its signal", (p) => p.step("refund", () => (outside.isDown ? hang() : refundOrThrow()))],
])("unawaited work that does not end: %s", ([, work]) => {
  test("the run ends, and owes it until a retry has finished it", async () => {
    await begin(sagaWithHold((p) => Promise.resolve(void work(p))));
    const { Status, Problem } = await client.run(id).get();
    expect([Status, Problem?.Code]).toEqual(["failed", "owed"]);
    expect(Problem?.Message).toMatch(
      /has not awaited "(step |call bank\.)refund", which has not ended within .*Add an await/,
    );
    await client.run(id).retry();
    await cluster.advance("10m");
    expect(await problemOf()).toBe("owed");

    quietWorker({ activities: [implement(refundTask, refundOrThrow)] });
    await repair(() => client.run(id).retry());
    // The compensation has a refund of its own.
    expect(did).toEqual(["charge", "refund", "release", "refund"]);
    expect(await problemOf()).toBeUndefined();
  });
});

function hang(): Promise<void> {
  return new Promise(ignore);
}

test("a settlement ends the debt of an unawaited step that never succeeds", async () => {
  await begin(saga((p) => Promise.resolve(void p.step("mail", refundOrThrow, endless).catch(ignore))));
  await repair(() => client.run(id).settle("mail", { value: null }));
  expect([did, await problemOf()]).toEqual([["charge"], undefined]);
});

test("a settlement ends the debt of an unawaited activity that never succeeds", async () => {
  await begin(saga((p) => Promise.resolve(void p.call(refundTask, null))));
  await repair(() => client.run(id).settle("refund", { value: null }));
  quietWorker({ activities: [implement(refundTask, refundOrThrow)] });
  await cluster.advance("10m");
  expect([did, await problemOf()]).toEqual([["charge"], undefined]);
});

test("the limit of unawaited work does not apply to a compensation that a retry continues", async () => {
  await begin(async (p) => {
    p.defer(() => Promise.resolve(void fragile(p, "release")));
    await saga(async () => {
      await fragile(p, "look up");
      await p.sleep("1h");
      void effect(p, "refund");
    })(p);
  });
  await repair(() => client.run(id).retry());
  expect([did, await problemOf()]).toEqual([["charge", "look up", "refund", "release"], undefined]);
});

test("a run finishes the unawaited work that a compensation begins after a retry", async () => {
  await begin(async (p) => {
    p.defer(() => effect(p, "release"));
    await saga(() => fragile(p, "look up").then(() => void effect(p, "refund")))(p);
  });
  await repair(() => client.run(id).retry());
  expect([did, await problemOf()]).toEqual([["charge", "release", "look up", "refund"], undefined]);
});

test("a retry ends a run whose corrected compensation returns right after the wait for unawaited work", async () => {
  await begin(async (p) => {
    p.defer(() => Promise.resolve(void effect(p, "release")));
    await saga(() => (outside.isDown ? Promise.reject(new Failure("a bug")) : Promise.resolve()))(p);
  });
  expect(await problemOf()).toBe("owed");
  await repair(() => client.run(id).retry());
  expect([did, await problemOf()]).toEqual([["charge", "release"], undefined]);
});

test("a flow that has compensated a step is forked, and not reset", async () => {
  const charge = workflow("charge", { version: 1 }, (p) => effect(p, "charge"));
  const payBack = workflow("pay-back", { version: 1 }, (p) => effect(p, "refund"));
  const ship = workflow("ship", { version: 1 }, (p) => fragile(p));
  quietWorker({ workflows: [...flowWorkflows(), charge, payBack, ship] });
  const trip = flow("trip", [
    flowStep("charge", { endpoint: "process://charge/1", compensate: "process://pay-back/1" }),
    flowStep("ship", { endpoint: "process://ship/1", requires: ["charge"] }),
  ]);
  const run = cluster.client.run(await flows(cluster.client).execute(trip));
  await cluster.advance("10m");
  await expect(run.reset("start")).rejects.toThrow(/has compensated its step charge.*fork it/);
  await repair(() => cluster.client.fork(run, { from: "start" }));
  expect(did).toEqual(["charge", "refund", "charge", "ship"]);
});

test("the refusal of a retry does not ask to retry a message", async () => {
  const wallet = object("wallet", { version: 1 }, { initial: () => 0, handlers: { add: (o) => fragile(o, "refund") } });
  const spawnMessage: Code = (p) => Promise.resolve(p.spawn(wallet.of("ada").add).id);
  await begin(saga(spawnMessage), { workflows: [...wallet.workflows] });
  await expect(client.run(id).retry()).rejects.toThrow(/Send that message to its object again/);
});

test.for<[string, Code]>([
  ["a child", (p) => p.call(workflow<null, null>("late"), null)],
  ["a step in backoff", (p) => p.step("refund", refundOrThrow, { retry: { first: "1h", max: "1h" } })],
])("a retry finishes a compensation whose scope has timed out in %s", async ([, work]) => {
  const late = workflow("late", { version: 1 }, (p) => p.step("refund", refundOrThrow, { retry: { first: "1h" } }));
  const compensation: Code = (p) => p.scope(work, { timeout: "30s" });
  await begin(saga(compensation), { workflows: [late] });
  expect(await problemOf()).toBe("owed");
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund"]);
  expect(await problemOf()).toBeUndefined();
});

function refundOrThrow(): void {
  if (outside.isDown) throw new Error("the bank is down");
  did.push("refund");
}

test("a retry of a fork does not repeat the steps that the fork has copied", async () => {
  await begin(async (p) => {
    await effect(p, "charge");
    await effect(p, "pack");
    p.defer(() => effect(p, "unpack"));
    if (p.info.key === "fork") await fragile(p);
  });
  await client.fork(id, { id: "fork", from: "pack" });
  await cluster.untilQuiescent();
  await expect(client.run("main/fork").retry()).rejects.toThrow(/has copied from main\/1.*Give "from" with 2\./);
  await repair(() => client.run("main/fork").retry({ from: "2" }));
  expect(did).toEqual(["charge", "pack", "pack", "unpack", "pack", "ship"]);
});

test("a retry does not keep a value that a compensation has sent back", async () => {
  await cluster.client.makeChannel("stock", 1);
  await cluster.client.send("stock", "piano");
  await begin(async (p) => {
    const item = await p.recv("stock");
    p.defer(() => p.send("stock", item));
    await fragile(p);
    return item;
  });
  await expect(client.run(id).retry({ from: "ship" })).rejects.toThrow(/has compensated its work/);
  await repair(() => client.run(id).retry());
  expect(await outputOf()).toBe("piano");
  await expect(client.recv("stock")).rejects.toMatchObject({ code: "not_ready" });
});

test.for<[string, (p: RunContext) => void]>([
  ["close", (p) => p.close("launch", 1)],
  ["cancellation", (p) => p.run("other/1").cancel()],
  ["resolution", (p) => p.resolve(`other/1/p/1/${"0".repeat(32)}`, 1)],
])("a repair can repeat the %s that the run has made", async ([, close]) => {
  await begin(async (p) => {
    await effect(p, "charge");
    close(p);
    await fragile(p);
    return "done";
  });
  await repair(() => client.run(id).reset("charge"));
  await repair(() => client.run(id).reset("start"));
  expect(await outputOf()).toBe("done");
});

test.for(["start", "load", "ship"])("a private channel works after a reset to %s", async (step) => {
  await begin(async (p) => {
    const items = p.chan<number>(2);
    await effect(p, "load");
    await p.send(items, 1);
    await p.send(items, 2);
    await effect(p, "ship");
    p.close(items);
    const received: number[] = [];
    for await (const item of p.range(items)) received.push(item);
    return received;
  });
  await repair(() => client.run(id).reset(step));
  expect(await outputOf()).toEqual([1, 2]);
});

test("a dry run says that a child with its own ID starts again if the retention has deleted it", async () => {
  const payout = workflow("payout", { version: 1 }, (p) => effect(p, "pay"));
  const code: Code = async (p) => {
    await p.call(payout, null, { id: "7" });
    await p.sleep("30d");
  };
  await begin(code, { workflows: [payout] });
  await cluster.advance("10d");
  const { Again, Warnings = [] } = await client.run(id).reset("start", { dryRun: true });
  expect(Again).toMatchObject([{ Child: "payout/7", Keys: "new" }]);
  expect(Warnings.join()).not.toContain("not started again");
});

/** Another compensation follows this one, and so has the next operations. */
function sagaWithHold(compensation: Code): Code {
  return (p) => {
    p.defer(() => effect(p, "release"));
    return saga(async () => {
      await compensation(p);
      await effect(p, "refund");
    })(p);
  };
}

test("a retry finishes a compensation that has cancelled a cancelled run", async () => {
  await cluster.client.closeChannel("other/1/cancel");
  await begin(sagaWithHold((p) => Promise.resolve(p.run("other/1").cancel())));
  expect(await problemOf()).toBe("owed");
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "release", "refund"]);
  expect(await problemOf()).toBeUndefined();
});

test.for<[string, Code]>([
  ["a signal to a run that has completed", (p) => p.run("other/completed").tell("note", 1)],
  ["a signal to a run that has failed", (p) => p.run("other/failed").tell("note", 1)],
  ["a send to a closed channel", (p) => p.send("shut", 1)],
  ["a close of a closed channel", (p) => Promise.resolve(p.close("shut", 1))],
])("a settlement lets a compensation skip %s", async ([, work]) => {
  const other = workflow("other", { version: 1 }, (p) => {
    if (p.info.key === "failed") throw new Failure("no");
    return Promise.resolve();
  });
  await cluster.client.closeChannel("shut");
  for (const key of ["completed", "failed"]) await cluster.client.start(other, null, { id: key });
  const code: Code = async (p) => {
    await p.sleep("1s");
    await sagaWithHold(work)(p);
  };
  await begin(code, { workflows: [other] });
  await client.run(id).retry();
  await cluster.advance("1m");
  const { Op = "" } = (await client.run(id).get()).Problem ?? {};
  await expect(client.run(id).settle(Op, { error: "no" })).rejects.toThrow("settle it with any value");
  await repair(() => client.run(id).settle(Op, { value: null }));
  expect(did).toEqual(["charge", "release", "refund"]);
  expect(await problemOf()).toBeUndefined();
});

test("a retry of a compensation gets a new reply to a request that was refused", async () => {
  const requests = { credit: { input: typed<number>(), output: typed<number>() } };
  const wallet = workflow("wallet", { version: 1, requests }, async (p) => {
    (await p.request("credit")).refuse("later");
    (await p.request("credit")).reply(1);
    await p.sleep("1d");
  });
  await cluster.client.start(wallet, null, { id: "1" });
  await begin(
    sagaWithHold((p) => p.run(wallet, "1").ask("credit", 1)),
    { workflows: [wallet] },
  );
  expect(await problemOf()).toBe("owed");
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "release", "refund"]);
  expect(await problemOf()).toBeUndefined();
});

test("the retention keeps the failed runs below a run that owes, until it has paid", async () => {
  const agent = workflow("agent", { version: 1 }, callRefund);
  await begin(
    saga((p) => p.call(agent, null)),
    { workflows: [agent, refund] },
  );
  await cluster.advance("30d");
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund"]);
  await cluster.advance("30d");
  expect((await client.listRuns({})).Runs).toEqual([]);
});

test("a dry run warns that a failed handler of an object repeats its finished steps", async () => {
  const handlers = { pay: (o: RunContext) => effect(o, "pay").then(() => fragile(o)) };
  const account = object("account", { version: 1 }, { initial: () => 0, handlers });
  await begin((p) => p.call(account.of("1").pay), { workflows: account.workflows });
  const { Again, Warnings = [] } = await client.previewRetry(id);
  expect(Again).toMatchObject([{ Kind: "call", Keys: "new" }]);
  expect(Warnings.join()).toContain("also the steps that it has finished");
});

test("a dry run lists the steps without a compensation that a run repeats when it starts over", async () => {
  await begin((p) => effect(p, "payout").then(() => saga((own) => effect(own, "refund"))(p)));
  const { Again } = await client.previewRetry(id);
  expect(Again.map(({ Name, Keys }) => `${Name} ${Keys}`)).toEqual(["payout new", "charge new", "ship new"]);
});

test.for(["cancel", "terminate"] as const)("a reset after a %s keeps the start time of a run", async (verb) => {
  const payout = workflow("payout", { version: 1, timeout: "1h" }, (p) => effect(p, "pay"));
  await begin(() => Promise.resolve(), { workflows: [payout] });
  const run = await client.start(payout, null, { startAt: cluster.time.now() + 86_400_000 });
  for (const times of [1, 2]) {
    await repair(() => client.run(run.id)[verb]());
    expect((await client.run(run.id).get()).Status).toContain(verb);
    for (let n = 0; n < times; n++) await repair(() => client.run(run.id).reset("start"));
  }
  expect(did).toEqual([]);
  await cluster.advance("10h");
  expect(did).toEqual(["pay"]);
});

test("the dry run for a failed map of calls is complete", async () => {
  await begin((p) => p.map([1], (_, own) => callRefund(own)), { workflows });
  await cluster.advance("1h");
  expect(await client.previewRetry(id)).toMatchObject({ Complete: true });
});

test.for([
  { isCaught: false, pause: "1m", problem: "owed" },
  { isCaught: true, pause: "1m", problem: undefined },
  { isCaught: true, pause: undefined, problem: undefined },
])("a step that fails after its compensation has returned is owed unless it is caught: %j", async (row) => {
  const code: Code = (p) => {
    p.defer(async () => void (row.pause && (await p.sleep(row.pause))));
    return saga(() => {
      const step = fragile(p, "refund");
      if (row.isCaught) step.catch(() => undefined);
      return Promise.resolve();
    })(p);
  };
  await begin(code);
  expect(await problemOf()).toBe(row.problem);
  if (row.isCaught) return;
  await repair(() => client.run(id).retry());
  expect(did).toEqual(["charge", "refund"]);
  expect(await problemOf()).toBeUndefined();
});

test("a retry sends a job again that a compensation has recalled", async () => {
  const courier = workflow("courier", { version: 1 }, async (p) => {
    for (;;) await p.recv("van").then(() => effect(p, "drive"));
  });
  const order = async (p: RunContext) => {
    await p.select({ van: p.send("van", "a piano"), late: p.after("2h") });
    p.defer(() => effect(p, "recall"));
    await fragile(p, "charge");
  };
  await begin(order, { workflows: [courier] });
  await client.start(courier, null);
  await cluster.advance("1m");
  await repair(() => client.run(id).retry());
  expect(did.toSorted()).toEqual(["charge", "drive", "drive", "recall"]);
});
