/**
 * Finds runs by their labels, and keeps them in a namespace: docs/sdk/debugging.md, docs/security.md.
 */
import { createClient, Failure, worker, workflow, type Client } from "slct/sdk";

export const invoice = workflow("invoice", { version: 1 }, async (p, total: number) => {
  await p.sleep("1 min");
  if (total <= 0) throw new Failure("nothing to bill");
  return total;
});

export function bill(client: Client, tenant: string, total: number) {
  return client.start(invoice, total, { labels: { tenant } });
}

export async function overview(client: Client, tenant: string) {
  const filter = { type: "invoice", labels: { tenant } };
  const { Runs, Counts } = await client.listRuns({ ...filter, status: "failed", since: "1 day", counts: true });
  return { failed: Runs.map(({ ID }) => ID), done: Counts?.completed };
}

export function openShop(endpoints: string) {
  const client = createClient({ endpoints, namespace: "shop" });
  return { client, running: worker({ workflows: [invoice], client }) };
}
