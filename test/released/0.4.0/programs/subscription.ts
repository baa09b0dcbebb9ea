/**
 * A subscription: a trial, then paid cycles. An amount that could not be charged is added to the next one.
 */
import type { Duration } from "slct/client";
import { activity, implement, typed, workflow, type Client, type WorkflowContext } from "slct/sdk";

export interface Terms {
  readonly customer: string;
  readonly price: number;
  readonly trial: Duration;
  readonly cycle: Duration;
  readonly cycles: number;
  /** The subscription ends when the customer owes more than this. */
  readonly credit: number;
}

interface Cycle {
  readonly number: number;
  readonly overdue: number;
  readonly paid: number;
}

interface Progress {
  phase: "trial" | "subscribed";
  cycle: number;
  amount: number;
  overdue: number;
  paid: number;
}

export const charge = activity<{ customer: string; amount: number }, boolean>("billing", "charge", { timeout: "1m" });

export const unsubscribe = (customer: string) => `unsubscribe-${customer}`;

export const subscription = workflow(
  "subscription",
  { version: 1, vars: typed<Progress>() },
  async (p, terms: Terms) => {
    p.vars.phase = "trial";
    if (await leaves(p, terms.customer, terms.trial)) return "left in the trial";
    p.vars.phase = "subscribed";
    return p.loop<Cycle, string>({ number: 1, overdue: 0, paid: 0 }, async ({ number, overdue, paid }, p) => {
      const amount = terms.price + overdue;
      const isPaid = await p.call(charge, { customer: terms.customer, amount });
      const next: Cycle = { number: number + 1, overdue: isPaid ? 0 : amount, paid: paid + (isPaid ? amount : 0) };
      Object.assign(p.vars, { cycle: number, amount, overdue: next.overdue, paid: next.paid });
      if (next.overdue > terms.credit) return p.done(`ended, as ${next.overdue} are owed`);
      if (await leaves(p, terms.customer, terms.cycle)) return p.done(`left in cycle ${number}`);
      return number === terms.cycles ? p.done(`${number} cycles, ${next.paid} paid`) : next;
    });
  },
);

/** Waits for the end of a period. Returns true if the customer leaves before that. */
async function leaves(p: WorkflowContext, customer: string, period: Duration): Promise<boolean> {
  const r = await p.select({ over: p.after(period), left: p.recv(unsubscribe(customer)) });
  return r.tag === "left";
}

export const workflows = [subscription];

/** Stands for a bank. Customers with an x in their name can pay only every second time. */
export const activities = [implement(charge, ({ customer, amount }) => !customer.includes("x") || amount > 10)];

export async function* demo(client: Client): AsyncGenerator<string> {
  const terms = { price: 10, trial: "1s", cycle: "2s", cycles: 4, credit: 20 };
  const run = await client.start(subscription, { customer: "max", ...terms });
  let shown: number | undefined;
  for (let after = 0; ;) {
    const { Version, Status, Vars } = await client.getState(run.id, { after, wait: "1m" });
    const { cycle, amount, overdue, paid } = (Vars ?? {}) as Partial<Progress>;
    if (cycle !== shown) yield `cycle ${cycle}: ${amount} asked, ${overdue} overdue, ${paid} paid`;
    [shown, after] = [cycle, Version];
    if (Status === "done" || Status === "failed") break;
  }
  yield await run.result();
}
