/**
 * A workflow, a worker and a client in one program. Run `npm start`, then `node examples/hello.ts [endpoint…]`.
 * With `--worker` it only serves the workflow, for runs that others start.
 */
import { parseArgs } from "node:util";
import { createClient, typed, worker, workflow } from "slct/sdk";

const refund = workflow("refund", { version: 1, signals: { approve: typed<string>() } }, async (p, amount: number) => {
  // Wait for a signal or a timer. Exactly one of them wins.
  const first = await p.select({ approved: p.inbox("approve"), late: p.after("3 days") });
  if (first.tag === "late") return "nobody approved";
  // A step is retried if it fails. Its result is stored, so it does not run again after a crash.
  return p.step("pay", () => `paid ${amount} EUR, approved by ${first.value}`);
});

const endpoints = ["http://127.0.0.1:8081", "http://127.0.0.1:8082", "http://127.0.0.1:8083"];

const { values, positionals } = parseArgs({ options: { worker: { type: "boolean" } }, allowPositionals: true });
if (positionals.length > 0) endpoints.splice(0, endpoints.length, ...positionals);
if (values.worker) {
  console.log("The worker for refund runs until Ctrl-C.");
  await worker({ workflows: [refund], endpoints }).stopped;
  process.exit();
}

await using _ = worker({ workflows: [refund], endpoints });
const client = createClient({ endpoints });
const run = await client.start(refund, 30);
await run.tell("approve", "finance");
console.log(await run.result());
