#!/usr/bin/env node
/**
 * The command `slct`. With flags it runs a node, otherwise a command of `src/cli/`.
 *
 * In a container it is process 1, and the system ignores signals to process 1 that have no handler. So the signal handlers
 * are installed before the rest of the program is loaded.
 */
import { idleSignals, onSignal } from "./node/signals.ts";

const [first = "--"] = process.argv.slice(2);
/** These come before a command. All other flags at the beginning belong to a node. */
const beforeCommand = /^(-[^-]|--(endpoints|context|namespace|token-file|codec|output|help)(=|$))/;
const ofNode = first.startsWith("--") && !beforeCommand.test(first);

if (first === "serve") process.argv.splice(2, 1);
if (ofNode || first === "serve") {
  for (const signal of idleSignals) process.on(signal, () => undefined);
  await (await import("./node/program.ts")).runProgram();
} else {
  // A script would take exit code 0 for the first case of its select.
  onSignal(() => process.exit(130));
  await (await import("./cli/main.ts")).main(process.argv.slice(2));
}
