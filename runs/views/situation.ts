/**
 * The facts from which a run, or a plain state, is explained. A reader passes those that it has read.
 */
import type { WhyOut } from "../../protocol/http/inspection.ts";
import type { RunOut } from "../../protocol/http/runs.ts";

/** A situation has the run, the node's response to `why`, or both. A plain state has no run. */
export type Situation = Surroundings &
  ({ readonly why: WhyOut; readonly run?: RunOut | undefined } | { readonly why?: undefined; readonly run: RunOut });

export interface Surroundings {
  /** If the run is retrying: how many other runs of its type are retrying too. */
  readonly others?: { readonly count: number; readonly isComplete: boolean } | undefined;
  /**
   * If the run waits at a full limit: the last of the named runs that hold a place. That run may wait at the next
   * limit.
   */
  readonly holder?: RunOut | undefined;
  /** False if the node would refuse a retry. */
  readonly canRetry?: boolean;
  readonly blockers?: readonly Blocker[];
  /** The names of the run's inboxes whose channels have only fingerprints. */
  readonly names?: readonly string[] | undefined;
}

/** A run that the explained one waits for, directly or not. It has a problem, is paused, or waits for a limit. */
export interface Blocker {
  readonly run: RunOut;
  /** The runs between the waiting one and this one, the nearest first. */
  readonly through: readonly string[];
}

/** The source of the ID and the status. Only the run tells how it has ended. */
export function subjectOf(situation: Situation): WhyOut | RunOut {
  if (situation.why === undefined) return situation.run;
  return situation.run?.EndedAt === undefined ? situation.why : situation.run;
}
