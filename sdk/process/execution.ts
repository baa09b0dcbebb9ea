/**
 * One process in memory: takes new events, gives them to its code, and collects what has to be stored.
 *
 * To restore a process, its code runs from the top and gets the entries of its journal (code.ts). Then it continues with
 * new events. This file does no I/O: worker/activation.ts stores the result.
 */
import type { ResultOut } from "../../protocol/answers.js";
import type { WrittenError } from "../../protocol/run.js";
import { inputOf } from "../values/input.js";
import { isInboxOf } from "../../protocol/names.js";
import { cancelSelect, prioritySelect, startSelect } from "../../protocol/run.js";
import type { JournalEntry, RunningData } from "../../protocol/run.js";
import { Code } from "./code.js";
import { composeCommit, type Commit } from "./commit.js";
import type { ExecutionOptions } from "./settings.js";
import { entryOf, type Journal } from "./journal.js";
import { restarted } from "./migration.js";
import type { Operations } from "./operations.js";
import type { Outgoing } from "./outbox.js";
import type { Program } from "./program.js";
import { inRound, keySeed, Random } from "./random.js";
import { readRetrySelect, Records, type Effect } from "./records.js";
import { endAttempt, isAtMostOnce, loseAttempt, lostEntry, lostRetry, type Begun } from "./retry.js";
import type { DueStep, OpenStep, StepResult } from "./step.js";
import { isPlumbing } from "./definition.js";

export class Execution {
  readonly #options: ExecutionOptions;
  readonly journal: Journal;
  readonly program: Program;
  readonly #records: Records;
  readonly #operations: Operations;
  readonly #code: Code;
  #turns: number;
  /** Delivered since the process was last stored. */
  #results: ResultOut[] = [];
  #ended = new Map<string, JournalEntry>();
  /** Withdrawn selects whose results this run, or an earlier one, has dealt with. */
  #handled = new Set<string>();
  /** Steps that run at most once, and that the service knows to have begun. */
  #announced = new Set<string>();
  #stored: Pick<ExecutionOptions, "data" | "registered" | "vars">;

  private constructor(options: ExecutionOptions) {
    const { data, registered, vars, left } = options;
    this.#options = options;
    this.#turns = data.turn;
    this.#stored = { data, registered, vars };
    this.#records = new Records(data, registered, left);
    this.journal = this.#records.journal;
    this.#code = new Code(options, this.#records);
    this.program = this.#code.program;
    this.#operations = this.#code.operations;
  }

  /** Runs the code with all entries of its journal. New code may begin an iteration again. */
  static async open(options: ExecutionOptions): Promise<Execution> {
    const execution = await options.log.replay(() => Execution.#replay(options));
    const again = restarted(options, execution.program.broken);
    return again ? Execution.open(again) : execution;
  }

  static async #replay(options: ExecutionOptions): Promise<Execution> {
    const execution = new Execution(options);
    await execution.#code.replay(options.data.journal);
    execution.#handled = new Set(execution.#records.cancels);
    return execution;
  }

  /** How often the process was put back. Shows whether this execution is as new as a stored state. */
  get turns(): number {
    return this.#turns;
  }

  /** The SDK's own processes have no inboxes. */
  get takesSignals(): boolean {
    return !isPlumbing(this.#options.process);
  }

  /** The activity and its input, if the process is a task. */
  get task(): { readonly activity: string; readonly input: unknown } | undefined {
    return this.#options.process.task && (inputOf(this.#options.data) as { activity: string; input: null });
  }

  /** The same for every attempt of a step, and different for all other steps of all processes. */
  idempotencyKey(op: string): string {
    const { seed, retried } = this.#options.data;
    return new Random(keySeed(seed), `step ${inRound(op, retried?.keys)}`).uuid();
  }

  /**
   * Gives results to the code. Results that it already has are ignored.
   * @param isRepeated a worker that died had them before. Each step that it could begin has lost an attempt
   */
  async deliver(results: readonly ResultOut[], isRepeated = false): Promise<void> {
    const lost = new Set<OpenStep>();
    const look = () => {
      if (isRepeated && !this.#hasChanges) for (const step of this.#due) lost.add(step);
    };
    look();
    this.#results.push(...results);
    this.#operations.arrived = new Set(results.map(({ Select }) => Select));
    // A cancellation comes last, so that the code still gets what was received before it.
    const isLast = ({ Select }: ResultOut) => Number(Select === cancelSelect);
    for (const result of [...results].sort((one, other) => isLast(one) - isLast(other))) {
      if (this.#isStranded(result)) {
        this.#handled.add(result.Select);
        if (result.Op === 1 || this.program.phase !== "running") this.#records.takeover.keep(result);
      } else if (this.program.isOver) this.#dropLate(result);
      else await this.#deliverOne(result);
      await this.#deliverLeft();
      look();
    }
    for (const step of lost) {
      const entry = this.hasStep("due") && this.#due.includes(step) && loseAttempt(step, this.#records);
      if (entry) await this.#endStep(entry);
    }
  }

  /** Steps that may begin, and whose results are not known. */
  get #due(): readonly OpenStep[] {
    return this.#operations.steps().filter(({ state, op }) => state === "due" && !this.#records.ended.has(op));
  }

  /** The run has ended without this result. A signal in it is unread. */
  #dropLate(result: ResultOut): void {
    const { registered, journal, loops, takeover } = this.#records;
    const { Select, Op, Ok, Chan } = result;
    const isNew = registered.delete(Select) && journal.get(Select) === undefined && !journal.isPast(Select, loops);
    if (isNew && Op === 1 && Ok && isInboxOf(this.#options.id, String(Chan))) takeover.keep(result);
  }

  /** Values that have left their channels, and that the code has not got. */
  get received(): readonly ResultOut[] {
    return this.#records.takeover.received;
  }

  /** Takes the steps that may begin as soon as everything before them is stored. */
  takeDue(): readonly DueStep[] {
    return this.#operations.takeDue();
  }

  hasStep(...states: readonly OpenStep["state"][]): boolean {
    return !this.program.isOver && this.#operations.steps().some(({ state }) => states.includes(state));
  }

  /** @returns whether the step will be tried again */
  async endStep(op: string, result: StepResult): Promise<boolean> {
    const step = this.#operations.steps().find((one) => one.op === op);
    if (step === undefined || this.program.isOver) return false;
    const entry = endAttempt(step, result, { records: this.#records, seed: this.#options.data.seed });
    if (entry) await this.#endStep(entry);
    return entry === undefined;
  }

  async #endStep(entry: JournalEntry): Promise<void> {
    this.#records.retries.delete(entry.op);
    this.#records.ended.delete(entry.op);
    this.#records.journal.push(entry);
    this.#ended.set(entry.op, entry);
    await this.#code.give(entry);
    await this.#deliverLeft();
  }

  /** Whether there is something to store before a step begins, or while one runs. */
  get mustStore(): boolean {
    return this.#hasChanges || this.#atMostOnce.some(({ op }) => !this.#announced.has(op));
  }

  /** Steps that run at most once, and run now or are about to. */
  get #atMostOnce(): readonly OpenStep[] {
    const isOpen = ({ op, state, aborted }: OpenStep) =>
      !this.#records.ended.has(op) && (state === "running" || !aborted);
    return this.program.isOver ? [] : this.#operations.steps().filter((step) => isAtMostOnce(step) && isOpen(step));
  }

  get #hasChanges(): boolean {
    return this.#ended.size > 0 || this.#records.hasNews || this.#operations.newSelects().length > 0;
  }

  commit(outgoing: Outgoing): Commit {
    const { process, data } = this.#options;
    const parts = { records: this.#records, operations: this.#operations, program: this.program };
    const begun = this.#atMostOnce.map(lostEntry);
    return composeCommit({ process, data, vars: this.#stored.vars, turns: this.#turns, outgoing, begun, ...parts });
  }

  /** To be called when the service has stored `commit`. */
  stored({ data, journal, vars, add, begun }: Commit): void {
    this.#announced = new Set(begun.map(({ op }) => op));
    const { registered } = this.#records;
    for (const { ID } of add) registered.set(ID, this.#operations.open.get(ID)?.label ?? "time");
    this.#records.stored(journal);
    this.#options.log.stored();
    this.#operations.interrupted.clear();
    this.#handled.clear();
    this.#turns += 1;
    this.#results = [];
    this.#ended = new Map();
    if (!("journal" in data)) return;
    this.#stored = { data, registered: new Map(registered), vars: vars ?? this.#stored.vars };
  }

  /** Whether the process must run again with this result, of a select that it has withdrawn since the last put-back. */
  needs(result: ResultOut): boolean {
    if (this.#results.some(({ Select }) => Select === result.Select)) return false;
    return this.#operations.interrupted.has(result.Select) || this.#isStranded(result);
  }

  /** Runs the process again from what is stored, with one more result. */
  rewindWith(result: ResultOut): Promise<Execution> {
    this.#results.push(result);
    return this.#again(this.#options.refused);
  }

  /** A value was handed over for a thread that has stopped, and it matters: it is from an inbox, or a retry may follow. */
  #isStranded({ Select, Ok, Op, Chan }: ResultOut): boolean {
    if (!this.#records.cancels.has(Select) || this.#handled.has(Select) || !Ok || Op > 2) return false;
    return (this.program.phase !== "running" && !this.program.isCancelled) || isInboxOf(this.#options.id, String(Chan));
  }

  /**
   * Runs the process again from what is stored, after the service refused the put-back because of one effect. The code
   * now gets this refusal where it asked for the effect. Steps that have ended do not run again. If no effect matches,
   * the process fails, or an object its message.
   */
  rewind(isRefused: (effect: Effect) => boolean, error: WrittenError): Promise<Execution> {
    const refused = new Map(this.#options.refused);
    // If several effects match, the last one is blamed. If it was another one, the next put-back is refused too.
    const [op] = [...this.#records.effects].findLast(([, effect]) => isRefused(effect)) ?? [];
    if (op !== undefined) refused.set(op, error);
    return this.#again(refused, op === undefined ? error : undefined);
  }

  /** As {@link rewind}, with an error in place of the result of a step. Undefined unless it has just ended with one. */
  failStep(op: string, error: WrittenError): Promise<Execution> | undefined {
    const entry = this.#ended.get(op);
    if (entry === undefined || "error" in entry) return undefined;
    this.#ended.set(op, { op, is: entry.is, error });
    return this.#again(this.#options.refused);
  }

  async #again(refused: ExecutionOptions["refused"] = new Map(), error?: WrittenError): Promise<Execution> {
    const data = this.rescued();
    const again = await Execution.open({ ...this.#options, ...this.#stored, data, refused, migrating: undefined });
    again.program.attempt = this.program.attempt;
    if (error) await again.#code.refuse(error);
    await again.deliver(this.#results);
    return again;
  }

  /**
   * The stored data with what steps have done since then, so that a finished one does not run again.
   * @param begun attempts whose end is not stored, by operation
   */
  rescued(begun: ReadonlyMap<string, OpenStep & Begun> = new Map(), hasResults = true): RunningData {
    const { data } = this.#stored;
    if (this.#ended.size + begun.size === 0) return data;
    const results = [...(data.ended ?? []), ...(hasResults ? this.#ended.values() : [])];
    const ended = new Map(results.map((entry) => [entry.op, entry]));
    const retries = { ...data.retries };
    for (const [op, step] of begun) {
      if (ended.has(op)) continue;
      if (isAtMostOnce(step)) ended.set(op, lostEntry(step));
      else retries[op] = lostRetry(step, retries[op]);
    }
    // No worker that has the process in memory must continue without them.
    return { ...data, turn: this.#turns + 1, ended: [...ended.values()], retries };
  }

  async #deliverOne(result: ResultOut): Promise<void> {
    const { Select } = result;
    const { journal, retries, registered, loops, takeover } = this.#records;
    registered.delete(Select);
    if (Select === prioritySelect || journal.get(Select) !== undefined || takeover.take(result)) return;
    const retry = readRetrySelect(Select);
    if (retry !== undefined) {
      const step = this.#operations.steps().find(({ op }) => op === retry.op);
      if (step?.state === "sleeping" && retries.get(retry.op)?.attempts === retry.attempts) step.state = "due";
      return;
    }
    const isOwn = Select === startSelect || Select === cancelSelect;
    const is = isOwn ? Select : this.#operations.open.get(Select)?.label;
    if (is === undefined) {
      if (!journal.isPast(Select, loops) && !this.#operations.has(Select)) this.#code.missing(Select, "a result");
      return;
    }
    const entry = { ...entryOf(result, is), ...(Select === cancelSelect && { kept: true as const }) };
    journal.push(entry);
    await this.#code.give(entry);
  }

  /** Gives the code what an earlier version has received and this one now asks for. */
  async #deliverLeft(): Promise<void> {
    const next = () => (this.program.isOver ? undefined : this.#records.takeover.next(this.#operations.newSelects()));
    for (let result = next(); result; result = next()) await this.#deliverOne(result);
  }
}
