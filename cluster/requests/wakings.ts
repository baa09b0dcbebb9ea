/**
 * Holds the answer to a command that closed channels, or gave them a buffer, until all who need not wait there any longer
 * are woken, which can take several entries. So a client that has closed a channel finds no state that still waits for it.
 */
import type { Effect } from "../../select/outcome.js";
import type { ChanId } from "../../select/types.js";
import type { Time } from "../environment.js";

interface Held {
  /** The channels where some still wait. */
  readonly chans: Set<ChanId>;
  readonly answer: () => void;
}

/** The close is in the log: after this time the client is answered anyway. */
const heldMsMax = 5000;

export class Wakings {
  readonly #time: Time;
  readonly #held = new Set<Held>();

  constructor(time: Time) {
    this.#time = time;
  }

  /** Calls `answer` when the entry with these effects has woken everybody; mostly at once. */
  hold(effects: readonly Effect[], respond: () => void): void {
    const chans = new Set(effects.flatMap((one) => (one.kind === "waking" && !one.over ? [one.chan] : [])));
    if (chans.size === 0) return respond();
    const held = { chans, answer: respond };
    this.#held.add(held);
    this.#time.after(heldMsMax, () => this.#release(held));
  }

  onOver(chan: ChanId): void {
    for (const held of this.#held) if (held.chans.delete(chan) && held.chans.size === 0) this.#release(held);
  }

  close(): void {
    for (const held of this.#held) this.#release(held);
  }

  #release(held: Held): void {
    if (this.#held.delete(held)) held.answer();
  }
}
