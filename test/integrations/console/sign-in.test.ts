/** The sign-in of the console: Chromium, a real node and a real issuer on another site. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { chromium, type Browser, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { hashOf } from "../../../api/access/tokens.ts";
import { createClient } from "../../../sdk/client.ts";
import { scratch } from "../../deploy/files.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { needs } from "../../needs.ts";
import { TestIssuer } from "../../sign-in/issuer.ts";
import { chromiumPath } from "../clients/chromium.ts";
import { press, see } from "./visit.ts";

const patiently = { timeout: 30_000 };
const runView = "/console?older=0#/run/expense/1";

describe.runIf(needs("chromium"))("the sign-in of the console", () => {
  let browser: Browser;
  beforeAll(async () => {
    const args = ["--disable-gpu", "--host-resolver-rules=MAP localhost 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
    browser = await chromium.launch({ executablePath: chromiumPath, args });
  });
  afterAll(() => browser?.close());

  /** Opens the page of a run. The test fails if the page throws or breaks its policy, or if an address has a token. */
  async function open() {
    const issuer = await TestIssuer.start("localhost");
    const file = join(scratch(), "tokens");
    const trust = (lines: string) =>
      writeFileSync(file, `ops admin ${hashOf("ops")}\ngroup:finance write expense/\n${lines}`);
    trust(issuer.lines);
    process.env["SLCT_TOKEN"] = "ops";
    const cluster = await ProcessCluster.open(1, ["--tokens-file", file]);
    onTestFinished(() => cluster.close());
    const { api } = cluster.member("n1");
    issuer.allowConsole(api);
    const client = createClient(api);
    await client.start("expense", null, { id: "1" });
    const page = await browser.newPage();
    const problems: string[] = [];
    page.on("pageerror", ({ message }) => problems.push(message));
    page.on("request", (request) => request.url().includes("eyJ") && problems.push(request.url()));
    page.on("console", (line) => /Content.Security.Policy|eyJ/i.test(line.text()) && problems.push(line.text()));
    onTestFinished(async () => {
      await page.close();
      expect(problems).toEqual([]);
    });
    await page.goto(api + runView);
    const leave = () => press(page, `Continue with ${new URL(issuer.url).host}`);
    const signIn = async (person: string) => {
      await leave();
      await page.getByLabel("Person").fill(person);
      await press(page, "Enter");
      await page.waitForURL(api + runView);
    };
    return { issuer, api, client, page, trust, leave, signIn };
  }

  const seeRun = (page: Page) => see(page, "No worker polls for expense.");

  test("returns to the address, keeps the sign-in at a reload, and signs out", async () => {
    const { issuer, api, page, signIn, leave } = await open();
    await signIn("ada");
    await seeRun(page);
    await page.reload();
    await press(page, "Sign out ada@shop.example");
    await see(page, "Sign in to slct");
    expect([issuer.count("revoked"), await page.evaluate("JSON.stringify(sessionStorage)")]).toEqual([
      1,
      expect.not.stringContaining("eyJ"),
    ]);
    await leave();
    await page.getByLabel("Person").waitFor();
    await page.goto(`${api}/console?code=forged&state=forged`);
    await see(page, "This sign-in has not begun in this tab");
    expect([page.url(), issuer.count("authorization_code")]).toEqual([api + runView, 1]);
  });

  test("follows a run while ID tokens expire during its long poll, and the keys rotate", async () => {
    const { issuer, client, page, signIn } = await open();
    issuer.lifeSeconds = 4;
    await signIn("ada");
    await seeRun(page);
    // The page of a paused run waits 10 s in each request.
    await client.pauseState("expense/1", "for the test");
    await page.evaluate("void (globalThis.shown = document.querySelector('aside'))");
    await page.waitForResponse((response) => response.status() === 401 && response.url().includes("wait="));
    issuer.rotate({ keepsOld: false });
    const renewals = issuer.count("refresh_token");
    await expect.poll(() => issuer.count("refresh_token"), patiently).toBeGreaterThan(renewals + 1);
    await client.run("expense/1").terminate();
    await see(page, /terminated/i);
    expect(await page.evaluate("shown.isConnected"), "the page was never replaced by the sign-in").toBe(true);
  });

  test("says why a node refuses the person", async () => {
    const { issuer, api, page, trust, signIn } = await open();
    await signIn("eve");
    await see(page, "signed in as eve@shop.example, but have no rights");
    await page.context().clearCookies();
    await signIn("mallory");
    await see(page, "has not verified your e-mail address");
    await page.context().clearCookies();
    await signIn("ada");
    await seeRun(page);
    trust(`oidc:issuer ${issuer.url}\noidc:client wiki`);
    await see(page, "wrong audience");
    expect((await fetch(`${api}/console`)).headers.get("content-security-policy")).toMatch(
      new RegExp(`; connect-src 'self' ${issuer.url}$`),
    );
  });

  test("names an issuer that is down, continues when it is back, and accepts a token meanwhile", async () => {
    const { issuer, page, signIn, leave } = await open();
    const outage = `The issuer ${issuer.url} cannot be used`;
    issuer.isDown = true;
    await leave();
    await see(page, outage);
    issuer.isDown = false;
    issuer.lifeSeconds = 4;
    await signIn("ada");
    await seeRun(page);
    issuer.isDown = true;
    await see(page, new RegExp(`Sign in to slct.*${outage}`));
    issuer.isDown = false;
    await seeRun(page);
    issuer.endSessions();
    await see(page, "Your sign-in has ended");
    issuer.isDown = true;
    await page.getByLabel("Token").fill("ops");
    await Promise.all([page.waitForEvent("load"), press(page, "Sign in")]);
    await see(page, "Sign out ops");
  });
});
