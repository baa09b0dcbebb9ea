/**
 * Gets the commands for each turn of one execution from the worker.
 *
 * It sends the following turns ahead, and checks each of these guesses when the run gets there. After a wrong guess the
 * worker's code is in a wrong state. In a replay, a new execution then gets the turns so far, and the replay continues without
 * guesses. Later the turns so far are not kept, so the caller must replay the run.
 */
import type { Link } from "../session/link.ts";
import type { Command } from "../protocol/messages.ts";
import { wrong } from "../protocol/schemas.ts";

/** A list of events, as JSON. */
type Turn = string;

export interface Situation {
  readonly isReplay: boolean;
  /** The earlier version of a run that has moved to new code. The worker needs it to answer `since`. */
  readonly moved: string | undefined;
}

/** Numbers the executions of a session. */
export interface Numbers {
  take(): number;
  forget(number: number): void;
}

const ahead = { turnsMax: 1000, turnsMin: 8, lengthMax: 1024 * 1024 } as const;
/** A replay guesses only while its turns so far have at most this many characters, because it must keep them for that. */
const historyLengthMax = 16 * 1024 * 1024;

export class Dialogue {
  /** The number by which the worker knows this execution. */
  number: number;
  readonly #link: Link;
  readonly #numbers: Numbers;
  /** Guesses that the worker has answered, the last one first. */
  #answered: (readonly [Turn, readonly Command[]])[] = [];
  /** The turns of the replay so far, while guesses are possible. */
  #history: { readonly situation: Situation; readonly turns: Turn[] } | undefined;
  #historyLength = 0;
  #mayGuess = true;
  /** How many turns are sent ahead. It follows the number that the worker has used, so that few are sent in vain. */
  #window: number = ahead.turnsMax;

  constructor(link: Link, numbers: Numbers) {
    this.#link = link;
    this.#numbers = numbers;
    this.number = numbers.take();
  }

  /** Whether the worker has got new results that the run has still to give. */
  get isAhead(): boolean {
    return this.#answered.length > 0 && this.#history === undefined;
  }

  /** Gives undefined after a wrong guess that needs a replay. @throws SlctError when the session ends */
  async commandsFor(
    turn: Turn,
    situation: Situation,
    guesses: () => Iterable<Turn>,
  ): Promise<readonly Command[] | undefined> {
    const [guess, answer] = this.#answered.pop() ?? [];
    if (guess !== undefined && guess !== turn) {
      if (this.#history === undefined) return undefined;
      await this.#beginAgain();
    }
    this.#historyLength += turn.length;
    this.#mayGuess &&= situation.isReplay && (guess === turn || this.#historyLength <= historyLengthMax);
    this.#history = this.#mayGuess ? (this.#history ?? { situation, turns: [] }) : undefined;
    this.#history?.turns.push(turn);
    if (guess === turn) return answer;
    const turns = this.#mayGuess || !situation.isReplay ? this.#fitting(turn, guesses()) : [turn];
    const [commands, ...later] = await this.#ask(turns, situation);
    this.#answered = later.map((one, at) => [turns[at + 1] as Turn, one] as const).reverse();
    return commands;
  }

  forget(): void {
    this.#numbers.forget(this.number);
  }

  async #beginAgain(): Promise<void> {
    const { situation, turns } = this.#history as { situation: Situation; turns: Turn[] };
    this.forget();
    this.number = this.#numbers.take();
    this.#answered = [];
    this.#mayGuess = false;
    for (let at = 0; at < turns.length;) {
      const some = this.#fitting(turns[at] as Turn, turns.slice(at + 1, at + this.#window));
      at += (await this.#ask(some, situation)).length;
    }
  }

  #fitting(first: Turn, others: Iterable<Turn>): Turn[] {
    const turns = [first];
    let { length } = first;
    for (const turn of others) {
      length += turn.length;
      if (turns.length > this.#window || length > ahead.lengthMax) break;
      turns.push(turn);
    }
    return turns;
  }

  #ask(turns: readonly Turn[], { isReplay, moved }: Situation): Promise<readonly (readonly Command[])[]> {
    const head = `"Run":${this.number},"Replay":${isReplay}${moved === undefined ? "" : `,"Moved":${JSON.stringify(moved)}`}`;
    return new Promise((resolve, fail) =>
      this.#link.ask((n) => `{"Is":"turns","N":${n},${head},"Turns":[${turns.join(",")}]}`, {
        fail,
        take: (message) => {
          if (message.Is !== "turns") throw wrong(`question ${message.N} needs turns, not ${message.Is}`);
          const { length } = message.Turns;
          if (length > turns.length) throw wrong(`question ${message.N} has ${turns.length} turns, not ${length}`);
          const used = length < turns.length ? length : Math.max(length, this.#window);
          this.#window = Math.min(ahead.turnsMax, 2 * used + (isReplay ? ahead.turnsMin : 0));
          resolve(message.Turns);
          return true;
        },
      }),
    );
  }
}
