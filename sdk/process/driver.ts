/**
 * Decides when the code of a process may ask for operations: only during a turn.
 *
 * Code that awaits anything but its operations continues after the turn has ended. If it has no open operation, this
 * shows at once, and the driver waits for it for a limited time. Otherwise it shows when the code asks between two
 * turns, and then the process is broken.
 */
import { SlctError } from "../values/errors.js";
import { callSite, placeOf, type Guard } from "./guard.js";
import { microtasksDone, turn } from "./turn.js";

export interface DriverOptions {
  /** ID of the process, for messages. */
  readonly id: string;
  readonly guard: Guard | undefined;
  readonly warn: (message: string) => void;
  /** How long code may await something that is not an operation, ms. */
  readonly foreignMs: number;
  /** Whether the code runs and has no open operation, so that it must be awaiting something else. */
  readonly awaitsOther: () => boolean;
  readonly onBroken: (error: SlctError) => void;
  readonly afterTurn: () => void;
}

/** Tests may replace the global one later. */
const setTimer = setTimeout;

export class Driver {
  readonly #options: DriverOptions;
  #mayAsk = false;
  #last: { readonly label: string; readonly stack: Error } | undefined;
  #onActivity: () => void = () => undefined;
  #warned = false;

  constructor(options: DriverOptions) {
    this.#options = options;
  }

  async run(begin: () => void): Promise<void> {
    this.#mayAsk = true;
    await turn(begin, this.#options.guard);
    while (this.#options.awaitsOther()) await this.#waitForOther();
    this.#mayAsk = false;
    this.#options.afterTurn();
  }

  /** @throws SlctError `not_durable` outside of a turn */
  ask(label: string): void {
    const stack = callSite();
    if (!this.#mayAsk) {
      const error = new SlctError(
        "not_durable",
        `process ${this.#options.id}: ${label} was asked for in a step, or after awaiting something that is not p's ` +
          `(${placeOf(stack.stack)})`,
      );
      this.#options.onBroken(error);
      throw error;
    }
    this.#last = { label, stack };
    this.#onActivity();
  }

  /** To be called when the code has ended. */
  wake(): void {
    this.#onActivity();
  }

  /** The last operation that the code asked for, for messages. */
  get last(): string {
    if (this.#last === undefined) return "at its begin";
    return `after "${this.#last.label}", ${placeOf(this.#last.stack.stack)}`;
  }

  async #waitForOther(): Promise<void> {
    const { id, foreignMs, warn, onBroken } = this.#options;
    const moved = await new Promise<boolean>((resolve) => {
      const timer = setTimer(() => resolve(false), foreignMs);
      this.#onActivity = () => {
        clearTimeout(timer);
        resolve(true);
      };
    });
    this.#onActivity = () => undefined;
    if (!moved) {
      const awaited = `process ${id} awaited something for ${foreignMs} ms that is no operation of p`;
      onBroken(new SlctError("not_durable", `${awaited}: wrap it in p.step (${this.last})`));
    } else if (!this.#warned) {
      this.#warned = true;
      warn(`process ${id} awaits something that is no operation of p: wrap it in p.step (${this.last})`);
    }
    await microtasksDone();
  }
}
