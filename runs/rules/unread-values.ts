/**
 * Decides which values of shared channels the end of a run lists as unread. Their senders were told that they have arrived,
 * so a person must learn that no code has dealt with them.
 */
import { caseOps } from "../../protocol/http/case-ops.ts";
import { present } from "../../protocol/frozen/present.ts";
import type { UnreadItem } from "../../protocol/http/requests.ts";
import type { ResultOut } from "../../protocol/http/responses.ts";
import { readAs } from "../format/format.ts";
import { isSharedCase } from "../format/offers.ts";
import { marks, type JournalEntry, type WrittenError } from "../format/run.ts";
import { exchangeIn, withFailedIterations } from "./rewind/values.ts";

/** The value that the run `id` has sent or received at a shared channel with this entry. */
export function handoverIn(id: string, entry: JournalEntry | undefined): ResultOut | undefined {
  const value = entry && exchangeIn(entry);
  return value && isSharedCase(id, value) ? value : undefined;
}

export interface Ending {
  readonly journal: readonly JournalEntry[];
  /** The values that the code has not got, or whose branches were stopped while they worked on them. */
  readonly kept: readonly ResultOut[];
  /** A cancellation or a timeout ends the run. */
  readonly isInterrupted: boolean;
}

export function unreadValuesOf(id: string, { journal, kept, isInterrupted }: Ending): UnreadItem[] {
  const values = [...kept.map((one) => withWholeData(id, one, journal)), ...(isInterrupted ? cutOff(id, journal) : [])];
  const received = values.filter((one) => one.Op === caseOps.recv && one.Ok && isSharedCase(id, one));
  return Array.from(new Map(received.map((one) => [one.Select, one])).values(), ({ Select, Chan, Data, From, At }) =>
    present({ Select, Chan: String(Chan), Data, From, At }),
  );
}

/** A run keeps no second copy of a large value that its journal has. */
function withWholeData(id: string, value: ResultOut, journal: readonly JournalEntry[]): ResultOut {
  return (
    (value.Data === null &&
      handoverIn(
        id,
        journal.findLast(({ op }) => op === value.Select),
      )) ||
    value
  );
}

/** The value whose schema has broken the code with this error. A step that has followed in a `finally` has not worked on it. */
export function refusedBy({ details }: WrittenError, id: string, journal: readonly JournalEntry[]): ResultOut[] {
  const refusal = details as { readonly Chan?: string; readonly Issues?: unknown } | null | undefined;
  if (refusal?.Issues === undefined) return [];
  const values = journal.flatMap((entry) => handoverIn(id, entry) ?? []);
  return values.filter(({ Op, Chan }) => Op === caseOps.recv && Chan === refusal.Chan).slice(-1);
}

/** The values after which no work has succeeded in their branch, within it, or around it. Compensations do not count. */
export function cutOff(id: string, journal: readonly JournalEntry[]): ResultOut[] {
  const undoAt = journal.findIndex(({ op }) => op === marks.undo);
  const haveWorked = new Set<string>();
  const values: ResultOut[] = [];
  for (const entry of withFailedIterations(undoAt < 0 ? journal : journal.slice(0, undoAt)).reverse()) {
    const branch = entry.op.replace(/(\.0\.\d+)*$/, "").replace(/\d+$/, "");
    const value = handoverIn(id, entry);
    const isRelated = (other: string) => other.startsWith(branch) || branch.startsWith(other);
    if (hasSucceeded(entry)) haveWorked.add(branch);
    else if (value && ![...haveWorked].some(isRelated)) values.unshift(value);
  }
  return values;
}

/** A step, a send or the start of a child may have passed a value on. */
function hasSucceeded(entry: JournalEntry): boolean {
  if (readAs(entry, "step", "loop")?.result || exchangeIn(entry)?.Op === caseOps.send) return true;
  return entry.child !== undefined;
}
