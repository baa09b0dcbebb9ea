/**
 * Warns of signals that a run has not read when it ends.
 */
import { caseOps } from "../../protocol/case-ops.js";
import type { ResultOut } from "../../protocol/responses.js";
import type { Client } from "../client.js";
import type { Clock } from "../client/clock.js";
import { inboxName, inboxPrefix, isInboxOf } from "../../protocol/names.js";
import type { Subject } from "./logger.js";
import type { Reports } from "./reports.js";

/**
 * A look costs a request, which is as much as a step. So the worker samples the runs of workflows that are not known to
 * get signals: it looks at so many of them in each period.
 */
const looksMax = 20;
const periodMs = 10_000;
/** A sampled look happens after this delay, so that the run does not keep its slot for it. */
const laterMs = 100;
const responseMsMax = 2000;

export interface Ended {
  readonly subject: Subject;
  /** The code of the run has asked for a signal. */
  readonly hasInbox: boolean;
  /** Values that had left their channels, and that the code did not get. */
  readonly received: readonly ResultOut[];
  /** The names of its inboxes, where their channels have fingerprints. */
  readonly names: readonly string[] | undefined;
}

export class Unread {
  readonly #clock: Clock;
  readonly #reports: Reports;
  /** Workflows whose runs get signals. */
  readonly #signalled = new Set<string>();
  #period = { sinceMs: -Infinity, looks: 0 };

  constructor(clock: Clock, reports: Reports) {
    this.#clock = clock;
    this.#reports = reports;
  }

  /**
   * Warns of the unread signals of a run. Call it when the end is stored, because from then on `tell` is refused. It
   * never rejects.
   */
  async report(ended: Ended, client: Client): Promise<void> {
    const { workflow } = ended.subject;
    if (ended.hasInbox) this.#signalled.add(workflow);
    if (this.#signalled.has(workflow)) return this.#look(ended, client);
    const nowMs = this.#clock.now();
    if (nowMs >= this.#period.sinceMs + periodMs) this.#period = { sinceMs: nowMs, looks: 0 };
    if (++this.#period.looks <= looksMax) this.#clock.after(laterMs, () => void this.#look(ended, client));
  }

  async #look({ subject, received, names }: Ended, client: Client): Promise<void> {
    const { runId: id, workflow } = subject;
    const prefix = inboxPrefix(id);
    const counts = new Map<string, number>();
    const add = (chan: string, count: number) => counts.set(chan, (counts.get(chan) ?? 0) + count);
    for (const { Op, Chan } of received) if (Op === caseOps.recv && isInboxOf(id, String(Chan))) add(String(Chan), 1);
    const found = await client.listChannels({ prefix, timeoutMs: responseMsMax }).catch(() => undefined);
    for (const { Chan, Values } of found?.Channels ?? []) if (Values > 0) add(Chan, Values);
    if (counts.size === 0) return;
    this.#signalled.add(workflow);
    const inboxes = [...counts].map(([chan, count]) => `${count} in inbox ${inboxName(id, chan, names)}`);
    this.#reports.unread(subject, inboxes.join(", "));
  }
}
