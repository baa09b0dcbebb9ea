/**
 * Proposes the deadlines of one kind when they are due, in the order of time and with turns between namespaces. With
 * nothing due, nothing is proposed: an idle cluster writes nothing.
 */
import { dueOf } from "../../select/keys.ts";
import type { Command } from "../../select/command.ts";
import type { Deadline } from "../../select/timers/timer.ts";
import type { Cancel, Time } from "../environment.ts";
import { failpoint } from "../failpoint.ts";
import type { Committed } from "../node.ts";
import { Deadlines, type DeadlinesOptions } from "./deadlines.ts";
import type { Armed } from "./due-deadlines.ts";

export interface ExpiryOptions extends Omit<DeadlinesOptions, "onRead"> {
  /** Proposes under the term in which the deadlines were found, and no other. */
  readonly submit: (command: Command) => Promise<Committed>;
  /** How many may be proposed and not yet applied, at least {@link expireMax}. */
  readonly flyingMax: () => number;
  /** Called with the earliest deadline of each entry. */
  readonly onPropose?: (key: string) => void;
  readonly time: Time;
}

/** Deadlines in one entry, so that applying it stays short. */
export const expireMax = 100;
/**
 * While an entry is under way, the next one waits this long. So on a slow log, entries grow in size before they grow in
 * number.
 */
const patienceMs = 10;
/** Longest sleep, so that a jump of the wall clock is noticed. */
const sleepMsMax = 1000;
/** Pause after a refusal. */
const restMs = 1000;

export class Expiry {
  readonly deadlines: Deadlines;
  readonly #options: ExpiryOptions;
  #firing = false;
  #flying = 0;
  #cancel: Cancel | undefined;
  /** Cancels the pause after a refusal. Undefined while there is no pause. */
  #rest: Cancel | undefined;
  /** Counts starts and stops. Asynchronous work ends when it sees another number. */
  #reign = 0;

  constructor(options: ExpiryOptions) {
    this.#options = options;
    this.deadlines = new Deadlines({ ...options, onRead: () => this.#schedule() });
  }

  /** Deadlines proposed and not yet applied. */
  get flying(): number {
    return this.#flying;
  }

  /** Resolves when the overdue deadlines are in memory, or as many as there may be. */
  start(): Promise<void> {
    this.stop();
    return this.deadlines.start();
  }

  stop(): void {
    this.#reign++;
    this.deadlines.stop();
    this.#firing = false;
    this.#flying = 0;
    this.#cancel?.();
    this.#rest?.();
    this.#rest = undefined;
  }

  onArmed(key: string, deadline: Deadline): void {
    this.deadlines.add(key, deadline);
    if (this.deadlines.next === key) this.#schedule();
  }

  #schedule(): void {
    this.#cancel?.();
    if (!this.deadlines.isOpen) return;
    // An entry under way calls this again when it is applied.
    const next = this.#firing || this.#isFull ? undefined : this.deadlines.next;
    const waitMs = next === undefined ? sleepMsMax : this.#turnOf(next) - this.#options.clock();
    this.#cancel = this.#options.time.after(Math.min(Math.max(waitMs, 0), sleepMsMax), () => this.#wakeUp());
  }

  /** Whether due deadlines must wait, until entries under way are applied or a pause ends. */
  get #isFull(): boolean {
    return this.#rest !== undefined || this.#flying + expireMax > this.#options.flyingMax();
  }

  /** When the deadline may be proposed, in ms. That is earlier if an entry under way is applied before then. */
  #turnOf(key: string): number {
    return dueOf(key) + (this.#flying === 0 ? 0 : patienceMs);
  }

  #wakeUp(): void {
    this.deadlines.readAhead();
    if (this.#firing) this.#schedule();
    else void this.#fire();
  }

  async #fire(): Promise<void> {
    const { clock, time } = this.#options;
    const reign = this.#reign;
    this.#firing = true;
    for (;;) {
      const next = this.#isFull ? undefined : this.deadlines.next;
      if (next === undefined || this.#turnOf(next) > clock()) break;
      const due = this.deadlines.takeDue(expireMax);
      this.deadlines.readAhead();
      if (due.length > 0) void this.#propose(due);
      // All were disarmed. There may be many of them, so let other work run.
      else await new Promise<void>((resolve) => time.soon(resolve));
      if (reign !== this.#reign) return;
    }
    this.#firing = false;
    this.#schedule();
  }

  async #propose(due: readonly Armed[]): Promise<void> {
    const { submit, onPropose, time } = this.#options;
    const reign = this.#reign;
    this.#flying += due.length;
    try {
      onPropose?.(due[0]?.key ?? "");
      failpoint("timers.before-propose");
      await submit({ kind: "expire", keys: due.map(({ key }) => key) });
      failpoint("timers.after-propose");
    } catch {
      // This node has lost the leadership or is overloaded. If the entry was applied all the same, its deadlines have
      // no record when they are taken again.
      if (reign !== this.#reign) return;
      this.#flying -= due.length;
      this.deadlines.restore(due);
      this.#rest?.();
      this.#rest = time.after(restMs, () => this.#resume());
      return;
    }
    if (reign !== this.#reign) return;
    this.#flying -= due.length;
    // This waits one turn. If the next entry was refused just now, that must be known first, or later deadlines would
    // overtake it.
    time.soon(() => {
      if (reign === this.#reign) this.#wakeUp();
    });
  }

  #resume(): void {
    this.#rest = undefined;
    this.#wakeUp();
  }
}
