/** The console of an embedded node, which demands a token. */
import { chromium } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { mainFile } from "../../../src/cli/local/node-process.ts";
import { needs } from "../../needs.ts";
import { chromiumPath } from "../clients/chromium.ts";
import { embedded, newProject, start } from "../../e2e/embedded/folders.ts";
import { see } from "./visit.ts";

test.runIf(needs("chromium"))("the link of slct console signs in, and leaves no token in the address", async () => {
  const { project, dir } = newProject();
  const node = await embedded({ dir });
  await node.client.start({ name: "order", version: "1" }, null, { id: "17" });
  await node.close();
  const command = start(project, [process.execPath, mainFile, "console"], { XDG_CONFIG_HOME: project });
  const link = await command.printed(/http:\S+(?=\n)/);
  const args = ["--disable-gpu", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"];
  const browser = await chromium.launch({ executablePath: chromiumPath, args });
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  await page.goto(link);

  await see(page, /order\/17/);
  expect(page.url()).toBe(`${node.endpoint}/console#/runs`);
  command.child.kill("SIGINT");
  expect(await command.ended).toBe(0);
});
