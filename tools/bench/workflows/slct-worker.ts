/** The measured worker, with default options: `node slct-worker.js ENDPOINT…`. */
import { worker } from "../../../sdk/sdk.ts";
import { workflows } from "./definitions.ts";

process.once("disconnect", () => process.exit());
worker({ workflows, endpoints: process.argv.slice(2) });
process.send?.("ready");
