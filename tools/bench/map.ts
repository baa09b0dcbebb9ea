/**
 * Measures what one item of `p.map` costs: the table "Maps" of docs/internals/benchmarks.md.
 *
 * Usage: node dist/tools/bench/map.js ENDPOINT CONCURRENCY ITEMS…
 */
import { createClient, worker, workflow } from "../../sdk/sdk.js";

const [endpoints, concurrency, ...sizes] = process.argv.slice(2);
if (endpoints === undefined || sizes.length === 0) {
  console.error("usage: map.js ENDPOINT CONCURRENCY ITEMS…");
  process.exit(2);
}

const wide = workflow("wide", { version: 1 }, async (p, length: number) => {
  await p.map(Array.from({ length }), (_, p, n) => p.step("book", () => n), { concurrency: Number(concurrency) });
});
const client = createClient({ endpoints, namespace: "bench-map" });
const running = worker({ workflows: [wide], client });

for (const items of sizes.map(Number)) {
  const before = process.cpuUsage();
  const run = await client.start(wide, items);
  const firstIndex = client.index;
  await run.result();
  const { user, system } = process.cpuUsage(before);
  const cpuMs = (user + system) / 1000 / items;
  console.log(`${items} items: ${client.index - firstIndex} log entries, ${cpuMs.toFixed(3)} ms of CPU for each item`);
}
await running.stop();
