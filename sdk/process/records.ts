/**
 * The stored records of a process, and the changes that the next put-back stores.
 */
import type { CaseBody, CloseItem, MakeBody } from "../../protocol/requests.js";
import { layouts, type JournalEntry, type LoopFrame, type RunningData, type StepRetry } from "../../protocol/run.js";
import type { Spawn } from "../values/start.js";
import type { NextAttempt } from "./step.js";
import { Journal, type JournalChange } from "./journal.js";
import { Takeover } from "./migration.js";
import type { Left } from "./settings.js";

/** A change outside of the process that is made together with a put-back. The service may refuse it. */
export type Effect =
  | { readonly kind: "make"; readonly make: MakeBody }
  | { readonly kind: "close"; readonly close: CloseItem }
  | { readonly kind: "spawn"; readonly spawn: Spawn };

interface Used {
  readonly id: string;
  readonly chans: readonly string[];
}

export class Records {
  readonly journal: Journal;
  /** Running loops, by operation. */
  readonly loops: Map<string, LoopFrame>;
  /** Failed steps that will be tried again, by operation. */
  readonly retries: Map<string, StepRetry>;
  /** Results of steps that the code has not got yet, by operation. */
  readonly ended: Map<string, JournalEntry>;
  /** Labels of the open selects that the service has, by ID. */
  readonly registered: Map<string, string>;
  // Changes for the next put-back:
  readonly effects = new Map<string, Effect>();
  readonly cancels = new Set<string>();
  /** Called processes to cancel, because the iteration that called them has ended. */
  readonly bound = new Set<string>();
  /** Channels that only iterations which have ended could use. */
  readonly disowned = new Set<string>();
  /** Promises and called processes of loops that run, with their channels, by operation. */
  readonly #used = new Map<string, Used>();
  /** Timers of steps that failed, by ID of their select. */
  readonly timers = new Map<string, CaseBody>();

  /** Events for the code of an earlier version. */
  readonly takeover: Takeover;

  /** Something else has changed. */
  #isChanged: boolean;

  /** @param left selects of an earlier version, to be withdrawn */
  constructor(data: RunningData, registered: ReadonlyMap<string, string>, left: Left = new Map()) {
    this.journal = new Journal(data.journal, data.slct === layouts.apart);
    this.loops = new Map(Object.entries(data.loops ?? {}));
    this.retries = new Map(Object.entries(data.retries ?? {}));
    this.ended = new Map(data.ended?.map((entry) => [entry.op, entry]));
    this.registered = new Map(registered);
    this.takeover = new Takeover(left, data.received);
    this.#isChanged = left.size > 0;
    for (const [id, { select }] of left) if (select.Result === undefined) this.withdraw(id);
  }

  /** The label that an operation had when it was recorded. */
  labelOf(op: string): string | undefined {
    return (
      this.journal.get(op)?.is ??
      this.registered.get(op) ??
      this.retries.get(op)?.is ??
      (this.loops.has(op) ? "loop" : undefined)
    );
  }

  /** Records a failed attempt, and when the next one begins. */
  retry(op: string, retry: StepRetry, next: NextAttempt): void {
    this.retries.set(op, retry);
    this.timers.set(retrySelect(op, retry.attempts), { Op: 3, ...next });
  }

  /** Records an attempt whose worker died. The next one begins at once. */
  lose(op: string, retry: StepRetry): void {
    this.retries.set(op, retry);
    this.#isChanged = true;
  }

  /** The process must be stored before a step begins. */
  markChanged(): void {
    this.#isChanged = true;
  }

  /** Whether a step waits for the time of its next attempt. */
  isSleeping(op: string): boolean {
    const retry = this.retries.get(op);
    return retry !== undefined && this.registered.has(retrySelect(op, retry.attempts));
  }

  /** Removes the select of an operation. */
  withdraw(op: string): void {
    const retry = this.retries.get(op);
    const select = retry === undefined ? op : retrySelect(op, retry.attempts);
    this.retries.delete(op);
    this.ended.delete(op);
    this.timers.delete(select);
    if (this.registered.delete(select)) this.cancels.add(select);
  }

  use(op: string, used: Used): void {
    this.#used.set(op, used);
  }

  /** Drops all records of an iteration. What the next one knows by its ID stays. */
  drop(path: string, next?: unknown): void {
    const inside = `${path}.`;
    const used = [...this.#used].filter(([op]) => op.startsWith(inside));
    const known = used.length === 0 ? "" : (JSON.stringify(next) ?? "");
    for (const [op, { id, chans }] of used) {
      this.#used.delete(op);
      if (!known.includes(JSON.stringify(id).slice(1, -1))) for (const chan of chans) this.disowned.add(chan);
    }
    for (const map of [this.loops, this.ended]) {
      for (const op of [...map.keys()]) if (op.startsWith(inside)) map.delete(op);
    }
    this.journal.drop(path);
  }

  get hasNews(): boolean {
    return this.#isChanged || this.effects.size + this.cancels.size + this.bound.size + this.timers.size > 0;
  }

  /** The records as they are stored in `Data`. */
  snapshot(): Pick<RunningData, "journal" | "loops" | "retries" | "ended" | "received"> {
    const { received } = this.takeover;
    return {
      journal: [...this.journal.entries],
      ...(this.loops.size > 0 && { loops: Object.fromEntries(this.loops) }),
      ...(this.retries.size > 0 && { retries: Object.fromEntries(this.retries) }),
      ...(this.ended.size > 0 && { ended: [...this.ended.values()] }),
      ...(received.length > 0 && { received }),
    };
  }

  /** To be called when the service has stored the changes. */
  stored(journal: JournalChange | undefined): void {
    if (journal) this.journal.stored(journal);
    this.effects.clear();
    this.cancels.clear();
    this.bound.clear();
    this.disowned.clear();
    this.timers.clear();
    this.#isChanged = false;
  }
}

/** ID of the select that waits for the next attempt. */
export function retrySelect(op: string, attempts: number): string {
  return `${op}~${attempts}`;
}

/** Reverse of {@link retrySelect}. Undefined for other IDs. */
export function readRetrySelect(id: string): { readonly op: string; readonly attempts: number } | undefined {
  const [, op, attempts] = /^(.+)~(\d+)$/.exec(id) ?? [];
  return op === undefined ? undefined : { op, attempts: Number(attempts) };
}
