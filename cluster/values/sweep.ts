/**
 * One sweep: notes which large values no record names, and deletes those that have been unnamed for long enough. It also
 * takes over the named values that are still in the folders of other clusters.
 *
 * Nothing counts references, so retention, forks and commits that never happened need no care.
 */
import type { Key, SweepOut } from "../../protocol/large-values.ts";
import type { Index } from "../../raft/types.ts";
import { forEachAhead } from "../backup/ahead.ts";
import type { ListedValue, ValuesFolder } from "./folder.ts";
import { notedMax, type Note } from "./note.ts";
import { takeoversAtOnce } from "./takeover.ts";

export interface SweepOptions {
  readonly folders: readonly SweptFolder[];
  /** The copies in the continuous backup, if that works. They are not counted. */
  readonly copies: ValuesFolder | undefined;
  /** Whether the stores have values of any cluster. */
  readonly hasAny: () => Promise<boolean>;
  /** Reads all records, as they are after the call or later. */
  readonly scan: () => Promise<Scanned>;
  /** The sweep calls this after the scan. */
  readonly rule: () => Rule;
  /** @returns the size of a value of another cluster; undefined if no store has it */
  readonly takeOver: (key: Key) => Promise<number | undefined>;
  /** The backup has failed, which must not fail the sweep of the values. */
  readonly onCopiesError: (error: unknown) => void;
  readonly isDryRun: boolean;
}

export interface SweptFolder {
  readonly folder: ValuesFolder;
  /** The values that were uploaded up to this time stay. */
  readonly heldUpToMs: number;
}

export interface Scanned {
  readonly index: Index;
  readonly named: ReadonlySet<number>;
  /** The named values whose keys other clusters have made, by their IDs. */
  readonly foreign: ReadonlyMap<number, Key>;
}

export interface Rule {
  readonly nowMs: number;
  readonly keepMs: number;
  /** The backup is behind by so much, and reaches further back by as much. */
  readonly lagMs: number;
  /** Why nothing may be deleted now. */
  readonly obstacle: string | undefined;
}

type Counts = Record<"Needed" | "Unneeded" | "Deleted", { Count: number; Bytes: number }>;

interface Noted extends SweptFolder {
  readonly note: Note | undefined;
}

interface Judging {
  readonly scanned: Scanned;
  readonly rule: Rule;
  readonly counts: Counts;
  readonly isDryRun: boolean;
  readonly onNeeded?: (id: number) => void;
}

/** A value that is unreferenced since this time is never removed. */
const neverMs = Number.MAX_SAFE_INTEGER;

/** @throws StoreError */
export async function sweep(options: SweepOptions): Promise<SweepOut> {
  const { folders, copies, hasAny, scan, rule: ruleNow, takeOver, onCopiesError, isDryRun } = options;
  const counts = noCounts();
  // The notes are read first, so only a sweep of other data can have written one with a later index than the scan has.
  const used: Noted[] = [];
  for (const one of folders) used.push(...(await noted(one)));
  const unheld = copies && !isDryRun ? { folder: copies, heldUpToMs: -Infinity } : undefined;
  const [copied] = (unheld && (await noted(unheld).catch(onCopiesError))) ?? [];
  if (used.length === 0 && copied === undefined && !(await hasAny())) return { ...counts, KeepMs: ruleNow().keepMs };
  const scanned = await scan();
  const untaken = new Map(scanned.foreign);
  let rule = ruleNow();
  for (const one of used) {
    if (isSetBack(one.note, scanned)) rule = { ...rule, obstacle: setBackText(one.folder) };
    await sweepFolder(one, { scanned, rule, counts, isDryRun, onNeeded: (id) => untaken.delete(id) });
  }
  await forEachAhead(untaken.values(), takeoversAtOnce, async (key) => {
    const bytes = await takeOver(key);
    if (bytes !== undefined) count(counts.Needed, bytes);
  });
  if (copied) await sweepFolder(copied, { scanned, rule, counts: noCounts(), isDryRun }).catch(onCopiesError);
  return { ...counts, KeepMs: rule.keepMs, ...(rule.obstacle !== undefined && { Delayed: rule.obstacle }) };
}

function noCounts(): Counts {
  const none = () => ({ Count: 0, Bytes: 0 });
  return { Needed: none(), Unneeded: none(), Deleted: none() };
}

function count(sum: Counts[keyof Counts], bytes: number): void {
  sum.Count += 1;
  sum.Bytes += bytes;
}

/** Empty if the folder has no values. */
async function noted(one: SweptFolder): Promise<Noted[]> {
  return (await one.folder.hasValues()) ? [{ ...one, note: await one.folder.readNote() }] : [];
}

async function sweepFolder(one: Noted, judging: Judging): Promise<void> {
  const { scanned, rule, isDryRun } = judging;
  const { unnamed, due } = await judge(one, judging);
  if (isDryRun) return;
  // The note comes first: it must forget a value that is named again, even if the deletions fail.
  await one.folder.writeNote({ index: scanned.index, sweptMs: rule.nowMs, unnamed });
  if (due.size > 0) await one.folder.deleteWhere(({ id, atMs }) => due.get(id) === atMs);
}

/** Whether an earlier sweep has read entries that these records lack. */
export function isSetBack(note: Note | undefined, { index }: Pick<Scanned, "index">): boolean {
  return note !== undefined && note.index > index;
}

async function judge({ folder, note, heldUpToMs }: Noted, { scanned, rule, counts, onNeeded }: Judging) {
  // The lost entries may name what these records do not, and somebody may still restore them.
  const newSinceMs = isSetBack(note, scanned) ? neverMs : rule.nowMs;
  const dueBeforeMs = rule.obstacle === undefined ? rule.nowMs - rule.keepMs - rule.lagMs : -Infinity;
  const unnamed = new Map<number, number>();
  const due = new Map<number, number>();
  let room = notedMax - (note?.unnamed.size ?? 0);
  const kindOf = ({ id, atMs }: ListedValue): keyof Counts => {
    if (scanned.named.has(id)) return "Needed";
    const notedMs = note?.unnamed.get(id);
    if (notedMs !== undefined || room-- > 0) unnamed.set(id, notedMs ?? newSinceMs);
    if (Math.max(notedMs ?? neverMs, atMs) >= dueBeforeMs || atMs <= heldUpToMs) return "Unneeded";
    due.set(id, atMs);
    return "Deleted";
  };
  for await (const value of folder.values()) {
    const kind = kindOf(value);
    if (kind === "Needed") onNeeded?.(value.id);
    count(counts[kind], value.bytes);
  }
  return { unnamed, due };
}

function setBackText({ noteUrl }: ValuesFolder): string {
  return (
    "an earlier sweep has read entries that this cluster lacks. Is the data directory an old copy, or does a copy of it " +
    `run elsewhere? The values that only those entries may name are kept until you delete ${noteUrl}`
  );
}
