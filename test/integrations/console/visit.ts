/** A node and Chromium for the tests of one file. Each test fails if its page throws, breaks the policy, or calls out. */
import axe from "axe-core";
import { chromium, type Browser, type BrowserContext, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { chromiumPath } from "../clients/chromium.ts";
import { ProcessCluster } from "../../e2e/harness.ts";

export function withConsole(flags: () => readonly string[] = () => [], nodes = 1) {
  let cluster: ProcessCluster;
  let browser: Browser;
  let context: BrowserContext;
  beforeAll(async () => {
    cluster = await ProcessCluster.open(nodes, flags());
    const args = ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
    browser = await chromium.launch({ executablePath: chromiumPath, args });
    context = await browser.newContext();
  });
  afterAll(() => Promise.all([browser?.close(), cluster?.close()]));

  /** @param api the address of a proxy */
  const visit = async (view: string, api = cluster.member("n1").api): Promise<Page> => {
    const page = await context.newPage();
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

export const screens = [
  ["light", 1440],
  ["dark", 390],
] as const;

/** Each view shows its text, passes axe, and fits the width. */
export async function checkViews(
  page: Page,
  views: Record<string, string | RegExp>,
  { colorScheme, width }: { colorScheme: "light" | "dark"; width: number },
): Promise<void> {
  await page.emulateMedia({ colorScheme });
  await page.setViewportSize({ width, height: 900 });
  await page.evaluate(axe.source);
  for (const [view, text] of Object.entries(views)) {
    await go(page, view);
    await see(page, text);
    const violations = "axe.run().then((all) => all.violations.map(({ id, nodes }) => `${id}: ${nodes[0].html}`))";
    expect.soft(await page.evaluate(violations), view).toEqual([]);
    expect.soft(await page.evaluate("document.documentElement.scrollWidth"), view).toBe(width);
  }
}
