import type { Page } from "playwright-core";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { scheduler, schedules } from "../../../sdk/schedules.ts";
import { Failure, workflow, worker, type WorkerOptions, type RunContext } from "../../../sdk/sdk.ts";
import { receiving, sending, stage } from "./scene.ts";
import { checkViews, go, press, screens, see, withConsole } from "./visit.ts";
import { needs } from "../../needs.ts";

describe.runIf(needs("chromium"))("the console", () => {
  const { visit, client, cluster } = withConsole();
  beforeAll(() => stage(client()));

  function work(workflows: NonNullable<WorkerOptions["workflows"]>, through = client()) {
    const running = worker({ client: through, workflows, warn: () => undefined });
    onTestFinished(() => running.stop());
  }

  async function send(page: Page, button: RegExp, value: string) {
    await page.getByRole("button", { name: button }).click();
    await page.getByLabel("Value, as JSON").fill(value);
    await press(page, "Send");
  }

  test("finds an order, tells why it waits, sends what is missing, and shows its end", async () => {
    const order = workflow("order", { version: 1 }, async (p: RunContext) => [
      await p.recv("approval"),
      await p.promise(),
      await p.inbox("address"),
    ]);
    work([order]);
    const started = await client().start(order, null, { id: "订单 50%+?" });
    const page = await visit("overview");
    await page.getByLabel("Find").fill("order/");
    await page.getByRole("search").getByText(started.id, { exact: true }).click();
    await see(page, /a value from approval.*sent by nobody so far/, "Situation");
    await send(page, /Send to approval/, "yes");
    await see(page, "not valid JSON");
    await press(page, "Not now");
    await send(page, /Send to approval/, '"yes"');
    await send(page, /Send to .*\/p\//, "7");
    await page.getByRole("link", { name: "Raw state" }).click();
    await see(page, /case <-order.*address:/, "Selects");
    await send(page, /Send to .*address/, '"Oslo"');
    await see(page, "It is done.");
    await page.getByRole("link", { name: "Open the run" }).click();
    await see(page, "Oslo", "Output");
    expect(await client().run(started.id).result()).toEqual(["yes", 7, "Oslo"]);
  });

  test("starts, retries, pauses, resumes and cancels a run of a namespace", async () => {
    let isBroken = true;
    const charge = workflow("charge", { version: 1 }, (p) =>
      p.step("card", () => {
        if (isBroken) throw new Failure("card declined");
      }),
    );
    const pay = workflow("pay", { version: 1 }, async (p: RunContext) => [
      await p.call(charge, null),
      await p.inbox("receipt"),
    ]);
    const shop = createClient({ endpoints: cluster().member("n1").api, namespace: "shop" });
    work([pay, charge], shop);
    const page = await visit("runs");
    await press(page, "Start a run…");
    await page.getByRole("dialog").getByLabel("ID").fill("shop:pay/1");
    await page.keyboard.press("Enter");
    await see(page, /It failed after .*card declined/);
    isBroken = false;
    for (const button of ["Retry…", "Retry"]) await press(page, button);
    await see(page, "Waits for the signal receipt.");
    await go(page, "state/shop:pay/1");
    await press(page, "Pause");
    await go(page, "run/shop:pay/1");
    await see(page, "It was paused: in the console");
    await page.locator("header").getByRole("button", { name: "Resume…" }).click();
    await see(page, "The run continues where it was paused.");
    for (const button of ["Resume", "Cancel…", "Cancel"]) await press(page, button);
    await see(page, "It was cancelled after");
    await expect(shop.run("pay/1").result()).rejects.toMatchObject({ code: "cancelled" });
  });

  test("runs and pauses a schedule", async () => {
    const report = workflow("report", { version: 1 }, (p) => p.sleep(0));
    work([report, ...scheduler.workflows]);
    await schedules(client()).set("yearly", report, null, { cron: "0 2 1 7 *" });
    const page = await visit("schedules");
    await see(page, "report, 0 2 1 7 * (UTC)", "Schedules");
    await press(page, "Run now");
    await press(page, "Pause");
    await see(page, "paused", "Schedules");
    await go(page, "states?q=report/");
    await see(page, "report/yearly-");
  });

  test("keeps numbers as they were written, through a channel and the playground", async () => {
    const value = '{"__proto__":1.0,"pi":3.14159265358979323846}';
    const page = await visit("channels");
    await press(page, "Make a channel…");
    await page.getByLabel("Name").fill("exact");
    await press(page, "Make");
    await page.getByRole("link", { name: "exact" }).click();
    await send(page, /Send…/, value);
    await see(page, value, "Places");
    await go(page, "playground");
    await page.getByLabel("Select").fill("recv exact\nsend nobody 2.50\ndefault");
    await see(page, '"Data":2.50', "Request");
    await page.keyboard.press("Control+Enter");
    await see(page, '"__proto__": 1.0, "pi": 3.14159265358979323846', "Response");
    await go(page, "channel/exact");
    for (const button of ["Close…", "Close", "Receive…", "Receive"]) await press(page, button);
    await see(page, "It is closed true");
  });

  test("works by keyboard", async () => {
    const page = await visit("overview");
    await see(page, "need you");
    await page.keyboard.type("gp");
    await page.locator("h1:focus", { hasText: /states/i }).waitFor();
    await page.keyboard.type("fcart-");
    await see(page, /9 states All, by name.*cart-9/);
    await page.keyboard.press("Escape");
    await page.keyboard.type("jxjjxk");
    await page.getByText("Pause 2 states…").press("Enter");
    await see(page, "Not now");
    for (const key of ["Tab", "Enter"]) await page.keyboard.press(key);
    await see(page, "Paused 2");
    const { States } = await client().listStates({ prefix: "cart-", status: "paused" });
    expect(States.map(({ ID }) => ID)).toEqual(["cart-1", "cart-3"]);
    await page.keyboard.type("j\n");
    await page.locator("h1:focus", { hasText: "cart-1" }).waitFor();
    await page.keyboard.type("?");
    await see(page, "Mark the row");
  });

  const views = {
    overview: "3 states wait for each other",
    "states?q=team=sales": /1 state .*expense-318 <-approved-318 No partner/,
    "state/refunds": "Waits in a cycle of 3",
    channels: "resize Full. 4 senders wait.",
    "channel/resize": /upload-6.*4 of 4 taken "photo-2".*upload-1 resizer/,
    graph: /Cycle of 3.*No partner.*Nobody receives.*cart-\*/,
    timers: "cart-2 select remind",
    playground: "case <-greetings:",
  };

  test.each(screens)("every view has its data and passes axe: %s, %i pixels", async (colorScheme, width) => {
    await checkViews(await visit("overview"), views, { colorScheme, width });
  });

  test("shows markup in every field as text", async () => {
    const markup = (field: string) => `<img src=x onerror=${field}()>`;
    const pair = (field: string) => ({ [markup(`${field}Name`)]: markup(field) });
    const [id, chan] = [markup("id"), markup("chan")];
    const api = createClient({ endpoints: cluster().member("n1").api, headers: { "slct-worker": markup("worker") } });
    await api.makeChannel(chan, 1);
    await api.send(chan, markup("value"));
    await api.putState(markup("sender"), sending(chan, ""));
    await api.putState(id, {
      ...{ Data: pair("data"), Vars: pair("vars"), Labels: { "<img>": markup("label") } },
      Callback: { Type: 1, URI: `${cluster().member("n1").api}/<img/src=x/onerror=uri()>` },
      Selects: [
        {
          ID: markup("select"),
          Cases: [
            { Op: 2, Chan: chan, Data: markup("sent") },
            { Op: 3, After: "1h" },
          ],
        },
      ],
    });
    const { Lock: lock = "" } = await api.takeLock(id);
    await api.extendLock(id, { lock, for: "10m", details: markup("details") });
    await api.unlockState(id, lock);
    await api.pauseState(id, markup("reason"));
    await api.putState("broken", { Failed: true, Data: { result: { error: { message: markup("error") } } } });
    await api.putState(`slct.schedule/${markup("plan")}`, {
      Vars: { process: markup("process"), times: { cron: markup("cron") } },
      Selects: [{ ID: "open" }],
    });
    const fields = {
      [`state/${id}`]: "id chan data dataName vars varsName label select sent worker details reason",
      [`channel/${chan}`]: "id chan value",
      [`state/${markup("unknown")}`]: "unknown",
      [`playground?cases=${markup("case")}`]: "case",
      "states?q=<img": "id chan reason",
      ...{ overview: "error chan", channels: "chan", graph: "sender chan", timers: "id select" },
      schedules: "plan process cron",
      [`schedule/${markup("plan")}`]: "plan process cron",
      [`limit/${markup("limit")}`]: "limit",
    };
    const page = await visit("overview");
    await page.getByLabel("Find").fill(id);
    for (const [view, names] of Object.entries(fields)) {
      await go(page, view);
      for (const name of names.split(" ")) await see(page, markup(name));
      expect(await page.locator("img:not(.brand img)").count(), view).toBe(0);
    }
  });

  test("scrolls through a long list, and draws only the pages in sight", async () => {
    const Spawn = Array.from({ length: 600 }, (_, n) => ({ ID: `row-${1000 + n}` }));
    await client().putState("rows", { Spawn });
    const page = await visit("states?q=row-");
    await see(page, "600 states");
    for (let last = 1099; last < 1600; last += 100) await page.getByText(`row-${last}`).scrollIntoViewIfNeeded();
    await expect.poll(() => page.getByRole("checkbox").count(), { timeout: 30_000 }).toBeLessThanOrEqual(200);
    await page.locator("h1").scrollIntoViewIfNeeded();
    await see(page, "row-1000");
  });

  test("rows fill the width of a list that has a note, also where columns are hidden", async () => {
    const start = (id: string) => [client().start({ name: "wide", version: "1" }, null), client().makeChannel(id, 1)];
    await Promise.all(Array.from({ length: 120 }, (_, n) => start(`wide/${n}`)).flat());
    const page = await visit("");
    const rightOf = async (selector: string) => {
      const boxes = await Promise.all((await page.locator(selector).all()).map((one) => one.boundingBox()));
      return Math.max(...boxes.map((box) => (box ? box.x + box.width : 0)));
    };
    for (const [view, title] of Object.entries({ runs: "120 runs", channels: "wide/0", states: "120 states" })) {
      await go(page, `${view}?q=wide`);
      await see(page, new RegExp(`${title}.*Look further`));
      for (const width of [390, 900]) {
        await page.setViewportSize({ width, height: 600 });
        const row = await rightOf(".list tbody:first-of-type tr:first-child td");
        expect.soft(row, `${view} at ${width} pixels`).toBeCloseTo(await rightOf(".list"), -1);
      }
    }
  });

  test("moves no row under the pointer, and changes a whole page", async () => {
    await client().putState("line-2", {});
    const page = await visit("states?q=line-");
    await page.getByLabel("Mark line-2").check();
    await client().putState("line-1", {});
    await see(page, /Next timer line-2.*Show 1 new/);
    await press(page, "Show 1 new");
    await see(page, /line-1.*line-2/);
    for (const button of ["Mark this page", "Delete 2 states…", "Delete"]) await press(page, button);
    await see(page, "0 states");
  });

  test("keeps what it shows while the node is down, and goes on afterwards", async () => {
    await client().putState("patient", receiving("news"));
    const page = await visit("state/patient");
    await see(page, "for a value from news");
    await cluster().kill("n1", "SIGKILL");
    await see(page, /No news from the cluster.*for a value from news/);
    await cluster().start("n1");
    await client().send("news", 1);
    await see(page, /Live.*no worker has taken it/);
  });
});
