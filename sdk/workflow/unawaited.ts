/**
 * The work that compensations have begun and not awaited, such as the steps of a helper function. The run finishes it
 * before its end. Otherwise a refund would be lost, and the run would owe nothing.
 */
import { resultOwner } from "../../protocol/frozen/names.js";
import { excludeOlderWorkers, type Open, type Run } from "../interpreter/for-code.js";
import type { Settings } from "./settings.js";
import type { Turns } from "./turn.js";

export class UnawaitedWork {
  /** The calls that end with the run, and that are neither awaited nor selected yet, with the IDs of their runs. */
  readonly unusedCalls = new Map<object, { readonly id: string; readonly result: PromiseLike<unknown> }>();
  /** The operations of the branches that compensations have started. A branch is meant to end with its run. */
  readonly branches: string[] = [];
  /** The attempts that wait for {@link tellAttempts}. */
  readonly attempts = new Set<() => void>();
  /** The work that a compensation has left at its end. A race of the next compensation says nothing about it. */
  readonly #left = new Set<Open>();
  /** The number of compensations that execute beside the last one, as they do after a retry. */
  #postponed = 0;
  #isFinishing = false;
  readonly #run: Run;
  readonly #turns: Turns;
  readonly #log: Settings["log"];

  constructor(run: Run, turns: Turns, log: Settings["log"]) {
    this.#run = run;
    this.#turns = turns;
    this.#log = log;
  }

  /** Call this when a compensation has returned. */
  noteLeft(): void {
    for (const open of this.#work()) this.#left.add(open);
  }

  /** Call this for a compensation that continues after its turn, because it still awaits its own steps. */
  notePostponed(compensation: PromiseLike<unknown>): void {
    const noteEnd = () => {
      this.#postponed -= 1;
    };
    this.#postponed += 1;
    compensation.then(noteEnd, noteEnd);
  }

  /** Tells each running attempt once that all compensations have returned, if they have. Call this between turns. */
  tellAttempts(): void {
    if (!this.#isFinishing || this.#postponed > 0) return;
    for (const tell of this.attempts) tell();
    this.attempts.clear();
  }

  /**
   * Waits until no work is open. The code that has awaited some of it may ask for more, so this looks after each turn.
   * @throws the first error of that work that nothing has caught
   */
  async finish(): Promise<void> {
    this.#isFinishing = true;
    await this.#afterTurn();
    this.#awaitCalls();
    while (this.#work().length > 0) {
      // An earlier worker would end the run without this work.
      excludeOlderWorkers(this.#run);
      await this.#afterTurn();
      this.#awaitCalls();
    }
    this.#warnOfRest();
  }

  /** Awaits the calls that nothing has awaited. Their errors stay uncaught. */
  #awaitCalls(): void {
    const calls = [...this.unusedCalls.values()];
    this.unusedCalls.clear();
    for (const { id, result } of calls) if (this.#run.code.ownedChildren.has(id)) void result.then();
  }

  #work(): Open[] {
    return [...this.#run.open.values()].filter(
      (open) => isWork(open) && !this.#isInBranch(open) && !this.#hasLost(open),
    );
  }

  #isInBranch({ op }: Open): boolean {
    return this.branches.some((branch) => op.startsWith(`${branch}.`));
  }

  /** The code may have given up a step that hangs, with `Promise.race`. Then the run must not wait for it. */
  #hasLost(open: Open): boolean {
    return this.#turns.racers.has(open) && !this.#left.has(open);
  }

  /** An error that the code has caught does not count, because a compensation may treat some work as optional. */
  async #afterTurn(): Promise<void> {
    await this.#turns.afterTurn();
    const { uncaught } = this.#turns;
    if (uncaught.size === 0) return;
    excludeOlderWorkers(this.#run);
    throw uncaught.values().next().value;
  }

  #warnOfRest(): void {
    const rest = [...this.#run.open.values()].filter((open) => !this.#hasLost(open));
    // A branch that waits for a timer or a signal is background work, such as a reminder.
    const dropped = rest.find((open) => isWork(open) || !this.#isInBranch(open));
    if (dropped === undefined) return;
    this.#log.lines.warn(`a compensation has not awaited "${dropped.is}", so the run ends before it. Add an await`);
  }
}

/**
 * A call, a signal to another run and a request all watch the result of that run. A timer or a receive alone is no work,
 * because the code may wait there for ever.
 */
function isWork(open: Open): boolean {
  if (open.kind !== "select") return open.kind === "step";
  return open.cases.some(({ Chan }) => resultOwner(Chan) !== undefined);
}
