/**
 * `npm run dev` is `slct dev`.
 */
import { runCommand } from "../src/cli/program.js";

await runCommand(["dev", ...process.argv.slice(2)]);
