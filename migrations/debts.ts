/**
 * Keeps the runs with a failed compensation from the frozen engine's retention.
 *
 * Release 0.4.0 has armed a removal for such a run. The frozen engine drops that removal when it is due, unless the run is
 * packed and has the status `done`, as a cancelled run has. Then it does not read the label, and deletes the run. So the
 * leader proposes none of these removals to it. They stay armed, and today's engine drops them.
 */
import type { Command } from "../select/command.js";
import { keys } from "../select/keys.js";
import { owes } from "../select/states/debt.js";
import type { Deadline } from "../select/timers/timer.js";
import type { State } from "../select/types.js";
import type { View } from "../select/view.js";
import { frozenVersion, versionIn } from "./version.js";

type Records = Pick<View, "get">;

export function sparingDebts(records: Records, command: Command): Command {
  if (command.kind !== "expire" || versionIn(records) > frozenVersion) return command;
  return { ...command, keys: command.keys.filter((key) => !removesDebt(records, key)) };
}

function removesDebt(records: Records, key: string): boolean {
  const deadline = records.get(key) as Deadline | undefined;
  if (deadline?.kind !== "retain") return false;
  return owes(deadline.removal ?? (records.get(keys.state(deadline.state)) as State | undefined) ?? {});
}
