/**
 * Each run notes how the runs above it were started. A repair can then tell that the run is below the repaired one, even
 * if a run between them has been deleted or has kept only its result.
 */
import { present } from "../../../protocol/frozen/present.ts";
import type { RunNotes } from "../run.ts";

/** How a run was started. */
export interface Origin extends Pick<RunNotes, "inLoop"> {
  readonly parent: string;
  /** The code has chosen the ID of the run. */
  readonly isNamed?: true;
}

export interface WithAncestry extends Pick<RunNotes, "parent" | "inLoop"> {
  /**
   * The origin of this run, then that of its parent, and so on. Only a workflow whose parent has a parent has this
   * field.
   */
  readonly ancestry?: readonly Origin[];
}

/** Each commit repeats the ancestry, so it has at most this many origins. */
export const ancestryMax = 8;

/** The origins that a run has noted, with its own first. */
export function originsOf({ parent, inLoop, ancestry }: WithAncestry): readonly Origin[] {
  return ancestry ?? (parent === undefined ? [] : [{ parent, ...present({ inLoop }) }]);
}

/** The `ancestry` of a new child. Returns undefined if the fields `parent` and `inLoop` of the child say as much. */
export function ancestryOfChild(parent: WithAncestry, origin: Origin): readonly Origin[] | undefined {
  const above = originsOf(parent);
  return above.length > 0 ? [origin, ...above].slice(0, ancestryMax) : undefined;
}
