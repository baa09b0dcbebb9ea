/**
 * A refund is paid when the parcel is back, at most 14 days after the request: an activity, a signal and a timer.
 * docs/sdk/coming-from.md shows the same workflow for Temporal.
 */
import { activity, implement, typed, workflow, type Client } from "slct/sdk";

const payBack = activity<{ order: string; amount: number }, string>("bank", "pay-back", { timeout: "1m" });

export const refund = workflow(
  "parcel-refund",
  { version: 1, signals: { returned: typed<{ amount: number }>() } },
  async (p, order: string) => {
    const r = await p.select({ parcel: p.inbox("returned"), late: p.after("14 days") });
    if (r.tag === "late") return "expired";
    return p.call(payBack, { order, amount: r.value.amount });
  },
);

export const workflows = [refund];
export const activities = [implement(payBack, ({ order, amount }) => `${amount} EUR paid back for order ${order}`)];

export async function* demo(client: Client): AsyncGenerator<string> {
  const run = await client.start(refund, "17");
  await run.tell("returned", { amount: 30 });
  yield await run.result();
}
