/**
 * A child with an ID from the code does not run again when its start is repeated. That is wrong if a compensation has
 * reversed its work. The code does not say what a compensation reverses, so these rules weigh what the journals show.
 *
 * The repair is refused if the child is a compensation or has a `p.defer` next to it. That also holds through a run in
 * between, unless that run has steps of its own, which the compensation may mean instead.
 * The repair warns of every other such child below a run that has compensated. It also warns if it cannot read all the
 * runs below that run.
 */
import { readAs } from "../../format/format.js";
import { marks, type RunningData } from "../../format/run.js";
import { childrenIn, type Child } from "./children.js";
import { behindCompensation, type Rewind } from "./rewind.js";
import type { Risk } from "./risks.js";

/** A compensation that may have reversed the work of a child. */
export interface Reversal {
  /** The run that has compensated, with its namespace. */
  readonly by: string;
  readonly isLikely: boolean;
}

/** A run whose starts the code makes again. */
export interface Starter {
  /** The ID has its namespace. */
  readonly id: string;
  readonly data: RunningData;
  readonly hasCompensated: boolean;
  /** What a run above this one may have reversed. */
  readonly reversal?: Reversal | undefined;
}

/** The children that the compensations of a run have started, or next to which the code has registered one. */
export function partsOfCompensation({ seed, journal }: RunningData): Child[] {
  const started = new Map(childrenIn(seed, journal).map((child) => [child.id, child]));
  const ids = journal.find(({ op }) => op === marks.undo)?.undoes ?? [];
  // The journal forgets the starts of a loop. Of those, the worker has noted only the ones with IDs from the code.
  const reversed = ids.map((id) => started.get(id) ?? { id, op: undefined, isNamed: true, isTask: false });
  return [...reversed, ...childrenIn(seed, behindCompensation(journal))];
}

/** @returns a function that gives the reversal for the ID of a child, or undefined if no run above it has compensated */
export function reversalsBelow({
  id,
  data,
  hasCompensated,
  reversal,
}: Starter): (child: string) => Reversal | undefined {
  const parts = new Set(partsOfCompensation(data).map((child) => child.id));
  const hasOwnSteps = data.journal.some((entry) => readAs(entry, "step", "loop") || entry.activity !== undefined);
  return (child) => {
    if (parts.has(child)) return { by: id, isLikely: true };
    if (reversal?.isLikely && !hasOwnSteps) return reversal;
    const by = hasCompensated ? id : reversal?.by;
    return by === undefined ? undefined : { by, isLikely: false };
  };
}

/** The children with IDs from the code that were part of the compensation of a run, and whose starts its rewind drops. */
export function spentChildren({ data, journal, way, hasCompensated }: Rewind): string[] {
  if (way !== "repeat" || !hasCompensated) return [];
  const kept = new Set(journal.map(({ child }) => child));
  return partsOfCompensation(data).flatMap(({ id, isNamed }) => (isNamed && !kept.has(id) ? id : []));
}

/** Both IDs have their namespace. */
export function spentChildRisk(by: string, id: string, { isOpen = false } = {}): Risk {
  const deletion = isOpen ? `Cancel ${id} first, or let it end and delete it.` : `Delete ${id} first.`;
  return {
    kind: "spent",
    why: `${by} has compensated its work, and ${id} was part of that. It has its ID from the code, so it would not run again.`,
    advice: `${deletion} The command for ${isOpen ? "a deletion" : "that"} is \`slct state rm\`. Keep the child only if it is no compensation, and none has reversed its work.`,
  };
}

/** Both IDs have their namespace. */
export function reusedChildWarning(by: string, id: string): string {
  return (
    `${by} has compensated its work, but ${id} has its ID from the code, so it does not run again. ` +
    "If a compensation has reversed the work of that child, delete the child before its start is repeated."
  );
}

/** Both IDs have their namespace. */
export function uncheckedWarning(by: string, id: string): string {
  return (
    `${by} has compensated its work, and not all runs below ${id} could be checked. ` +
    "If one of them has its ID from the code, it does not run again, even if a compensation has reversed its work."
  );
}

/** Both IDs have their namespace. */
export function survivorText(restarted: string, id: string): string {
  return (
    `${id} is still open below ${restarted}, and a restart does not cancel it. ` +
    "If the new run starts that work again, it happens twice. In that case, cancel the old run."
  );
}

export function hasLoops({ loops = {}, journal }: RunningData): boolean {
  return Object.keys(loops).length > 0 || journal.some((entry) => readAs(entry, "loop"));
}
