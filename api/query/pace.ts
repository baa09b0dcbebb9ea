/**
 * Does the work of a query in short slices, so that the node applies its log between them.
 */
import { setImmediate as nextTurn, setTimeout as pause } from "node:timers/promises";
import { createContext, Script } from "node:vm";

/** A slice takes no further item after this time. */
const sliceMs = 3;
/** An evaluation is interrupted after this time. */
export const evaluationMsMax = 15;
/** The machine may have been busy, so an item is too slow only if it is interrupted this often in a row. */
const interruptionsMax = 3;

/** Only a script can have a timeout. It interrupts any code that the script calls, even a regular expression. */
const script = new Script("work()");
let context: { work?: (() => void) | undefined } | undefined;

interface Bounds<Item> {
  /** By `performance.now()`. The items that are left then get no result, but the first one always does. */
  readonly untilMs: number;
  /** Only such work gets a timeout, which starts a thread for each slice. */
  readonly mayBeSlow: boolean;
  /** Makes the error for an item that takes too long. */
  readonly tooSlow: (item: Item) => Error;
}

export class Pace {
  #sliceBeganMs = performance.now();

  get isSliceOver(): boolean {
    return performance.now() - this.#sliceBeganMs >= sliceMs;
  }

  /** Lets other work run if the slice is over. */
  async giveWay(): Promise<void> {
    if (!this.isSliceOver) return;
    const tookMs = performance.now() - this.#sliceBeganMs;
    // A commit needs several turns of the event loop, and must not meet a long slice in each of them.
    await (tookMs >= 3 * sliceMs ? pause(Math.min(tookMs, evaluationMsMax)) : nextTurn());
    this.begin();
  }

  /** Call it after a wait, in which other work has run. */
  begin(): void {
    this.#sliceBeganMs = performance.now();
  }

  /**
   * For work that a user has written. It must have no effects, because it can be interrupted anywhere and run again.
   */
  async evaluate<Item, Result>(
    items: readonly Item[],
    work: (item: Item) => Result,
    { untilMs, mayBeSlow, tooSlow }: Bounds<Item>,
  ): Promise<Result[]> {
    const results: Result[] = [];
    const slice = () => {
      do results.push(work(items[results.length] as Item));
      while (results.length < items.length && !this.isSliceOver);
    };
    for (let interruptions = 0; results.length < items.length;) {
      const before = results.length;
      withoutStacks(mayBeSlow ? () => runInterruptibly(slice) : slice);
      await this.giveWay();
      interruptions = results.length > before ? 0 : interruptions + 1;
      if (interruptions === interruptionsMax) throw tooSlow(items[before] as Item);
      if (results.length > 0 && performance.now() >= untilMs) break;
    }
    return results;
  }
}

/** CEL throws for each run that lacks a variable, and a stack would be most of that cost. */
function withoutStacks(work: () => void): void {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    work();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

function runInterruptibly(work: () => void): void {
  context ??= createContext({});
  context.work = work;
  try {
    script.runInContext(context, { timeout: evaluationMsMax });
  } catch (error) {
    if ((error as { readonly code?: string }).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
  } finally {
    context.work = undefined;
  }
}
