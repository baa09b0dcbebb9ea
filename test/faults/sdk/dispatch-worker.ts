/**
 * A worker to be killed: `node dispatch-worker.ts <endpoint,…> [<port> <secret>]`. With a port it serves callbacks, and
 * otherwise it polls. Prints `ready`.
 */
import { once } from "node:events";
import { createServer } from "node:http";
import { nodeHandler, serve, worker } from "slct/sdk";
import { courier, order } from "./dispatch-workflows.ts";

const [urls = "", port, secret = ""] = process.argv.slice(2);
const options = { workflows: [order, courier], endpoints: urls.split(",") };
if (port === undefined) worker({ ...options, lease: "5s" });
else {
  const server = createServer(nodeHandler(serve({ ...options, secrets: [secret] })));
  await once(server.listen(Number(port), "127.0.0.1"), "listening");
}
console.log("ready");
