/** Features used together: no work and no message is lost or repeated. */
import { beforeEach, expect, test } from "vitest";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import {
  activity,
  encrypted,
  Failure,
  flow,
  flowWorkflows,
  flows,
  implement,
  object,
  typed,
  workflow,
  step,
  type RunContext,
  type DefinitionOptions,
  type StepInput,
} from "../../../sdk/sdk.ts";
import { cluster, failureOf, listOf, quietWorker, start, until, useTestCluster } from "../cluster-fixture.ts";

useTestCluster({ namespace: undefined });

type Code = (p: RunContext) => PromiseLike<unknown>;
let isDown = true;
let ran: string[] = [];
beforeEach(() => void ([isDown, ran] = [true, []]));

function bank(): void {
  if (isDown) throw new Failure("the bank is down");
}
const quiet = { warn: () => undefined };
const result = (id = "test/1") => cluster.complete(cluster.client.run(id).result(), { within: "10m" });

async function fail(code: Code): Promise<void> {
  await start(code, quiet);
  await expect(result()).rejects.toThrow(Failure);
  await cluster.untilQuiescent();
}

async function retried() {
  [isDown, ran] = [false, []];
  expect(await cluster.client.run("test/1").retry()).toBe(true);
  return result();
}

test.for(["fails too", "is aborted"])("a retry continues a second loop whose step %s", async (how) => {
  const count = (name: string) => (p: RunContext) =>
    p.loop(0, async (n, p) => {
      await p.step(name, async ({ signal }) => {
        ran.push(name + n);
        if (n < 2 || !isDown) return;
        await until(() => (name === "a" ? ran.includes("b2") : signal.aborted));
        if (how === "is aborted") signal.throwIfAborted();
        bank();
      });
      return n === 2 ? p.done() : n + 1;
    });
  await fail((p) => Promise.all([p.go(count("a")), p.go(count("b"))]).then(() => null));
  await retried();
  expect(ran.sort()).toEqual(["a2", "b2"]);
});

test("a retry continues a loop in a branch of the iteration that failed", async () => {
  const count: Code = (p) =>
    p.loop(0, async (n, p) => {
      await p.step("count", () => ran.push(`b${n}`));
      await p.sleep("2s");
      return n === 2 ? p.done() : n + 1;
    });
  const pay: Code = (p) => p.sleep("3s").then(() => p.step("pay", bank));
  await fail((p) => p.loop(0, (_, p) => Promise.all([p.go(count), p.go(pay)]).then(() => p.done())));
  await retried();
  expect(ran).toEqual(["b2"]);
});

const child = workflow("child", { version: 1 }, (p, n: number) => p.step("pay", () => (bank(), n)));
const fanOut: Code = (p) => Promise.all([1, 2, 3].map((n) => p.call(child, n)));

test.for<[string, Code]>([
  ["at the top", fanOut],
  ["in a loop", (p) => p.loop(0, async (_, p) => p.done(await fanOut(p)))],
])("one retry continues all calls that failed side by side, %s", async ([, code]) => {
  quietWorker({ workflows: [child] });
  await fail(code);
  expect(await retried()).toEqual([1, 2, 3]);
  expect(await listOf(cluster.client.states({ type: "child" }))).toHaveLength(3);
});

test("a message that arrives while a step fails is there after the retry", async () => {
  const pay = async () => (isDown && (await cluster.client.run("test/1").tell("批准", "yes")), bank());
  await fail(async (p) => (await Promise.all([p.inbox("批准"), p.step("pay", pay)]))[0]);
  expect(await retried()).toBe("yes");
});

test("a message that was sent while a step failed is not sent again", async () => {
  await fail((p) => Promise.all([p.run("other/1").tell("news", 1), p.step("pay", bank)]).then(() => null));
  await retried();
  expect((await cluster.client.getChannel("other/1/~in/news")).Values).toBe(1);
});

test.for(["loses a select", "is stopped by a failure"])("a branch that %s leaves its message", async (how) => {
  const main = workflow("test", { version: 1, signals: { in: typed() } }, async (p) => {
    const branch = p.go((p) => p.inbox("in"));
    if (how === "loses a select") await p.select({ branch, late: p.after("1s") });
    else return [await p.sleep("1s").then(() => (bank(), branch)), await p.inbox("in")];
    return [await p.inbox("in"), await p.inbox("in")];
  });
  const first = quietWorker({ workflows: [main] });
  await cluster.client.start(main, null, { id: "1" });
  await cluster.untilQuiescent();
  first.kill();
  await cluster.advance("2s");
  for (const n of [1, 2, 3]) await cluster.client.run("test/1").tell("in", n);
  quietWorker({ workflows: [main] });
  expect(await result().catch(retried)).toEqual([1, 2]);
});

test("a message that a failed run refused counts once after the retry", async () => {
  await fail(async (p) => (await p.step("pay", bank), [await p.inbox("in"), await p.inbox("in")]));
  const tell = (n: number) => cluster.client.run("test/1").tell("in", n, { requestId: `mail ${n}` });
  await expect(tell(1)).rejects.toMatchObject({ code: "ended" });
  isDown = false;
  await cluster.client.run("test/1").retry();
  for (const n of [1, 1, 2]) await tell(n);
  expect(await result()).toEqual([1, 2]);
});

test("after a retry a step publishes with a higher attempt", async () => {
  await fail((p) => p.step("ask", (step) => step.publish("words", "a").then(bank)));
  await retried();
  expect(await listOf(cluster.client.subscribe("test/1", "words"))).toMatchObject([{ attempt: 1 }, { attempt: 2 }]);
});

test("a bug after a step loses nothing that the step has published", async () => {
  await start(async (p) => {
    await p.step("ask", async (step) => {
      void step.publish("words", "a");
      await new Promise(
        (resolve) => (cluster.onRequest = ({ body }) => void (body?.includes("~out") && resolve(null))),
      );
      void step.publish("words", "b");
    });
    if (isDown) throw new TypeError("a bug");
  }, quiet);
  await cluster.untilQuiescent();
  isDown = false;
  await cluster.client.resumeState("test/1");
  expect(await listOf(cluster.client.subscribe("test/1", "words"))).toMatchObject([{ value: "a" }, { value: "b" }]);
});

test.for([1, 2, 3, 4, 5, 6])("a client that dies after write %i of a retry leaves a whole run", async (last) => {
  await fail((p) => p.step("pay", bank));
  let writes = 0;
  const dying = cluster.newClient({
    fetch: (url, init) => (init.method !== "GET" && ++writes > last ? new Promise(() => {}) : cluster.fetch(url, init)),
  });
  void dying.run("test/1").retry();
  await cluster.advance("1m");
  expect((await cluster.client.getState("test/1")).Status).toBe("failed");
  await expect(cluster.client.run("test/1").tell("in", 1)).rejects.toMatchObject({ code: "ended" });
  await retried();
});

const stray: Code = (p) => (p.go((p) => p.step("pay", bank)), p.sleep("1s"));

test.for<[string, Code]>([
  ["scope", (p) => p.scope(stray)],
  ["branch", (p) => p.go(stray)],
  ["loop", (p) => p.loop(0, async (_, p) => p.done(await stray(p)))],
])("an error of a branch in a %s of a handler fails the message, not the object", async ([, pay]) => {
  const account = object("account", { version: 1 }, { initial: () => 0, handlers: { pay, read: (o) => o.state } });
  quietWorker({ workflows: account.workflows });
  await expect(result((await cluster.client.start(account.of("a").pay)).id)).rejects.toThrow("the bank is down");
  expect(await result((await cluster.client.start(account.of("a").read)).id)).toBe(0);
});

const job = (concurrency: number) => workflow("job", { version: 1, concurrency }, (p) => p.sleep("1m"));

test("runs that wait for a limit still pass when the limit is lifted", async () => {
  const old = quietWorker({ workflows: [job(1)] });
  for (const id of ["1", "2"]) await cluster.client.start(job(1), null, { id });
  await cluster.untilQuiescent();
  old.kill();
  quietWorker({ workflows: [job(Infinity)] });
  await expect(result("job/2")).resolves.toBeUndefined();
});

test("all features in a namespace, with a codec; only limits and definitions stay after the retention time", async () => {
  const own = { namespace: "shop", codec: encrypted(new Uint8Array(16)) };
  const [client, name] = [cluster.newClient(own), "很长的名字 /".repeat(10)];
  const main = workflow(
    "main",
    { version: 1, concurrency: 1, rate: "1/s", priority: 2, signals: { [name]: typed<string>() } },
    async (p) => {
      const got = [await p.inbox(name), await p.inbox(name)];
      await p.step("show", (step) => step.publish(name, got));
      await p.call(child, 1);
    },
  );
  quietWorker({ workflows: [main, child], ...own });
  for (const round of ["first", "second"]) {
    isDown = true;
    const { id } = await client.start(main, null, { id: "订单 1", ifEnded: "restart" });
    const value = (n: number) => ({ ID: `shop:${round}`, Chan: "x", n });
    for (const n of [1, 1, 2]) await client.run(id).tell(name, value(n), { requestId: round + n });
    await failureOf(cluster.complete(client.run(id).result()));
    isDown = false;
    expect((await client.changeRuns("retry", { type: "main" })).Changed).toHaveLength(1);
    await cluster.complete(client.run(id).result());
    expect(await listOf(client.subscribe(id, name))).toMatchObject([{ value: [value(1), value(2)] }]);
  }
  await cluster.advance("15 days");
  const definitions = ["child", "main"].map((type) => `shop:slct.limit/~def/${type}`);
  const rules = ["concurrency", "rate"].map((kind) => `shop:slct.limit/~rule/${kind}/main`);
  expect((await listOf(cluster.client.states())).map(({ ID }) => ID)).toEqual([...definitions, ...rules]);
  expect((await listOf(cluster.client.channels())).map(({ Chan }) => Chan)).toEqual([]);
});

test("a queued run of a schedule starts when the run before it is deleted", async () => {
  const report = workflow("report", { version: 1 }, (p) => p.recv("never"));
  quietWorker({ workflows: [report, ...scheduler.workflows] });
  const plans = schedules(cluster.client);
  await plans.set("daily", report, null, { every: "1 day", overlap: "queue" });
  const [first = ""] = [await plans.trigger("daily"), await plans.trigger("daily")];
  await cluster.client.deleteState(first, { force: true });
  await cluster.advance("1h");
  expect(await listOf(cluster.client.states({ type: "report" }))).toHaveLength(1);
});

test.for([undefined, "pay"])("a retry with new code migrates input and carry once, from %s", async (from) => {
  const instalments = (options: DefinitionOptions<number>) =>
    workflow<number, number>("test", options, (p, amount) =>
      p.loop(0, async (paid, p) => {
        await p.sleep("1s");
        await p.step("pay", () => void (ran.push(`${paid}+${amount}`), paid > 0 && bank()));
        return paid < 2 * amount ? paid + amount : p.done(paid + amount);
      }),
    );
  const inEuros = instalments({ version: 1 });
  const inCents = instalments({
    version: 2,
    migrate: ({ input, carry }) => ({ input: Number(input) * 100, carry: Number(carry) * 100 }),
  });
  const old = quietWorker({ workflows: [inEuros] });
  await cluster.client.start(inEuros, 5, { id: "1" });
  await failureOf(result());
  old.kill();

  quietWorker({ workflows: [inCents] });
  [isDown, ran] = [false, []];
  await cluster.client.run("test/1").retry(from ? { from } : {});
  expect(await result()).toBe(1500);
  expect(ran).toEqual(["500+500", "1000+500"]);
});

test("flows with the same ID stay in their namespaces, also while they are compensated", async () => {
  const [book, cancel, pay] = ["book", "cancel", "pay"].map((name) => activity<StepInput, string>("travel", name));
  const booked = step("book", { endpoint: book!, compensate: cancel! });
  const trip = flow("trip", [booked, step("pay", { endpoint: pay!, requires: [booked] })]);
  const ends = ["shop", "bank"].map(async (namespace) => {
    const activities = [book!, cancel!, pay!].map((one) =>
      implement(
        one,
        () => (ran.push(`${namespace} ${one.activity}`), one === pay && namespace === "bank" && bank(), ""),
      ),
    );
    quietWorker({ workflows: flowWorkflows(), activities, namespace });
    const client = cluster.newClient({ namespace });
    const id = await flows(client).execute(trip, null, { id: "1" });
    return client
      .run(id)
      .result()
      .then(
        () => "done",
        ({ code }: Failure) => code,
      );
  });
  expect(await cluster.complete(Promise.all(ends))).toEqual(["done", "step_failed"]);
  expect(ran.sort()).toEqual(["bank book", "bank cancel", "bank pay", "shop book", "shop pay"]);
  expect((await listOf(cluster.client.states())).filter(({ ID }) => !/^(shop|bank):/.test(ID))).toEqual([]);
});
