/**
 * What a run knows of the changes in `p.vars`.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { JournalEntry, LoopFrame, ReplacedVars, VarPath } from "../../../runs/format/run.ts";
import type { StepText } from "../open.ts";
import type { Members } from "./changes.ts";
import type { ObjectTree } from "./identity.ts";

/** The record of a run that has variables: see watch.ts. */
export interface VarWatch {
  /** The variables at the last comparison: their JSON, a copy that nothing changes, and the objects of the code. */
  texts: ReadonlyMap<string, string | undefined>;
  copy: Members;
  objects: ObjectTree;
  /** The objects that the replay has taken out of the variables, by their place and their JSON. */
  readonly removed: Map<string, Json>;
}

export function ensureWatch(run: { watch: VarWatch | undefined }): VarWatch {
  return (run.watch ??= { texts: new Map(), copy: {}, objects: new Map(), removed: new Map() });
}

/** What the loops of a run know of `p.vars`: see loops.ts and restore.ts. */
export interface LoopVars {
  /** The variables with which the code has reached each running loop, by operation. */
  readonly before: Map<string, Members>;
  /** An operation of the code that runs now. Undefined between two turns. */
  actor: string | undefined;
  /** The last loop that the code has reached in this turn. The code next to it may have made any later change. */
  reached?: string | undefined;
  /** The loops that have begun an iteration in this turn. */
  readonly begun: Set<string>;
  firstTurns?: FirstTurns;
  /** The `order` of the last first turn that this execution has noted. */
  lastOrder?: number;
  /** The variables in the last note of each iteration, and of the code outside of loops: see seen.ts. */
  readonly seen: Map<string, Members>;
  /** An entry has such a note, and no moment without a running loop has followed. */
  isRead: boolean;
  /** The loops that the replay has reached, and that have their end or their stored iteration still ahead. */
  readonly skipped: Map<string, LoopParts>;
}

export function newLoopVars(): LoopVars {
  return { before: new Map(), actor: undefined, begun: new Set(), seen: new Map(), isRead: false, skipped: new Map() };
}

/** The parts of the variables that a loop changes. */
export interface LoopParts {
  readonly paths: readonly VarPath[];
  readonly replaced: ReplacedVars;
}

/** The loops whose stored iterations began after an entry, by its operation. The latest one is the last. */
export type FirstTurns = ReadonlyMap<string, readonly (readonly [loop: string, frame: LoopFrame])[]>;

/** What steps have changed in `p.vars`, as far as no entry has it yet: see steps.ts. */
export interface StepVars {
  /** A step may run before the code executes again. */
  isWatching: boolean;
  /** The entry of the last turn that has begun. */
  entered?: JournalEntry | undefined;
  /** The values that the changed variables had before, by name. */
  earlier: Map<string, Json | undefined> | undefined;
  /** A step has changed this variable, so the run must be paused. */
  changed?: string;
  /** The text of the function of the last step whose entry the code has got. */
  text?: StepText | undefined;
}
