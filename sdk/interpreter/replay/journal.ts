/**
 * The journal of a run in memory, and its entries for the results of selects.
 */
import { present } from "../../../protocol/frozen/present.js";
import { caseOps } from "../../../protocol/http/case-ops.js";
import type { ResultOut } from "../../../protocol/http/responses.js";
import { SlctError } from "../../values/errors.js";
import { HeldResults, shelvedIn } from "../../values/stored/shelf.js";
import { hasForm, sharedLength, readAs } from "../../../runs/format/format.js";
import type { JournalChange, JournalEntry } from "../../../runs/format/run.js";

/** The most characters of JSON in a journal that is kept in `Data`. Each commit would write a larger one again. */
const inDataMax = 2 * 1024;

/**
 * Caches the JSON length of each entry. Each commit asks for all lengths, and an entry does not change after its turn.
 */
const lengths = new WeakMap<JournalEntry, number>();

export function lengthOf(entry: JournalEntry): number {
  const known = lengths.get(entry) ?? shelvedIn(entry)?.length;
  if (known !== undefined) return known;
  const { length } = JSON.stringify(entry);
  lengths.set(entry, length);
  return length;
}

/** The journal without the method that adds entries. */
export type JournalView = Omit<Journal, "add">;

export class Journal {
  #entries: JournalEntry[];
  readonly #byOp = new Map<string, JournalEntry>();
  /** How many of the first entries the journal of the state has. Undefined if all entries are kept in `Data`. */
  #stored: number | undefined;
  #plainCount = 0;
  readonly #held = new HeldResults();

  constructor(entries: readonly JournalEntry[], isApart: boolean) {
    this.#entries = [...entries];
    this.#stored = isApart ? entries.length : undefined;
    for (const entry of entries) this.#byOp.set(entry.op, entry);
  }

  get entries(): readonly JournalEntry[] {
    return this.#entries;
  }

  get(op: string): JournalEntry | undefined {
    return this.#byOp.get(op);
  }

  get isApart(): boolean {
    return this.#stored !== undefined;
  }

  /** How many of the first entries have no form. A commit reads this, so that it need not look at all entries again. */
  get plainCount(): number {
    while (this.#plainCount < this.#entries.length && !hasForm(this.#entries[this.#plainCount])) this.#plainCount += 1;
    return this.#plainCount;
  }

  /** Whether the journal is too large for `Data`. */
  get isLarge(): boolean {
    let length = 0;
    for (const entry of this.#entries) {
      length += lengthOf(entry);
      if (length > inDataMax) return true;
    }
    return false;
  }

  /**
   * Stores the entries in the journal of the state from now on. They stay there, even if the journal becomes small
   * again.
   */
  moveApart(): void {
    this.#stored ??= 0;
  }

  /** What the next commit must change in the journal of the state. Undefined if the entries are kept in `Data`. */
  get change(): JournalChange | undefined {
    return this.#stored === undefined ? undefined : { keep: this.#stored, add: this.#entries.slice(this.#stored) };
  }

  /** Call this when the service has stored `change`. */
  stored({ keep, add }: JournalChange): void {
    this.#storedUpTo(keep + add.length);
  }

  /** Call this when the service has stored the entries that the journal had earlier, as in a partial commit. */
  storedAs(entries: readonly JournalEntry[]): void {
    if (this.isApart) this.#storedUpTo(sharedLength(entries, this.#entries));
  }

  #storedUpTo(end: number): void {
    for (const entry of this.#entries.slice(this.#stored, end)) this.#held.add(entry, lengthOf);
    this.#stored = end;
  }

  /** Adds an entry before `next`, or at the end. The journal of a run gets its entries through append.ts. */
  add(entry: JournalEntry, next?: JournalEntry): void {
    const at = next ? this.#entries.lastIndexOf(next) : -1;
    if (at >= 0) return this.#splice(at, 0, entry);
    this.#entries.push(entry);
    this.#byOp.set(entry.op, entry);
  }

  /** Replaces the entry of the same operation. */
  replace(entry: JournalEntry): void {
    const at = this.#entries.findLastIndex(({ op }) => op === entry.op);
    this.#splice(at, 1, entry);
  }

  #splice(at: number, count: number, entry: JournalEntry): void {
    this.#entries.splice(at, count, entry);
    this.#byOp.set(entry.op, entry);
    this.#held.remove(entry.op);
    this.#plainCount = Math.min(this.#plainCount, at);
    if (this.#stored !== undefined) this.#stored = Math.min(this.#stored, at);
  }

  /** Drops all entries of a scope, and returns them. */
  drop(path: string): readonly JournalEntry[] {
    const inside = `${path}.`;
    const dropped: JournalEntry[] = [];
    this.#entries = this.#entries.filter((entry, at) => {
      const { op } = entry;
      if (!op.startsWith(inside)) return true;
      if (this.#stored !== undefined && at < this.#stored) this.#stored = at;
      this.#plainCount = Math.min(this.#plainCount, at);
      this.#byOp.delete(op);
      this.#held.remove(op);
      dropped.push(entry);
      return false;
    });
    return dropped;
  }

  /** Whether an operation belongs to an iteration or a loop that has ended. */
  isPast(op: string, loops: ReadonlyMap<string, { readonly n: number }>): boolean {
    for (const { index } of op.matchAll(/@/g)) {
      const loop = op.slice(0, index);
      const n = Number.parseInt(op.slice(index + 1));
      const frame = loops.get(loop);
      if (this.#byOp.has(loop) || (frame !== undefined && n < frame.n)) return true;
    }
    return false;
  }
}

/** The journal entry of a result. */
export function entryOf(result: ResultOut, is: string): JournalEntry {
  const { Select, Case, At, Ok, Closed, Data, Chan, From, Receipt } = result;
  const isClosedWithError = Closed === true && typeof Data === "object" && Data !== null && "error" in Data;
  return present({
    op: Select,
    is,
    at: At,
    case: Case,
    data: Data,
    from: From,
    receipt: Receipt,
    ok: Ok ? undefined : false,
    closed: Closed || undefined,
    chan: isClosedWithError ? String(Chan) : undefined,
  });
}

/** The result of a journal entry. @throws SlctError `bad_answer` */
export function resultOf(entry: JournalEntry): ResultOut {
  const wait = readAs(entry, "wait");
  if (wait === undefined) throw new SlctError("bad_answer", `operation ${entry.op} is no select`);
  return present({
    Select: entry.op,
    Case: wait.case,
    Op: caseOps.recv,
    Ok: wait.isOk,
    At: wait.firedAt,
    Index: 0,
    Data: wait.data,
    From: wait.from,
    Receipt: wait.receipt,
    Closed: wait.isClosed || undefined,
  });
}
