/**
 * The old names of commands of `slct run`, such as `slct start`. No help lists them.
 *
 * They call the same functions. Scripts rely on the default version of `start`, and on the output of `cancel` and `retry`.
 */
import { Command } from "@commander-js/extra-typings";
import { prefixOf } from "../../../protocol/names.js";
import { isServed } from "../../../protocol/serves.js";
import { noteOf } from "../errors.js";
import type { Shell } from "../shell.js";
import { addChange } from "./run-changes.js";
import { addTell } from "./run-signals.js";
import { addResult, addStart, addVars } from "./runs.js";
import { addHistory, addWhy } from "./why.js";

export function addAliases(program: Command): void {
  const old = new Command().copyInheritedSettings(program);
  addStart(old, { help: "1", of: firstVersion });
  for (const add of [addResult, addTell, addVars, addWhy, addHistory]) add(old);
  addChange(old, "cancel", { isTerse: true });
  addChange(old, "terminate");
  addChange(old, "retry", { isTerse: true });
  for (const command of old.commands) {
    command.addHelpText("after", `\nThis is an old name of: slct run ${command.name()}`);
    program.addCommand(command, { hidden: true });
  }
}

/** Warns if a run of version 1 will wait while workers poll for its workflow. */
async function firstVersion({ client, out, signal, suggest }: Shell, name: string): Promise<string> {
  // The start must not fail for the sake of a warning.
  const known = await client.listWorkers({ prefix: prefixOf(name), signal, retry: false }).catch(() => undefined);
  const offers = known?.Workers.flatMap(({ Active, Types }) => (Active ? Types : [])) ?? [];
  const isLacking = offers.length > 0 && offers.every(({ Serves }) => Serves && !isServed(Serves, "1"));
  const warning = `slct start takes version 1, and no worker has version 1 of ${name}. The run will wait for one`;
  if (isLacking) out.warn(noteOf(warning, `For the newest version, use: ${suggest("run start", name)}`));
  return "1";
}
