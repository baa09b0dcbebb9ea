/**
 * Counts what the tokens of one name use of a node: requests in the last second, requests that wait, and states that
 * exist. Their limits can change at any time, so each call passes the current token.
 */
import type { Node } from "../../cluster/node.ts";
import { HttpRefusal } from "../problem.ts";
import type { Token } from "./tokens.ts";

/** Counting states may take at most this share of the time. A count that took long is therefore reused for longer. */
const countingPart = 1 / 50;
const pageMax = 1000;

export interface NewStates {
  readonly count: number;
  /** False if a state that exists spawns them. */
  readonly isStart: boolean;
}

const uncounted = () => ({ count: Infinity, untilMs: 0, most: 0 });

export class Budget {
  #left = 0;
  #filledMs = -Infinity;
  #waiting = 0;
  readonly #states = { all: uncounted(), open: uncounted() };

  /** Counts a request. @throws HttpRefusal 429 */
  request(token: Token, nowMs = performance.now()): void {
    const { rate } = token.rights;
    if (rate === undefined) return;
    this.#left = Math.min(rate, this.#left + ((nowMs - this.#filledMs) / 1000) * rate);
    this.#filledMs = nowMs;
    if (this.#left < 1) throw beyond(token, "rate");
    this.#left -= 1;
  }

  mayWait({ rights: { waits = Infinity } }: Token): boolean {
    return this.#waiting < waits;
  }

  /** Counts a request as long as it waits. */
  async wait<T>(run: () => Promise<T>): Promise<T> {
    this.#waiting += 1;
    try {
      return await run();
    } finally {
      this.#waiting -= 1;
    }
  }

  /**
   * Counts the new states of a command. A start must fit beside all states, which bounds what the token stores. The
   * children of a state that exists must only fit beside the open ones, so that finished work cannot block it.
   * @returns false if there is no room for them
   */
  async create(token: Token, { count, isStart }: NewStates, node: Pick<Node, "states">): Promise<boolean> {
    const { states } = token.rights;
    if (states === undefined || count === 0) return true;
    const among = isStart ? "all" : "open";
    if (this.#states[among].untilMs < performance.now() || this.#states[among].most !== states)
      await this.#countStates(token, node, { among, most: states });
    if (this.#states[among].count + count > states) return false;
    for (const counted of Object.values(this.#states)) counted.count += count;
    return true;
  }

  /**
   * Counts the states that the token can write. The count stops at `most`, because a higher number makes no difference.
   */
  async #countStates(
    token: Token,
    node: Pick<Node, "states">,
    { among, most }: { among: "all" | "open"; most: number },
  ): Promise<void> {
    const beganMs = performance.now();
    const prefixes = [...new Set([...token.rights.write, ...(token.rights.start ?? [])])];
    let count = 0;
    for (const prefix of prefixes) {
      if (prefixes.some((wider) => wider !== prefix && prefix.startsWith(wider))) continue;
      let cursor: string | undefined;
      do {
        const query = { prefix, limit: pageMax, omitsData: true, ...(cursor !== undefined && { cursor }) };
        const page = await node.states(among === "open" ? { ...query, status: among } : query);
        count += page.states.length;
        cursor = page.cursor;
      } while (cursor !== undefined && count < most);
    }
    const endedMs = performance.now();
    this.#states[among] = { count, untilMs: endedMs + (endedMs - beganMs) / countingPart, most };
  }
}

/** The refusal of a request beyond a limit of its token. */
export function beyond({ name, rights }: Token, limit: "rate" | "waits" | "states"): HttpRefusal {
  const what = {
    rate: `makes more than ${rights.rate} requests a second`,
    waits: `has ${rights.waits} requests that wait`,
    states: `has ${rights.states} states`,
  }[limit];
  return new HttpRefusal(429, "overloaded", `The token ${name} ${what}.`, { "Retry-After": "1" });
}
