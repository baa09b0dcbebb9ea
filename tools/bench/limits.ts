/**
 * Measures what a worker sends and receives for one run under a limit: "Limits" in docs/internals/benchmarks.md.
 *
 * Usage: node dist/tools/bench/limits.js ENDPOINT RUNS LIMIT… A limit is `none`, `keys`, a concurrency or a rate.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { createClient } from "../../sdk/client.js";
import { workflow, worker, type Limits } from "../../sdk/sdk.js";

const startsAtOnce = 50;
const pollMs = 500;

function limitsOf(limit: string): Limits<number> {
  if (limit === "none") return {};
  if (limit === "keys") return { concurrency: { key: (n) => n, limit: 1 } };
  return limit.includes("/") ? { rate: limit } : { concurrency: Number(limit) };
}

/** A `fetch` that counts writes, and the bytes of bodies. */
function meter() {
  const sums = { writes: 0, sent: 0, received: 0 };
  const counted: typeof fetch = async (url, init = {}) => {
    if ((init.method ?? "GET") !== "GET") sums.writes += 1;
    if (typeof init.body === "string") sums.sent += Buffer.byteLength(init.body);
    const response = await fetch(url, init);
    if (response.body === null || response.headers.get("content-type")?.includes("event-stream")) return response;
    const body = await response.arrayBuffer();
    sums.received += body.byteLength;
    return new Response(body, response);
  };
  return { sums, counted };
}

async function measure(endpoints: string, runs: number, limit: string): Promise<string> {
  const options = { endpoints, namespace: `bench-${randomUUID().slice(0, 4)}` };
  const client = createClient(options);
  const { sums, counted } = meter();
  const job = workflow<number>("job", { version: 1, ...limitsOf(limit) }, async (p) => {
    await p.step("begin", () => 1);
    await p.select({ go: p.recv("go") });
  });
  const untilCount = async (status: "waiting" | "done") => {
    while ((await client.countStates({ type: "job" })).Counts[status] < runs) await sleep(pollMs);
  };
  const running = worker({ workflows: [job], client: createClient({ ...options, fetch: counted }) });
  let started = 0;
  const startRuns = async () => {
    while (started < runs) await client.start(job, started++);
  };
  await Promise.all(Array.from({ length: startsAtOnce }, startRuns));
  await untilCount("waiting");
  await client.closeChannel("go");
  await untilCount("done");
  await running.stop();
  const each = (sum: number, digits = 0) => (sum / runs).toFixed(digits);
  return `${limit}: ${each(sums.writes, 1)} writes, ${each(sums.sent)} bytes sent, ${each(sums.received)} received`;
}

const [endpoint, runs, ...limits] = process.argv.slice(2);
if (endpoint === undefined || !(Number(runs) >= 1) || limits.length === 0) {
  console.error("usage: limits.js ENDPOINT RUNS LIMIT…   A limit is none, keys, a concurrency (5) or a rate (50/s).");
  process.exit(2);
}
for (const limit of limits) console.log(await measure(endpoint, Number(runs), limit));
