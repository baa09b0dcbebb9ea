/** The type that says what a repair keeps of a journal, and what it removes. */
import type { JournalEntry, RunningData } from "../run.ts";

export interface Rollback extends Required<Pick<RunningData, "journal" | "loops">> {
  /** The journal is unchanged up to this position. */
  readonly at: number;
  /** The entries that the repair removes, including those of failed iterations. */
  readonly removed: readonly JournalEntry[];
  /** The channels of the results and promises that the code waits for again. */
  readonly awaited: readonly string[];
  /** The called runs that the code still waited for. They may have failed too. */
  readonly calls: readonly string[];
  /** The loops that continue at the beginning of an iteration, because they have not kept its entries. */
  readonly unkept: readonly UnkeptIteration[];
}

export interface UnkeptIteration {
  /** The operation of the loop. */
  readonly op: string;
  /** The iteration has had only timers, and steps that may execute again. */
  readonly isRepeatable: boolean;
}
