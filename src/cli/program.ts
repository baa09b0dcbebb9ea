/**
 * The command `slct`: all commands, their common options, and the end with an exit code.
 */
import { Command, CommanderError, Option } from "@commander-js/extra-typings";
import { hideSecrets } from "../../sdk/values/errors.js";
import { flagOf, options } from "../options.js";
import { onSignal } from "../signals.js";
import { addCluster } from "./commands/cluster.js";
import { addCompletion } from "./commands/completion.js";
import { addContexts } from "./commands/context.js";
import { addEvents } from "./commands/events.js";
import { addDefinitions } from "./commands/definitions.js";
import { addLimits } from "./commands/limits.js";
import { addNodes, addTokens } from "./commands/nodes.js";
import { addRuns, addShortForms, addVars } from "./commands/runs.js";
import { addChannels, addStates } from "./commands/states.js";
import { addValues } from "./commands/values.js";
import { addInspections, addWhy } from "./commands/why.js";
import { addWorkers } from "./commands/workers.js";
import { exitCodeOf, exits, messageOf, Unfinished } from "./errors.js";
import { addExamples } from "./examples.js";
import { formats } from "./output.js";
import { interrupt } from "./shell.js";

const groups = {
  "See and steer runs of workflows:": [addRuns, addWhy, addWorkers, addLimits, addDefinitions, addVars],
  "Short forms of slct run:": [addShortForms],
  "Use channels:": [addValues],
  "Inspect and repair:": [addStates, addChannels, addInspections, addEvents],
  "Run nodes:": [addNodes, addTokens],
  "Operate a cluster:": [addCluster],
  "Set up your shell:": [addContexts],
};

/** After a signal, a command has this long to clean up. */
const stopMs = 3000;

export function buildProgram(): Command {
  const program = new Command("slct")
    .description("Durable concurrency with one primitive, select. To try it: slct dev")
    .option("-e, --endpoints <urls>", "nodes, separated by commas (SLCT_ENDPOINTS; http://127.0.0.1:8081)")
    .option("--context <name>", "a cluster of `slct context` (SLCT_CONTEXT)")
    .option("--namespace <name>", "only states and channels of this application (SLCT_NAMESPACE)")
    .option("--token-file <file>", "file with a token (SLCT_TOKEN has the token itself)")
    .option("--codec <file>", "module whose default export is the codec of your runs, or a list of codecs")
    .configureHelp({ showGlobalOptions: true, subcommandTerm: (command) => command.name() })
    .addOption(new Option("-o, --output <format>", "how results are printed").choices(formats))
    .configureOutput({ outputError: (text, write) => write(hideSecrets(text)) })
    .showHelpAfterError("(--help shows all options)")
    .exitOverride();
  for (const [title, adders] of Object.entries(groups)) for (const add of adders) add(program.commandsGroup(title));
  program.helpCommand("help [command]", "show the options of a command, with examples");
  addCompletion(program);
  addExamples(program);
  const flags = [...Object.keys(options), "version"].map((name) => `--${flagOf(name)}`).join(" ");
  return program.addHelpText(
    "after",
    `\nNode flags, also without "serve":\n${program.createHelp().boxWrap(flags, 80)}`,
  );
}

/** Runs one command and sets the exit code of this process. */
export async function runCommand(argv: readonly string[]): Promise<void> {
  let interrupted = false;
  onSignal(() => {
    interrupted = true;
    interrupt();
    setTimeout(() => process.exit(exits.interrupted), stopMs).unref();
  });
  // The reader of a pipe may end first, as `head` does. Then writing throws.
  for (const stream of [process.stdout, process.stderr]) stream.on("error", () => undefined);
  try {
    await buildProgram().parseAsync(argv, { from: "user" });
  } catch (error) {
    process.exitCode = interrupted ? exits.interrupted : codeOf(error);
    if (interrupted) process.stderr.write(error instanceof Unfinished ? `\n${error.next}\n` : "");
    else if (!isReported(error)) process.stderr.write(messageOf(error));
    // Ends the other requests of the command.
    interrupt();
  }
}

/** The library has printed its own errors, and `head` needs none. */
function isReported(error: unknown): boolean {
  return error instanceof CommanderError || (error as NodeJS.ErrnoException).code === "EPIPE";
}

function codeOf(error: unknown): number {
  if (!(error instanceof CommanderError)) return exitCodeOf(error);
  return error.exitCode === 0 ? 0 : exits.usage;
}
