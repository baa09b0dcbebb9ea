import type { Page } from "playwright-core";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { worker, workflow, type RunContext } from "../../../sdk/sdk.ts";
import { openShop } from "../../../src/cli/local/shop.ts";
import { needs } from "../../needs.ts";
import { checkViews, go, screens, see, withConsole } from "./visit.ts";

const patiently = { timeout: 30_000 };
const idsIn = (page: Page) => page.locator(".list td:first-child a").allInnerTexts();
const expectIds = (page: Page, ids: readonly string[]) =>
  expect.poll(async () => (await idsIn(page)).sort(), patiently).toEqual(ids);

describe.runIf(needs("chromium"))("the list of runs", () => {
  const { visit, client } = withConsole();
  const parcel = workflow("parcel", { version: 1 }, async (p: RunContext, vars: object) => {
    Object.assign(p.vars, vars);
    await p.inbox("delivered");
  });

  beforeAll(async () => {
    const running = worker({ client: client(), workflows: [parcel] });
    const parcels = { a: { city: "Berlin", total: 60 }, b: { city: "Berlin", total: 5 }, c: { city: "<b>Rome</b>" } };
    for (const [id, vars] of Object.entries(parcels))
      await (await client().start(parcel, vars, { id })).get({ until: "waiting", wait: "30s" });
    await running.stop();
    return openShop(client());
  });

  test("takes a query, counts its runs, and shows variables as columns", async () => {
    const page = await visit("runs?type=parcel");
    await page.getByLabel("Columns").fill("vars.city, vars.total");
    await see(page, /3 runs .*vars.city vars.total .*parcel.c .*<b>Rome<.b> –/);
    await page.getByLabel("Query").fill('vars.city == "Berlin" && vars.total > 50');
    await see(page, /1 run .*Waiting 1 .*parcel.a .*Berlin 60/i);
    await page.reload();
    await expectIds(page, ["parcel/a"]);
  });

  test("shows the position of a mistake, and names a variable that no run has", async () => {
    const page = await visit("runs?type=parcel&q=a");
    await page.getByLabel("Query").fill('true && stauts != "failed"');
    await see(page, /The query has a mistake at position 9.*Did you mean status/);
    expect(await idsIn(page)).toEqual([]);
    await page.getByLabel("Query").fill('vars.ctiy != "Berlin"');
    await see(page, /0 runs .*has the variable ctiy.*Nothing matches/);
  });

  test("finds a key, an ID with spaces around it, and a label with spaces", async () => {
    const page = await visit("runs");
    const id = page.getByLabel("ID", { exact: true });
    await id.fill("1043");
    await expectIds(page, ["order/1043", "payment/1043"]);
    await id.fill(" order/1043 ");
    await expectIds(page, ["order/1043"]);
    const { Runs } = await client().listRuns({ labels: { customer: "globex" } });
    const ofGlobex = Runs.map(({ ID }) => ID);
    await id.fill("customer = globex");
    await expectIds(page, ofGlobex);
    await go(page, "runs?type=parcel");
    await see(page, "parcel/a");
    await go(page, "runs");
    await page.getByLabel("Labels").fill("customer = globex");
    await expectIds(page, ofGlobex);

    for (const text of ["1043", " order/1043 ", "customer = globex"]) {
      await page.getByLabel("Find").fill("");
      await page.getByLabel("Find").fill(text);
      await page.getByRole("search").getByText("order/1043", { exact: true }).waitFor();
    }
  });

  test("counts the chosen status in its heading", async () => {
    const page = await visit("runs?q=order/104&status=failed");
    await see(page, /(?<!\d)1 run The failed ones/);
    await go(page, "runs?type=parcel&status=open");
    await see(page, /(?<!\d)3 runs The open ones/);
  });

  test("tells a stuck run from one that only waits", async () => {
    const page = await visit("runs?q=order/1043");
    await see(page, /order.1043 waiting .*Waits for payment.1043: Step charge has failed/);
    await go(page, "runs?type=ledger");
    await see(page, /ledger.december waiting .*Waits for .*audit.december/);
  });

  test("Back returns to the position in a later page, and a link to the top", async () => {
    const ids = Array.from({ length: 260 }, (_, n) => `${1000 + n}`);
    await Promise.all(ids.map((id) => client().start("many", null, { id })));
    onTestFinished(async () => void (await client().changeRuns("terminate", { type: "many" })));
    const page = await visit("runs?q=many/1");
    const row = page.getByRole("link", { name: "many/1230" });
    const scrolled = async () => page.evaluate("scrollTo(0, 1e6)").then(() => row.count());
    await expect.poll(scrolled, patiently).toBe(1);
    await row.scrollIntoViewIfNeeded();
    const position = await page.evaluate("scrollY");
    await row.click();
    await see(page, "No worker", "Situation");
    await page.goBack();
    await expect.poll(() => page.evaluate("scrollY"), patiently).toBe(position);
    await row.click();
    await go(page, "runs?q=many/1");
    await see(page, "many/1000");
    expect(await page.evaluate("scrollY")).toBe(0);
  });

  test.for(screens)("with a query and columns, it is accessible and fits: %s, %i px", async ([colorScheme, width]) => {
    const views = {
      "runs?where=has(vars.city)&columns=vars.city,vars.total": /Berlin.*60/,
      "runs?where=stauts": "Did you mean status?",
    };
    await checkViews(await visit("runs"), views, { colorScheme, width });
  });
});
