/** What the command tells about runs in a test cluster. */
import { Readable } from "node:stream";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Fetch } from "../../sdk/client.ts";
import { scheduler, schedules } from "../../sdk/schedules.ts";
import { activity, Failure, workflow, type RunContext } from "../../sdk/sdk.ts";
import { cluster, quietWorker, until, useTestCluster } from "../sdk/cluster-fixture.ts";
import { invoke } from "./invoke.ts";

useTestCluster({ namespace: undefined });

const slct = (line: string) =>
  invoke(line.split(" "), { fetch: cluster.fetch, env: { SLCT_ENDPOINTS: "http://memory" } });

const charge = activity<null, null>("payments", "charge");
const invoice = workflow("invoice", { version: 1 }, (p) => p.sleep("3 days"));
const plan = workflow("plan", { version: 1 }, (p) =>
  p.loop({ price: 5 }, async (state, p) => {
    p.spawn(invoice, null, { id: "1" });
    await p.call(charge, null);
    return state;
  }),
);

test("it shows the loop state, the caller of a task, and the child that a cancellation leaves", async () => {
  quietWorker({ workflows: [plan, invoice] });
  await cluster.client.start(plan, null, { id: "1" });
  await cluster.advance("2s");
  expect((await slct("run show plan/1")).out).toContain('State    loop 1: {"price":5}');
  expect((await slct("run ls --type payments")).out).toContain("charge for plan/1");
  expect((await slct("run cancel --dry-run plan/1")).err).toContain("its child invoice/1 is waiting, and continues");
});

test("it tells that it has skipped an empty ID, and changes the other runs", async () => {
  await cluster.client.start(invoice, null, { id: "1" });
  const { code, out, err } = await slct("run terminate  invoice/1");
  expect([code, out]).toEqual([0, expect.stringContaining("invoice/1")]);
  expect(err).toContain("An argument is empty");
});

test("a refusal names the flags for its options", async () => {
  const shop = workflow("shop", { version: 1 }, async (p) => {
    await p.step("open", () => null);
    await p.call(cart, null, { id: "1" });
  });
  const cart = workflow("cart", { version: 1 }, async (p: RunContext) => {
    await p.inbox("item");
    throw new Failure("sold out");
  });
  quietWorker({ workflows: [shop, cart] });
  await cluster.client.start(shop, null, { id: "1" });
  await cluster.advance("2s");
  await cluster.client.run("cart/1").tell("item", 1);
  await cluster.advance("2s");
  const { err } = await slct("run reset shop/1 --from open");
  expect(err).toContain('In this command, "dropSignals" is --drop-signals, and "force" is --force.');
});

test("a dry run counts what it cannot list, and a repair names its plan", async () => {
  const billing = workflow("billing", { version: 1 }, async (p) => {
    const rows = Array.from({ length: 1001 }, (_, row) => row);
    await p.map(rows, (row, p) => p.step("book", () => row), { concurrency: 200 });
    await p.step("charge", () => Promise.reject(new Failure("declined")));
  });
  quietWorker({ workflows: [billing] });
  await cluster.client.start(billing, null, { id: "1" });
  await cluster.untilQuiescent();
  expect((await slct("run reset billing/1 --from start --dry-run")).out).toMatch(/1 × +billing +step +charge +new/);
  expect((await slct("run retry --type billing --dry-run")).out).toMatch(/1 × +billing +step +charge +same/);

  const { Plan } = JSON.parse((await slct("run retry --type billing --dry-run -o json")).out) as { Plan: string };
  const other = await slct(`run retry billing/1 --from start --if-plan ${Plan}`);
  expect(other).toMatchObject({ code: 73, err: expect.stringContaining("Make the dry run again") as string });
  expect(await slct(`run retry billing/1 --if-plan ${Plan}`)).toMatchObject({ code: 0 });
});

test("a run whose catch has sent a mail is retried if --accept names that step, also by filter", async () => {
  let isDown = true;
  const order = workflow("order", { version: 1 }, async (p) => {
    try {
      await p.step("ship", () => (isDown ? Promise.reject(new Failure("no truck")) : null));
    } catch (error) {
      await p.step("notify", () => null);
      throw error;
    }
  });
  quietWorker({ workflows: [order] });
  await cluster.client.start(order, null, { id: "1" });
  await cluster.untilQuiescent();
  isDown = false;
  expect((await slct("run why order/1")).out).toContain("run retry --dry-run");
  expect((await slct("run retry order/1")).err).toContain('"accept" is --accept');
  expect(await slct("run retry --type order --accept refund")).toMatchObject({ code: 1, out: "0 runs retried.\n" });
  expect((await slct("run retry --type order --accept notify --dry-run")).out).toMatch(/1 × .* notify +set aside/);
  expect(await slct("run retry --type order --accept notify")).toMatchObject({ code: 0 });
  await cluster.complete(cluster.client.run("order/1").result());
});

test("a confirmation holds only for the dry run that it has shown", async () => {
  const mail = workflow("mail", { version: 1 }, (p) => p.step("send", () => Promise.reject(new Failure("no"))));
  quietWorker({ workflows: [mail] });
  const fail = (id: string) => cluster.client.start(mail, null, { id }).then(() => cluster.untilQuiescent());
  async function* slowYes() {
    await fail("2");
    yield "y\n";
  }
  await fail("1");
  const stdin = Object.assign(Readable.from(slowYes()), { isTTY: true });
  const env = { SLCT_ENDPOINTS: "http://memory" };
  const { code, out, err } = await invoke(["run", "retry", "--type", "mail"], { fetch: cluster.fetch, env, stdin });
  expect([code, out]).toEqual([73, ""]);
  expect(err).toMatch(/1 × +mail +step +send[^]*1 run will be retried[^]*The repair of mail\/2 would not do/);
});

test("a run that a bug of a new version has paused is listed for that version too", async () => {
  const old = quietWorker({ workflows: [invoice] });
  await cluster.client.start(invoice, null, { id: "1" });
  await cluster.advance("2s");
  await old.stop();
  quietWorker({
    workflows: [workflow("invoice", { version: 2, migrate: true }, () => Promise.reject(new TypeError("no")))],
  });
  await cluster.advance("4 days");
  expect((await slct("run ls --code-version 2")).out).toMatch(/invoice\/1 +paused .*\(version 2\)/);
  expect((await slct("run ls --code-version 3")).out).toBe("None.\n");
});

test("it triggers a missed time", async () => {
  quietWorker({ workflows: [invoice, ...scheduler.workflows] });
  await cluster.complete(schedules(cluster.client).set("nightly", invoice, null, { cron: "0 2 * * *" }));
  const { out } = await slct("schedule trigger nightly --at 2029-12-24T02:00Z");
  expect(out).toBe("invoice/nightly-2029-12-24T02:00:00.000Z\n");
});

test("it reads only the schedule that it shows, and lists the others only for a wrong name", async () => {
  quietWorker({ workflows: [invoice, ...scheduler.workflows] });
  for (const name of ["nightly", "weekly", "yearly"])
    await cluster.complete(schedules(cluster.client).set(name, invoice, null, { cron: "0 2 * * *" }));
  const paths: string[] = [];
  const fetch: Fetch = (url, init) => {
    paths.push(decodeURIComponent(new URL(url).pathname));
    return cluster.fetch(url, init);
  };
  const { out } = await invoke(["schedule", "show", "weekly"], { fetch, env: { SLCT_ENDPOINTS: "http://memory" } });
  expect([out, paths]).toEqual([expect.stringContaining("weekly"), ["/state/slct.schedule/weekly"]]);
  expect((await slct("schedule show weakly")).err).toContain("Did you mean weekly?");
});

test("a signal waits for a missing run with --ahead", async () => {
  expect((await slct("run tell invoice/1 paid true")).err).toContain("--ahead");
  expect((await slct("run tell invoice/1 paid true --ahead --dry-run")).code).toBe(0);
  expect((await slct("run tell --type invoice paid true --ahead")).err).toContain("--ahead needs an ID");
  expect((await slct("run tell invoice/1 paid true --ahead")).code).toBe(0);
  const run = await cluster.client.start(invoice, null, { id: "1" });
  await run.terminate();
  expect((await run.get()).Unread).toEqual({ paid: 1 });
});

test("steps that wait for their limit are shown as waiting steps, and their holder is named once", async () => {
  const index = workflow("index", { version: 1 }, (p) =>
    Promise.all([1, 2, 3, 4].map((n) => p.step(`ask${n}`, () => gate.promise, { concurrency }))),
  );
  const concurrency = { name: "model", limit: 2 };
  const gate = Promise.withResolvers<null>();
  quietWorker({ workflows: [index] });
  const runs = [];
  for (const id of ["1", "2"]) {
    runs.push(await cluster.client.start(index, null, { id }));
    // The cluster is not quiet while a step runs, so the test moves the clock.
    const endMs = cluster.time.now() + 3000;
    await until(() => (cluster.time.step(cluster.time.now() + 5), cluster.time.now() >= endMs));
  }
  const [first, second] = [(await slct("run why index/1")).out, (await slct("run why index/2")).out];
  const shown = (await slct("run show index/1")).out;
  gate.resolve(null);
  await cluster.complete(Promise.all(runs.map((run) => run.result())));

  expect(first).toContain("It runs the steps ask1, ask2.");
  expect(first.match(/Waits for the concurrency limit model/g)).toHaveLength(1);
  expect(second).toContain("its holders include index/1 (running)\n");
  expect(shown).toMatch(/ask3 +waiting.*\n +Waits for the concurrency limit model.*\n.*ask4 +waiting/);
  expect(shown).not.toContain("slct.limit");
});

test.for(["retry", "retry --dry-run", "reset --from start", "fork"])("run %s waits for a slow repair", async (verb) => {
  const failing = workflow("failing", { version: 1 }, () => Promise.reject(new Failure("down")));
  quietWorker({ workflows: [failing] });
  await cluster.client.start(failing, null, { id: "1" });
  await cluster.advance("1s");
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "Date"] });
  onTestFinished(() => void vi.useRealTimers());
  const fetch: Fetch = (url, init) => {
    if (init.method === "POST") vi.advanceTimersByTime(60_000);
    init.signal?.throwIfAborted();
    return cluster.fetch(url, init);
  };
  const args = ["run", ...verb.split(" "), "failing/1"];
  expect(await invoke(args, { fetch, env: { SLCT_ENDPOINTS: "http://memory" } })).toMatchObject({ code: 0 });
});
