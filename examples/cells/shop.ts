/**
 * An order in the namespace `shop` calls a workflow and signals a run in the namespace `billing`, which is in another cell.
 */
import { Failure, typed, workflow, type Client } from "slct/sdk";
import { acrossCells, answering, callCell } from "./calls.ts";

export const invoice = workflow("invoice", { version: 1 }, async (p, total: number) => {
  if (total <= 0) throw new Failure(`cannot bill ${total} EUR`, { code: "bad_total" });
  return p.step("print", () => `invoice over ${total} EUR`);
});

/** Collects the orders of a day until it gets `null`. */
export const ledger = workflow("ledger", { version: 1, signals: { entry: typed<string | null>() } }, async (p) => {
  const entries: string[] = [];
  for (;;) {
    const entry = await p.inbox("entry");
    if (entry === null) return entries;
    entries.push(entry);
  }
});

export interface Order {
  readonly total: number;
  /** The key of its ledger. */
  readonly day: string;
}

export function shopWorkflows(billing: Client, timeout = "1h") {
  const order = workflow("order", { version: 1 }, async (p, { total, day }: Order) => {
    const bill = await callCell(p, invoice, total, { to: billing, from: "shop", timeout });
    await p.step(
      "book",
      ({ idempotencyKey }) => billing.run(ledger, day).tell("entry", p.info.id, { requestId: idempotencyKey }),
      { retry: acrossCells },
    );
    return bill;
  });
  return [order];
}

export function billingWorkflows(shop: Client) {
  return [invoice, ledger, answering(invoice, new Map([["shop", shop]]))];
}
