/**
 * Tells the operator, in the log of the node, which receivers cannot be reached and whose states were paused.
 */
import type { Logger } from "pino";
import { isOutOfAttempts } from "../../runs/format/pauses.ts";
import type { State } from "../../select/types.ts";
import type { Cancel, Time } from "../environment.ts";
import { receiverOf } from "./receivers.ts";

export interface ReportsOptions {
  readonly logger: Pick<Logger, "info" | "warn">;
  readonly time: Time;
}

interface Paused {
  count: number;
  readonly id: string;
  readonly error: string;
}

/** States that are paused within this time are in one line per host. */
const gatherMs = 5000;

export class Reports {
  readonly #options: ReportsOptions;
  readonly #paused = new Map<string, Paused>();
  #cancel: Cancel | undefined;

  constructor(options: ReportsOptions) {
    this.#options = options;
  }

  /** The host cannot be reached, or can be reached again (`error` absent). */
  onHost(host: string, error?: string): void {
    const { logger } = this.#options;
    if (error === undefined) logger.info({ event: "callbacks", host }, "callbacks: the host can be reached again");
    else logger.warn({ event: "callbacks", host, error }, "callbacks: the host cannot be reached, and its states wait");
  }

  /** Reports only the states that were paused for failing, because a client has paused the others on purpose. */
  onPaused(state: State): void {
    const { callback, paused, lastError = "" } = state;
    if (callback === undefined || !isOutOfAttempts(paused?.reason)) return;
    const { host } = receiverOf(state);
    const known = this.#paused.get(host);
    if (known === undefined) this.#paused.set(host, { count: 1, id: state.id, error: lastError });
    else known.count++;
    this.#cancel ??= this.#options.time.after(gatherMs, () => this.#flush());
  }

  close(): void {
    this.#cancel?.();
    this.#flush();
  }

  #flush(): void {
    for (const [host, { count, id, error }] of this.#paused)
      this.#options.logger.warn(
        { event: "callbacks", host, states: count, id, error },
        "callbacks: states were paused because they failed too long",
      );
    this.#paused.clear();
    this.#cancel = undefined;
  }
}
