/**
 * Version 4 without what `slct run check` has said can go. It does the same for all open runs, so it keeps its version.
 */
import { workflow } from "slct/sdk";
import { billing, signals, type Terms } from "./billing.ts";

export const subscription = workflow("subscription", { version: 4, migrate: true, signals }, (p, terms: Terms) =>
  p.loop<number, number>(1, async (cycle, p) => {
    const { customer, period } = terms;
    await p.step("charge", billing("charge", customer, cycle));
    await p.step("receipt", billing("receipt", customer, cycle));
    const r = await p.select({ stop: p.inbox("stop"), due: p.after(period) });
    return r.tag === "stop" ? p.done(cycle) : cycle + 1;
  }),
);

export const workflows = [subscription];
