/**
 * Holds the response to a command that closed channels, or gave them a buffer, until the engine has woken their
 * waiters, which can take several entries. So a client that has closed a channel finds no state that still waits for
 * it.
 */
import type { Effect } from "../../select/outcome.js";
import type { ChanId } from "../../select/types.js";
import type { Time } from "../environment.js";

interface HeldResponse {
  /** The channels that still have waiters to wake. */
  readonly chans: Set<ChanId>;
  readonly respond: () => void;
}

/** The close is in the log already, so after this time the client gets its response anyway. */
const heldMsMax = 5000;

export class Wakings {
  readonly #time: Time;
  readonly #held = new Set<HeldResponse>();

  constructor(time: Time) {
    this.#time = time;
  }

  /** Calls `respond` when the entry with these effects has woken all its waiters, which is usually at once. */
  hold(effects: readonly Effect[], respond: () => void): void {
    const chans = new Set(effects.flatMap((one) => (one.kind === "waking" && !one.over ? [one.chan] : [])));
    if (chans.size === 0) return respond();
    const held = { chans, respond };
    this.#held.add(held);
    this.#time.after(heldMsMax, () => this.#release(held));
  }

  onOver(chan: ChanId): void {
    for (const held of this.#held) if (held.chans.delete(chan) && held.chans.size === 0) this.#release(held);
  }

  close(): void {
    for (const held of this.#held) this.#release(held);
  }

  #release(held: HeldResponse): void {
    if (this.#held.delete(held)) held.respond();
  }
}
