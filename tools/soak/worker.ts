/** A TypeScript worker of the soak test: `worker.js DIR ENDPOINT…`. It ends when its standard input does. */
import { scheduler } from "../../sdk/schedules.js";
import { worker } from "../../sdk/sdk.js";
import { agentOf } from "./agent.js";
import { workflows } from "./workflows.js";

const [dir = "", ...endpoints] = process.argv.slice(2);
worker({ endpoints, processes: [...workflows(dir).processes, agentOf(dir), ...scheduler.processes] });
process.stdin.on("end", () => process.exit()).resume();
