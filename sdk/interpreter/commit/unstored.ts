/**
 * What has happened to a run since its last commit. commit.ts turns it into the next one.
 */
import type { CloseItem, MakeBody } from "../../../protocol/http/requests.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import type { JournalEntry, RunningData } from "../../../runs/format/run.ts";
import type { Spawn } from "../../values/start.ts";

/** Most commits have only results and the ends of steps. So each other list is made with its first member. */
export interface Changes {
  readonly results: ResultOut[];
  /** The entries that the code has got, also those that a loop has dropped since. */
  readonly given: JournalEntry[];
  /** Entries of the steps that have ended, by operation. */
  readonly ended: Map<string, JournalEntry>;
  /** Something that these lists do not show must be stored before a step begins. Only changes.ts sets it. */
  readonly mustCommit: boolean;
  /** The size of the changes that no partial commit has yet. */
  size: CommitSize;

  outside: Outside | undefined;
  withdrawn: Withdrawn | undefined;
  /** The selects whose values return to their shared channels, because no code has got them. */
  returned: Set<string> | undefined;
  /** The values that stopped code may have dropped, by their selects. */
  dropped: Map<string, ResultOut> | undefined;
  /** The takes whose places the code has freed before the rates have counted them. */
  spent: Set<string> | undefined;
}

export function noChanges(mustCommit: boolean): Changes {
  return {
    results: [],
    given: [],
    ended: new Map(),
    mustCommit,
    size: emptyCommitSize(),
    outside: undefined,
    withdrawn: undefined,
    returned: undefined,
    dropped: undefined,
    spent: undefined,
  };
}

/** What the next commit does to channels and to other runs. */
export interface Outside {
  readonly effects: Map<string, Effect>;
  /** The children to cancel, because the part of the run that owns them has ended. */
  readonly bound: Set<string>;
  /** The channels to give up, because only iterations that have ended could use them. */
  readonly disowned: Set<string>;
}

export function ensureOutside(unstored: Changes): Outside {
  return (unstored.outside ??= { effects: new Map(), bound: new Set(), disowned: new Set() });
}

/** The selects that have ended before the service gave them a result. */
export interface Withdrawn {
  /** The selects that the next commit withdraws. */
  readonly cancels: Set<string>;
  /** The selects that were interrupted. If one of them has received a value meanwhile, that value must not be lost. */
  readonly interrupted: Set<string>;
  /** The withdrawn selects whose results this execution of the code, or an earlier one, has dealt with. */
  readonly handled: Set<string>;
}

export function ensureWithdrawn(unstored: Changes): Withdrawn {
  return (unstored.withdrawn ??= { cancels: new Set(), interrupted: new Set(), handled: new Set() });
}

/** A change outside of the run, which the service makes together with a commit. The service may refuse it. */
export type Effect =
  | { readonly kind: "make"; readonly make: MakeBody }
  /**
   * With `unlessFailed`, a commit that fails the run leaves the close out, so a retry does not find it in the journal.
   */
  | { readonly kind: "close"; readonly close: CloseItem; readonly unlessFailed?: boolean }
  | { readonly kind: "spawn"; readonly spawn: Spawn; readonly isNamed?: boolean };

export function isDroppedByFailure(effect: Effect | undefined): boolean {
  return effect?.kind === "close" && effect.unlessFailed === true;
}

/** The run at the moment when a commit was full. The lists hold keys of the {@link Changes} that this commit stores. */
export interface PartialCommit extends Readonly<Record<PartialCommitList, readonly string[]>> {
  readonly data: RunningData;
  readonly registered: ReadonlyMap<string, string>;
  /** The steps with one attempt that had begun at that moment. */
  readonly begun: readonly JournalEntry[];
}

export const partialCommitLists = ["ended", "effects", "cancels", "bound", "disowned"] as const;

export type PartialCommitList = (typeof partialCommitLists)[number];

/** The size of a commit so far. */
export interface CommitSize {
  /** The number of effects, children to cancel, and channels to give up. */
  items: number;
  weight: number;
  /**
   * The values that `weight` does not count yet. They are weighed only on demand, because most commits have a single
   * one.
   */
  readonly unweighed: unknown[];
}

export function emptyCommitSize(): CommitSize {
  return { items: 0, weight: 0, unweighed: [] };
}
