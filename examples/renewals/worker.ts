/**
 * A worker for one deployment of the subscription: `v1`, `v2`, `v3`, `rollback` or `clean`. After `npm start`, try:
 * ```sh
 * node dist/examples/renewals/worker.js v1 &
 * npx slct run start subscription '{"customer": "ada", "period": "5s"}'
 * npx slct run check dist/examples/renewals/v2.js
 * kill -9 $!
 * node dist/examples/renewals/worker.js v2
 * ```
 */
import { worker, type Runnable } from "slct/sdk";

const [deployment = "v1"] = process.argv.slice(2);
const { workflows } = (await import(`./${deployment}.js`)) as { workflows: Runnable[] };
const endpoints = (process.env["SLCT_ENDPOINTS"] ?? "http://127.0.0.1:8081").split(",");
await worker({ workflows, endpoints }).stopped;
