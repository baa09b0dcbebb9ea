/**
 * Runs a command with the streams, the variables and the signals of this process.
 */
import { onSignal } from "../node/signals.ts";
import { exits } from "./errors.ts";
import type { Invocation } from "./invocation.ts";
import { runCommand } from "./program.ts";

/** After a signal, a command has this long to clean up. */
const stopMs = 3000;

/** Runs one command and sets the exit code of this process. */
export async function main(argv: readonly string[]): Promise<void> {
  const invocation: Invocation = {
    // Node.js opens the standard input at the first access, and most commands do not read it.
    get stdin() {
      return process.stdin;
    },
    stdout: process.stdout,
    stderr: process.stderr,
    env: process.env,
    stop: new AbortController(),
  };
  onSignal(() => {
    invocation.stop.abort(new Error("interrupted"));
    setTimeout(() => process.exit(exits.interrupted), stopMs).unref();
  });
  // The reader of a pipe may end first, as `head` does. Then writing throws.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  const code = await runCommand(argv, invocation);
  if (code !== 0) process.exitCode = code;
}
