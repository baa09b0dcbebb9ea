/**
 * A refund is paid when the parcel is back, at most 14 days after the request: an activity, a signal and a timer.
 * docs/sdk/coming-from.md shows the same workflow for Temporal.
 */
import type { Client } from "slct/client";
import { activity, channel, implement, process as durable } from "slct/sdk";

const payBack = activity<{ order: string; amount: number }, string>("bank", "pay-back", { timeout: "1m" });
export const returned = channel<{ amount: number }>("returned");

export const refund = durable("parcel-refund", { version: 1 }, async (p, order: string) => {
  const r = await p.select({ parcel: p.inbox(returned), late: p.after("14 days") });
  if (r.tag === "late") return "expired";
  return p.call(payBack, { order, amount: r.value.amount });
});

export const processes = [refund];
export const activities = [implement(payBack, ({ order, amount }) => `${amount} EUR paid back for order ${order}`)];

export async function* demo(client: Client): AsyncGenerator<string> {
  const started = await client.start(refund, "17");
  await client.tell(started.id, returned, { amount: 30 });
  yield await client.result(started);
}
