/**
 * The journal of a state: a list that is stored apart from its data, so that it can grow without being written again.
 *
 * Each entry has a record of its own, under its position. Records behind the end of the list count as deleted: the
 * engine removes them in pieces, unless new entries overwrite them first.
 */

import { invariant } from "../../protocol/frozen/invariant.ts";
import { removedMax } from "../channels/chan.ts";
import { peekState, type Draft } from "./draft.ts";
import { keys } from "../keys.ts";
import { arm } from "../timers/timer.ts";
import type { JournalChange } from "../command.ts";
import type { Owner, Raw, State } from "../types.ts";
import type { Refusal } from "../outcome.ts";
import type { Txn } from "../txn.ts";
import type { View } from "../view.ts";
import { refuse } from "../outcome.ts";

/** The maximum number of entries in the journal of one state. */
export const journalMax = 1_000_000;

/** @param length entries that the state has */
export function checkJournal(length: number, { keep = length, add = [] }: JournalChange): Refusal | undefined {
  if (keep > length) {
    return refuse("bad_request", `Journal.Keep is ${keep}, and the journal has ${length} entries`, {
      JournalLength: length,
    });
  }
  if (add.length === 0 || keep + add.length <= journalMax) return undefined;
  return refuse("too_many", `a journal has at most ${journalMax} entries`, { JournalLength: length });
}

/** Applies a change that {@link checkJournal} has accepted. */
export function writeJournal(txn: Txn, { id, now }: Draft, { keep, add = [] }: JournalChange): void {
  const before = now.journal?.length ?? 0;
  const kept = keep ?? before;
  const length = kept + add.length;
  const life = (now.life ??= txn.nextSeq());
  const isCut = kept < before;
  now.journal = length === 0 ? undefined : { id: isCut ? txn.nextSeq() : (now.journal?.id ?? txn.nextSeq()), length };
  for (const [at, entry] of add.entries()) txn.parts.push(() => txn.put(keys.entry(life, kept + at), entry));
  if (length < before) removeEntries(txn, { owner: { state: id, life }, from: length, to: before });
}

/** A range of positions in the journal that a state had in one life. */
interface EntryRange {
  readonly owner: Owner;
  readonly from: number;
  readonly to: number;
}

/**
 * Removes the records of the range that are no longer in the journal. A deadline leaves a long rest to later log
 * entries.
 */
export function removeEntries(txn: Txn, { owner, from, to }: EntryRange): void {
  const first = Math.min(to, Math.max(from, lengthNow(txn, owner)));
  const end = Math.min(to, first + removedMax - txn.removed);
  for (let at = first; at < end; at++) txn.del(keys.entry(owner.life, at));
  txn.removed += end - first;
  if (end < to) arm(txn, txn.nowMs, { kind: "journal", owner, from: end, to });
}

function lengthNow(txn: Txn, { state, life }: Owner): number {
  const now = peekState(txn, state);
  return now?.life === life ? (now.journal?.length ?? 0) : 0;
}

/** Bytes after which a page of entries ends. */
const pageBytes = 1024 * 1024;

/** Entries from the position `from` on: at most `max`, at least one if there is any. */
export function entriesOf(
  records: Pick<View, "get">,
  { journal, life = 0 }: State,
  { from, max }: { readonly from: number; readonly max: number },
): readonly Raw[] {
  const entries: Raw[] = [];
  const end = Math.min(journal?.length ?? 0, from + max);
  for (let at = from, bytes = 0; at < end && bytes < pageBytes; at++) {
    const entry = records.get(keys.entry(life, at)) as Raw | undefined;
    invariant(entry !== undefined, `no entry ${at} in a journal`);
    entries.push(entry);
    bytes += entry.length;
  }
  return entries;
}
