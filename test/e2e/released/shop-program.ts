/**
 * A worker or a customer of shop.ts, as a child process: `shop-program.js ROLE VERSION DIR ENDPOINT…`.
 *
 * The role `limited` is a worker for only the workflows that have limits.
 * It sends a message when it is ready, and a customer sends one after each command.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { projectDir } from "../../../src/cli/local/project.js";
import { Customer, type Command } from "./customer.js";
import { openPayments } from "./payments.js";
import { namespace, patience, shopOf, type Release } from "./shop.js";
import { openSupport } from "./support.js";

const [role, version = "", dir = "", ...endpoints] = process.argv.slice(2);
const files =
  version === "today"
    ? ["client", "sdk", "schedules"].map((name) => `dist/sdk/${name}.js`)
    : [`test/released/${version}/build/sdk.js`];
const release = {} as Release;
for (const file of files) Object.assign(release, await import(pathToFileURL(join(projectDir, file)).href));
const client = release.createClient({ endpoints, namespace, ...patience });
const support = process.env["HAS_SUPPORT"]
  ? await openSupport(version as "0.3.0" | "0.4.0" | "today", endpoints, dir)
  : undefined;
const payments = process.env["HAS_PAYMENTS"] ? openPayments(release, client, dir) : undefined;

process.on("disconnect", () => process.exit(1));
if (role !== "customer") {
  const shop = shopOf(release, dir);
  const { processes, activities } = role === "worker" ? shop : { processes: [shop.pack, shop.report], activities: [] };
  // Without a lease of its own, a worker that stalls for 3.5 s on a busy machine loses its runs, and steps may repeat.
  const options = { lease: "20s", grace: "1m", stopOn: ["SIGTERM"] } as const;
  const workers = [release.worker({ processes, activities, client, ...options })];
  if (support && role === "worker") workers.push(support.startWorker(options));
  if (payments && role === "worker")
    workers.push(release.worker({ workflows: payments.workflows, client, ...options }));
  void Promise.all(workers.map(({ stopped }) => stopped)).then(() => process.exit(0));
} else {
  const customer = new Customer(release, client, dir, [...(support?.stories ?? []), ...(payments?.stories ?? [])]);
  process.on(
    "message",
    (command: Command) => void Promise.resolve(customer[command]()).then(() => process.send?.("done")),
  );
}
process.send?.("ready");
