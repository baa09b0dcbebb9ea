/** The measured worker, with default options: `node slct-worker.ts ENDPOINT…`. */
import { worker } from "slct/sdk";
import { workflows } from "./definitions.ts";

process.once("disconnect", () => process.exit());
worker({ workflows, endpoints: process.argv.slice(2) });
process.send?.("ready");
