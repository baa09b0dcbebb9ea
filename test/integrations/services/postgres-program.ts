/**
 * The relay or the worker of examples/postgres, which kills itself at the worst moment:
 * `node postgres-program.ts relay|worker URL`. It first prints the ID of the run whose start or transaction has succeeded.
 */
import { writeSync } from "node:fs";
import pg from "pg";
import { createClient, worker } from "slct/sdk";
import { relay } from "../../../examples/postgres/outbox.ts";
import { billingWith } from "../../../examples/postgres/shop.ts";

const [role, endpoints = ""] = process.argv.slice(2);
const pool = new pg.Pool();

async function dieAfter({ id }: { readonly id: string }, next: () => Promise<unknown>): Promise<void> {
  await next();
  writeSync(1, id);
  process.kill(process.pid, "SIGKILL");
}

if (role === "relay") {
  const client = createClient({ endpoints, interceptors: [{ client: dieAfter }] });
  await relay({ pool, client, signal: new AbortController().signal, onError: console.error });
} else {
  worker({ workflows: [billingWith(pool)], endpoints, interceptors: [{ step: dieAfter }] });
}
