/** The measured worker, with default options: `node slct-worker.js ENDPOINT…`. */
import { worker } from "../../../sdk/sdk.js";
import { chain, fanOut, signalled } from "./definitions.js";

process.once("disconnect", () => process.exit());
worker({ processes: [chain, fanOut, signalled], endpoints: process.argv.slice(2) });
process.send?.("ready");
