/**
 * Version 2 sends a receipt after each charge.
 */
import { workflow } from "slct/sdk";
import { billing, signals, type Terms } from "./billing.ts";

export const subscription = workflow("subscription", { version: 2, migrate: true, signals }, (p, terms: Terms) =>
  p.loop<number, number>(1, async (cycle, p) => {
    const { customer, period } = terms;
    await p.step("charge", billing("charge", customer, cycle));
    if (p.since(2)) await p.step("receipt", billing("receipt", customer, cycle));
    const r = await p.select({ stop: p.inbox("stop"), due: p.after(period) });
    return r.tag === "stop" ? p.done(cycle) : cycle + 1;
  }),
);

export const workflows = [subscription];
