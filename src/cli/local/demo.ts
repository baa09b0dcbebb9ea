/**
 * `slct dev --demo`: a small shop. Orders come in and are paid, and a large one waits for an approval that never comes.
 */
import { spawn } from "node:child_process";
import { createClient } from "../../../sdk/client.js";
import { Failure, process as durable, worker } from "../../../sdk/sdk.js";

const approvalAbove = 1000;
const ordersMax = 500;
const stuck = "order/1042";

const payment = durable("payment", { version: 1 }, async (p, total: number) => {
  await p.sleep(total > approvalAbove ? 0 : "8s");
  if (total === 13) throw new Failure("the card was declined", { code: "declined" });
  return p.step("charge", () => `receipt for ${total} EUR`);
});

const order = durable("order", { version: 1 }, async (p, total: number) => {
  p.vars["total"] = total;
  await p.step("reserve stock", () => true);
  p.vars["paid"] = await p.call(payment, total, { id: p.info.key });
  if (total > approvalAbove) p.vars["approval"] = await p.recv(`approval-${p.info.key}`);
  return p.step("ship", () => `parcel ${p.info.key}`);
});

const shop = durable("shop", { version: 1 }, async (p) => {
  p.spawn(order, 4800, { id: "1042" });
  await p.loop(1, async (n, p) => {
    p.spawn(order, n === 3 ? 13 : 20 + Math.floor(p.random() * 200), { id: `${1042 + n}` });
    await p.sleep(n < 8 ? "100ms" : "3s");
    return n < ordersMax ? n + 1 : p.done();
  });
});

/** Runs the shop until `ended` resolves. @param slct how to call the command */
export async function demo(endpoints: readonly string[], slct: string, ended: Promise<unknown>): Promise<void> {
  const client = createClient({ endpoints });
  // A declined card is a part of the show.
  const running = worker({ client, processes: [shop, order, payment], warn: () => undefined });
  try {
    const { id } = await client.start(shop, null, { id: "demo" });
    await client.getState(id, { after: 2, wait: "10s" });
    const page = `${endpoints[0]}/console?older=0#/process/${encodeURIComponent(stuck)}`;
    process.stdout.write(`${stuck} is stuck. See why, and send what is missing: ${page}
Or in another terminal:

  ${slct} why ${stuck}
  ${slct} send approval-1042 true
  ${slct} result ${stuck}
`);
    openBrowser(page);
    await ended;
  } finally {
    await running.stop();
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
