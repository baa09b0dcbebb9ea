/**
 * Opens a page in the browser of the user.
 */
import { spawn } from "node:child_process";

const openers: Partial<Record<NodeJS.Platform, readonly [string, ...string[]]>> = {
  darwin: ["open"],
  win32: ["rundll32", "url.dll,FileProtocolHandler"],
};

/** Opens the URL in a browser. A failure is ignored, because the command has printed the address. */
export function openBrowser(url: string): void {
  const chosen = process.env["BROWSER"] || (process.stdout.isTTY ? undefined : "none");
  const [program, ...before] = chosen ? [chosen] : (openers[process.platform] ?? ["xdg-open"]);
  if (program === "none") return;
  const browser = spawn(program, [...before, url], { stdio: "ignore", detached: true });
  browser.on("error", () => undefined).unref();
}
