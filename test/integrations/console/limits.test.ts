/** The pages of limits, schedules and workers. */
import type { Page } from "playwright-core";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { worker, workflow, type WorkerOptions } from "../../../sdk/sdk.ts";
import { demoLimit, demoSchedule, openShop } from "../../../src/cli/local/shop.ts";
import { needs } from "../../needs.ts";
import { checkViews, go, press, screens, see, withConsole } from "./visit.ts";

describe.runIf(needs("chromium"))("the console's pages of limits and schedules", () => {
  const { visit, client, cluster } = withConsole();
  beforeAll(() => openShop(client()));

  const inSpace = (namespace: string) => createClient({ endpoints: cluster().member("n1").api, namespace });
  const exports = `limit/${encodeURIComponent(demoLimit)}`;

  function work(options: WorkerOptions) {
    const running = worker({ client: client(), warn: () => undefined, ...options });
    onTestFinished(() => running.stop());
    return running;
  }

  async function setValue(page: Page, value: string) {
    await page.getByLabel("Value").fill(value);
    await press(page, "Change");
  }

  test("a limit shows its permits in use, and leads to the runs that wait", async () => {
    const page = await visit("limits");
    await see(page, "export concurrency each key 2 2 2 5", "Limits");
    await page.getByRole("link", { name: "5", exact: true }).click();
    await see(page, /export.1 export.2/, "Who has a permit");
    await see(page, /export.3 0 1 export.4 0 2 .*export.7 0 5/, "Who waits");
    await see(page, "acme 2 2 5", "Keys");
    await page.getByRole("link", { name: "export/3" }).click();
    await see(page, "place 1 of 5", "Situation");
    await go(page, "limit/nothing");
    await see(page, "There is no limit nothing");
  });

  test("limits of steps and of takes in a namespace show who waits, and can be changed", async () => {
    const bank = inSpace("bank");
    const concurrency = { name: "ledger", limit: 1 };
    const endless = ({ signal }: { signal: AbortSignal }) =>
      new Promise<null>((_, reject) => signal.addEventListener("abort", reject));
    const book = workflow("book", { version: 1 }, (p) => p.step("write", endless, { concurrency }));
    const query = workflow("query", { version: 1 }, async (p) => {
      await p.take("db");
      await p.sleep("1h");
    });
    await bank.putState("db", { Limit: { Count: 1 }, Selects: [{ ID: "limit" }] });
    work({ client: bank, workflows: [book, query], grace: 0 });
    for (const id of ["1", "2", "3"])
      await Promise.all([bank.start(book, null, { id }), bank.start(query, null, { id })]);
    const page = await visit("limits");
    await see(page, /bank:db concurrency takes 1 – 1 2 .*bank:ledger concurrency steps 1 1 1 2/, "Limits");
    await page.getByRole("link", { name: "bank:ledger" }).click();
    await see(page, /bank:book.\d 0 1 bank:book.\d 0 2/, "Who waits");
    await go(page, "limit/bank:db");
    await see(page, /bank:query.\d 0 1/, "Who waits");
    await press(page, "Change…");
    await setValue(page, "many");
    await see(page, '"many" is no value of a concurrency limit');
    await bank.setLimit("db", { concurrency: 2 });
    await setValue(page, "3");
    await see(page, "It is now 2.");
    await press(page, "Change");
    await see(page, "The value of the limit bank:db is now 3.");
    await see(page, "Nobody waits.", "Who waits");
  });

  test("a limit that was set to 0 is a finding, which leads to its reset", async () => {
    await client().setLimit("export", { concurrency: 0, key: "acme" });
    const page = await visit("overview");
    const finding = page.locator(".finding", { hasText: "The limit export is set to 0 for the key acme" });
    await finding.getByRole("link", { name: "See why" }).click();
    await see(page, "Key acme: 0 (stopped)");
    await press(page, "Reset…");
    await press(page, "Reset");
    await see(page, "The value of the limit export, key acme is now 2.");
    expect((await client().listLimits())[0]?.Keys).toEqual([]);
  });

  test("a schedule in a namespace is found without a worker, and names its timer", async () => {
    const far = inSpace("far");
    const report = workflow("report", { version: 1 }, (p) => p.sleep("1h"));
    const running = work({ client: far, workflows: [report, ...scheduler.workflows] });
    await schedules(far).set("yearly", report, null, { cron: "0 2 1 7 *", overlap: "queue" });
    const first = await schedules(far).trigger("yearly");
    const page = await visit("schedule/far:yearly");
    await see(page, `far:${first}`, "Open runs");
    await press(page, "Run now");
    await see(page, "far:slct.schedule.queued/yearly-", "Who waits");
    await running.stop();
    await go(page, "timers");
    await page.getByRole("link", { name: "schedule far:yearly" }).click();
    await see(page, "0 2 1 7 * (UTC)", "Now");
    await go(page, "schedules");
    await see(page, "far:yearly report, 0 2 1 7 * (UTC)", "Schedules");
    await go(page, "schedule/nothing");
    await see(page, "There is no schedule nothing");
  });

  test("the page of workers marks a missing version", async () => {
    await see(await visit("workers"), /report 1 No worker has version 7 of report/, "Queues");
  });

  test.for([390, 1024, 1200, 1400])("no cell or button is cut off or hidden at %i pixels", async (width) => {
    const page = await visit("runs");
    await page.setViewportSize({ width, height: 900 });
    const cutOff = `[...document.querySelectorAll("td, td button, nav a")].filter((one) => {
      const { right, width } = one.getBoundingClientRect();
      return width === 0 || right > innerWidth || one.scrollWidth > one.clientWidth;
    }).map((one) => one.textContent)`;
    for (const [view, text] of Object.entries({ schedules: "Pause", limits: "Change…", workers: "shop-1" })) {
      await go(page, view);
      await see(page, text);
      expect(await page.evaluate(cutOff), view).toEqual([]);
    }
  });

  test.each(screens)("the pages pass axe: %s, %i pixels", async (colorScheme, width) => {
    const views = {
      limits: "each key",
      [exports]: "export/7",
      schedules: "stocktake",
      [`schedule/${demoSchedule}`]: "Open runs",
    };
    await checkViews(await visit("runs"), views, { colorScheme, width });
  });
});
