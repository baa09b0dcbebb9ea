/**
 * `slct dev --demo`: runs a small shop, and opens the order that waits for its approval in the console.
 */
import { createClient } from "../../../sdk/client.ts";
import { openBrowser } from "./browser.ts";
import { demoLimit, demoQuery, demoSchedule, largeOrder, openShop } from "./shop.ts";

/** Runs the shop until `ended` resolves. @param slct how to call the command */
export async function demo(endpoints: readonly string[], slct: string, ended: Promise<unknown>): Promise<void> {
  const close = await openShop(createClient({ endpoints }));
  try {
    const views = `${endpoints[0]}/console?older=0#`;
    const page = `${views}/run/${encodeURIComponent(largeOrder)}`;
    process.stdout.write(`${largeOrder} waits for an approval. See its steps, and approve it: ${page}
Or in another terminal:

  ${slct} run show ${largeOrder}
  ${slct} run tell ${largeOrder} approve true
  ${slct} run result ${largeOrder}

A query over the orders: ${views}/runs?${new URLSearchParams({ type: "order", where: demoQuery, columns: "vars.city,vars.total" }).toString()}
A schedule: ${views}/schedule/${demoSchedule}
A limit with waiting runs: ${views}/limit/${encodeURIComponent(demoLimit)}

  ${slct} run ls --type order --where '${demoQuery}'
  ${slct} schedule show ${demoSchedule}
  ${slct} limit ls
`);
    openBrowser(page);
    await ended;
  } finally {
    await close();
  }
}
