/**
 * Runs shop.ts with a relay and a worker: `PGDATABASE=demo npm run example postgres`. It makes its tables in the database
 * that the variables of `psql` name, such as `PGHOST` and `PGUSER`.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { createClient, isSlctError, worker, type Client } from "slct/sdk";
import { relay } from "./outbox.ts";
import { billing, billingWith, placeOrder, tables } from "./shop.ts";
import { inTransaction } from "./transaction.ts";

export const parts = [];

/** How long the demo waits for the relay to start its run. */
const startMsMax = 30_000;
const lookMs = 100;

export async function main(endpoints: readonly string[]): Promise<void> {
  const pool = new pg.Pool({ connectionTimeoutMillis: 10_000 });
  pool.on("error", console.error);
  await pool.query(tables).catch(({ message, code }: NodeJS.ErrnoException) => {
    throw new Error(`PostgreSQL: ${message || code}. Check PGHOST, PGUSER, PGPASSWORD and PGDATABASE.`);
  });

  const client = createClient({ endpoints });
  const stop = new AbortController();
  const relaying = relay({ pool, client, signal: stop.signal, onError: console.error });
  const running = worker({ workflows: [billingWith(pool)], client });

  const id = randomUUID();
  await inTransaction(pool, (tx) => placeOrder(tx, { id, total: 30 }));
  console.log(`the order has the invoice ${await invoiceOf(client, id)}`);

  stop.abort();
  await Promise.all([relaying, running.stop()]);
  await pool.end();
}

/** The run does not exist until a relay has taken its row. */
async function invoiceOf(client: Client, id: string): Promise<number> {
  for (const endMs = Date.now() + startMsMax; Date.now() < endMs; await sleep(lookMs)) {
    try {
      return await client.run(billing, id).result({ wait: "1m" });
    } catch (error) {
      if (!isSlctError(error, "not_found")) throw error;
    }
  }
  throw new Error(`no relay has started the run within ${startMsMax} ms. Look at its row in slct_outbox.`);
}
