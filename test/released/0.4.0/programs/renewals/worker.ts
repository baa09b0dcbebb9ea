/**
 * A worker for one deployment of the subscription: `node dist/examples/renewals/worker.js v1`, then `v2`, `v3`, `rollback`, `clean`.
 */
import { worker, type Runnable } from "slct/sdk";

const [deployment = "v1"] = process.argv.slice(2);
const { workflows } = (await import(`./${deployment}.js`)) as { workflows: Runnable[] };
const endpoints = (process.env["SLCT_ENDPOINTS"] ?? "http://127.0.0.1:8081").split(",");
await worker({ workflows, endpoints, stopOn: ["SIGTERM", "SIGINT"] }).stopped;
