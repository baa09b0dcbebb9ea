/** The console never calls a cluster calm that is unwell, or that it cannot see. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { hashOf } from "../../../api/access/tokens.ts";
import { worker, workflow } from "../../../sdk/sdk.ts";
import { needs } from "../../needs.ts";
import { go, press, see, withConsole } from "./visit.ts";

describe.runIf(needs("chromium"))("the health in the console", () => {
  let dir: string;
  afterAll(() => rmSync(dir, { recursive: true }));
  const { visit, client, cluster } = withConsole(() => {
    dir = mkdtempSync(join(tmpdir(), "slct-console-"));
    const rights = { ops: "admin", reader: "read other/", graphs: "metrics" };
    const lines = Object.entries(rights).map(([name, right]) => `${name} ${right} ${hashOf(name)}`);
    writeFileSync(join(dir, "tokens"), lines.join("\n"));
    process.env["SLCT_TOKEN"] = "ops";
    return ["--tokens-file", join(dir, "tokens")];
  }, 3);

  async function visitAs(token: string, view: string) {
    const page = await visit(view);
    await page.getByLabel("Token").fill(token);
    await Promise.all([page.waitForEvent("load"), press(page, "Sign in")]);
    return page;
  }

  test("a hold begins and ends by its buttons, and shows on every page", async () => {
    const page = await visitAs("ops", "overview");
    await press(page, "Hold…");
    await press(page, "Hold");
    await see(page, "Name a workflow or a namespace, or else choose the whole cluster.");
    await page.getByLabel("Workflow or namespace").fill(" shop:order ");
    await page.getByLabel("Reason (optional)").fill("the <b>bank</b> is down");
    await press(page, "Hold");
    await see(page, /1 thing needs you.*The workflow shop:order is held: the <b>bank<.b> is down/);
    expect(await client().listHolds()).toMatchObject([{ Scope: "shop:order/" }]);
    await go(page, "runs");
    await see(page, /shop:order is held.*See the overview/);
    await go(page, "overview");
    await press(page, "Release…");
    await press(page, "Release");
    await see(page, "The hold of the workflow shop:order has ended.");
    expect(await client().listHolds()).toEqual([]);
  });

  test("each error is a thing of its own, and the overview counts those that it leaves out", async () => {
    const pay = workflow("pay", { version: 1 }, (p, status: number) =>
      p.step("charge", () => Promise.reject(new Error(`the bank answered HTTP ${status}`)), { retry: { attempts: 1 } }),
    );
    const running = worker({
      workflows: [pay],
      client: client(),
      logger: { debug() {}, info() {}, warn() {}, error() {} },
    });
    onTestFinished(() => running.stop());
    for (const status of [400, 402, 403, 404, 401, 503, 500, 500])
      await (await client().start(pay, status)).result().catch(() => undefined);
    const page = await visitAs("ops", "overview");
    await see(page, /7 things need you.*2 runs have failed. the bank answered HTTP 500.*HTTP 503.*HTTP 401.*2 more/);
  });

  test("a token that may read nothing is told so", async () => {
    const page = await visitAs("graphs", "runs");
    await see(page, "You may read no runs here");
    await go(page, "overview");
    await see(page, "Only what is stuck");
    expect(await page.locator("h1").innerText()).toBe("Overview");
  });

  test("a reader sees a node that is down, a lost leader, and that nothing is known", async () => {
    const page = await visitAs("reader", "overview");
    const admin = await visitAs("ops", "runs");
    await see(page, "Nothing needs you");
    await cluster().kill("n3", "SIGKILL");
    await see(page, /Overview 1 .*1 thing needs you.*n3 is unreachable\. (?!Start it)/);
    await see(admin, /n3 is unreachable\. Start it.*See the overview/);
    await cluster().kill("n2", "SIGKILL");
    await see(page, "There is no leader.");
    await page.reload();
    await see(page, /There is no leader.*n2 is unreachable.*n3 is unreachable/);
    await cluster().kill("n1", "SIGKILL");
    await see(page, "No news from the cluster");
    expect(await page.locator("body").innerText()).not.toContain("Nothing needs you");
  });
});
