/**
 * `slct dev --demo`: runs a small shop, and opens the order that waits for its approval in the console.
 */
import { createClient } from "../../../sdk/client.js";
import { openBrowser } from "./browser.js";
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
