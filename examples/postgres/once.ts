/**
 * Lets a step change your tables exactly once, however often it is attempted. The step's key and result commit together
 * with its changes. Copy this file into your project: docs/sdk/examples.md.
 *
 * - Only statements on `tx` happen once. The result must be JSON, so return a date as a string.
 * - Delete old rows of `slct_steps` yourself, by `created_at`. Keep them longer than your longest run, its retention
 *   time and your oldest backup together, because a retry or a restore can repeat the step until then.
 * - Limit the waits of your pool with `connectionTimeoutMillis`. A worker executes up to 100 runs at once, and each of
 *   their steps takes a connection.
 * - Listen to `pool.on("error")`. Without a listener, `pg` ends your program when an idle connection breaks.
 */
import type { Pool, PoolClient } from "pg";
import type { Json } from "slct/client";
import { inTransaction } from "./transaction.ts";

export const stepsTable = `
  CREATE TABLE IF NOT EXISTS slct_steps (
    key text PRIMARY KEY,
    result json,
    created_at timestamptz NOT NULL DEFAULT now()
  )`;

/** An attempt fails after it has waited this long for a lock, such as that of an earlier attempt. */
const lockWaitMax = "30s";
/** PostgreSQL rolls back an attempt that sends no statement for this long, so a frozen worker blocks no later one. */
const silenceMax = "1min";

/** Runs `work` in a transaction, unless one with this key has committed. Returns the result of the one that has. */
export function commitOnce<T extends Json>(pool: Pool, key: string, work: (tx: PoolClient) => Promise<T>): Promise<T> {
  return inTransaction(pool, async (tx) => {
    await tx.query(`SET LOCAL lock_timeout = '${lockWaitMax}'`);
    await tx.query(`SET LOCAL idle_in_transaction_session_timeout = '${silenceMax}'`);
    // If another attempt has inserted the key, this waits until that one commits or rolls back.
    const claim = await tx.query("INSERT INTO slct_steps (key) VALUES ($1) ON CONFLICT DO NOTHING", [key]);
    if (claim.rowCount === 1)
      await tx.query("UPDATE slct_steps SET result = $2 WHERE key = $1", [key, JSON.stringify(await work(tx))]);
    // The first attempt also reads its result back, so that all attempts return the same.
    const { rows } = await tx.query<{ result: T }>("SELECT result FROM slct_steps WHERE key = $1", [key]);
    return rows[0]?.result as T;
  });
}
