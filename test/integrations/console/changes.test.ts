/** Each change of the console takes effect once, as it was shown, and tells its true outcome. */
import type { Page } from "playwright-core";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { Failure, worker, workflow, type RunContext, type WorkerOptions } from "../../../sdk/sdk.ts";
import { needs } from "../../needs.ts";
import { openProxy } from "./lossy-proxy.ts";
import { go, press, see, withConsole } from "./visit.ts";

describe.runIf(needs("chromium"))("the changes of the console", () => {
  const { visit, client, cluster } = withConsole();

  function work(...workflows: NonNullable<WorkerOptions["workflows"]>[number][]) {
    const running = worker({ client: client(), workflows, warn: () => undefined });
    onTestFinished(() => running.stop());
  }

  async function visitByProxy(view: string) {
    const proxy = await openProxy(cluster().member("n1").api);
    return { proxy, page: await visit(view, proxy.url) };
  }

  const until = (condition: () => unknown) => vi.waitUntil(condition, 30_000);
  const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
  const valuesIn = async (chan: string) =>
    (
      await client()
        .getChannel(chan)
        .catch(() => undefined)
    )?.Values ?? 0;
  const countOf = async (prefix: string, status?: "terminated") =>
    (await client().listRuns({ prefix, ...(status && { status }) })).Runs.length;
  const statusOf = async (id: string) => (await client().run(id).get()).Status;
  const resetsOf = async (id: string) =>
    (await client().getTimeline(id)).Records.filter(({ Name }) => Name === "reset").length;

  async function fill(chan: string, ...values: number[]) {
    await client().makeChannel(chan, 10);
    for (const value of values) await client().send(chan, value);
  }

  async function setSchedule(name: string, overlap: "skip" | "allow") {
    const endless = workflow(name, { version: 1 }, (p: RunContext) => p.inbox("end"));
    work(endless, ...scheduler.workflows);
    await schedules(client()).set(name, endless, null, { cron: "0 2 1 7 *", overlap });
  }
  const runNow = (page: Page, name: string) => page.getByRole("row", { name }).getByRole("button", { name: "Run now" });

  interface Loss {
    readonly view: string;
    readonly prepare: () => Promise<unknown>;
    readonly open?: (page: Page) => Promise<unknown>;
    readonly confirm: string;
    /** Default: the confirmation. */
    readonly first?: (page: Page) => Promise<unknown>;
    readonly says: string | RegExp;
    readonly effects: () => Promise<number>;
  }

  const losses: Record<string, Loss> = {
    Tell: {
      view: "run/told/1",
      prepare: () => client().start("told", null, { id: "1" }),
      open: (page) => press(page, "Tell…").then(() => page.getByLabel("Inbox").fill("note")),
      confirm: "Tell",
      says: "The signal is in the inbox note.",
      effects: () => valuesIn("told/1/~in/note"),
    },
    Send: {
      view: "channel/sent",
      prepare: () => fill("sent"),
      open: (page) => press(page, "Send…"),
      confirm: "Send",
      says: "Sent to sent.",
      effects: () => valuesIn("sent"),
    },
    Receive: {
      view: "channel/taken",
      prepare: () => fill("taken", 41, 42),
      open: (page) => press(page, "Receive…"),
      confirm: "Receive",
      says: "Received 41",
      effects: async () => 2 - (await valuesIn("taken")),
    },
    "the playground": {
      view: "playground?cases=recv+played",
      prepare: () => fill("played", 41, 42),
      confirm: "Run",
      says: '"Data": 41',
      effects: async () => 2 - (await valuesIn("played")),
    },
    Fork: {
      view: "run/forked/1",
      prepare: () => client().start("forked", null, { id: "1" }),
      open: (page) => press(page, "Fork…"),
      confirm: "Fork",
      says: "has started as a fork of forked/1.",
      effects: async () => (await countOf("forked/")) - 1,
    },
    Reset: {
      view: "run/again/1?op=1",
      async prepare() {
        const again = workflow("again", { version: 1 }, (p) => p.step("charge", () => 1));
        work(again);
        await (await client().start(again, null, { id: "1" })).result();
      },
      open: (page) => press(page, "Reset to here…"),
      confirm: "Reset",
      says: "again/1 is reset to charge",
      effects: () => resetsOf("again/1"),
    },
    "Run now": {
      view: "schedules",
      prepare: () => setSchedule("lost", "allow"),
      first: (page) => runNow(page, "lost").click(),
      confirm: "Run",
      says: /lost has started lost\//,
      effects: () => countOf("lost/"),
    },
  };

  test.for(Object.entries(losses))("%s takes effect once after a lost response", async ([, loss]) => {
    await loss.prepare();
    const { page, proxy } = await visitByProxy(loss.view);
    await loss.open?.(page);
    proxy.loses = /./;
    await (loss.first?.(page) ?? press(page, loss.confirm));
    await until(() => proxy.lost > 0);
    // The page repeats its request by itself for a while. That time passes at once here.
    await page.evaluate("{ const now = performance.now.bind(performance); performance.now = () => now() + 60000; }");
    await see(page, "The outcome is unknown");
    expect(await page.locator("textarea:read-write").count()).toBe(0);
    proxy.loses = undefined;
    await press(page, loss.confirm);
    await see(page, loss.says);
    expect(await loss.effects()).toBe(1);
  });

  test("a double click sends once, shows what it has received, and starts one run", async () => {
    await fill("twice", 41, 42, 43);
    const page = await visit("playground?cases=recv+twice");
    await button(page, "Run").dblclick({ delay: 60 });
    await see(page, '"Data": 41', "Response");
    await go(page, "channel/twice");
    await press(page, "Receive…");
    await button(page, "Receive").dblclick({ delay: 60 });
    await see(page, "Received 42");
    expect(await valuesIn("twice")).toBe(1);

    await setSchedule("double", "allow");
    await go(page, "schedules");
    await runNow(page, "double").dblclick({ delay: 60 });
    await see(page, "double has started");
    expect(await countOf("double/")).toBe(1);
  });

  test("the playground stops its select, and says that nothing has happened", async () => {
    const page = await visit("playground?cases=recv+silent");
    await press(page, "Run");
    await until(async () => (await client().listWaiters("silent")).Waiters.length === 1);
    await press(page, "Stop");
    await see(page, "Stopped. Nothing was sent or received.", "Response");
    expect((await client().listWaiters("silent")).Waiters).toEqual([]);
  });

  test("neither a second nor a held Enter confirms, and a held Enter sends one signal", async () => {
    await client().start("keyed", null, { id: "1" });
    const page = await visit("run/keyed/1");
    const hold = async () => {
      for (let n = 0; n < 30; n++) await page.keyboard.down("Enter");
    };
    await button(page, "Terminate…").press("Enter");
    await page.keyboard.press("Enter");
    await hold();
    await page.keyboard.up("Enter");
    await press(page, "Not now");

    await press(page, "Tell…");
    await page.getByLabel("Inbox").fill("note");
    await hold();
    await see(page, "The signal is in the inbox note.");
    await hold();
    expect(await page.getByRole("dialog").count()).toBe(0);
    expect([await statusOf("keyed/1"), await valuesIn("keyed/1/~in/note")]).toEqual(["pending", 1]);
  });

  test("terminates a marked run that has begun to compensate only after it has said so", async () => {
    const trip = workflow("trip", { version: 1 }, async (p: RunContext) => {
      await p.step("charge", () => null);
      p.defer(() => p.inbox("refunded"));
      await p.inbox("go");
      throw new Failure("no seat");
    });
    work(trip);
    const run = await client().start(trip, null, { id: "1" });
    const page = await visit("runs?q=trip/");
    await page.getByLabel("Mark trip/1").check();
    await press(page, "Terminate 1 run…");
    await page.locator('dialog[aria-busy="false"]').waitFor();
    await client().run(run.id).tell("go", true);
    await until(async () => (await run.get()).Now[0]?.Name === "refunded");
    await press(page, "Terminate");
    await see(page, /trip.1 has begun to compensate.*The run is now different/);
    expect(await statusOf("trip/1")).toBe("waiting");
    await press(page, "Terminate");
    await see(page, "1 run changed.");
    expect(await statusOf("trip/1")).toBe("terminated");
  });

  test("does not change another run that has got the ID of the shown one", async () => {
    const old = await client().start("reborn", null, { id: "1" });
    const page = await visit("run/reborn/1");
    await press(page, "Cancel…");
    await page.locator('dialog[aria-busy="false"]').waitFor();
    await old.terminate();
    await client().deleteState(old.id, { force: true });
    await client().start("reborn", null, { id: "1" });
    await press(page, "Cancel");
    await see(page, /A new run has the ID reborn.1.*The run is now different/);
    expect((await old.get()).Now.map(({ Kind }) => Kind)).not.toContain("cancel");
  });

  test("a change of many runs shows its progress, and Not now stops it", async () => {
    for (let id = 1; id <= 5; id++) await client().start("many", null, { id: `${id}` });
    const { page, proxy } = await visitByProxy("runs?q=many/");
    await page.getByLabel("Mark many/1").check();
    proxy.holds = /terminate/;
    for (const name of ["Mark this page", "Terminate 5 runs…", "Terminate"]) await press(page, name);
    await until(() => proxy.held[0]);
    proxy.held[0]?.();
    await until(() => proxy.held[1]);
    await see(page, "Changing 2 of 5");
    await press(page, "Not now");
    proxy.holds = undefined;
    proxy.held[1]?.();
    await see(page, "Stopped. 2 runs changed. 3 runs did not change.");
    await button(page, "Terminate 3 runs…").waitFor();
    expect(await countOf("many/", "terminated")).toBe(2);
  });

  test("a long dry run shows its progress, opens at its top, and cannot be confirmed early", async () => {
    const flop = workflow("flop", { version: 1 }, (p) => p.step("try", () => Promise.reject(new Failure("no"))));
    work(flop);
    for (let id = 1; id <= 12; id++) await client().start(flop, null, { id: `${id}` });
    await until(async () => (await client().listRuns({ type: "flop", status: "failed" })).Runs.length === 12);
    const { page, proxy } = await visitByProxy("runs?q=flop/");
    await page.getByLabel("Mark flop/1", { exact: true }).check();
    proxy.holds = /retry/;
    for (const name of ["Mark this page", "Retry 12 runs…"]) await press(page, name);
    await see(page, "Checking 1 of 12");
    expect(await button(page, "Retry").isDisabled()).toBe(true);
    await until(() => proxy.held[0]);
    proxy.holds = undefined;
    proxy.held[0]?.();
    await page.locator('dialog[aria-busy="false"]').waitFor();
    const scrolled = "(({ scrollTop, scrollHeight }) => [scrollTop, scrollHeight > innerHeight])";
    expect(await page.evaluate(`${scrolled}(document.querySelector("dialog"))`)).toEqual([0, true]);
  });

  test("a slow dry run keeps the value that is typed meanwhile", async () => {
    const book = () => Promise.reject(new Error("the ledger is down"));
    const slow = workflow("slow", { version: 1 }, (p) => p.step("book", book, { retry: { first: "1m" } }));
    work(slow);
    const run = await client().start(slow, null, { id: "1" });
    await until(async () => (await run.get()).Problem?.Code === "retrying");
    const { page, proxy } = await visitByProxy("run/slow/1");
    proxy.holds = /settle/;
    await button(page, "Settle…").dblclick();
    await page.getByLabel("It returns").fill('"B-7"');
    await until(() => proxy.held[0]);
    proxy.holds = undefined;
    for (const pass of proxy.held) pass();
    await press(page, "Settle");
    expect(await run.result()).toBe("B-7");
  });

  test("says that a schedule has skipped the run", async () => {
    await setSchedule("single", "skip");
    await schedules(client()).trigger("single");
    const page = await visit("schedules");
    await runNow(page, "single").click();
    await see(page, "single has skipped this run, because an earlier one has not ended");
  });

  test("says that no worker has the version of a reset, and that a start has found its run", async () => {
    const moved = workflow("moved", { version: 1 }, (p) => p.step("charge", () => 1));
    work(moved);
    await (await client().start(moved, null, { id: "1" })).result();
    const page = await visit("run/moved/1?op=start");
    await press(page, "Reset to here…");
    await page.getByLabel("Version of the code").fill("9");
    await press(page, "Reset");
    await see(page, "moved/1 is reset to start, in version 9. No worker has version 9 of moved.");
    await go(page, "runs");
    await press(page, "Start a run…");
    await page.getByRole("dialog").getByLabel("ID").fill("moved/1");
    await press(page, "Start");
    await see(page, "moved/1 exists already, so nothing has started.");
  });

  test.for([
    ["channels", "Make a channel…", { Name: "odd", Places: "abc" }, "Places must be a whole number"],
    ["channel/odd", "Send…", {}, "Nothing was sent: no receiver waits at odd, and it has no free place."],
    ["channel/odd", "Receive…", {}, "Nothing was received: odd has no value, and no sender waits."],
    ["channel/odd", "Send…", { Value: "yes" }, "A text needs quotes"],
    ["channel/odd", "Close…", { Value: "yes" }, "A text needs quotes"],
  ] as const)("%s: %s with %j says why nothing happens", async ([view, name, fields, problem]) => {
    const page = await visit(view);
    await press(page, name);
    for (const [label, value] of Object.entries(fields)) await page.getByRole("dialog").getByLabel(label).fill(value);
    await press(page, name.replace(/\W.*/, ""));
    await see(page, problem);
    await expect(client().getChannel("odd")).rejects.toMatchObject({ code: "not_found" });
  });
});
