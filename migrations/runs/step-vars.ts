/**
 * Up to 0.5.0, a step could change `p.vars`, and its entry has that change. Such a run has the quirk `stepsChangeVars`.
 *
 * Its journal may be stored apart from its data, so this file reads the old fields where an entry is used.
 */
import type { JournalEntry, LoopFrame, RunningData, VarChange } from "../../runs/format/run.ts";

interface OldEntry {
  /** The entry that has stored changes of the variables while this step ran. */
  readonly varsIn?: string;
  readonly vars?: readonly VarChange[];
}

/** A variable that a loop or a step may have shared with parallel code. These releases have not noted that. */
export function earlierSharedVar(
  { quirks, loops = {} }: RunningData,
  entries: readonly (JournalEntry & OldEntry)[],
  frames: readonly LoopFrame[],
): string | undefined {
  if (!quirks?.includes("stepsChangeVars")) return undefined;
  const holders = new Set(entries.map(({ varsIn }) => varsIn));
  const stored = entries.filter(({ op, is, seenVars }) => holders.has(op) || (is === "loop" && seenVars));
  const ofLoops = [...Object.values(loops), ...frames].flatMap(({ ownVars = [] }) => ownVars);
  return [...ofLoops, ...stored.flatMap(({ vars = [] }) => vars.map(({ path }) => path))][0]?.[0];
}
