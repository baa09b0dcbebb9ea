/**
 * What a run is restored from: its stored state, its workflow, and what an earlier execution of its code has left.
 */
import type { Json, SelectOut } from "../../protocol/http/responses.ts";
import type { Begun, LeaseStep, RunningData, WrittenError } from "../../runs/format/run.ts";
import type { Spill } from "./commit/spill.ts";
import type { Left } from "./replay/takeover.ts";

/** What a run is restored from. */
export interface Origin extends Snapshot {
  readonly id: string;
  readonly workflow: Definition;
  /** The stored selects, if the run moves to this version now. */
  readonly migrating?: readonly SelectOut[] | undefined;
  readonly move?: Move | undefined;
  /** The run was started without a version. This worker has just chosen one, and has not stored it yet. */
  readonly isPinned?: true | undefined;
  /** The selects of the earlier version that the run withdraws. */
  readonly left?: Left;
  /** The errors for effects that the service has refused, and for values that a schema has refused, by operation. */
  readonly refused?: ReadonlyMap<string, WrittenError>;
  /** `notes.uncalled` of the execution whose commit was refused. */
  readonly uncalled?: ReadonlySet<string> | undefined;
  readonly isProbe?: true;
  /**
   * The probe looks for leftovers: see replay/leftovers.ts. At an operation that differs, it skips that `one` name. Changed code
   * skips the `rest` of the branch, because a later namesake there may be other work.
   */
  readonly skips?: "one" | "rest";
  /** The selects of the state. */
  readonly selects?: readonly SelectOut[] | undefined;
  readonly mayHaveBegun?: MayHaveBegun | undefined;
  /** The run is delivered before its start, which has this time. */
  readonly startAt?: number | undefined;
  /** The steps that this worker has begun right after a wait, in any run of this code. See {@link RunningData.next}. */
  readonly firstSteps?: ReadonlySet<string> | undefined;
  /** The run stores nothing, as in a check, so it needs no partial commits. */
  readonly hasOneCommit?: boolean;
  /** If the code executes again after a refused commit, these four members keep the values of its last execution. */
  readonly selectCount?: SelectCount;
  readonly unnamed?: Set<string>;
  readonly refusals?: RefusalState;
  readonly skewMs?: number;
  /** With `result`, the run notes nothing for its timeline, and its end keeps only what a retry needs. */
  readonly keep?: "timeline" | "result" | undefined;
  /** The name of the worker. */
  readonly worker?: string | undefined;
}

export interface Snapshot {
  readonly data: RunningData;
  readonly vars: Vars;
  /**
   * The labels of the selects of the state, by ID. A select with a result stays here until that result is delivered.
   */
  readonly registered: ReadonlyMap<string, string>;
  readonly spill?: Spill | undefined;
}

export type Vars = { readonly [name: string]: Json };

/** What the interpreter needs of a workflow. `Definition` in workflow/definition.ts explains the flags. */
export interface Definition {
  readonly name: string;
  readonly version: string;
  /** The variables that are also labels. */
  readonly labels?: readonly string[] | undefined;
  readonly task?: true;
  readonly mustEnd?: true;
  readonly eager?: true;
  readonly isHosted?: true;
  readonly hasNoSteps?: true;
  readonly keepsOlderWays?: true;
}

/** The run moves to this version from another version of its workflow. */
export interface Move {
  readonly from: string;
  /** The code of that version may have got further than the journal says, and may have begun a step there. */
  readonly isAhead: boolean;
}

/** What other workers may have begun without an entry in the journal: see steps/keys.ts. */
export interface MayHaveBegun {
  /** The steps that may have begun, by operation. */
  readonly steps: Map<string, Begun | LeaseStep>;
  /** See {@link RunningData.next}. */
  readonly next: readonly string[];
}

/**
 * Counts the selects of the state while a worker holds it. A select with a result stays in the state until the final
 * commit.
 */
export interface SelectCount {
  count: number;
  /** The number of selects that had a result at the delivery. The final commit removes only these. */
  delivered: number;
}

/** What the service has refused since the last commit was stored. */
export interface RefusalState {
  /**
   * The service has refused the last commit for its size or content. So the worker leaves out large results when it
   * saves its work (`rescueOf`).
   */
  readonly isTooMuch: boolean;
  /** The code was told of such a refusal. */
  readonly isTold: boolean;
}

export const noRefusals: RefusalState = { isTooMuch: false, isTold: false };

/** Whether the SDK has written the code of this workflow, as for a queue, an object or a message. */
export function isBuiltIn({ mustEnd, eager }: Definition): boolean {
  return mustEnd ?? eager ?? false;
}
