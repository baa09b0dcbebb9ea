/**
 * A worker for one deployment of the subscription: `v1`, `v2`, `v3`, `rollback` or `clean`. After `npm start`, try:
 * ```sh
 * node examples/renewals/worker.ts v1 &
 * npx slct run start subscription '{"customer": "ada", "period": "5s"}'
 * npx slct run check examples/renewals/v2.ts
 * kill -9 $!
 * node examples/renewals/worker.ts v2
 * ```
 */
import { extname } from "node:path";
import { worker, type Runnable } from "slct/sdk";

const [deployment = "v1"] = process.argv.slice(2);
const { workflows } = (await import(`./${deployment}${extname(import.meta.filename)}`)) as { workflows: Runnable[] };
const endpoints = (process.env["SLCT_ENDPOINTS"] ?? "http://127.0.0.1:8081").split(",");
await worker({ workflows, endpoints }).stopped;
