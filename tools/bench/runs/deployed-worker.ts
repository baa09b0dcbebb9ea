/** A worker with default options: `node deployed-worker.js <endpoint,…> <version>`. It responds to each message with its heap in MiB. */
import { createClient } from "../../../sdk/client.js";
import { worker } from "../../../sdk/sdk.js";
import { activities, workflows, versioned } from "../../chaos/storm-workflows.js";

const [endpoints = "", newest] = process.argv.slice(2);
process.on("disconnect", () => process.exit());
process.on("message", () => {
  globalThis.gc?.();
  process.send?.(process.memoryUsage().heapUsed / 2 ** 20);
});
await worker({
  workflows: [...workflows, versioned(1), ...(newest === "2" ? [versioned(2)] : [])],
  activities,
  client: createClient({ endpoints: endpoints.split(","), random: () => 0 }),
  stopOn: ["SIGTERM"],
  warn: () => undefined,
}).stopped;
process.disconnect();
