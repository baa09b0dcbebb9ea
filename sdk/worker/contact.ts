/**
 * Says when a worker gets no work because the service cannot be reached or refuses it, and when that is over.
 *
 * A poll waits for work, so it cannot tell a silent network from a quiet service. This asks the service something that it
 * answers at once: from time to time, and when a poll fails.
 */
import type { Client } from "../client.js";
import { sleep, systemClock, type Clock } from "../client/clock.js";
import { reasonOf, type Reports } from "./reports.js";

/** A node that restarts is back sooner, and nobody needs to know. */
const patienceMs = 1500;
/** Pause between two lines about the same trouble. */
const silenceMs = 60_000;
/** Pause before a service that was away is asked again. */
const pauseMs = 1000;
/** Pause between two questions while all is well. */
const everyMs = 5000;

export interface ContactOptions {
  readonly client: Pick<Client, "health">;
  readonly clock: Clock;
  readonly reports: Reports;
  /** Aborts when the worker stops. */
  readonly signal: AbortSignal;
}

export class Contact {
  readonly #options: ContactOptions;
  #isAsking = false;
  #saidMs = -Infinity;
  /** The worker has said that something is wrong, and not yet that it is over. A poll should not wait then. */
  isTroubled = false;

  constructor(options: ContactOptions) {
    this.#options = options;
    // A test cluster does not go away, and its time should not have to pass.
    if (options.clock === systemClock) void this.#watch();
  }

  async #watch(): Promise<void> {
    const { clock, signal } = this.#options;
    while (!signal.aborted) {
      await this.ask();
      await sleep(clock, everyMs, signal).catch(() => undefined);
    }
  }

  /** Asks until the service answers. To be called when it has not answered a poll. */
  async ask(): Promise<void> {
    const { client, clock, signal } = this.#options;
    if (this.#isAsking) return;
    this.#isAsking = true;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        await client.health({ ready: true, timeoutMs: patienceMs, signal });
        // It may answer this and refuse polls.
        if (failures > 0) this.answered();
        break;
      } catch (error) {
        this.refused(error);
        await sleep(clock, pauseMs, signal).catch(() => undefined);
      }
    }
    this.#isAsking = false;
  }

  /** To be called when the service has refused a poll. */
  refused(error: unknown): void {
    const { clock, reports, signal } = this.#options;
    if (signal.aborted || clock.now() - this.#saidMs < silenceMs) return;
    this.#saidMs = clock.now();
    this.isTroubled = true;
    reports.write({ level: "error", text: `no work comes from the service: ${reasonOf(error)}` });
  }

  /** To be called when the service has answered a poll. */
  answered(): void {
    if (this.isTroubled) this.#options.reports.write({ level: "info", text: "the service gives work again" });
    this.isTroubled = false;
  }
}
