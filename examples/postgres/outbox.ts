/**
 * Starts a run if and only if your transaction commits. The transaction adds a row, and a relay starts the run of each
 * row. Copy this file into your project: docs/sdk/examples.md.
 *
 * - A trigger or a program in another language can insert a row too, with `workflow`, `key` and `input`.
 * - Until a relay has started the run, `run.result()` and `run.tell()` throw `not_found`. Runs start in no fixed order.
 * - A relay starts runs as HTTP does: the input is plain JSON, and the schema of the workflow is applied to it.
 * - A run has the namespace of the relay's client, so each namespace needs its own outbox.
 * - A row is set aside if its name, key or input is invalid, if one of its numbers would be rounded, or if the token
 *   may not start it. Its column `error` has the reason. Correct the cause, and set `error` to NULL.
 * - Listen to `pool.on("error")`. Without a listener, `pg` ends your program when an idle connection breaks.
 */
import { setTimeout as sleep } from "node:timers/promises";
import type { ClientBase, Pool } from "pg";
import { isSlctError, SlctError, type Client, type Shape, type WorkflowRef } from "slct/client";
import { inTransaction } from "./transaction.ts";

export const outboxTable = `
  CREATE TABLE IF NOT EXISTS slct_outbox (
    seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    workflow text NOT NULL,
    key text NOT NULL,
    input json NOT NULL,
    sent_at timestamptz,
    error text
  );
  CREATE INDEX IF NOT EXISTS slct_outbox_open ON slct_outbox (seq) WHERE sent_at IS NULL AND error IS NULL;
  CREATE INDEX IF NOT EXISTS slct_outbox_sent ON slct_outbox (sent_at) WHERE sent_at IS NOT NULL`;

/** The rows that a relay takes in one transaction. */
const batchRowsMax = 100;
/** The pause after a batch that was not full, and after an error. */
const pollMs = 200;
const backoffMs = 1000;
/** PostgreSQL takes the rows away from a relay that is silent for this long. A client gives up a start after 30 s. */
const silenceMax = "2min";
/** Sent rows stay for this long, so that you can send them again after a restore. */
const keptFor = "1 day";

interface Row {
  readonly seq: string;
  readonly workflow: string;
  readonly key: string;
  /** JSON. */
  readonly input: string;
}

/** Starts the run `workflow/key` after `tx` has committed. A second start with the same key has no effect. */
export async function startOnCommit<Input>(
  tx: ClientBase,
  workflow: WorkflowRef<Input, unknown, Shape>,
  input: Input,
  key: string,
): Promise<void> {
  const insert = "INSERT INTO slct_outbox (workflow, key, input) VALUES ($1, $2, $3)";
  await tx.query(insert, [workflow.name, key, JSON.stringify(input ?? null, refuseLoss)]);
}

/** JSON would turn these into `{}` and `null`. */
function refuseLoss(name: string, value: unknown): unknown {
  const isCollection = value instanceof Map || value instanceof Set || ArrayBuffer.isView(value);
  const isLost = isCollection || (typeof value === "number" && !Number.isFinite(value));
  if (isLost) throw new TypeError(`JSON cannot hold the value of "${name}" in the input`);
  return value;
}

export interface RelayOptions {
  readonly pool: Pool;
  readonly client: Client;
  /** Ends the relay after its current batch. */
  readonly signal: AbortSignal;
  /** Gets each row that is set aside, and each outage of the database or the cluster. The relay continues. */
  readonly onError: (error: unknown) => void;
}

/** Starts the runs of committed rows until `signal` aborts. Any number of relays can work on one table. */
export async function relay(options: RelayOptions): Promise<void> {
  const { signal, onError } = options;
  while (!signal.aborted) {
    try {
      if ((await relayBatch(options)) < batchRowsMax) await sleep(pollMs);
    } catch (error) {
      onError(error);
      await sleep(backoffMs);
    }
  }
}

/** A crash before the commit leaves the rows open. Their runs have fixed IDs, so the next relay starts none twice. */
async function relayBatch({ pool, client, onError }: RelayOptions): Promise<number> {
  const outcomes = await inTransaction(pool, async (tx) => {
    await tx.query(`SET LOCAL idle_in_transaction_session_timeout = '${silenceMax}'`);
    // It reads by status and not from the last seq, because a row with a lower seq can commit later.
    const { rows } = await tx.query<Row>(`
      SELECT seq, workflow, key, input::text FROM slct_outbox WHERE sent_at IS NULL AND error IS NULL
      ORDER BY seq LIMIT ${batchRowsMax} FOR UPDATE SKIP LOCKED`);
    const outcomes = await Promise.all(rows.map((row) => start(client, row)));

    const sent = outcomes.filter(({ error }) => error === undefined).map(({ seq }) => seq);
    if (sent.length > 0) await markSent(tx, sent);
    for (const { seq, error } of outcomes)
      if (isRefusal(error)) await tx.query("UPDATE slct_outbox SET error = $2 WHERE seq = $1", [seq, error.message]);
    return outcomes;
  });

  for (const { seq, error } of outcomes)
    if (isRefusal(error)) onError(new Error(`row ${seq} of slct_outbox is set aside: ${error.message}`));
  const outage = outcomes.find(({ error }) => error !== undefined && !isRefusal(error));
  if (outage?.error) throw outage.error;
  return outcomes.length;
}

async function start(client: Client, { seq, workflow, key, input }: Row): Promise<{ seq: string; error?: Error }> {
  try {
    await client.start(workflow, parseExactly(input), { id: key });
    return { seq };
  } catch (error) {
    return { seq, error: error as Error };
  }
}

/** A `numeric` of PostgreSQL can have more digits than a number of JavaScript keeps. */
function parseExactly(json: string): unknown {
  const digitsOf = (number: string) => number.replace(/e.*|\D/gi, "").replace(/^0+|0+$/g, "");
  const withoutStrings = json.replace(/\\./g, "").replace(/"[^"]*"/g, "");
  for (const number of withoutStrings.match(/\d[\d.e+-]*/gi) ?? [])
    if (digitsOf(number) !== digitsOf(String(Number(number))))
      throw new SlctError("unsafe_number", "the input has a number that would be rounded: write it as a string");
  return JSON.parse(json);
}

/** Whether the row itself is the cause, so that it would fail for ever and hold up the others. */
function isRefusal(error: unknown): error is Error {
  if (isSlctError(error, "bad_answer")) return error.status === 413;
  return isSlctError(error, "bad_id", "bad_request", "unsafe_number", "too_deep", "too_large", "too_many", "forbidden");
}

/** Old rows are deleted only here, so none is deleted while the cluster is down and may need a restore. */
async function markSent(tx: ClientBase, sent: readonly string[]): Promise<void> {
  await tx.query("UPDATE slct_outbox SET sent_at = clock_timestamp() WHERE seq = ANY($1)", [sent]);
  await tx.query(`
    DELETE FROM slct_outbox WHERE seq IN (
      SELECT seq FROM slct_outbox WHERE sent_at < now() - interval '${keptFor}'
      LIMIT ${2 * batchRowsMax} FOR UPDATE SKIP LOCKED)`);
}

/**
 * After a restore, call it with a time before that of the backup. Runs that the cluster still has do not start again.
 * A start is recognized only while its run exists, so do not go back further than the retention time.
 */
export async function sendAgain(pool: Pool, since: Date): Promise<void> {
  await pool.query("UPDATE slct_outbox SET sent_at = NULL WHERE sent_at >= $1", [since]);
}
