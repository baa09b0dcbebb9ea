/** examples/postgres, on a real server and a real node. */
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import pg from "pg";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { commitOnce } from "../../../examples/postgres/once.ts";
import { relay, sendAgain, startOnCommit } from "../../../examples/postgres/outbox.ts";
import { billing, billingWith, placeOrder, tables } from "../../../examples/postgres/shop.ts";
import { inTransaction } from "../../../examples/postgres/transaction.ts";
import { createClient, worker, type Client, type Interceptor } from "../../../sdk/sdk.ts";
import { builtFile } from "../../../src/cli/local/project.ts";
import { run } from "../../deploy/files.ts";
import { needs } from "../../needs.ts";
import { waitFor } from "../../e2e/harness.ts";
import { startSingleNode } from "../../e2e/single-node.ts";
import { startPostgres, type Postgres } from "./postgres-server.ts";

let postgres: Postgres;
const isOpen = "sent_at IS NULL AND error IS NULL";

describe.runIf(needs("initdb", "postgres"))("PostgreSQL", () => {
  beforeAll(async () => {
    postgres = await startPostgres();
    return postgres.stop;
  });

  test("each committed order gets one run and one invoice, although a relay and a worker are killed", async () => {
    const [db, { url }] = await Promise.all([openDatabase(), startSingleNode()]);
    const client = createClient(url);
    // This row has the lowest seq, and commits last.
    const late = await db.pool.connect();
    await late.query("BEGIN");
    await placeOrder(late, { id: "late", total: 1 });
    const ids = Array.from({ length: 100 }, (_, n) => `committed-${n}`);
    await Promise.all(ids.map((id) => db.order(id)));
    for (let n = 0; n < 20; n++) {
      const regretted = inTransaction(db.pool, async (tx) => {
        await placeOrder(tx, { id: `rolled-back-${n}`, total: 1 });
        throw new Error("out of stock");
      });
      await expect(regretted).rejects.toThrow("out of stock");
    }

    const started = await db.runUntilKilled("relay", url);
    expect(await client.run(started).get()).toMatchObject({ ID: started });
    expect(await db.count(`slct_outbox WHERE ${isOpen}`), "no row is marked yet").toBe(100);
    const relays = [db.startRelay(client), db.startRelay(client), db.startRelay(client)];
    await db.untilRelayed();
    await late.query("COMMIT");
    late.release();
    await db.untilRelayed();

    const invoiced = await db.runUntilKilled("worker", url);
    expect(await db.count(`invoices WHERE 'billing/' || order_id = '${invoiced}'`)).toBe(1);
    expect((await client.getState(invoiced)).Status, "its step has no checkpoint").not.toBe("done");
    db.startWorker(client);

    const all = [...ids, "late"];
    expect(await invoicesOf(client, all)).toEqual(await db.invoices());
    expect((await client.listRuns({ limit: 1000 })).Runs).toHaveLength(all.length);
    expect(relays.flatMap(({ errors }) => errors)).toEqual([]);
  });

  test("invalid rows are set aside, and hold up no other row", async () => {
    const [db, { url }] = await Promise.all([openDatabase(), startSingleNode({ relay: "write billing/" })]);
    const client = createClient({ endpoints: url, token: "relay" });
    const invalid = [
      ["no name", "1", "null"],
      ["billing", "", "null"],
      ["billing", "x".repeat(200), "null"],
      ["billing", "line\nbreak", "null"],
      ["billing", "unsafe", "9007199254740993"],
      ["billing", "rounded", '{"note": "a \\" 1", "amount": 12345678901.123456789}'],
      ["billing", "deep", "[".repeat(100) + "]".repeat(100)],
      ["billing", "large", JSON.stringify("x".repeat(5 * 2 ** 20))],
      ["forbidden", "1", "null"],
    ];
    for (const row of invalid)
      await db.pool.query("INSERT INTO slct_outbox (workflow, key, input) VALUES ($1, $2, $3)", row);
    await db.order("valid");
    const lossy = inTransaction(db.pool, (tx) => startOnCommit(tx, billing, { id: "nan", total: NaN }, "nan"));
    await expect(lossy).rejects.toThrow('JSON cannot hold the value of "total"');
    const { errors, stop } = db.startRelay(client);
    await db.untilRelayed();
    await stop();
    expect(errors.map((error) => /^Error: row (\d+) of slct_outbox is set aside: ./.exec(String(error))?.[1])).toEqual(
      invalid.map((_, at) => String(at + 1)),
    );
    expect((await client.listRuns({ type: "billing" })).Runs).toMatchObject([{ ID: "billing/valid" }]);
  });

  test("an outage loses no row, and a cluster that has lost its runs gets them again", async () => {
    const [db, node, restored] = await Promise.all([openDatabase(), startSingleNode(), startSingleNode()]);
    const keys: string[] = [];
    const noteKey: Interceptor = { step: ({ idempotencyKey }, next) => (keys.push(idempotencyKey), next()) };
    const insertSent =
      "INSERT INTO slct_outbox (workflow, key, input, sent_at) VALUES ('old', $1, '0', now() - $2::interval)";
    for (const age of ["23 hours", "25 hours"]) await db.pool.query(insertSent, [age, age]);
    const since = new Date();

    await node.kill();
    await db.order("1");
    const first = db.startRelay(createClient({ endpoints: node.url, retry: { timeoutMs: 100 } }));
    expect(await waitFor("an error", () => first.errors[0] as object | undefined)).toMatchObject({
      code: "unreachable",
    });
    await db.dropConnections();
    expect([await db.count(`slct_outbox WHERE ${isOpen}`), await db.count("slct_outbox")]).toEqual([1, 3]);
    await node.start();
    await db.untilRelayed();
    await first.stop();
    const kept = await db.pool.query("SELECT key FROM slct_outbox ORDER BY seq");
    expect(kept.rows).toEqual([{ key: "23 hours" }, { key: "1" }]);
    db.startWorker(createClient(node.url), noteKey);
    const before = await invoicesOf(createClient(node.url), ["1"]);

    // An empty cluster stands for one that was restored from a backup before the order.
    const client = createClient(restored.url);
    await sendAgain(db.pool, since);
    db.startRelay(client);
    db.startWorker(client, noteKey);
    await db.untilRelayed();
    expect(await invoicesOf(client, ["1"])).toEqual(before);
    expect(await db.invoices()).toEqual(before);
    expect(new Set(keys).size, "the run that started again has a new idempotency key").toBe(2);
  });

  test.each([
    { first: "commits", result: "first" },
    { first: "fails", result: "second" },
  ])("of two attempts at the same time, the second waits until the first $first", async ({ first, result }) => {
    const db = await openDatabase();
    const attempt = (name: string, then: () => Promise<unknown>) =>
      commitOnce(db.pool, "key", async (tx) => {
        await tx.query("INSERT INTO orders VALUES ($1, 0)", [name]);
        await then();
        return name;
      });
    let second: Promise<string> | undefined;
    const outcome = await attempt("first", async () => {
      second = attempt("second", () => Promise.resolve());
      await waitFor("the second attempt to wait", async () => (await db.count("pg_locks WHERE NOT granted")) === 1);
      if (first === "fails") throw new Error("failed");
    }).catch(({ message }: Error) => message);
    expect([outcome, await second]).toEqual([first === "fails" ? "failed" : "first", result]);
    expect((await db.pool.query("SELECT id FROM orders")).rows).toEqual([{ id: result }]);
  });

  test("a transaction fails if its work has caught the error of a statement, or has lost its connection", async () => {
    const db = await openDatabase();
    const careless = inTransaction(db.pool, (tx) => tx.query("SELECT 1 / 0").catch(() => undefined));
    await expect(careless).rejects.toThrow("PostgreSQL rolled back");
    await expect(commitOnce(db.pool, "key", () => db.dropConnections().then(() => "lost"))).rejects.toThrow();
    expect(await commitOnce(db.pool, "key", () => Promise.resolve("again"))).toBe("again");
  });

  test("the example tells what it should", async () => {
    const [{ env }, { url }] = await Promise.all([openDatabase(), startSingleNode()]);
    const { stdout } = await run(process.execPath, [builtFile("examples/run.js"), "postgres", url], { env });
    expect(stdout).toBe("the order has the invoice 1\n");
  });
});

async function invoicesOf(client: Client, ids: readonly string[]) {
  const read = async (id: string) => ({ id, number: await client.run(billing, id).result({ wait: "60s" }) });
  return (await Promise.all(ids.map(read))).sort((a, b) => a.number - b.number);
}

/** Runs one statement on a connection of its own. */
async function administer(statement: string): Promise<void> {
  const admin = new pg.Client({ ...address(), database: "postgres" });
  await admin.connect();
  await admin.query(statement).finally(() => admin.end());
}

function address() {
  const { PGHOST: host, PGPORT, PGUSER: user } = postgres.env;
  return { host, port: Number(PGPORT), user, ssl: false };
}

/** A new database with the tables of the shop, and its programs. */
async function openDatabase() {
  const database = `shop_${randomUUID().slice(0, 8)}`;
  await administer(`CREATE DATABASE ${database}`);
  const pool = new pg.Pool({ ...address(), database }).on("error", () => undefined);
  onTestFinished(() => void pool.end());
  await pool.query(tables);
  const env = { ...postgres.env, PGDATABASE: database };
  const count = async (rows: string) =>
    (await pool.query<{ count: number }>(`SELECT count(*)::integer FROM ${rows}`)).rows[0]?.count;
  return {
    pool,
    env,
    count,
    order: (id: string) => inTransaction(pool, (tx) => placeOrder(tx, { id, total: 1 })),
    invoices: async () =>
      (await pool.query<object>("SELECT order_id AS id, number FROM invoices ORDER BY number")).rows,
    untilRelayed: () => waitFor("the relays", async () => (await count(`slct_outbox WHERE ${isOpen}`)) === 0),

    async dropConnections(): Promise<void> {
      await administer(`SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = '${database}'`);
      await waitFor("a new connection", () => pool.query("SELECT").catch(() => undefined));
    },

    startRelay(client: Client) {
      const errors: unknown[] = [];
      const stopping = new AbortController();
      const relaying = relay({ pool, client, signal: stopping.signal, onError: (error) => errors.push(error) });
      const stop = () => (stopping.abort(), relaying);
      onTestFinished(stop);
      return { errors, stop };
    },

    startWorker(client: Client, ...interceptors: Interceptor[]): void {
      const running = worker({ workflows: [billingWith(pool)], client, interceptors });
      onTestFinished(() => running.stop());
    },

    /** @returns the ID of the run that the program was working on */
    async runUntilKilled(role: "relay" | "worker", url: string): Promise<string> {
      const program = join(import.meta.dirname, "postgres-program.ts");
      const end = await run(process.execPath, [program, role, url], { env, timeout: 60_000 }).catch(
        (error: { stdout: string }) => error,
      );
      expect(end).toMatchObject({ signal: "SIGKILL" });
      return end.stdout;
    },
  };
}
