/** The worker that the meter measures, with default options: `node worker.js ENDPOINT`. */
import { worker } from "../../sdk/sdk.ts";
import { order, parent, signalled, steps } from "./workflows.ts";

process.once("disconnect", () => process.exit());
worker({ workflows: [steps, signalled, parent, order], endpoints: process.argv.slice(2) });
process.send?.("ready");
