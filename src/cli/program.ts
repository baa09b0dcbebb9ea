/**
 * The command `slct`: all commands, their common options, and the end with an exit code.
 */
import { Command, CommanderError, Help, Option } from "@commander-js/extra-typings";
import { hideSecrets } from "../../sdk/values/errors.ts";
import { key } from "./input/arguments.ts";
import { addCluster } from "./commands/cluster.ts";
import { addCompletion } from "./commands/completion.ts";
import { addConfig } from "./commands/config.ts";
import { addContexts } from "./commands/context.ts";
import { addEvents } from "./commands/events.ts";
import { addDefinitions } from "./commands/definitions.ts";
import { addHolds } from "./commands/holds.ts";
import { addHost } from "./commands/host.ts";
import { addLargeValues } from "./commands/large-values.ts";
import { addLimits } from "./commands/limits.ts";
import { addLogin } from "./commands/login.ts";
import { addDev, addNodes, addTokens } from "./commands/nodes.ts";
import { addRuns } from "./commands/runs/runs.ts";
import { addSchedules } from "./commands/schedules.ts";
import { addChannels, addStates } from "./commands/states.ts";
import { addValues } from "./commands/values.ts";
import { addFindings, addTimers } from "./commands/runs/why.ts";
import { addWorkers } from "./commands/workers.ts";
import { exitCodeOf, exits, messageOf, Unfinished } from "./errors.ts";
import { addExamples } from "./help/examples.ts";
import { setInvocation, type Invocation } from "./invocation.ts";
import { formats } from "./output/output.ts";

const mainGroup = "Commands:";
const groups = {
  [mainGroup]: [addDev, addRuns, addSchedules, addFindings, addWorkers, addLimits, addDefinitions],
  "Channels:": [addValues, addChannels],
  "States:": [addStates, addTimers, addEvents],
  "Nodes:": [addNodes, addHost, addTokens],
  "Cluster:": [addCluster, addConfig, addHolds, addLargeValues],
  "Your shell:": [addContexts, addLogin],
};

const footer = `

"slct COMMAND --help" shows options and examples. "slct serve --help" shows the
flags of a node, such as --data-dir and --election-timeout-ms.`;

export function buildProgram({ stdout, stderr }: Pick<Invocation, "stdout" | "stderr"> = process): Command {
  const program: Command = new Command("slct")
    .description("Durable workflows on one primitive, select. To try it: slct dev")
    .option("-e, --endpoints <urls>", "nodes, separated by commas (SLCT_ENDPOINTS; http://127.0.0.1:8081)")
    .option("--context <name>", "a cluster saved by `slct context` (SLCT_CONTEXT)")
    .option("--namespace <name>", "the namespace of an application (SLCT_NAMESPACE)", key)
    .option("--token-file <file>", "file with a token (SLCT_TOKEN_FILE; SLCT_TOKEN has the token itself)")
    .option("--codec <file>", "module whose default export is the codec of your runs")
    .configureHelp({ showGlobalOptions: true, subcommandTerm: (command) => command.name(), formatItemList })
    .addOption(new Option("-o, --output <format>", "how results are printed").choices(formats))
    .configureOutput({
      writeOut: (text) => stdout.write(text),
      writeErr: (text) => stderr.write(text),
      outputError: (text, write) => write(hideSecrets(withHint(program, text))),
    })
    .showHelpAfterError("(--help shows all options)")
    .exitOverride();
  for (const [title, adders] of Object.entries(groups)) for (const add of adders) add(program.commandsGroup(title));
  program.helpCommand("help [command]", "show the options of a command, with examples");
  addCompletion(program);
  addExamples(program);
  return program.addHelpText("after", footer);
}

/** Only the main group of commands has descriptions. Each other one is a line of names. */
function formatItemList(heading: string, items: string[], help: Help): string[] {
  if (heading === mainGroup || !(heading in groups)) return new Help().formatItemList(heading, items, help);
  const names = items.map((item) => item.trim().split(" ")[0]);
  return items.length === 0 ? [] : [heading.padEnd(13) + names.join(", ")];
}

/** For `slct ls`, the library would suggest nothing, or a command that only looks alike. */
function withHint(program: Command, error: string): string {
  const [word] = program.args;
  const verbs = program.commands.find((one) => one.name() === "run")?.commands ?? [];
  const unknown = `error: unknown command '${word}'`;
  const isVerb = error.startsWith(unknown) && verbs.some((one) => one.name() === word);
  return isVerb ? `${unknown}\n(Did you mean slct run ${word}?)\n` : error;
}

/** @returns the exit code */
export async function runCommand(argv: readonly string[], invocation: Invocation): Promise<number> {
  const { stderr, stop } = invocation;
  const program = buildProgram(invocation);
  setInvocation(program, invocation);
  try {
    await program.parseAsync(argv, { from: "user" });
    return invocation.exitCode ?? 0;
  } catch (error) {
    if (stop.signal.aborted) {
      if (error instanceof Unfinished) stderr.write(`\n${error.next}\n`);
      return exits.interrupted;
    }
    if (!isReported(error)) stderr.write(messageOf(error));
    stop.abort(new Error("interrupted"));
    return codeOf(error);
  }
}

/** Whether the error needs no message: the parser has printed its own, or the reader of the pipe has ended. */
function isReported(error: unknown): boolean {
  return error instanceof CommanderError || (error as NodeJS.ErrnoException).code === "EPIPE";
}

function codeOf(error: unknown): number {
  if (!(error instanceof CommanderError)) return exitCodeOf(error);
  return error.exitCode === 0 ? 0 : exits.usage;
}
