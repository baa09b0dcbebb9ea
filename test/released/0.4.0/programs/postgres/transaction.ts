/**
 * One transaction on one connection of a pool. Use the transactions of your own library in its place, if it has them.
 */
import type { Pool, PoolClient } from "pg";

/** Commits if `work` returns, and rolls back if it throws. */
export async function inTransaction<T>(pool: Pool, work: (tx: PoolClient) => Promise<T>): Promise<T> {
  const tx = await pool.connect();
  // A lost connection is also an event, which ends the program if nothing listens. The next query throws as well.
  const ignore = () => undefined;
  tx.on("error", ignore);
  let isBroken = false;
  try {
    await tx.query("BEGIN");
    const result = await work(tx);
    // After a failed statement, PostgreSQL answers COMMIT with ROLLBACK, and reports no error.
    const { command } = await tx.query("COMMIT");
    if (command !== "COMMIT")
      throw new Error(
        "PostgreSQL rolled back, because a statement failed. Do not catch its error, or use a savepoint.",
      );
    return result;
  } catch (error) {
    await tx.query("ROLLBACK").catch(() => (isBroken = true));
    throw error;
  } finally {
    tx.off("error", ignore);
    tx.release(isBroken);
  }
}
