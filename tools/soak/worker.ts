/** A TypeScript worker of the soak test: `worker.js DIR NAME ENDPOINT…`. It ends when its standard input does. */
import { worker } from "../../sdk/sdk.js";
import { deployment } from "./deployment.js";

const [dir = "", name, ...endpoints] = process.argv.slice(2);
worker({ endpoints, workflows: deployment(dir, { isNew: name === "typescript-2" }) });
process.stdin.on("end", () => process.exit()).resume();
