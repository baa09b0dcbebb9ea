/**
 * Runs a program of the build for an npm script: `node dist/scripts/run.js scripts/cluster --nodes 3`.
 *
 * npm passes SIGTERM on to the shell of the script only. Some shells, such as dash, then end and leave the program
 * running, and `exec` is no cure because cmd.exe does not have it. So the end of the shell counts as SIGTERM.
 */
import { pathToFileURL } from "node:url";
import { onOrphaned } from "../src/cli/local/parent.ts";
import { builtFile } from "../src/cli/local/project.ts";

// On Windows `process.kill` does not run the handlers.
onOrphaned(() => process.emit("SIGTERM", "SIGTERM") || process.kill(process.pid));

const file = builtFile(`${process.argv[2]}.js`);
process.argv.splice(1, 2, file);
await import(pathToFileURL(file).href);
