/**
 * `slct start`, `result`, `cancel`, `retry`, `vars` and `events`: processes of the SDK, and what happens.
 */
import type { Command } from "@commander-js/extra-typings";
import type { EventOut } from "../../../sdk/client.js";
import { external } from "../../../sdk/values/start.js";
import { key, time, whole } from "../arguments.js";
import { inputOf, writeJson } from "../json.js";
import { each } from "../many.js";
import { repeatable } from "../repeatable.js";
import { act, show, type Shell } from "../shell.js";

export function addProcesses(program: Command): void {
  program
    .command("start <name> [input]")
    .description("start a process, and print its ID")
    .option("--id <key>", "a second start with the same key has no effect (default: a new key)", key)
    .option("--at <time>", "when it starts, such as 2027-01-01T00:00Z", key)
    .option("--code-version <version>", "the version of its code", "1")
    .action(
      act(async ({ client, out }, name, input, { id = crypto.randomUUID(), at, codeVersion: version }) => {
        const given = input === undefined ? undefined : inputOf(input);
        const options = { id, ...(at && { startAt: at }) };
        const started = await repeatable(`--id ${id}`, () => client.start(external({ name, version }), given, options));
        await out.done(started, started.id);
      }),
    );
  program
    .command("result <id>")
    .description("wait for the end of a process, and print its result. The exit code is 1 if it has failed")
    .option("--wait <time>", "give up after this time, such as 10s (default: never)", time)
    .action(
      act(async ({ client, out, patient }, id, { wait = Infinity }) =>
        out.json((await client.result(id, { ...(await patient()), wait })) ?? null),
      ),
    );
  addChanges(program);
  program
    .command("vars <id>")
    .description("print what a process shows of itself")
    .option("-w, --watch", "show changes")
    .action(
      act((shell, id, { watch }) => show(shell, watch, async () => `${writeJson(await shell.client.vars(id))}\n`)),
    );
}

function addChanges(program: Command): void {
  program
    .command("cancel <ids...>")
    .description("cancel processes; - stands for the IDs in the input. The exit code is 1 if one had ended")
    .option("--reason <text>", "given to the code of the process")
    .action(act((shell, ids, { reason }) => change(shell, ids, "Cancelled", (id) => shell.client.cancel(id, reason))));
  program
    .command("retry <ids...>")
    .description(
      "continue failed processes; - stands for the IDs in the input. The exit code is 1 if one had not failed",
    )
    .option("--from <step>", "run everything again from this step (default: the one that failed)")
    .action(
      act((shell, ids, { from }) =>
        change(shell, ids, "Retried", (id) => shell.client.retry(id, from === undefined ? {} : { from })),
      ),
    );
}

async function change(shell: Shell, ids: readonly string[], field: string, run: (id: string) => Promise<boolean>) {
  let unchanged = 0;
  const code = await each(shell, ids, async (id) => {
    const isChanged = await run(id);
    if (!isChanged) unchanged = 1;
    return { ID: id, [field]: isChanged };
  });
  return code || unchanged;
}

export function addEvents(program: Command): void {
  program
    .command("events")
    .description("print the changes of states and channels that the node still has")
    .option("--prefix <text>", "only names that begin like this")
    .option("--after <index>", "only those after this log index", whole(0, Number.MAX_SAFE_INTEGER))
    .option("-f, --follow", "go on with those that come")
    .action(
      act(async ({ client, out, patient }, { prefix = "", after, follow }) => {
        const nameOf = ({ ID, Chan }: EventOut) => ID ?? Chan ?? "";
        const columns = {
          AT: ({ At }: EventOut) => new Date(At).toISOString(),
          INDEX: ({ Index }: EventOut) => `${Index}`,
          TYPE: ({ Type }: EventOut) => Type.padEnd(16),
          NAME: nameOf,
        };
        const options = { ...(await patient()), prefix, wait: follow ? "40s" : 0 };
        for (let seen = after; ;) {
          const events = await client.listEvents({ ...options, ...(seen !== undefined && { after: seen }) });
          await out.write(out.list(events, columns, nameOf, false));
          if (events.length === 0 && !follow) return;
          seen = events.at(-1)?.Index ?? seen;
        }
      }),
    );
}
