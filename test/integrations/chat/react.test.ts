/**
 * React's own `useChat` in Chromium, in strict mode, with a real node. Workers and the web server are processes.
 */
import { randomBytes } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { chromium, type Browser, type Page } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { createClient } from "../../../sdk/client.ts";
import { chromiumPath } from "../clients/chromium.ts";
import { ProcessCluster } from "../../e2e/harness.ts";
import { digest, numbered } from "../../e2e/chat/digest.ts";
import { startWeb, startWorker } from "../../e2e/chat/programs.ts";

const folder = mkdtempSync(join(tmpdir(), "slct-react-"));
const script = join(folder, "page.js");
const patience = { timeout: 30_000 };
const asking = "pay approval-requested Approve";
const paid = ["pay output-available paid", "Done."];
let cluster: ProcessCluster;
let browser: Browser;
let api: string;

beforeAll(async () => {
  const args = ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
  cluster = await ProcessCluster.open(1, ["--values-to", `file:${join(folder, "values")}`]);
  api = cluster.member("n1").api;
  browser = await chromium.launch({ executablePath: chromiumPath, args });
  await build({
    entryPoints: [join(import.meta.dirname, "react/page.tsx")],
    outfile: script,
    bundle: true,
    format: "esm",
    // Strict mode runs effects twice only in this build of React.
    define: { "process.env.NODE_ENV": '"development"' },
  });
}, 60_000);

afterAll(async () => {
  await Promise.all([browser?.close(), cluster?.close()]);
  rmSync(folder, { recursive: true });
});

test("the model gets a photo of 5 MB and a tool output of 10 MB, also after a reload and a kill", async () => {
  const photo = randomBytes(5_000_000);
  writeFileSync(join(folder, "photo.png"), photo);
  const first = startWorker(api);
  const page = await openTab(await startWeb(api, { script }), "large");
  await page.getByLabel("Photo").setInputFiles(join(folder, "photo.png"));
  await say(page, "!report");
  const shown = [
    digest(`data:image/png;base64,${photo.toString("base64")}`),
    "!report",
    "report output-available Too long to show: 11000002 characters.",
    "Done.",
  ];
  await shows(page, shown);
  await first.kill();
  const question = [`user: image/png ${digest(photo)}`, "user: !report"];
  const told = [...question, "assistant: calls report", `tool: ${digest(numbered(10_000_000))}`];
  expect(first.requests()).toEqual([question, told]);

  const second = startWorker(api);
  await say(page, "Thanks");
  await shows(page, [...shown, "Thanks", "Done."]);
  await page.reload();
  await shows(page, [...shown, "Thanks", "Done."]);
  await say(page, "Bye");
  await shows(page, [...shown, "Thanks", "Done.", "Bye", "Done."]);
  const thanked = [...told, "assistant: Done.", "user: Thanks"];
  await second.kill();
  expect(second.requests()).toEqual([thanked, [...thanked, "assistant: Done.", "user: Bye"]]);
  expect([first.actions(), second.actions()]).toEqual([["report"], []]);
}, 120_000);

test("without a store, the page shows why its photo is refused", async () => {
  const plain = await ProcessCluster.open(1);
  onTestFinished(() => plain.close());
  const page = await openTab(await startWeb(plain.member("n1").api, { script }), "refused");
  await page
    .getByLabel("Photo")
    .setInputFiles({ name: "photo.png", mimeType: "image/png", buffer: Buffer.alloc(5_000_000) });
  await say(page, "Look");
  await expect
    .poll(() => page.getByRole("alert").allInnerTexts(), patience)
    .toEqual([expect.stringContaining("--values-to")]);
}, 120_000);

test("an approval outlasts a new worker of its version, and gives way to a message under the next version", async () => {
  const first = startWorker(api);
  const page = await openTab(await startWeb(api, { script }), "approval?useChat");
  await say(page, "!pay");
  await shows(page, ["!pay", asking]);
  await first.kill();

  const second = startWorker(api);
  await press(page, "Approve");
  await shows(page, ["!pay", ...paid]);
  await say(page, "!pay more");
  await shows(page, ["!pay", ...paid, "!pay more", asking]);
  await second.kill();

  const third = startWorker(api, { version: 2 });
  await say(page, "!pay less");
  const before = ["!pay", ...paid, "!pay more", "pay output-denied", "!pay less"];
  await shows(page, [...before, asking]);
  await press(page, "Approve");
  await shows(page, [...before, ...paid]);
  await page.reload();
  await shows(page, [...before, ...paid]);
  await third.kill();
  expect([first.actions(), second.actions(), third.actions()]).toEqual([[], ["pay"], ["pay"]]);
  expect(third.requests().at(-1)).toEqual([
    ...["user: !pay", "assistant: calls pay", "tool: paid", "assistant: Done."],
    ...["user: !pay more", "assistant: calls pay", "tool: The answer has ended before this call."],
    ...["user: !pay less", "assistant: calls pay", "tool: paid"],
  ]);
  // The cancelled turn stays open, because only a worker of its version can compensate it.
  expect(await statusesOf("approval")).toEqual(["completed", "pending", "completed"]);
}, 120_000);

test("an approval executes its tool at the click, beside a slow tool and a second request", async () => {
  const worker = startWorker(api);
  const page = await openTab(await startWeb(api, { script }), "slow");
  const [question, hasPaid] = ["!pay !slow !pay", "pay output-available paid"];
  const approveFirst = () => page.getByRole("button", { name: "Approve" }).first().click();
  await say(page, question);
  await shows(page, [question, asking, "slow input-available", asking], "streaming");
  await approveFirst();
  await shows(page, [question, hasPaid, "slow input-available", asking], "streaming");
  worker.proceed();
  await shows(page, [question, hasPaid, "slow output-available over", asking]);
  await approveFirst();
  await shows(page, [question, hasPaid, "slow output-available over", ...paid]);
  await worker.kill();
  expect(worker.actions()).toEqual(["pay", "pay"]);
}, 120_000);

test("an outdated tab is refused, and recovers by loading the chat or by a reload", async () => {
  const refusal = "This page does not show the chat as it is now. Load it again.";
  const worker = startWorker(api);
  const web = await startWeb(api, { script });
  const [left, right] = await Promise.all([openTab(web, "tabs"), openTab(web, "tabs")]);
  await say(left, "One");
  await shows(left, ["One", "Done."]);
  await say(right, "Late");
  await shows(right, ["Late", refusal], "error");
  await press(right, "Catch up");
  await shows(right, ["One", "Done."]);
  await say(right, "Two");
  await shows(right, ["One", "Done.", "Two", "Done."]);

  await say(left, "Late");
  await shows(left, ["One", "Done.", "Late", refusal], "error");
  await left.reload();
  await shows(left, ["One", "Done.", "Two", "Done."]);
  await say(left, "Three");
  await shows(left, ["One", "Done.", "Two", "Done.", "Three", "Done."]);
  await worker.kill();
  expect(worker.requests().map((request) => request.join(", "))).toEqual([
    "user: One",
    "user: One, assistant: Done., user: Two",
    "user: One, assistant: Done., user: Two, assistant: Done., user: Three",
  ]);
}, 120_000);

test("with stopsModel, stop and an unmount abort the model, and neither a reload nor strict mode does", async () => {
  const worker = startWorker(api);
  const page = await openTab(await startWeb(api, { script }), "stop?stopsModel");
  await say(page, "Think");
  await shows(page, ["Think", "Let me"], "streaming");
  await page.reload();
  await shows(page, ["Think", "Let me"], "streaming");
  worker.proceed();
  const shown = ["Think", "Let me think."];
  await shows(page, shown);

  for (const { reloads, button } of [
    { reloads: false, button: "Unmount" },
    { reloads: false, button: "Stop" },
    { reloads: true, button: "Stop" },
  ]) {
    await say(page, "Think");
    shown.push("Think", "Let me");
    await shows(page, shown, "streaming");
    if (reloads) await page.reload();
    await shows(page, shown, "streaming");
    await press(page, button);
    await expect.poll(async () => (await statusesOf("stop")).at(-1), patience).toBe("cancelled");
    if (button === "Unmount") await page.reload();
    await shows(page, shown);
  }
  await page.reload();
  await shows(page, shown);
  await worker.kill();
  expect(worker.actions()).toEqual(["aborted", "aborted", "aborted"]);
  expect(await statusesOf("stop")).toEqual(["completed", "cancelled", "cancelled", "cancelled"]);
}, 120_000);

test("an answer has each word once after kill -9 of its worker and of the web server", async () => {
  const first = startWorker(api);
  const web = await startWeb(api, { script });
  const page = await openTab(web, "kill?stopsModel");
  await say(page, "Think");
  await shows(page, ["Think", "Let me"], "streaming");
  await Promise.all([first.kill(), web.kill()]);

  const second = startWorker(api);
  const restarted = await startWeb(api, { script, port: web.port });
  await expect.poll(second.requests, patience).toHaveLength(1);
  second.proceed();
  await shows(page, ["Think", "Let me think."]);

  // The page repeats a message that it has sent while no web server ran.
  await restarted.kill();
  await say(page, "Thanks");
  await startWeb(api, { script, port: web.port });
  await shows(page, ["Think", "Let me think.", "Thanks", "Done."]);
  await page.reload();
  await shows(page, ["Think", "Let me think.", "Thanks", "Done."]);
  await second.kill();
  expect(second.requests()).toEqual([["user: Think"], ["user: Think", "assistant: Let me think.", "user: Thanks"]]);
}, 120_000);

/** @param path the key of the chat, and the options of the page */
async function openTab({ port }: { port: string }, path: string): Promise<Page> {
  const page = await browser.newPage();
  const errors: string[] = [];
  page.on("pageerror", ({ message }) => errors.push(message));
  onTestFinished(async () => {
    await page.close();
    expect(errors).toEqual([]);
  });
  await page.goto(`http://127.0.0.1:${port}/${path}`);
  await shows(page, []);
  return page;
}

async function press(page: Page, name: string): Promise<void> {
  await page.getByRole("button", { name }).click();
}

async function say(page: Page, text: string): Promise<void> {
  await page.getByLabel("Your message").fill(text);
  await press(page, "Send");
}

/** Waits until the page has exactly these parts and this status of `useChat`. A photo counts with its URL. */
async function shows(page: Page, parts: readonly string[], status = "ready"): Promise<void> {
  const script = `[...document.querySelectorAll("article > *, [role=alert], [role=status]")]
    .map((element) => element.src ?? element.textContent.trim())`;
  const shown = async () => (await page.evaluate<string[]>(script)).map(digest);
  await expect.poll(shown, patience).toEqual([...parts, status]);
}

async function statusesOf(key: string): Promise<string[]> {
  const { Runs } = await createClient(api).listRuns({ prefix: `shop/${key}/` });
  return Runs.map(({ Status }) => Status);
}
