/**
 * Reads the whole store again and again in the background, to find a damaged disk before a request needs the data.
 */
import type { Time } from "../environment.ts";

export interface ScrubOptions {
  /** Reads all records, in at most `share` of the time. Rejects on damage, which the store reports itself. */
  readonly verify: (options: { readonly share: number }) => Promise<void>;
  readonly time: Pick<Time, "nowMs" | "after">;
}

/** Pause between two passes. */
const restMs = 15_000;
/** A pass over a small store is slowed down to this time. A large store takes longer, because of `shareMax`. */
const passMs = 20_000;
const shareMin = 0.002;
const shareMax = 0.005;

export class Scrub {
  readonly #options: ScrubOptions;
  #share = shareMax;
  #cancel: () => void = () => undefined;
  #closed = false;

  constructor(options: ScrubOptions) {
    this.#options = options;
    this.#rest();
  }

  close(): void {
    this.#closed = true;
    this.#cancel();
  }

  #rest(): void {
    if (!this.#closed) this.#cancel = this.#options.time.after(restMs, () => void this.#pass());
  }

  async #pass(): Promise<void> {
    const { verify, time } = this.#options;
    const beganMs = time.nowMs();
    try {
      await verify({ share: this.#share });
    } catch {
      // The store has reported the damage.
      return;
    }
    const busyMs = (time.nowMs() - beganMs) * this.#share;
    this.#share = Math.min(Math.max(busyMs / passMs, shareMin), shareMax);
    this.#rest();
  }
}
