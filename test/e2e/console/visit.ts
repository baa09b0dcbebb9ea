/** A node and Chromium for the tests of one file. Each test fails if its page throws, breaks the policy, or calls out. */
import { chromium, type Browser, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { createClient } from "../../../sdk/client.js";
import { chromiumPath } from "../clients/chromium.js";
import { TestCluster } from "../harness.js";

export function withConsole(flags: () => readonly string[] = () => []) {
  let cluster: TestCluster;
  let browser: Browser;
  beforeAll(async () => {
    cluster = await TestCluster.open(1, flags());
    const args = ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
    browser = await chromium.launch({ executablePath: chromiumPath, args });
  });
  afterAll(() => Promise.all([browser?.close(), cluster?.close()]));

  const visit = async (view: string): Promise<Page> => {
    const { api } = cluster.member("n1");
    const page = await browser.newPage();
    const problems: string[] = [];
    page.on("pageerror", ({ message }) => problems.push(message));
    page.on("request", (request) => request.url().startsWith(`${api}/`) || problems.push(request.url()));
    page.on("console", (line) => /Content.Security.Policy/i.test(line.text()) && problems.push(line.text()));
    onTestFinished(async () => {
      await page.close();
      expect(problems).toEqual([]);
    });
    await page.goto(`${api}/console?older=0#/${view}`);
    return page;
  };
  return { visit, cluster: () => cluster, client: () => createClient(cluster.member("n1").api) };
}

export const press = (page: Page, name: string) => page.getByRole("button", { name, exact: true }).click();
export const go = (page: Page, view: string) => page.goto(page.url().replace(/#.*/, `#/${view}`));

/** Waits until the page, or its section with this title, shows the text. */
export async function see(page: Page, text: string | RegExp, section?: string): Promise<void> {
  const part = page.locator(section ? `section[aria-label="${section}"]` : "body");
  const shown = async () => (await part.allInnerTexts()).join().replace(/\s+/g, " ");
  await expect.poll(shown, { timeout: 30_000 }).toMatch(text);
}
