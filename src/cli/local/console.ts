/**
 * `slct console`: prints the address of the web console, and opens it.
 */
import type { CommandUnknownOpts } from "@commander-js/extra-typings";
import { openBrowser } from "./browser.ts";
import { untilStopped } from "./run-nodes.ts";
import { endpointsOf, folderOf } from "../settings.ts";
import { reachPlace } from "../shell.ts";

const hourMs = 3_600_000;

export async function openConsole(command: CommandUnknownOpts): Promise<void> {
  const flags = command.optsWithGlobals();
  if (folderOf(flags, process.env) === undefined) {
    const page = `${endpointsOf(flags, process.env)[0]}/console`;
    process.stdout.write(`${page}\n`);
    return openBrowser(page);
  }
  const { embedded } = await reachPlace(flags, process.env);
  // The browser is not opened: its arguments would show the token to the other users of the machine. An open page outlives
  // the node, so it gets the token of one process, and each new process needs a new link.
  embedded?.follow((address) => {
    if (address !== undefined) process.stdout.write(`${address.endpoint}/console#token=${address.token}\n`);
  });
  if (embedded?.isKept)
    return void process.stderr.write(
      "Open this link. It has the token of the node, which runs as long as your program.\n",
    );
  process.stderr.write(
    "Open this link. It has the token of the node, which runs until you stop this command with Ctrl-C.\n",
  );
  // The connection to the node does not keep a process alive.
  const alive = setInterval(() => undefined, hourMs);
  await untilStopped({ withParent: true });
  clearInterval(alive);
}
