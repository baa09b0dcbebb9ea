/**
 * What has happened in a case: the events that the rules judge, and the story that a report prints.
 */
import type { Verb } from "./case.ts";

export type Fact =
  /** Each call of the model has an order of its own as its input. */
  | { readonly is: "call"; readonly order: number }
  | {
      readonly is: "execution";
      readonly tool: string;
      readonly order: number;
      readonly run: string;
      readonly key: string;
    }
  | { readonly is: "click"; readonly order: number; readonly approved: boolean }
  /** `transport.decide` has resolved. */
  | { readonly is: "decided"; readonly order: number }
  /** The server has accepted a post of a page. */
  | { readonly is: "post"; readonly tab: string; readonly action: string; readonly turn: string }
  | { readonly is: "kill" }
  | Repair
  | { readonly is: "escape"; readonly error: unknown };

/** The service has accepted a retry, a reset or a fork. */
export interface Repair {
  readonly is: "repair";
  readonly verb: Verb;
  readonly beganMs: number;
  /** The run that continues. */
  readonly run: string;
  /** The run at which the operator has aimed. */
  readonly original: string;
  /** The orders whose questions it takes back. */
  readonly asksAgain: readonly number[];
}

export type Event<Kind extends Fact["is"] = Fact["is"]> = Extract<Fact, { is: Kind }> & {
  readonly index: number;
  readonly atMs: number;
};

export class History {
  readonly story: string[] = [];
  readonly now: () => number;
  readonly #beginMs: number;
  readonly #events: Event[] = [];

  constructor(now: () => number) {
    this.now = now;
    this.#beginMs = now();
  }

  add(fact: Fact): void {
    this.#events.push({ ...fact, index: this.#events.length, atMs: this.now() });
  }

  note(sentence: string): void {
    const seconds = (this.now() - this.#beginMs) / 1000;
    this.story.push(`${seconds.toFixed(2).padStart(7)}  ${sentence}`);
  }

  all<Kind extends Fact["is"]>(kind: Kind): Event<Kind>[] {
    return this.#events.filter(({ is }) => is === kind) as Event<Kind>[];
  }
}
