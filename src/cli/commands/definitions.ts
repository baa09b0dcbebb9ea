/**
 * `slct definition`: lists what workers have declared of their workflows and activities, and removes a version after a rollback.
 */
import type { Command } from "@commander-js/extra-typings";
import { ownerOf, type DefinedLimit, type DefinitionOut } from "../../../protocol/definitions.ts";
import { UsageError } from "../errors.ts";
import type { Columns } from "../output/output.ts";
import { act, type Shell } from "../shell.ts";

export function addDefinitions(program: Command): void {
  const definition = program.command("definition").description("list and remove definitions of workflows");
  definition
    .command("ls")
    .description("list the timeouts, priorities and limits that workers have declared")
    .action(act(async (shell) => write(shell, await shell.client.listDefinitions({ signal: shell.signal }))));
  definition
    .command("rm <name> [version]")
    .description(
      "remove the definition of a version of a workflow, or of queue:activity. The highest remaining version sets the limits",
    )
    .action(
      act(async (shell, name, version) => {
        const [, type = name, activity] = /^([^:]+):(.+)$/s.exec(name) ?? [];
        const which = activity === undefined ? version !== undefined && { version } : !version && { activity };
        if (!which) {
          const advice = `${shell.suggest("definition ls")} lists them. For a namespace, add --namespace NAME`;
          throw new UsageError("give a workflow and its version, or queue:activity", advice);
        }
        const { client, out, signal } = shell;
        const left = await client.removeDefinition(type, which, { signal });
        const removed = activity === undefined ? `Version ${version} of ${name}` : `The activity ${name}`;
        if (out.format === "table")
          await out.write(`${out.plain(removed)} is removed.${left.length > 0 ? " These are left:" : ""}\n`);
        await out.write(out.list(left, columns, ownerOf));
      }),
    );
}

async function write({ out }: Shell, definitions: readonly DefinitionOut[]): Promise<void> {
  await out.write(out.list(definitions, columns, ownerOf) || (out.format === "table" ? "None.\n" : ""));
}

function limitText({ Kind, Name, Value, Key }: DefinedLimit): string {
  const key = Key && `for each ${Key === "code" ? "key" : Key.Field}`;
  return [Kind, Name, Value, key].filter(Boolean).join(" ");
}

const columns: Columns<DefinitionOut> = {
  NAME: ownerOf,
  VERSION: ({ Version }) => Version ?? "",
  TIMEOUT: ({ Timeout }) => (Timeout === undefined ? "" : `${Timeout}s`),
  PRIORITY: ({ Priority }) => `${Priority ?? ""}`,
  LIMITS: ({ Limits }) => Limits.map(limitText).join(", "),
};
