/**
 * A subscription that runs for years: it charges a customer in each cycle, until the signal `stop`.
 */
import { workflow } from "slct/sdk";
import { billing, signals, type Terms } from "./billing.ts";

export const subscription = workflow("subscription", { version: 1, signals }, (p, terms: Terms) =>
  p.loop<number, number>(1, async (cycle, p) => {
    const { customer, period } = terms;
    await p.step("charge", billing("charge", customer, cycle));
    const r = await p.select({ stop: p.inbox("stop"), due: p.after(period) });
    return r.tag === "stop" ? p.done(cycle) : cycle + 1;
  }),
);

export const workflows = [subscription];
