/**
 * `slct dev --demo`: runs a small shop, and opens the order that waits for its approval in the console.
 */
import { spawn } from "node:child_process";
import { createClient } from "../../../sdk/client.js";
import { largeOrder, openShop } from "./shop.js";

/** Runs the shop until `ended` resolves. @param slct how to call the command */
export async function demo(endpoints: readonly string[], slct: string, ended: Promise<unknown>): Promise<void> {
  const close = await openShop(createClient({ endpoints }));
  try {
    const page = `${endpoints[0]}/console?older=0#/run/${encodeURIComponent(largeOrder)}`;
    process.stdout.write(`${largeOrder} waits for an approval. See its steps, and approve it: ${page}
Or in another terminal:

  ${slct} run show ${largeOrder}
  ${slct} run tell ${largeOrder} approve true
  ${slct} run result ${largeOrder}
`);
    openBrowser(page);
    await ended;
  } finally {
    await close();
  }
}

const openers: Partial<Record<NodeJS.Platform, readonly [string, ...string[]]>> = {
  darwin: ["open"],
  win32: ["rundll32", "url.dll,FileProtocolHandler"],
};

/** If there is none, the user has the printed address. */
function openBrowser(url: string): void {
  const chosen = process.env["BROWSER"] || (process.stdout.isTTY ? undefined : "none");
  const [program, ...before] = chosen ? [chosen] : (openers[process.platform] ?? ["xdg-open"]);
  if (program === "none") return;
  const browser = spawn(program, [...before, url], { stdio: "ignore", detached: true });
  browser.on("error", () => undefined).unref();
}
