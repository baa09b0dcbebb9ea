/**
 * Reads a journal of any size for a retry or a fork. They decide on its outline, and read again only what they must write.
 *
 * An outline is a shorter journal on which runs/rules/rewind/rollback.ts makes the same decision. An entry with a `stretch` has lost its
 * values, and also stands for the plain entries that follow it: results of steps, and further results of the same select.
 * A retry or a fork keeps or drops a stretch as a whole.
 */
import type { StateOut } from "../../../protocol/http/responses.ts";
import { errorOf, factsOf, readAs, isOperation, kindMembers } from "../../format/format.ts";
import { readRun } from "../../stored.ts";
import { labelOf } from "../../format/operation.ts";
import { marks, type JournalEntry, type RunningData, type StoredData } from "../../format/run.ts";
import { shortError } from "../../format/values/shorten.ts";
import { isSpillEntry } from "../../format/values/spill.ts";
import type { StateApi } from "../service.ts";
import { journalPages, storedEntries } from "../states.ts";

/** A range of positions in the stored journal. */
interface Stretch {
  readonly from: number;
  count: number;
  /** The stretch has a step after its first entry. */
  hidesStep: boolean;
}

type Outlined = JournalEntry & { readonly stretch?: Stretch };

/** The entries that must not disappear into a stretch. */
export interface Focus {
  /** An operation, or the name of a step. */
  readonly from?: string | undefined;
  /** The steps from this position of the stored journal on, up to {@link stepsMax}. */
  readonly stepsFrom?: number;
  readonly ops?: ReadonlySet<string>;
}

/** The first entries of a journal stay whole up to this many characters. So most journals are read only once. */
const wholeLengthMax = 1024 * 1024;
/** This is more steps than a retry can declare void in one request. */
const stepsMax = 50_000;
/** An error message looks for the name that was meant among at most this many names of steps. */
const namesMax = 1000;
/** The memory that an entry takes besides its text, including what a plan builds from it. */
const entryBytes = 200;

/**
 * The data with its large values and the outline of its journal. Call {@link dropOutline} when it is no longer needed.
 * @throws `version_mismatch` if entries were dropped since the state was read; `too_large` if a node has no memory for it
 */
export async function readOutline(
  service: StateApi,
  state: StateOut,
  data: StoredData,
  focus: Focus,
): Promise<RunningData> {
  const dataBytes = service.reserve ? 2 * JSON.stringify(data).length : 0;
  await service.reserve?.(state.ID, dataBytes);
  if (!factsOf(data).isApart) return readRun(data);
  const outline = new Outline(data, focus);
  for await (const entries of journalPages(service, state)) {
    for (const entry of entries) outline.add(entry);
    await service.reserve?.(state.ID, dataBytes + outline.bytes);
  }
  // Only the end of a journal names the causes of its failure. If a stretch hides one of them, the journal is read
  // again.
  const ops = focus.ops ?? outline.hiddenCauses();
  return focus.ops || ops.size === 0 ? outline.finished() : readOutline(service, state, data, { ...focus, ops });
}

export async function dropOutline(service: StateApi, { ID }: StateOut): Promise<void> {
  await service.reserve?.(ID, 0);
}

/** The number of stored entries that these entries of an outline stand for. */
export function storedLength(entries: readonly Outlined[]): number {
  return entries.reduce((sum, { stretch }) => sum + (stretch?.count ?? 1), 0);
}

export function hidesSteps(entries: readonly Outlined[]): boolean {
  return entries.some(({ stretch }) => stretch?.hidesStep);
}

/** Reads the steps that the stretches among these entries hide. */
export async function* hiddenSteps(
  service: StateApi,
  state: StateOut,
  entries: readonly Outlined[],
): AsyncGenerator<JournalEntry> {
  const stretches = entries.filter(({ stretch }) => stretch?.hidesStep);
  const shown = new Set(stretches.map(({ op }) => op));
  for await (const entry of originals(service, state, stretches))
    if (isStepResult(entry) && !shown.has(entry.op)) yield entry;
}

/**
 * Reads the stored entries that these entries of an outline stand for.
 *
 * @throws `version_mismatch` as {@link readOutline}
 */
export async function* originals(
  service: StateApi,
  state: StateOut,
  entries: readonly Outlined[],
): AsyncGenerator<JournalEntry> {
  let first = 0;
  let page: readonly JournalEntry[] = [];
  for (const entry of entries) {
    if (entry.stretch === undefined) yield entry;
    const { from = 0, count = 0 } = entry.stretch ?? {};
    for (let at = from; at < from + count; at++) {
      if (page[at - first] === undefined) {
        first = at;
        page = await storedEntries(service, state, at);
      }
      yield page[at - first] as JournalEntry;
    }
  }
}

class Outline {
  /** About how much memory the outline takes. */
  bytes = 0;
  readonly #data: StoredData;
  readonly #focus: Focus;
  readonly #entries: Outlined[] = [];
  readonly #followed: ReadonlySet<string>;
  /** The labels that have an entry of their own. */
  readonly #labels = new Set<string>();
  /** `RunningData.spilled` with positions in the outline. */
  readonly #spilled: Record<string, number> = {};
  /** The position of the next entry in the stored journal. */
  #position = 0;
  #stepsLeft = stepsMax;
  /** The run has failed or compensates its work. A retry may need all of the few entries that follow. */
  #hasMark = false;
  /** The last entry, if it has joined a stretch. */
  #joined: JournalEntry | undefined;

  constructor(data: StoredData, focus: Focus) {
    this.#data = data;
    this.#focus = focus;
    this.#followed = new Set(data.followed);
  }

  add(entry: JournalEntry): void {
    if (entry.op === marks.failed || entry.op === marks.undo) {
      this.#separateLast();
      this.#hasMark = true;
    }
    const isFailedLoop = readAs(entry, "loop")?.failedIteration !== undefined;
    const isWhole = this.#hasMark || this.bytes < 2 * wholeLengthMax || isFailedLoop || this.#holdsValue(entry);
    const last = this.#entries.at(-1);
    if (!isWhole && last?.stretch && this.#mayJoin(entry, last)) {
      last.stretch.count += 1;
      last.stretch.hidesStep ||= isStepResult(entry);
      this.#joined = entry;
    } else this.#push(isWhole ? entry : withoutValues(entry, this.#position));
    this.#position += 1;
  }

  hiddenCauses(): ReadonlySet<string> {
    const mark = this.#entries.find(({ op }) => op === marks.failed);
    const causes = new Set(this.#position > this.#entries.length ? readAs(mark, "mark")?.causes : []);
    for (const { op } of this.#entries) causes.delete(op);
    return causes;
  }

  finished(): RunningData {
    this.#separateLast();
    return readRun({ ...this.#data, ...(this.#data.spilled && { spilled: this.#spilled }) }, this.#entries);
  }

  #push(entry: Outlined): void {
    if (isSpillEntry(entry) && this.#data.spilled?.[entry.of] === this.#position)
      this.#spilled[entry.of] = this.#entries.length;
    if (isStepResult(entry) && this.#position >= (this.#focus.stepsFrom ?? Infinity)) this.#stepsLeft -= 1;
    this.#entries.push(entry);
    this.#labels.add(entry.is);
    this.#joined = undefined;
    this.bytes += entryBytes + 2 * JSON.stringify(entry).length;
  }

  /**
   * Takes the last entry out of its stretch. Without recorded causes, the last entry before the failure counts as its
   * cause.
   */
  #separateLast(): void {
    const { stretch } = this.#entries.at(-1) ?? {};
    if (this.#joined === undefined || stretch === undefined) return;
    stretch.count -= 1;
    this.#push(withoutValues(this.#joined, this.#position - 1));
  }

  #holdsValue(entry: JournalEntry): boolean {
    return isSpillEntry(entry) && this.#position >= (this.#data.spilled?.[entry.of] ?? Infinity);
  }

  #mayJoin(entry: JournalEntry, first: JournalEntry): boolean {
    const { from, ops, stepsFrom = Infinity } = this.#focus;
    if (entry.op === from || ops?.has(entry.op)) return false;
    if (this.#followed.has(entry.op) || this.#followed.has(first.op)) return false;
    // A reset to a running loop begins at the first entry of its iteration.
    if (entry.op.startsWith(`${from}@`) && !first.op.startsWith(`${from}@`)) return false;
    const isKnown = this.#labels.has(entry.is);
    if (isSelectResult(entry)) return isKnown && (isStepResult(first) || isSelectResult(first));
    if (!isStepResult(entry) || !isStepResult(first)) return false;
    if (this.#position >= stepsFrom && this.#stepsLeft > 0) return false;
    return isKnown || (this.#labels.size >= namesMax && entry.is !== labelOf({ kind: "step", name: from ?? "" }));
  }
}

function isStepResult(entry: JournalEntry): boolean {
  return readAs(entry, "step")?.result !== undefined;
}

/**
 * Whether the entry is a plain result of a select. A closed channel does not count, because it has the result of a run
 * or of a promise.
 */
function isSelectResult(entry: JournalEntry): boolean {
  return readAs(entry, "wait")?.isClosed === false && isOperation(entry.op);
}

/** The fields that a plan reads from an entry, besides its error and whether it has a value. */
const plannedFields = [
  "childTypes",
  "epoch",
  "now",
  "promises",
  "op",
  "is",
  "t",
  "ms",
  "child",
  "activity",
  "round",
  "bugs",
  "deferredOn",
  ...kindMembers,
];

function withoutValues(entry: JournalEntry, position: number): Outlined {
  const fields = Object.entries(entry).filter(([name]) => plannedFields.includes(name));
  const found = errorOf(entry);
  // Anybody can close a channel with any value.
  const error = typeof found?.message === "string" ? shortError(found) : found;
  const work = readAs(entry, "step", "loop");
  if (work) fields.push(work.result ? ["value", null] : ["error", error]);
  if (readAs(entry, "wait")?.data !== undefined) fields.push(["data", error ? { error } : null]);
  fields.push(["stretch", { from: position, count: 1, hidesStep: false } satisfies Stretch]);
  return Object.fromEntries(fields) as Outlined;
}
