/**
 * Runs shop.ts with a worker for each cell: `npm run example cells SHOP_URL BILLING_URL`. Without URLs, both namespaces
 * are in the cluster of `npm start`.
 */
import { randomUUID } from "node:crypto";
import { createClient, worker, type Failure } from "slct/sdk";
import { billingWorkflows, ledger, shopWorkflows } from "./shop.ts";

export const parts = [];

export async function main([shopUrl = "", billingUrl = shopUrl]: readonly string[]): Promise<void> {
  const shop = createClient({ endpoints: shopUrl, namespace: "shop" });
  const billing = createClient({ endpoints: billingUrl, namespace: "billing" });
  const workers = [
    worker({ workflows: shopWorkflows(billing), client: shop }),
    worker({ workflows: billingWorkflows(shop), client: billing }),
  ];

  const day = randomUUID();
  const books = await billing.start(ledger, null, { id: day });
  for (const total of [30, 0]) {
    const run = await shop.start<string>("order", { total, day });
    console.log(await run.result().catch(({ code, message }: Failure) => `${code}: ${message}`));
  }
  await books.tell("entry", null);
  console.log(`entries in the ledger: ${(await books.result()).length}`);
  await Promise.all(workers.map((one) => one.stop()));
}
