/**
 * Guesses the steps that follow a wait in a plain loop, where each iteration has new operations.
 *
 * The service must know of a step before it begins, so that new code cannot take its idempotency key. The commit that
 * begins the wait names the guessed steps in `next`. A step that was not guessed costs a further write.
 */
import { readAs } from "../../../runs/format/format.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import type { JournalView } from "./journal.ts";
import type { Named } from "../open.ts";
import type { Run } from "../run.ts";

/** A step that the run has begun after a wait at least twice. */
interface Repeated {
  /** The shape of the operation of that wait. */
  readonly after: string;
  /** The number of operations from the wait to the step. It is above 1 for steps that begin together. */
  readonly distance: number;
  /** The label that the step is expected to have next. */
  readonly is: string;
}

/** A loop whose last two iterations have more entries than this is not recognised. */
const entriesMax = 32;
/** A guess needs two rounds of a wait and a step. */
export const repeatedEntriesMin = 4;
const distanceMax = 4;
const numbers = /\d+/g;

/** @param waits the operations of the selects that the run waits for */
export function expectedSteps({ journal, open }: Run, waits: readonly string[]): Pick<Named, "op" | "is">[] {
  const repeated = waits.length > 0 ? repeatedSteps(journal) : [];
  if (repeated.length === 0) return [];
  const isAsked = (op: string) => open.has(op) || journal.get(op) !== undefined;
  return waits
    .filter((wait) => !isAsked(moved(wait, 1)))
    .flatMap((wait) =>
      repeated
        .filter(({ after }) => after === shapeOf(wait))
        .map(({ distance, is }) => ({ op: moved(wait, distance), is })),
    );
}

/** Whether this label is what the run would guess for a step now. */
export function isGuess({ journal }: Run, label: string): boolean {
  return repeatedSteps(journal).some(({ is }) => is === label);
}

function repeatedSteps(journal: JournalView): Repeated[] {
  const lastLabels = new Map<string, string>();
  const repeated = new Map<string, Repeated>();
  for (const entry of journal.entries.slice(-entriesMax)) {
    const distance = distanceFromWait(journal, entry);
    if (distance === undefined) continue;
    const after = shapeOf(entry.op);
    const key = `${after} ${distance} ${shapeOf(entry.is)}`;
    const before = lastLabels.get(key);
    if (before !== undefined) repeated.set(key, { after, distance, is: following(before, entry.is) });
    lastLabels.set(key, entry.is);
  }
  return [...repeated.values()];
}

/**
 * The number of operations from the last wait to this step. Undefined unless the entry is a step, and only a few steps
 * lie between the two.
 */
function distanceFromWait(journal: JournalView, step: JournalEntry): number | undefined {
  let entry: JournalEntry | undefined = step;
  for (let distance = 1; distance <= distanceMax && readAs(entry, "step"); distance++) {
    entry = journal.get(moved(step.op, -distance));
    if (readAs(entry, "wait")) return distance;
  }
  return undefined;
}

/** Continues the numbers in two labels of one shape: `page 10` and `page 20` give `page 30`. */
function following(before: string, last: string): string {
  if (before === last) return last;
  const earlier = [...(before.match(numbers) ?? [])];
  return last.replace(numbers, (number) => String(2 * Number(number) - Number(earlier.shift())));
}

/** The name of an operation, or a label, with all its numbers made equal. */
export function shapeOf(text: string): string {
  return text.replace(numbers, "0");
}

/** The operation that comes `distance` numbers later in the same scope. */
function moved(op: string, distance: number): string {
  return op.replace(/\d+$/, (number) => String(Number(number) + distance));
}
