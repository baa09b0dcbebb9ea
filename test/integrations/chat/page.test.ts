/**
 * The example's page in Chromium, with a real node, while workers and the web server get `kill -9` and the page reloads.
 */
import type { UIMessage } from "ai";
import axe from "axe-core";
import { chromium, type Page } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { runAgent } from "../../../sdk/ai.ts";
import { createClient, worker as startWorker, workflow } from "../../../sdk/sdk.ts";
import { say as words, scripted } from "../../sdk/ai/script.ts";
import { chromiumPath } from "../clients/chromium.ts";
import { press, screens } from "../console/visit.ts";
import { ProcessCluster, waitFor } from "../../e2e/harness.ts";
import { start } from "../../e2e/chat/programs.ts";

const question = "<b>Refund</b> order 1042";
const lookUp = [question, "Let me look up order 1042.", "Look up order 1042 done"];
const found = [...lookUp, "Track the parcel of order 1042 done"];
const offer = [
  ...found,
  "Order 1042 is the espresso machine for 249 euros. The parcel is marked as delivered. " +
    "I can refund it, but that needs an approval.",
];
const asking = [...offer, "Refund order 1042 needs approval Approve Deny"];
const refunded = [
  ...offer,
  "Refund order 1042 done",
  "I have refunded 249 euros. The money will be in your account within three days.",
];

test("an answer survives kills during a stream, a tool call and an approval, and no finished call is repeated", async () => {
  const cluster = await ProcessCluster.open(1);
  onTestFinished(() => cluster.close());
  const { api } = cluster.member("n1");
  const worker = (...held: string[]) => start("test/e2e/chat/gated-worker.ts", [api, ...held]);
  const webServer = (PORT: string) => start("examples/run.ts", ["support", "web", api], { PORT });
  const [web, streaming] = [webServer("0"), worker("word order")];
  const page = await openPage();
  const address = new URL(await waitFor("the address", () => /http\S+/.exec(web.lines.join())?.[0]));
  await page.goto(address.href);

  await say(page, question);
  await shows(page, [question, "Let me look up"]);
  await page.reload();
  await shows(page, [question, "Let me look up"]);
  expect(await kill(streaming)).toEqual(["model"]);

  const calling = worker("trackParcel");
  await shows(page, [...lookUp, "Track the parcel of order 1042 running"]);
  expect(await kill(calling)).toEqual(["model", "lookUpOrder", "trackParcel"]);
  await web.kill();

  webServer(address.port);
  const waiting = worker();
  await shows(page, asking);
  expect(await kill(waiting)).toEqual(["trackParcel", "model"]);
  await page.reload();
  await shows(page, asking);
  await checkLooks(page);
  await press(page, "Approve");

  const last = worker("word mock");
  await shows(page, refunded);
  await say(page, "Hello");
  await shows(page, [...refunded, "Hello", "I am a"]);
  await press(page, "Stop");
  await page.getByRole("button", { name: "Send" }).waitFor();
  await page.reload();
  await shows(page, [...refunded, "Hello", "I am a"]);
  expect(await kill(last)).toEqual(["refund", "model", "model", "aborted"]);
  const { Runs } = await createClient(api).listRuns();
  expect(Runs.map(({ Status }) => Status)).toEqual(["completed", "cancelled"]);
}, 120_000);

test("a message ends an approval that no worker can end", async () => {
  const cluster = await ProcessCluster.open(1);
  onTestFinished(() => cluster.close());
  const { api } = cluster.member("n1");
  const web = start("examples/run.ts", ["support", "web", api], { PORT: "0" });
  const first = start("test/e2e/chat/gated-worker.ts", [api]);
  const page = await openPage();
  await page.goto(await waitFor("the address", () => /http\S+/.exec(web.lines.join())?.[0]));
  await say(page, question);
  await shows(page, asking);
  await first.kill();

  const next = workflow("support", { version: 2 }, async (p, messages: UIMessage[]) => {
    await runAgent(p, { model: scripted(words("Welcome.")), messages });
  });
  const running = startWorker({ workflows: [next], endpoints: [api], warn: () => undefined });
  onTestFinished(() => running.stop());
  await say(page, "Hello");
  await shows(page, [...offer, "Refund order 1042 denied", "Hello", "Welcome."]);
}, 120_000);

/** @returns the calls that the worker has begun */
async function kill(worker: ReturnType<typeof start>): Promise<string[]> {
  return (await worker.kill()).filter((line) => !line.startsWith("word "));
}

async function openPage(): Promise<Page> {
  const args = ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
  const browser = await chromium.launch({ executablePath: chromiumPath, args });
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on("pageerror", ({ message }) => errors.push(message));
  onTestFinished(async () => {
    await browser.close();
    expect(errors).toEqual([]);
  });
  return page;
}

async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel("Your message").fill(text);
  await press(page, "Send");
}

/** Waits until the chat has exactly these texts and tool calls. */
async function shows(page: Page, expected: readonly string[]): Promise<void> {
  const shown = async () =>
    (await page.locator("article > *, [role=alert]").allInnerTexts()).map((text) => text.replace(/\s+/g, " ").trim());
  await expect.poll(shown, { timeout: 30_000 }).toEqual(expected);
}

async function checkLooks(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  for (const [colorScheme, width] of screens) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    expect(await page.evaluate("axe.run().then((all) => all.violations.map(({ id }) => id))")).toEqual([]);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
  }
}
