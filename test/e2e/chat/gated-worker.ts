/**
 * A worker to be killed: `node gated-worker.ts <endpoint> [event]`. It prints each event of gated.ts, and hangs at the one
 * that is named until it gets a line.
 */
import { once } from "node:events";
import { worker } from "slct/sdk";
import { gatedAgent } from "./gated.ts";

const [endpoint = "", held] = process.argv.slice(2);
const agent = gatedAgent(async (event) => {
  console.log(event);
  if (event === held) await once(process.stdin, "data");
});
worker({ workflows: [agent], endpoints: [endpoint] });
