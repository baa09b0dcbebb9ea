/**
 * A program with an embedded node, which starts and executes orders without a break until it gets SIGTERM:
 *
 *     node embedded-orders.ts VERSION FOLDER
 *
 * It appends each acknowledged start to `started`, and each step to `effects`.
 */
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { largeText, pathsIn } from "../contents/reports.ts";
import { sdkOf, type Version } from "./builds.ts";

const [version = "", site = ""] = process.argv.slice(2);
const release = await sdkOf(version as Version);
const append = (file: string, ...words: string[]) => appendFileSync(join(site, file), `${words.join(" ")}\n`);

const signals = { approval: release.typed<string>() };
const order = release.workflow("order", { version: 1, signals }, async (p, needsApproval: boolean) => {
  const work = (name: string, result: string) =>
    p.step(name, ({ idempotencyKey }) => {
      append("effects", p.info.id, name, idempotencyKey, version);
      return result;
    });
  const receipt = await work("charge", needsApproval ? largeText(p.info.id) : p.info.id);
  await (needsApproval ? p.inbox("approval") : p.sleep("200ms"));
  await work("ship", "shipped");
  return receipt.split(" ")[0];
});

const { dir, store } = pathsIn(site);
const { client, close } = await release.embed({ dir, backupTo: store, valuesTo: store });
const worker = release.worker({ workflows: [order], client, lease: "5s", stopOn: [] });
let isStopping = false;
void once(process, "SIGTERM").then(() => (isStopping = true));

/** The first order of each customer has a large value, and waits until the upgrade has ended. */
async function shop(customer: string): Promise<void> {
  for (let n = 0; !isStopping; n++) {
    const needsApproval = n === 0;
    const run = await client.start(order, needsApproval, { id: `${version}-${customer}-${n}` });
    append("started", run.id);
    if (!needsApproval) await run.result();
  }
}

await Promise.all(["a", "b", "c", "d", "e", "f"].map(shop));
await worker.stop();
await close();
