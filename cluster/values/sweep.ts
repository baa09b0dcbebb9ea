/**
 * One sweep: notes which large values no record names, and deletes those that have been unnamed for long enough.
 *
 * Nothing counts references, so retention, forks and commits that never happened need no care.
 */
import type { SweepOut } from "../../protocol/large-values.js";
import type { Index } from "../../raft/types.js";
import type { ListedValue, ValuesFolder } from "./folder.js";
import { notedMax, type Note } from "./note.js";

export interface SweepOptions {
  readonly folders: readonly ValuesFolder[];
  /** Reads all records, as they are after the call or later. */
  readonly scan: () => Promise<Scanned>;
  /** Asked after the scan. */
  readonly rule: () => Rule;
  readonly isDryRun: boolean;
}

export interface Scanned {
  readonly index: Index;
  readonly named: ReadonlySet<number>;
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

/** As the time since which a value is unnamed, it keeps the value for good. */
const neverMs = Number.MAX_SAFE_INTEGER;

/** @throws StoreError */
export async function sweep({ folders, scan, rule: ruleNow, isDryRun }: SweepOptions): Promise<SweepOut> {
  const none = () => ({ Count: 0, Bytes: 0 });
  const counts: Counts = { Needed: none(), Unneeded: none(), Deleted: none() };
  // The notes are read first, so only a sweep of other data can have written one with a later index than the scan has.
  const used: (readonly [ValuesFolder, Note | undefined])[] = [];
  for (const folder of folders) if (await folder.hasValues()) used.push([folder, await folder.readNote()]);
  if (used.length === 0) return { ...counts, KeepMs: ruleNow().keepMs };
  const scanned = await scan();
  let rule = ruleNow();
  for (const [folder, note] of used) {
    if (isSetBack(note, scanned)) rule = { ...rule, obstacle: setBackText(folder) };
    const { unnamed, due } = await judge(folder, note, { scanned, rule, counts });
    if (isDryRun) continue;
    // The note comes first: it must forget a value that is named again, even if the deletions fail.
    await folder.writeNote({ index: scanned.index, sweptMs: rule.nowMs, unnamed });
    if (due.size > 0) await folder.deleteWhere(({ id, atMs }) => due.get(id) === atMs);
  }
  return { ...counts, KeepMs: rule.keepMs, ...(rule.obstacle !== undefined && { Delayed: rule.obstacle }) };
}

/** Whether an earlier sweep has read entries that these records lack. */
export function isSetBack(note: Note | undefined, { index }: Pick<Scanned, "index">): boolean {
  return note !== undefined && note.index > index;
}

async function judge(
  folder: ValuesFolder,
  note: Note | undefined,
  { scanned, rule, counts }: { readonly scanned: Scanned; readonly rule: Rule; readonly counts: Counts },
) {
  // The lost entries may name what these records do not, and somebody may still restore them.
  const newSinceMs = isSetBack(note, scanned) ? neverMs : rule.nowMs;
  const dueBeforeMs = rule.obstacle === undefined ? rule.nowMs - rule.keepMs - rule.lagMs : -Infinity;
  const [unnamed, due] = [new Map<number, number>(), new Map<number, number>()];
  let room = notedMax - (note?.unnamed.size ?? 0);
  const kindOf = ({ id, atMs }: ListedValue): keyof Counts => {
    if (scanned.named.has(id)) return "Needed";
    const notedMs = note?.unnamed.get(id);
    if (notedMs !== undefined || room-- > 0) unnamed.set(id, notedMs ?? newSinceMs);
    if (Math.max(notedMs ?? neverMs, atMs) >= dueBeforeMs) return "Unneeded";
    due.set(id, atMs);
    return "Deleted";
  };
  for await (const value of folder.values()) {
    const count = counts[kindOf(value)];
    count.Count += 1;
    count.Bytes += value.bytes;
  }
  return { unnamed, due };
}

function setBackText({ noteUrl }: ValuesFolder): string {
  return (
    "an earlier sweep has read entries that this cluster lacks. Is the data directory an old copy, or does a copy of it " +
    `run elsewhere? The values that only those entries may name are kept until you delete ${noteUrl}`
  );
}
