import type { Page } from "playwright-core";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { Failure, typed, worker, workflow, type WorkerOptions, type RunContext } from "../../../sdk/sdk.ts";
import { openShop } from "../../../src/cli/local/shop.ts";
import { needs } from "../../needs.ts";
import { checkViews, go, press, screens, see, withConsole } from "./visit.ts";

describe.runIf(needs("chromium"))("the console, with the runs of the demo", () => {
  const { visit, client } = withConsole();
  beforeAll(() => openShop(client()));

  function work(options: WorkerOptions) {
    const running = worker({ client: client(), warn: () => undefined, ...options });
    onTestFinished(() => running.stop());
  }

  const choose = (page: Page, name: string | RegExp) => page.locator(".choose", { hasText: name }).click();

  async function tell(page: Page, inbox: string, value: string) {
    await press(page, "Tell…");
    await page.getByRole("dialog").getByLabel("Inbox").fill(inbox);
    await page.getByLabel("Value, as JSON").fill(value);
    await press(page, "Tell");
  }

  test("why is it stuck, and what did the earlier attempts throw?", async () => {
    const page = await visit("");
    await page.getByRole("link", { name: /^retrying [1-9]/i }).click();
    await see(page, /payment.1043 retrying payment v1 Step charge has failed/);
    await page.getByRole("link", { name: "payment/1043" }).click();
    await see(page, /Step charge has failed \d+ times: .*Next attempt in/, "Situation");
    await see(page, /Attempt 1 .*shop-1.* the bank is busy .*Attempt \d.* the connection was reset/, "Details");
    await page.getByLabel("Parents").getByText("order/1043").click();
    await see(
      page,
      /Waits for the result of payment.1043\. payment.1043 ?does not continue: Step charge has failed/,
      "Situation",
    );
  });

  test("a run shows its loop state and its timers, replies to a request, and loses its mark with the filter", async () => {
    const requests = { add: { input: typed<number>(), output: typed<number>() } };
    const seats = workflow("seats", { version: 1, requests }, async (p) => {
      await p.select({ add: p.request("add"), late: p.after(0) });
      await p.loop({ taken: 40 }, async ({ taken }, p) => {
        const { value, reply } = await p.request("add");
        reply(taken + value);
        return { taken: taken + value };
      });
    });
    work({ workflows: [seats] });
    await client().start(seats, null, { id: "1" });
    const page = await visit("run/seats/1");
    await see(page, /timer.*State of loop 2 taken 40/);
    await press(page, "Ask…");
    await page.getByLabel("Value, as JSON").fill("2");
    await press(page, "Ask");
    await see(page, "The reply to add 42");
    await press(page, "Close");

    await go(page, "runs?q=seats/");
    await page.getByLabel("Mark seats/1").check();
    await press(page, "Terminate 1 run…");
    await see(page, /Its callers get an error\. seats.1/);
    await press(page, "Not now");
    await go(page, "runs?status=paused");
    await expect.poll(() => page.getByRole("button", { name: /^Terminate/ }).count(), { timeout: 30_000 }).toBe(0);
  });

  test("is a worker missing?", async () => {
    const page = await visit("overview");
    await see(page, "No worker has version 7 of report.");
    await go(page, "run/report/weekly");
    await see(page, "No worker has version 7 of report. 1 worker has 5 and 6.", "Situation");
    await page.getByRole("link", { name: "See the workers" }).click();
    await see(page, /shop-1.*report 5, 6.*active/, "Workers");
    await see(page, /report 1 /, "Queues");
  });

  test("which change broke the replay?", async () => {
    const page = await visit("run/invoice/88");
    await see(page, /changed at operation 1: .*add tax.*add discount.*Deploy the code/, "Situation");
    await see(page, "add tax Code changed", "Timeline");
  });

  test("where did the time go, did my signal arrive, and why did this case win?", async () => {
    const page = await visit("run/order/1042");
    await see(page, "Waits for the signal approve, or its timer in 1 d 23 h.", "Situation");
    await press(page, "Steps of payment/1042");
    await see(
      page,
      /payment .*look up card \d+ ms charge attempt 3 .*approve.* work \d.* queue \d.* wait \d/,
      "Timeline",
    );
    expect(await page.locator(".track .failed").count()).toBe(2);

    await tell(page, "note", '"call me"');
    await choose(page, "note");
    await see(page, /The signal has arrived.*has not read it.*Sent .*"call me"/, "Details");
    await tell(page, "approve", "true");
    await see(page, "It completed in", "Situation");
    await choose(page, "approve");
    await page.reload();
    await see(page, /approve signal \d/, "Details");
    await see(page, /the signal approve won at [\d:]+ its timer lost with 1 d 23 h left Value true/, "Details");
    await see(page, "parcel 1042", "Output");
  });

  test("what would a retry repeat?", async () => {
    const page = await visit("run/order/1044");
    await see(page, /It failed after .*: the card was declined/, "Situation");
    const { Version } = await client().run("order/1044").get();
    await press(page, "Retry…");
    await see(page, /Runs again .*payment.1044 charge same With the same idempotency keys/);
    await press(page, "Not now");
    await choose(page, "check for fraud");
    await press(page, "Retry from here…");
    await see(page, /order.1044 check for fraud new.*With new idempotency keys/);
    await press(page, "Not now");
    expect(await client().run("order/1044").get()).toMatchObject({ Status: "failed", Version });

    await press(page, "Fork from here…");
    await page.getByLabel("Force it").check();
    await see(page, /payment.1044 has its ID from the code.*Runs again .*check for fraud new/);
    await page.getByLabel("ID of the new run").fill("order/1045");
    await press(page, "Fork");
    await page.getByRole("dialog").getByRole("alert").getByText("order/1045").waitFor();
    await page.getByLabel("ID of the new run").fill("order/copy");
    await press(page, "Fork");
    await see(page, /order.copy .*Forked from order.1044/);
  });

  test("repairs a run at its step, and shows that in the timeline", async () => {
    const book = () => Promise.reject(new Error("the ledger is down"));
    work({ workflows: [workflow("entry", { version: 1 }, (p) => p.step("book", book, { retry: { first: "1m" } }))] });
    await client().start("entry", null, { id: "1" });
    const page = await visit("run/entry/1");
    for (const button of ["Try now…", "Try"]) await press(page, button);
    await see(page, "Attempt 2", "Details");
    await press(page, "Settle…");
    await page.getByLabel("It returns").fill('"B-7"');
    await page.getByLabel("Reason").fill("booked by hand");
    await press(page, "Settle");
    await see(page, "B-7", "Output");
    await choose(page, "start");
    await press(page, "Reset to here…");
    await see(page, /compensates nothing.*entry.1 book new/);
    await press(page, "Reset");
    await see(page, /tried now.*settled book.*reset to start/, "Timeline");
    await choose(page, "settled book");
    await see(page, "booked by hand", "Details");
  });

  test("retries a marked run only as its dry run has said", async () => {
    let failing = "check";
    const mayFail = (name: string) => () => (name === failing ? Promise.reject(new Failure("no")) : null);
    const tour = workflow("tour", { version: 1 }, async (p) => {
      await p.step("check", mayFail("check"));
      await p.step("charge", () => null);
      p.defer(() => p.step("refund", () => null));
      await p.step("ship", mayFail("ship"));
    });
    work({ workflows: [tour] });
    const run = await client().start(tour, null, { id: "1" });
    await run.get({ until: "failed", wait: "30s" });
    const page = await visit("runs?q=tour/");
    await page.getByLabel("Mark tour/1").check();
    await press(page, "Retry 1 run…");
    await see(page, /tour.1 check same/);
    failing = "ship";
    await run.retry();
    const { Version } = await run.get({ until: "failed", wait: "30s" });
    await press(page, "Retry");
    await see(page, /tour.1 charge new.*The dry run is now different/);
    expect(await run.get()).toMatchObject({ Version });
    failing = "";
    await press(page, "Retry");
    await run.get({ until: "completed", wait: "30s" });
  });

  test("offers force only after a refusal that names it, and repairs only as its dry run has said", async () => {
    const rental = workflow("rental", { version: 1 }, async (p: RunContext) => {
      await p.step("charge", () => null);
      p.defer(() => p.step("refund", () => null));
      await p.inbox("address");
      await p.step("ship", () => Promise.reject(new Failure("no truck")));
    });
    work({ workflows: [rental] });
    await client().start(rental, null, { id: "1" });
    await client().run("rental/1").tell("address", "Main Street");
    await client().run("rental/1").get({ until: "failed", wait: "30s" });
    const page = await visit("runs?q=rental/");
    await page.getByLabel("Mark rental/1").check();
    await press(page, "Retry 1 run…");
    await see(page, /Runs again .*rental.1 charge new/);
    await press(page, "Not now");

    await go(page, "run/rental/1");
    await press(page, "Retry…");
    await see(page, "The run would get 1 signal again.");
    expect(await page.getByLabel("Force it").count()).toBe(0);
    await page.getByLabel("Drop the signals").check();
    await see(page, /The signal address .* would be dropped/);
    await press(page, "Not now");

    await choose(page, "ship");
    await press(page, "Reset to here…");
    await see(page, /has compensated its work.*Go back to its first step/);
    await press(page, "Reset");
    await see(page, "Nothing has changed.");
    await page.getByLabel("Force it").check();
    await see(page, /Runs again .*rental.1 ship new/);
    await press(page, "Reset");
    await see(page, "reset to ship", "Timeline");
  });

  test("who else waits on this channel, and who waits for whom?", async () => {
    await client().start("delivery", "a parcel", { id: "last" });
    const page = await visit("run/delivery/last");
    await see(page, /This run is number \d+ of \d+ in line at free-trucks: delivery.10/, "Situation");
    await go(page, "run/ledger/december");
    await see(page, "Waits in a cycle of 2 runs. None can continue by itself.", "Situation");
    await see(page, /ledger.december.*audit.december/, "Who waits for whom");
  });

  const views = {
    "runs?label=customer=initech&since=1h": /order.1044 failed .*the card was declined/,
    "run/payment/1043": "Failed attempts",
    "run/ledger/december": "Who waits for whom",
    workers: "warehouse-1",
  };

  test.each(screens)("the views of runs pass axe: %s, %i pixels", async (colorScheme, width) => {
    await checkViews(await visit("runs"), views, { colorScheme, width });
  });

  test("filters, terminates marked runs and reads a timeline by keyboard", async () => {
    for (const id of ["1", "2", "3"]) await client().start("nobody", null, { id });
    const page = await visit("runs?type=nobody");
    await see(page, /3 runs .*nobody.3.*nobody.1/);
    await page.keyboard.type("jxjjx");
    await page.getByText("Terminate 2 runs…").press("Enter");
    await page.getByLabel("Reason").fill("a mistake");
    await page.keyboard.press("Enter");
    await see(page, /Pending 1 .*Terminated 2/);
    await go(page, "runs?since=never");
    await see(page, /Reading failed: .*since/);

    await go(page, "run/order/1045");
    await see(page, "send confirmation", "Timeline");
    await page.keyboard.type("jjjjx");
    await see(page, "look up card", "Timeline");
    await page.keyboard.type("jj\n");
    await see(page, /look up card .*Visa.*Open payment.1045/, "Details");
  });

  test("opens a long run at its end, and reads a large value on demand", async () => {
    const long = workflow("long", { version: 1 }, async (p) => {
      await p.step("large", () => `${"x".repeat(5000)} the rest`);
      await Promise.all(Array.from({ length: 130 }, (_, n) => p.step(`step ${n + 1}`, () => n)));
    });
    work({ workflows: [long] });
    await client()
      .run((await client().start(long, null, { id: "1" })).id)
      .result();
    const page = await visit("run/long/1");
    await see(page, "step 130 ", "Timeline");
    expect(await page.locator(".choose").count()).toBeLessThan(110);
    await press(page, "Earlier");
    await see(page, "step 1 ", "Timeline");
    for (const button of ["End", "Beginning"]) await press(page, button);
    await choose(page, "large");
    await press(page, "Show all 5,011 characters");
    await see(page, "x the rest", "Details");
  });

  test("says why a run shows little", async () => {
    const brief = workflow("brief", { version: 1, keep: "result" }, (p) => p.step("secret", () => "fine"));
    work({ workflows: [brief] });
    await client()
      .run((await client().start(brief, null, { id: "1" })).id)
      .result();
    await client().putState("plain/1", {});
    const page = await visit("run/brief/1");
    await see(page, "The steps were not kept", "Timeline");
    await go(page, "run/order/none");
    await see(page, "No run has this ID.");
    await go(page, "run/plain/1");
    await page.waitForURL(/#.state.plain/);
  });

  test("which limit does it wait for?", async () => {
    const page = await visit("run/export/7");
    await see(page, /concurrency limit export, key acme: 2 of 2 in use; place \d of 5/, "Situation");
    await page.getByRole("link", { name: "See the limits" }).click();
    await see(page, "export concurrency each key 2 2 2 5", "Limits");
  });

  test("shows markup in every field of a run as text", async () => {
    const markup = (field: string) => `<img src=x onerror=${field}()>`;
    const hostile = workflow("hostile", { version: markup("version") }, async (p: RunContext, input: string) => {
      p.vars[markup("varName")] = input;
      await p.step(markup("step"), () => markup("output"));
      await p.inbox(markup("inbox"));
      await p.step("last", () => {
        throw new Failure(markup("error"), { code: markup("code"), details: markup("details") });
      });
    });
    work({ workflows: [hostile], name: markup("worker") });
    const { id } = await client().start(hostile, markup("input"), { id: markup("id"), labels: { a: markup("label") } });
    await client().run(id).tell(markup("inbox"), markup("message"));
    const fields = {
      [`run/${id}`]: "id version label input step inbox error code details",
      [`run/${id}?op=1`]: "output worker",
      [`run/${id}?op=2`]: "message",
      "runs?type=hostile": "id version error",
      workers: "worker version",
    };
    const page = await visit("runs");
    for (const [view, names] of Object.entries(fields)) {
      await go(page, view);
      for (const name of names.split(" ")) await see(page, markup(name));
      expect(await page.locator("img:not(.brand img)").count(), view).toBe(0);
    }
  });
});
