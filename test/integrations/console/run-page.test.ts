/** The page of a run tells true facts, names a way out, and has its state in its address. */
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { worker, workflow, type WorkerOptions } from "../../../sdk/sdk.ts";
import { openShop } from "../../../src/cli/local/shop.ts";
import { needs } from "../../needs.ts";
import { receiving } from "./scene.ts";
import { go, press, see, withConsole } from "./visit.ts";

describe.runIf(needs("chromium"))("the page of a run, with the runs of the demo", () => {
  const { visit, client } = withConsole();
  beforeAll(() => openShop(client()));

  function work(...workflows: NonNullable<WorkerOptions["workflows"]>[number][]) {
    const running = worker({ client: client(), workflows, warn: () => undefined });
    onTestFinished(() => running.stop());
  }

  const choose = (page: Page, name: string | RegExp) => page.locator(".choose", { hasText: name }).click();
  const textOf = (page: Page, selector: string) => page.locator(selector).innerText();
  const ended = (id: string) => client().run(id).get({ until: "ended", wait: "30s" });

  test.for([
    ["Fork from here…", "Fork"],
    ["Reset to here…", "Reset"],
  ] as const)("%s says that a child with an ID from the code may charge again", async ([name, verb]) => {
    await ended("order/1045");
    const page = await visit("run/order/1045");
    await choose(page, "payment");
    await press(page, name);
    await see(page, /payment.1045 has its ID from the code, so nobody knows whether it runs again.*tick “Force it”/);
    await press(page, verb);
    await see(page, "Nothing has changed.");
    await page.getByLabel("Force it").check();
    await see(page, /With another ID, the work happens again with new idempotency keys.*Runs again/);
    expect(await textOf(page, "dialog table")).not.toContain("payment");
  });

  test("the row of a fork says fork", async () => {
    await ended("order/1045");
    const { id } = await client().fork("order/1045", { from: "send confirmation" });
    const page = await visit(`run/${id}`);
    await choose(page, "fork of order/1045");
    expect(await textOf(page, '[aria-label="Timeline"]')).not.toContain("retry");
  });

  test("an internal channel has no buttons and is not listed, and an inbox takes only signals", async () => {
    const page = await visit("channel/payment/1043/result");
    await see(page, /1 receiver waits. It belongs to payment.1043 ?\. It is internal.*order.1043/);
    expect(await page.locator("header button").allInnerTexts()).toEqual([]);
    await go(page, "channel/order/1042/~in/approve");
    await see(page, "It belongs to order/1042");
    expect(await page.locator("header button").allInnerTexts()).toEqual(["Send…"]);
    await go(page, "channels");
    await see(page, /free-trucks.*order.1042.~in.approve/);
    expect(await textOf(page, ".list")).not.toMatch(/\/(result|cancel|~end)|slct\.limit/);
  });

  test("a channel shows all who wait, in the order of service", async () => {
    for (let n = 1; n <= 14; n++) await client().putState(`guest-${n}`, receiving("tables"));
    const page = await visit("channel/tables");
    await see(page, /guest-1 number 1, for .*guest-12 number 12/, "Receivers");
    await page.getByRole("link", { name: "and 2 more" }).click();
    await page.reload();
    await see(page, "guest-14 number 14", "Receivers");
  });

  test("a step that hangs in a map has a row, and can be settled", async () => {
    const hang = Promise.withResolvers<number>();
    const batch = workflow("batch", { version: 1 }, (p) =>
      p.map([1, 2, 3], (n, p) => p.step(`load ${n}`, () => (n === 2 ? hang.promise : n))),
    );
    work(batch);
    onTestFinished(() => hang.resolve(0));
    const run = await client().start(batch, null, { id: "1" });
    const page = await visit("run/batch/1");
    await choose(page, "load 2");
    await press(page, "Settle…");
    await page.getByLabel("It returns").fill("20");
    await press(page, "Settle");
    expect(await run.result()).toEqual([1, 20, 3]);
    await go(page, "run/batch/1?op=1");
    await press(page, "Show its items");
    await page.reload();
    await see(page, "load 3", "Timeline");
  });

  test("a cancelled run without a worker says that it waits for one, and offers to terminate", async () => {
    const page = await visit("run/report/weekly");
    for (const name of ["Cancel…", "Cancel"]) await press(page, name);
    await see(page, "report/weekly is being cancelled. No worker has version 7");
    await see(page, /It was cancelled .* ago\. The cancellation waits for a worker/, "Situation");
    await see(page, "cancel", "Timeline");
    for (const name of ["Terminate report/weekly…", "Terminate"]) await press(page, name);
    await see(page, "It was terminated", "Situation");
  });

  test("a run whose child is retrying has the advice of slct run why, with its buttons", async () => {
    const page = await visit("run/order/1043");
    await see(page, /To try at once: Try payment.1043 now… If you have done its work by hand: Settle/, "Situation");
    await press(page, "Settle charge of payment/1043…");
    await page.getByLabel("It returns").fill('{ "receipt": "by hand" }');
    await press(page, "Settle");
    await see(page, "It completed in", "Situation");
  });

  test("a deadlock is one finding, and its page has the button that ends it", async () => {
    const page = await visit("run/ledger/december");
    await see(page, "Next: cancel ledger/december.", "Situation");
    const { Findings } = await client().listFindings({ older: 0 });
    const about = Findings.filter(({ Members }) => Members.some((id) => id.endsWith("/december")));
    expect(about.map(({ Kind }) => Kind)).toEqual(["circle"]);
    for (const name of ["Cancel ledger/december…", "Cancel"]) await press(page, name);
    await see(page, "It was cancelled", "Situation");
  });

  test("the address of a step of a child opens that step", async () => {
    await ended("order/1045");
    const page = await visit("run/order/1045");
    await press(page, "Steps of payment/1045");
    await choose(page, "look up card");
    await page.reload();
    await see(page, /look up card .*Visa/, "Details");
    await page.getByRole("link", { name: "Open payment/1045" }).click();
    await see(page, /look up card .*Reset to here/, "Details");
  });

  test("the address of a step on an earlier page opens that step, and no address opens another one", async () => {
    const long = workflow("long", { version: 1 }, async (p) => {
      await Promise.all(Array.from({ length: 250 }, (_, n) => p.step(`part ${n + 1}`, () => n)));
    });
    work(long);
    await (await client().start(long, null, { id: "1" })).result();
    const page = await visit("run/long/1");
    await press(page, "Earlier");
    await choose(page, "part 100");
    await page.reload();
    await see(page, "part 100 step 100,", "Details");
    await press(page, "Later");
    await see(page, "part 250", "Timeline");
    await go(page, "run/long/1?op=7");
    await see(page, "part 7 step 7,", "Details");
    await press(page, "Reset to here…");
    await see(page, "Reset long/1 to part 7 ");
    await press(page, "Not now");
    for (const query of ["op=999", "op=1&of=other/1"]) {
      await go(page, `run/long/1?${query}`);
      await see(page, /The record (999 was not found|1 of other.1 is not on this page)/, "Details");
      expect(await page.locator(".panel button").count()).toBe(0);
    }
  });

  test("a cancelled run whose code is broken has no failed compensation", async () => {
    await client().run("invoice/88").get({ until: "paused", wait: "30s" });
    await client().run("invoice/88").cancel();
    const page = await visit("run/invoice/88");
    await see(page, "it has ended without running any compensations that it may have", "Situation");
    expect(await textOf(page, "main")).not.toMatch(/compensation (has )?failed/i);
  });

  test("the time of a pause is no time in a queue", async () => {
    const run = client().run("refund/977");
    const { UpdatedAt } = await run.get({ until: "paused", wait: "30s" });
    await vi.waitUntil(() => Date.now() - UpdatedAt > 3000, 30_000);
    await run.cancel();
    await ended(run.id);
    await see(await visit("run/refund/977"), /queue \d+ ms wait \d[\d.]* (s|min)/, "Timeline");
  });

  test("a refused signal shows no value that nobody has sent", async () => {
    const signals = { size: z.number() };
    const picky = workflow("picky", { version: 1, signals }, (p) => p.inbox("size"));
    work(picky);
    await client().start(picky, null, { id: "1" });
    await client().run("picky/1").tell("size", true);
    const page = await visit("run/picky/1?op=1");
    await see(page, /refused.*does not keep a value that it has refused/, "Details");
    expect(await textOf(page, ".detail")).not.toContain("null");
  });

  test("the axis cuts no label", async () => {
    const page = await visit("runs");
    const cuts = `[...document.querySelectorAll(".ruler span")].filter((one) => one.checkVisibility() && one.innerText)
      .map((one) => one.scrollWidth > one.clientWidth)`;
    for (const id of ["order/1045", "order/1042", "export/1"])
      for (const width of [390, 1024, 1400]) {
        await go(page, `run/${id}`);
        await page.locator("h1", { hasText: id }).waitFor();
        await page.setViewportSize({ width, height: 900 });
        await expect
          .poll(async () => new Set(await page.evaluate<boolean[]>(cuts)), { timeout: 30_000 })
          .toEqual(new Set([false]));
      }
  });
});
