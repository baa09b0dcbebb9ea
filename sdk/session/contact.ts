/**
 * Says when a worker gets no work because the service cannot be reached or refuses it, and when that is over.
 *
 * A poll waits for work, so it cannot tell a silent network from a quiet service. A probe can, because a node responds
 * to it at once.
 */
import type { Asker, Core } from "./core.ts";
import type { Call, Outcome, RequestId } from "./types.ts";

/** The timeout of a probe. A node that restarts is back sooner than this, so that causes no report. */
const probeMsMax = 1500;
/** Pause before a service that was away is asked again. */
const retryMs = 1000;
/** Pause between two reports of the same trouble. */
const silenceMs = 60_000;

export class Contact implements Asker {
  /** The worker has said that something is wrong, and not yet that it is over. A poll should not wait then. */
  isTroubled = false;
  readonly #core: Core;
  #request: RequestId | undefined;
  #dueMs: number;
  #hasFailed = false;
  #saidMs = -Infinity;

  constructor(core: Core) {
    this.#core = core;
    this.#dueMs = core.settings.probeEveryMs === Infinity ? Infinity : 0;
  }

  /** @returns when the next probe is due */
  advance(): number {
    const core = this.#core;
    if (core.mode !== "serving") core.cancel(this.#request);
    if (core.mode !== "serving" || this.#request !== undefined) return Infinity;
    if (this.#dueMs > core.nowMs) return this.#dueMs;
    this.#request = core.send(this, { kind: "probe", timeoutMs: probeMsMax });
    return Infinity;
  }

  responded(_request: RequestId, _call: Call, outcome: Outcome): void {
    const { nowMs, settings } = this.#core;
    this.#request = undefined;
    if ("error" in outcome) this.refused(outcome.error);
    // A probe ends the trouble only if the last probe has failed, because the service may accept probes and refuse
    // polls.
    else if (this.#hasFailed) this.regained();
    this.#hasFailed = "error" in outcome;
    this.#dueMs = nowMs + (this.#hasFailed ? retryMs : settings.probeEveryMs);
  }

  /** No node has responded to a poll, so the next probe is due at once. */
  doubt(): void {
    if (!this.#hasFailed) this.#dueMs = 0;
  }

  refused(error: unknown): void {
    const core = this.#core;
    if (core.isStopping || core.nowMs - this.#saidMs < silenceMs) return;
    this.#saidMs = core.nowMs;
    this.isTroubled = true;
    core.report({ kind: "noContact", error });
  }

  regained(): void {
    if (this.isTroubled) this.#core.report({ kind: "contact" });
    this.isTroubled = false;
  }
}
