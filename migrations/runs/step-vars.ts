/**
 * Up to 0.5.0, a step could change `p.vars`, and its entry has that change. Such a run has the quirk `stepsChangeVars`.
 *
 * Its journal may be stored apart from its data, so these functions read the old fields where an entry is used.
 */
import type { JournalEntry, LoopFrame, RunningData, VarChange } from "../../runs/format/run.ts";

interface OldEntry {
  /** The entry that has stored changes of the variables while this step ran. */
  readonly varsIn?: string;
  readonly vars?: readonly VarChange[];
}

interface RecordedStep {
  readonly changedVars: readonly VarChange[] | undefined;
  readonly source: number | string | undefined;
}

/** The changes of a step, without those that a deployment has moved into the code of the workflow. */
export function recordedChanges({ varsOfCode = {} }: RunningData, step: RecordedStep): readonly VarChange[] {
  const { changedVars = [], source = "" } = step;
  const isMoved = (name: string) =>
    Object.hasOwn(varsOfCode, name) && [`${source}`, `${source} edited`].some((one) => varsOfCode[name]?.includes(one));
  return changedVars.filter(({ path: [name = ""] }) => !isMoved(name));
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
