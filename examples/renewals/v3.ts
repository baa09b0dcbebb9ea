/**
 * Version 3 screens each charge for fraud.
 */
import { workflow } from "slct/sdk";
import { billing, signals, type Terms } from "./billing.ts";

export const subscription = workflow("subscription", { version: 3, migrate: true, signals }, (p, terms: Terms) =>
  p.loop<number, number>(1, async (cycle, p) => {
    const { customer, period } = terms;
    if (p.since(3)) await p.step("screen", billing("screen", customer, cycle));
    await p.step("charge", billing("charge", customer, cycle));
    if (p.since(2)) await p.step("receipt", billing("receipt", customer, cycle));
    const r = await p.select({ stop: p.inbox("stop"), due: p.after(period) });
    return r.tag === "stop" ? p.done(cycle) : cycle + 1;
  }),
);

export const workflows = [subscription];
