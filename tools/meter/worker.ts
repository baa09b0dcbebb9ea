/** The worker that the meter measures, with default options: `node worker.ts ENDPOINT`. */
import { worker } from "slct/sdk";
import { order, parent, signalled, steps } from "./workflows.ts";

process.once("disconnect", () => process.exit());
worker({ workflows: [steps, signalled, parent, order], endpoints: process.argv.slice(2) });
process.send?.("ready");
