/**
 * A worker that polls for states, without an SDK: it ships an order when it is paid. The guide is docs/states.md.
 *
 * Run `npm start`, then `node examples/states/polling.ts [endpoint…]`. The worker keeps nothing in memory, so you can
 * kill it at any time, and start as many as you like.
 */
import { setTimeout as sleep } from "node:timers/promises";

interface State {
  readonly ID: string;
  readonly Lock: string;
  readonly Data?: object;
  /** An order has one select at a time, so it has one result. */
  readonly Results: readonly [
    { readonly Select: string; readonly Case: number; readonly Index: number; readonly Data?: unknown },
  ];
}

const given = process.argv.slice(2);
const endpoints = given.length > 0 ? given : [8081, 8082, 8083].map((port) => `http://127.0.0.1:${port}`);
let endpoint = endpoints[0];

/** The next version of an order. The select that had the result is left out, and an order without selects is done. */
function next({ ID, Data, Results: [result] }: State): { Data: object; Selects: object[] } {
  if (result.Select === "new") {
    const Cases = [
      { Op: "recv", Chan: `paid-${ID}` },
      { Op: "time", After: "1d" },
    ];
    return { Data: { ...Data, status: "unpaid" }, Selects: [{ ID: "pay", Cases }] };
  }
  if (result.Select !== "pay") throw new Error(`an order has no select ${result.Select}`);
  if (result.Case === 1) return { Data: { ...Data, status: "expired" }, Selects: [] };
  // A result arrives again if its commit fails. It then has the same key, by which a warehouse can ship only once.
  console.log(`ship ${ID} with the idempotency key ${ID}/${result.Select}/${result.Index}`);
  return { Data: { ...Data, status: "shipped", paid: result.Data }, Selects: [] };
}

async function handle(state: State): Promise<void> {
  const body = JSON.stringify({ ...next(state), Lock: state.Lock });
  const { status, text } = await request("PUT", `/state/${encodeURIComponent(state.ID)}`, body);
  if (status === 200) return;
  if ((JSON.parse(text) as { code: string }).code !== "lock_error") throw new Error(text);
  // The lease has ended, so nothing was stored. The next poll gets the state again, here or in another worker.
  console.log(`lost the lock of ${state.ID}`);
}

/** Tries the nodes in turn until one responds. A commit with the same lock and body takes effect only once. */
async function request(method: string, path: string, body?: string): Promise<{ status: number; text: string }> {
  for (;;) {
    const asked = endpoint ?? "";
    try {
      const headers = { "content-type": "application/json" };
      const signal = AbortSignal.timeout(body === undefined ? 25_000 : 10_000);
      const response = await fetch(asked + path, { method, headers, body: body ?? null, signal });
      const text = await response.text();
      if (response.status < 500) return { status: response.status, text };
      console.error(`${asked}: ${text}`);
    } catch (error) {
      console.error(
        `${asked}: ${String(error instanceof Error && error.cause instanceof Error ? error.cause : error)}`,
      );
    }
    endpoint = endpoints[(endpoints.indexOf(asked) + 1) % endpoints.length];
    await sleep(500);
  }
}

for (;;) {
  const { status, text } = await request("GET", "/state/poll?prefix=order-&wait=20&max=10&lease=30");
  if (status !== 200) throw new Error(text);
  // A state whose handler throws comes again when its lease ends. After 10 attempts, slct pauses it.
  const states = JSON.parse(text) as State[];
  await Promise.all(states.map((state) => handle(state).catch((error: unknown) => console.error(state.ID, error))));
}
