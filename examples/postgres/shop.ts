/**
 * A shop whose orders start their workflow in the transaction that stores them. The workflow adds one invoice for each.
 */
import type { ClientBase, Pool } from "pg";
import { workflow } from "slct/sdk";
import { commitOnce, stepsTable } from "./once.ts";
import { outboxTable, startOnCommit } from "./outbox.ts";

export const tables = `
  ${outboxTable};
  ${stepsTable};
  CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY, total integer NOT NULL);
  CREATE TABLE IF NOT EXISTS invoices (number serial PRIMARY KEY, order_id text NOT NULL, total integer NOT NULL)`;

export interface Order {
  readonly id: string;
  readonly total: number;
}

/** Refers to the workflow, for programs that only start it. */
export const billing = workflow<Order, number>("billing");

export async function placeOrder(tx: ClientBase, order: Order): Promise<void> {
  await tx.query("INSERT INTO orders (id, total) VALUES ($1, $2)", [order.id, order.total]);
  await startOnCommit(tx, billing, order, order.id);
}

export function billingWith(pool: Pool) {
  return workflow("billing", { version: 1 }, (p, order: Order) =>
    // This key outlasts a restore. The step's `idempotencyKey` would not, if the restore loses the run.
    p.step("invoice", () => commitOnce(pool, `invoice/${order.id}`, (tx) => addInvoice(tx, order))),
  );
}

async function addInvoice(tx: ClientBase, { id, total }: Order): Promise<number> {
  const insert = "INSERT INTO invoices (order_id, total) VALUES ($1, $2) RETURNING number";
  const { rows } = await tx.query<{ number: number }>(insert, [id, total]);
  return Number(rows[0]?.number);
}
