/**
 * `slct run`, its short forms such as `slct start`, and the commands that make a run or give it something.
 *
 * The short forms of `start`, `cancel` and `retry` are older than `slct run`, and scripts rely on their defaults and output.
 */
import { Option, type Command } from "@commander-js/extra-typings";
import { randomHex } from "../../../sdk/client/request.js";
import { external } from "../../../sdk/values/start.js";
import { key, pairs, time, whole } from "../arguments.js";
import { noteOf } from "../errors.js";
import { inputOf, writeJson } from "../json.js";
import { repeatable } from "../repeatable.js";
import { act, show } from "../shell.js";
import { option } from "../suggestions.js";
import { addChange } from "./run-changes.js";
import { addStream } from "./run-stream.js";
import { addList, addShow } from "./run-views.js";

const priorityMax = 999_999_999;

export function addRuns(program: Command): void {
  const run = program
    .command("run")
    .description("start, list, show, follow, tell, cancel, terminate, retry and fork runs");
  addStart(run);
  for (const add of [addList, addShow, addResult, addStream, addTell]) add(run);
  for (const action of ["cancel", "terminate", "retry"] as const) addChange(run, action);
  addFork(run);
}

export function addShortForms(program: Command): void {
  addStart(program, "1");
  for (const add of [addResult, addTell]) add(program);
  addChange(program, "cancel", { isTerse: true });
  addChange(program, "terminate");
  addChange(program, "retry", { isTerse: true });
}

/** @param version the default. Without it the first worker chooses its newest */
function addStart(parent: Command, version?: string): void {
  const versionHelp = `the version of its code (default: ${version ?? "the newest that the first worker has"})`;
  parent
    .command("start <name> [input]")
    .description("start a run of a workflow, and print its ID")
    .option("--id <key>", "a second start with the same key has no effect (default: a new key)", key)
    .option("--at <time>", "when it starts, such as 2027-01-01T00:00Z", key)
    .option("--code-version <version>", versionHelp)
    .addOption(
      new Option("--activity <name>", "start a task of the queue <name>").argParser(key).conflicts("codeVersion"),
    )
    .option("-l, --label <name=value>", "to find it later; can be repeated", pairs)
    .option("--timeout <time>", "it fails if it has not ended after this time, such as 1d", time)
    .option("--priority <n>", "higher ones get a worker first (default: 0)", whole(-priorityMax, priorityMax))
    .action(
      act(async ({ client, out, signal }, name, text, flags) => {
        const { id = crypto.randomUUID(), at, codeVersion = version, activity, label, timeout, priority } = flags;
        const input = text === undefined ? undefined : inputOf(text);
        const options = {
          id,
          signal,
          labels: label,
          priority,
          ...(at && { startAt: at }),
          ...(timeout && { timeout }),
        };
        const definition = await definitionOf(name, { version: codeVersion, activity });
        const started = await repeatable(option("id", id), () =>
          definition ? client.start(definition, input, options) : client.start(name, input, options),
        );
        if (!started.created && version === undefined) process.stderr.write(noteOf(`${started.id} exists already`));
        await out.done(started, started.id);
      }),
    );
}

/** Undefined for a workflow whose version the worker chooses. */
async function definitionOf(name: string, given: { version: string | undefined; activity: string | undefined }) {
  if (given.activity === undefined)
    return given.version === undefined ? undefined : external({ name, version: given.version });
  // To load the code of workflows would slow down the start of every command.
  const { activity } = await import("../../../sdk/library/activity.js");
  return { ...external(activity<never, unknown>(name, given.activity)), isByName: true };
}

function addResult(parent: Command): void {
  parent
    .command("result <id>")
    .description("wait for the end of a run, and print its result. The exit code is 1 if it has none")
    .option("--wait <time>", "give up after this time, such as 10s (default: never)", time)
    .action(
      act(async ({ client, out, patient }, id, { wait = Infinity }) =>
        out.json((await client.result(id, { ...(await patient()), wait })) ?? null),
      ),
    );
}

function addTell(parent: Command): void {
  parent
    .command("tell <id> <inbox> [value]")
    .description("send a message to an inbox of a run. It is stored until the code reads it")
    .option("--text", "the value is text, not JSON")
    .option("--request-id <id>", "repeat the command with the same ID, and it takes effect once", key)
    .action(
      act(async ({ client, out, signal }, id, inbox, written, { text, requestId = randomHex(8) }) => {
        const value = written === undefined ? null : text ? written : inputOf(written);
        await repeatable(option("request-id", requestId), (onUnknown) =>
          client.tell(id, inbox, value, { signal, requestId, onUnknown }),
        );
        await out.done({ ID: id, Inbox: inbox }, id, `${id} has the message in its inbox ${inbox}`);
      }),
    );
}

function addFork(run: Command): void {
  run
    .command("fork <id>")
    .description("start a copy of a run that keeps its results up to a step, and print the ID of the copy")
    .option("--from <step>", "the name or the OP of the first step that runs again (default: the beginning)", key)
    .option("--id <key>", "a second fork with the same key has no effect (default: a new key)", key)
    .option("--code-version <version>", "the version of its code (default: that of the run)", key)
    .action(
      act(async ({ client, out, signal }, original, { from, id = crypto.randomUUID(), codeVersion: version }) => {
        const options = { id, signal, ...(from && { from }), ...(version && { version }) };
        const started = await repeatable(option("id", id), () => client.fork(original, options));
        if (!started.created) process.stderr.write(noteOf(`${started.id} exists already`));
        await out.done(started, started.id);
      }),
    );
}

export function addVars(program: Command): void {
  program
    .command("vars <id>")
    .description("print the queryable state of a run")
    .option("-w, --watch", "show changes")
    .action(
      act((shell, id, { watch }) => show(shell, watch, async () => `${writeJson(await shell.client.vars(id))}\n`)),
    );
}
