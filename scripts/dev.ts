/**
 * `npm run dev` is `slct dev`.
 */
import { runCommand } from "../cli/program.js";

await runCommand(["dev", ...process.argv.slice(2)]);
