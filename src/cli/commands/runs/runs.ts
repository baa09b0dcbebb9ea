/**
 * `slct run`: the list of its commands, and those that make a run or print its values.
 */
import { text as textOf } from "node:stream/consumers";
import { InvalidArgumentError, Option, type Command } from "@commander-js/extra-typings";
import { inlineBytesMax, isReference } from "../../../../protocol/large-values.ts";
import { external } from "../../../../sdk/values/start.ts";
import { instant as checkedTime } from "../../../../sdk/values/cases.ts";
import { key, pairs, time, whole } from "../../input/arguments.ts";
import { download } from "../../states/download.ts";
import { noteOf } from "../../errors.ts";
import { plainOf, writeJson } from "../../output/json.ts";
import { repeatable } from "../../repeatable.ts";
import { bytesOption, fileOption, runValueOf } from "../../input/run-value.ts";
import { act, show, type Shell } from "../../shell.ts";
import { option } from "../../output/suggestions.ts";
import { visible } from "../../output/text.ts";
import { addChanges } from "./changes.ts";
import { addCheck } from "./check.ts";
import { addExport } from "./export.ts";
import { addFork, addReset, addSettle } from "./repairs.ts";
import { addAsk, addTell } from "./signals.ts";
import { addStream } from "./stream.ts";
import { addCount, addList } from "./lists.ts";
import { addShow } from "./views.ts";
import { addHistory, addWhy } from "./why.ts";

const priorityMax = 999_999_999;

const groups: Readonly<Record<string, readonly ((run: Command) => void)[]>> = {
  "Start and use:": [addStart, addTell, addAsk, addResult, addVars, addStream],
  "Inspect:": [addList, addCount, addShow, addWhy, addHistory, addCheck, addExport],
  "Stop and repair:": [addChanges, addSettle, addReset, addFork],
};

export function addRuns(program: Command): void {
  const run = program.command("run").description("start, inspect, stop and repair runs");
  for (const [title, adders] of Object.entries(groups)) for (const add of adders) add(run.commandsGroup(title));
  run.commandsGroup("Help:").helpCommand("help [command]", "show the options of a command, with examples");
}

/** A wrong time is a mistake in the command line, so the command must not advise to repeat it. */
function startTime(text: string): string {
  const time = key(text);
  try {
    return String(checkedTime(time));
  } catch {
    throw new InvalidArgumentError("Give a time with its zone, such as 2027-01-01T00:00Z.");
  }
}

/** Adds `slct run start`. Without `--code-version`, the first worker chooses its newest version. */
export function addStart(parent: Command): void {
  parent
    .command("start <name> [input]")
    .description("start a run of a workflow, and print its ID")
    .addOption(fileOption())
    .option("--text", "the input is text, not JSON")
    .addOption(bytesOption())
    .option("--id <key>", "the run gets the ID NAME/KEY, and starts only once (default: a new key)", key)
    .option("--at <time>", "when the run starts, such as 2027-01-01T00:00Z", startTime)
    .option("--code-version <version>", "the version of the workflow (default: the newest that the first worker has)")
    .addOption(
      new Option("--activity <name>", "start a task of this activity; the first argument is then its queue")
        .argParser(key)
        .conflicts("codeVersion"),
    )
    .option("-l, --label <name=value>", "a label by which you can find the run; can be repeated", pairs)
    .option("--timeout <time>", "the run fails if it has not ended after this time, such as 1d", time)
    .option(
      "--priority <n>",
      "runs with a higher priority get a worker first (default: 0)",
      whole(-priorityMax, priorityMax),
    )
    .action(
      act(async (shell, name, text, flags) => {
        const { client, out, signal } = shell;
        const { id = crypto.randomUUID(), at, codeVersion, activity, label, timeout, priority } = flags;
        const input = await runValueOf(text, flags, shell.invocation);
        const options = {
          id,
          signal,
          labels: label,
          priority,
          ...(at && { startAt: at }),
          ...(timeout && { timeout }),
        };
        const version = activity === undefined ? codeVersion : undefined;
        const definition = await definitionOf(name, { version, activity });
        const started = await repeatable(option("id", id), () =>
          definition ? client.start(definition, input, options) : client.start(name, input, options),
        );
        if (!started.created) out.warn(noteOf(`${started.id} exists already`));
        await out.done(started, started.id);
      }),
    );
}

/** Undefined for a workflow whose version the worker chooses. */
async function definitionOf(name: string, given: { version: string | undefined; activity: string | undefined }) {
  if (given.activity === undefined)
    return given.version === undefined ? undefined : external({ name, version: given.version });
  // The code of workflows is loaded only here, because it would slow down the start of every command.
  const { activity } = await import("../../../../sdk/library/activity.ts");
  return { ...external(activity<never, unknown>(name, given.activity)), isByName: true };
}

export function addResult(parent: Command): void {
  parent
    .command("result <id>")
    .description("wait for the end of a run, and print its result. The exit code is 1 if the run ended with an error")
    .option("--wait <time>", "give up after this time, such as 10s (default: never)", time)
    .action(
      act(async (shell, id, { wait = Infinity }) => {
        const json = writeJson(plainOf(await shell.client.run(id).result({ ...(await shell.patient()), wait })));
        const mayBeRounded = json.length > inlineBytesMax && /\d{15}|\de\+/.test(json);
        const exact = mayBeRounded ? await storedResult(shell, id) : undefined;
        await shell.out.write(`${exact ?? json}\n`);
      }),
    );
}

/** The text of a result in the store. No node has read that, so it may have numbers that JavaScript rounds. */
async function storedResult({ client, requester, signal }: Shell, id: string): Promise<string | undefined> {
  const { Output } = await client.run(id).get({ signal });
  if (!isReference(Output) || Output.binary || Output.codec !== undefined) return undefined;
  const options = { signal, mayRepeat: true };
  const text = await download(requester.transport, Output.$slct, options, ({ chunks }) => textOf(chunks));
  return visible(text.replace(/[\t\r\n]/g, ""));
}

export function addVars(parent: Command): void {
  parent
    .command("vars <id>")
    .description("print the variables of a run")
    .option("-w, --watch", "keep running, and show changes")
    .option("--until <name>", "wait until this variable is set", key)
    .option("--wait <time>", "with --until: give up after this time, such as 10s (default: never)", time)
    .action(
      act(async (shell, id, { watch, until, wait = Infinity }) => {
        const run = shell.client.run(id);
        const read = async () =>
          until === undefined ? run.vars() : run.vars({ ...(await shell.patient()), until, wait });
        return show(shell, watch, async () => `${writeJson(plainOf(await read()))}\n`);
      }),
    );
}
