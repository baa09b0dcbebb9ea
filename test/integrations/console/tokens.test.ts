import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, test } from "vitest";
import { hashOf } from "../../../api/access/tokens.ts";
import { stage } from "./scene.ts";
import { go, press, see, withConsole } from "./visit.ts";
import { needs } from "../../needs.ts";

describe.runIf(needs("chromium"))("the console with tokens", () => {
  let dir: string;
  afterAll(() => rmSync(dir, { recursive: true }));
  const { visit, client } = withConsole(() => {
    dir = mkdtempSync(join(tmpdir(), "slct-console-"));
    const lines = [`ops admin ${hashOf("all")}`, `desk read cart- cart-1 approved- write expense- ${hashOf("some")}`];
    writeFileSync(join(dir, "tokens"), lines.join("\n"));
    process.env["SLCT_TOKEN"] = "all";
    return ["--tokens-file", join(dir, "tokens"), "--values-to", `file:${dir}/values`];
  });

  test("asks for a token, and shows only what that may read and do", async () => {
    const page = await visit("overview");
    async function signIn(token: string) {
      await page.getByLabel("Token").fill(token);
      await Promise.all([page.waitForEvent("load"), press(page, "Sign in")]);
    }
    await signIn("wrong");
    await see(page, "does not know this token");
    await signIn("all");
    await see(page, "Ready for the first run");
    await stage(client());
    await press(page, "Sign out ops");
    await signIn("some");
    await see(page, "1 thing needs you");
    await go(page, "states");
    await see(page, /10 states.*cart-9.*expense-318/);
    expect(await page.getByRole("checkbox").count()).toBe(1);
    const buttons = () => page.getByRole("main").getByRole("button").allInnerTexts();
    await go(page, "state/expense-318");
    await see(page, "for a value from approved-318");
    expect(await buttons()).toEqual(["Pause", "Delete…"]);
    await go(page, "state/cart-1");
    await see(page, "a hidden channel");
    expect(await buttons()).toEqual([]);
    for (const type of ["expense-report", "cart-check"]) await client().start(type, null, { id: "1" });
    await go(page, "runs");
    await see(page, /2 runs.*cart-check.1.*expense-report.1/);
    const runButtons = () => page.locator("header").getByRole("button").allInnerTexts();
    await go(page, "run/expense-report/1");
    await see(page, "No worker polls for expense-report.");
    expect(await runButtons()).toEqual(["Tell…", "Cancel…", "Terminate…", "Fork…"]);
    await go(page, "run/cart-check/1");
    await see(page, "No worker polls for cart-check.");
    expect(await runButtons()).toEqual([]);
    await go(page, "state/ledger");
    await see(page, "(forbidden)");
  });

  test("shows the size and the beginning of a large value, then more, and downloads it", async () => {
    const input = { start: "x".repeat(500), middle: "y".repeat(2 ** 20) };
    await client().start("cart-report", input, { id: "1" });
    const page = await visit("run/cart-report/1");
    await page.getByLabel("Token").fill("some");
    await Promise.all([page.waitForEvent("load"), press(page, "Sign in")]);
    await see(page, /<1 MiB> \{"start":"x{190}… Show more ?Download/, "Input");
    const button = (name: string) => page.locator('section[aria-label="Input"]').getByRole("button", { name });
    await button("Show more").click();
    await see(page, '"middle":"yyy', "Input");
    const [download] = await Promise.all([page.waitForEvent("download"), button("Download").click()]);
    expect(download.suggestedFilename()).toBe("value.json");
    expect(readFileSync(await download.path(), "utf8") === JSON.stringify(input)).toBe(true);
  });
});
