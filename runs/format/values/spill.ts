/**
 * The format in which large values of a run spill from its `Data` into its journal, so that a commit does not send them again.
 *
 * Such a value is the input, or the state with which an iteration of a loop begins. Its first entry has the whole
 * value, and each later entry has a change. All other code reads these entries as marks that
 * the code never asks for.
 */
import type { Json } from "../../../protocol/http/responses.ts";
import type { JournalEntry, Path, RunningData } from "../run.ts";

/** The key of the input. The value of a loop has its operation as its key. */
export const inputKey = "input";
const op = "spill";
/**
 * A longer value is always stored whole, and no changes follow it. So it can go to the value store, or be refused at
 * once.
 */
export const changedLengthMax = 3 * 1024 * 1024;

/** An entry has either the whole value or a list of changes. */
export type SpillEntry = JournalEntry & {
  readonly of: string;
  readonly whole?: Json;
  readonly changes?: readonly Change[];
};

export type Change =
  | readonly [path: Path, value: Json]
  /** A list or a string keeps the part from `from` to `to`, and gets `more` appended. */
  | readonly [path: Path, more: readonly Json[] | string, from: number, to: number];

export function spillEntry(of: string, content: { whole: Json } | { changes: readonly Change[] }): SpillEntry {
  return { op, is: op, did: true, of, ...content };
}

export function isSpillEntry(entry: JournalEntry): entry is SpillEntry {
  return entry.op === op;
}

/**
 * Rebuilds a spilled value from its entries.
 *
 * @param entries the journal from the position that `RunningData.spilled` has for the key
 */
export function valueIn(entries: readonly JournalEntry[], key: string): object {
  let value: Json = null;
  for (const entry of entries)
    if (isSpillEntry(entry) && entry.of === key)
      value = entry.changes ? entry.changes.reduce(changed, value) : (entry.whole ?? null);
  return value as object;
}

/** Moves the spilled values back into the data. Their entries stay in the journal, so that positions stay the same. */
export function withSpilledValues(stored: RunningData): RunningData {
  const { spilled, ...data } = stored;
  if (spilled === undefined) return stored;
  const valueOf = (key: string) => (spilled[key] === undefined ? {} : valueIn(data.journal.slice(spilled[key]), key));
  const loops = Object.entries(data.loops ?? {}).map(([key, frame]) => [key, { ...frame, ...valueOf(key) }] as const);
  return {
    ...data,
    ...valueOf(inputKey),
    ...(data.loops && { loops: Object.fromEntries(loops) }),
  };
}

// ------------------------------------------------------------------------------------------------------------- changes

type JsonObject = { readonly [name: string]: Json };

const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);
const isObject = (value: Json | undefined): value is JsonObject =>
  typeof value === "object" && !!value && !isList(value);
const textOf = (value: Json | undefined) => JSON.stringify(value);

/**
 * Finds the fields that differ, the strings that have grown, and the lists that have lost items at their ends and got
 * others. The changes keep the order of fields, because workflow code can see that order.
 */
export function changesOf(before: Json, after: Json, path: Path = []): Change[] {
  if (before === after) return [];
  if (typeof before === "string" && typeof after === "string" && before !== "" && after.startsWith(before))
    return [[path, after.slice(before.length), 0, before.length]];
  if (isList(before) && isList(after)) {
    const first = textOf(after[0]);
    const from = Math.max(
      0,
      before.findIndex((item) => textOf(item) === first),
    );
    let kept = 0;
    while (kept < after.length && textOf(before[from + kept]) === textOf(after[kept])) kept++;
    return kept === before.length && kept === after.length ? [] : [[path, after.slice(kept), from, from + kept]];
  }
  if (!isObject(before) || !isObject(after)) return [[path, after]];
  const names = Object.keys(after);
  if (Object.keys(before).some((name, n) => names[n] !== name)) return [[path, after]];
  return names.flatMap((name): Change[] => {
    const inner = [...path, name];
    const value = after[name] ?? null;
    return Object.hasOwn(before, name) ? changesOf(before[name] ?? null, value, inner) : [[inner, value]];
  });
}

export function changed(value: Json, [path, ...change]: Change): Json {
  const [name, ...inner] = path;
  if (name !== undefined) {
    const object = value as JsonObject;
    return { ...object, [name]: changed(object[name] ?? null, [inner, ...change] as Change) };
  }
  if (change.length === 1) return change[0];
  const [more, from, to] = change;
  return typeof more === "string"
    ? (value as string).slice(from, to) + more
    : [...(value as Json[]).slice(from, to), ...more];
}
