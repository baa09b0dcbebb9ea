/**
 * A worker or a customer of shop.ts, as a child process: `shop-program.ts ROLE VERSION DIR ENDPOINT…`.
 *
 * It sends a message when it is ready, and a customer sends one after each command.
 */
import { sdkOf, type Version } from "./builds.ts";
import { Customer, type Command } from "./customer.ts";
import { openPayments } from "./payments.ts";
import { namespace, patience, shopOf } from "./shop.ts";
import { openSupport } from "./support.ts";

const [role, version, dir = "", ...endpoints] = process.argv.slice(2);
const release = await sdkOf(version as Version);
const client = release.createClient({ endpoints, namespace, ...patience });
const support = await openSupport(version as Version, endpoints, dir);
const payments = openPayments(release, client, dir);

process.on("disconnect", () => process.exit(1));
if (role === "worker") {
  const { workflows, activities } = shopOf(release, dir);
  // Without a lease of its own, a worker that stalls for 3.5 s on a busy machine loses its runs, and steps may repeat.
  const options = { lease: "20s", grace: "1m", stopOn: ["SIGTERM"] } as const;
  const workers = [
    release.worker({ workflows: [...workflows, ...payments.workflows], activities, client, ...options }),
    support.startWorker(options),
  ];
  void Promise.all(workers.map(({ stopped }) => stopped)).then(() => process.exit(0));
} else {
  const customer = new Customer(release, client, dir, [...support.stories, ...payments.stories]);
  process.on(
    "message",
    (command: Command) => void Promise.resolve(customer[command]()).then(() => process.send?.("done")),
  );
}
process.send?.("ready");
