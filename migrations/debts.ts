/**
 * Keeps the runs with a failed compensation where the engine's retention would delete them. The leader does not propose
 * their removals, which stay armed. That needs no rule in an engine, because only proposed removals reach the log.
 *
 * - Release 0.4.0 has armed a removal for a run with the label `slct=owed`. The frozen engine drops that removal when it is
 *   due, unless the run is packed and has the status `done`, as a cancelled run has. Then it does not read the label, and
 *   deletes the run. Today's engine drops all of these removals.
 * - Workers up to 0.3.0 have not set that label, and those of 0.4.0 had no room for it next to 16 others. No engine knows
 *   that such a run owes. Its retry disarms the removal.
 */
import { labelsMax, markLabel } from "../protocol/labels.ts";
import { isDoneData } from "../runs/format/format.ts";
import { compensatingText } from "../runs/format/repairs/owed.ts";
import type { Command } from "../select/command.ts";
import { keys } from "../select/keys.ts";
import { dataOf } from "../select/states/data.ts";
import { owes } from "../select/states/debt.ts";
import type { Deadline } from "../select/timers/timer.ts";
import type { State } from "../select/types.ts";
import type { View } from "../select/view.ts";
import { owedBy } from "./runs/compensations.ts";
import { frozenVersion } from "./version.ts";
import { versionIn } from "../select/version.ts";

type Records = Pick<View, "get">;

const decoder = new TextDecoder();

export function sparingDebts(records: Records, command: Command): Command {
  if (command.kind !== "expire") return command;
  return { ...command, keys: command.keys.filter((key) => !removesDebt(records, key)) };
}

function removesDebt(records: Records, key: string): boolean {
  const deadline = records.get(key) as Deadline | undefined;
  if (deadline?.kind !== "retain") return false;
  const read = () => records.get(keys.state(deadline.state)) as State | undefined;
  const known = deadline.removal ?? read();
  if (known === undefined) return false;
  if (owes(known)) return versionIn(records) <= frozenVersion;
  const state = mayHaveError(known) ? read() : undefined;
  return state !== undefined && dataOwes(records, state);
}

/**
 * Most removals are those of completed runs, and must not read their data. A cancelled run has the same status, so this
 * looks for its mark, or for labels that have left no room for one.
 */
function mayHaveError({ status, labels = [] }: Pick<State, "status" | "labels">): boolean {
  return status === "failed" || labels.length >= labelsMax || labels.some((one) => one.startsWith(`${markLabel}=`));
}

/** Whether the API shows the problem `owed` for this data. A codec hides that problem. */
function dataOwes(records: Records, state: State): boolean {
  const text = decoder.decode(dataOf(records, state));
  if (!text.includes(compensatingText)) return false;
  try {
    const data: unknown = JSON.parse(text);
    return isDoneData(data) && owedBy(data) !== undefined;
  } catch {
    // Anybody may write a state, and data that only resembles a run must not stop the retention.
    return false;
  }
}
