/**
 * Decides what a retry removes from the journal of a failed process. It does no I/O.
 *
 * Only the code knows what followed from a failure. So a worker removes that afterwards: process/gaps.ts.
 */
import { SlctError, type WrittenError } from "./errors.js";
import { cancelSelect, marks, type JournalEntry, type LoopFrame, type RunningData } from "./process-data.js";

interface Rollback extends Required<Pick<RunningData, "journal" | "loops">> {
  /** The journal is as it was up to this position. */
  readonly at: number;
  /** Results and promises that the code waits for again. */
  readonly awaited: readonly string[];
  /** Called processes that the code still waited for. They may have failed too. */
  readonly calls: readonly string[];
}

/**
 * @param from the name of a step or a called process; `true`: the first one; undefined: the one that threw `error`
 * @throws SlctError `bad_request` if the journal has no such name
 */
export function rollBack(data: RunningData, error: WrittenError, from: string | true | undefined): Rollback {
  const loops: Record<string, LoopFrame> = { ...data.loops };
  let entries = before(data.journal, marks.undo);
  const isLate = before(entries, marks.failed).some(({ op }) => op === cancelSelect);
  const calls = entries.flatMap((entry) => ("calls" in entry ? entry.calls : []));
  /** If this entry is a loop that failed, puts its last iteration in its place. */
  const reenter = (at: number): boolean => {
    const entry = entries[at];
    if (entry === undefined || !("last" in entry)) return false;
    Object.assign(loops, { [entry.op]: entry.last.frame }, entry.last.loops);
    calls.push(...(entry.last.calls ?? []));
    entries = [...entries.slice(0, at), ...entry.last.journal, ...entries.slice(at + 1)];
    return true;
  };
  while (from !== true && reenter(culprit(entries, error)));
  const late = entries.findIndex(({ op }) => op === cancelSelect);
  const at =
    from !== undefined ? first(entries, from) : isLate ? late : (timer(entries, error) ?? culprit(entries, error));
  // Loops of other threads may have failed after it.
  for (let n = at; from === undefined && n < entries.length;) if (!reenter(n)) n += 1;
  for (const [op, { cancelled, ...frame }] of Object.entries(loops)) if (cancelled) loops[op] = frame;
  const stays = (entry: JournalEntry, n: number) =>
    entry.op !== marks.failed &&
    entry.op !== cancelSelect &&
    (n < at || (from === undefined && n > at && !errorOf(entry)));
  const awaited = entries.filter((entry, n) => !stays(entry, n) && "closed" in entry).map(fired);
  return {
    journal: entries.filter(stays),
    loops: from === true ? {} : loops,
    at: from === true ? 0 : at,
    awaited: awaited.map((label) => label.replace(/^recv /, "")),
    calls: calls.filter((id) => entries.some(({ is }) => is === `spawn ${id.split("/")[0]}`)),
  };
}

function before(entries: readonly JournalEntry[], mark: string): readonly JournalEntry[] {
  const at = entries.findIndex(({ op }) => op === mark);
  return at < 0 ? entries : entries.slice(0, at);
}

function first(entries: readonly JournalEntry[], from: string | true): number {
  const isIt = (entry: JournalEntry) =>
    from === true ? !("at" in entry) : entry.is === `step ${from}` || entry.is === `spawn ${from}`;
  const at = entries.findIndex(isIt);
  if (at >= 0 || from === true) return Math.max(at, 0);
  throw new SlctError("bad_request", `the journal has no step or call ${JSON.stringify(from)}`, { status: 400 });
}

/** The last failure that `error` names, or else the one just before it. Other failures were handled. */
function culprit(all: readonly JournalEntry[], error: WrittenError): number {
  const entries = before(all, marks.failed);
  const names = ({ message, cause }: WrittenError, other: WrittenError | undefined): boolean =>
    other !== undefined && (message.includes(other.message) || (cause !== undefined && names(cause, other)));
  const named = entries.findLastIndex((entry) => names(error, errorOf(entry)));
  if (named >= 0) return named;
  return entries.length - (entries.slice(-1).some(errorOf) ? 1 : 0);
}

/** The timer of the scope or call that took too long, unless that happened in a called process. */
function timer(entries: readonly JournalEntry[], error: WrittenError): number | undefined {
  const { Kind } = (error.details ?? {}) as { readonly Kind?: string };
  if ((Kind !== "scope" && Kind !== "call") || "closed" in (entries[culprit(entries, error)] ?? {})) return undefined;
  const at = entries.findLastIndex((entry) => fired(entry) === "time");
  return at < 0 ? undefined : at;
}

function errorOf(entry: JournalEntry): WrittenError | undefined {
  if ("closed" in entry) return (entry.data as { readonly error?: WrittenError } | null | undefined)?.error;
  return "error" in entry ? entry.error : undefined;
}

/** The label of the case that ended a select. */
function fired(entry: JournalEntry): string {
  return "case" in entry ? (entry.is.split(/ \| (?=recv |send |time|default)/)[entry.case] ?? "") : "";
}
