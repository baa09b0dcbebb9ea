/** A TypeScript worker of the soak test: `worker.ts DIR NAME ENDPOINT…`. It ends when its standard input does. */
import { worker } from "slct/sdk";
import { deployment } from "./deployment.ts";
import { linkToParent } from "./ledger/link.ts";
import { ledgerDefinitions } from "./ledger/workflows.ts";

const [dir = "", name, ...endpoints] = process.argv.slice(2);
worker({ endpoints, workflows: deployment(dir, { isNew: name === "typescript-2" }) });
const { outside, warn } = linkToParent();
// A run is not at rest while its worker lingers, and the operator of the ledger waits for that before each action.
worker({ endpoints, warn, linger: "100ms", ...ledgerDefinitions(outside) });
process.stdin.on("end", () => process.exit()).resume();
