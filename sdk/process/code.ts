/**
 * Runs the code of a process: gives it one entry of the journal after the other, each in a turn of its own.
 *
 * When the process fails, its other threads stop, and the steps that run are aborted and awaited. Then undoing begins.
 * Release 0.1.0 let the threads go on instead, and did not write the two marks. A replay repeats what happened.
 */
import type { Json } from "../../protocol/answers.js";
import { Failure, SlctError, writeError } from "../values/errors.js";
import type { WrittenError } from "../../protocol/run.js";
import { inputOf } from "../values/input.js";
import { intercept } from "../values/intercept.js";
import { cancelSelect, marks, startSelect, type Completion, type JournalEntry } from "../../protocol/run.js";
import { acceptInput } from "./accepts.js";
import { bugOf, isOutcome } from "./bug.js";
import type { Thread } from "./cancellation.js";
import { isPlumbing } from "./definition.js";
import { Driver } from "./driver.js";
import { callSite, placeOf } from "./guard.js";
import { newScope } from "./journal.js";
import { makeContext } from "./make-context.js";
import { mismatch, missingOperation, unasked } from "./mismatch.js";
import { Operations } from "./operations.js";
import { Program } from "./program.js";
import type { Records } from "./records.js";
import type { ExecutionOptions } from "./settings.js";
import { causesOf } from "./causes.js";

export class Code {
  readonly program: Program;
  readonly operations: Operations;
  readonly #options: ExecutionOptions;
  readonly #driver: Driver;
  /** See `wentOn` of {@link JournalEntry}. */
  readonly #wentOn: string[] = [];
  #nowMs = 0;
  #beginUndo: () => void = () => undefined;

  constructor(options: ExecutionOptions, records: Records) {
    const { id, warn, refused = new Map() } = options;
    const program = (this.program = new Program(options));
    this.#options = options;
    this.#driver = new Driver({
      ...options,
      onBroken: (error) => void this.break(error),
      afterTurn: () => {
        program.warnOfUnused((message) => warn(`process ${id}: ${message}`));
        this.#checkVars();
      },
      awaitsOther: () =>
        program.isLaunched &&
        !program.isOver &&
        program.phase !== "stopping" &&
        this.operations.open.size === 0 &&
        program.values.checking === undefined,
    });
    this.operations = new Operations({
      records,
      program,
      refused,
      ask: (label) => this.#ask(label),
      onAsked: (op, label) => options.onAsked?.(op, label, placeOf(callSite().stack)),
      mismatch: (...sides) => this.break(mismatch(id, ...sides)),
    });
  }

  /** Gives the code all that its journal has. */
  async replay(journal: readonly JournalEntry[]): Promise<void> {
    for (const entry of journal) {
      if (this.program.isOver) return;
      if (entry.op === marks.undo) await this.#undo();
      else if (!("did" in entry)) await this.give(entry);
    }
    this.program.isReplay = false;
    // Stored already.
    this.operations.records.bound.clear();
    await this.#settle();
    const missing = unasked(this.operations.records, this.operations);
    if (missing && !this.program.isOver) this.missing(...missing);
  }

  /** Gives the code one entry of the journal, and runs the turns that follow from it. */
  async give(entry: JournalEntry): Promise<void> {
    if ("at" in entry) this.#nowMs = Math.max(this.#nowMs, entry.at);
    const isProtected = this.operations.open.get(entry.op)?.thread.cancellation.isProtected;
    if (isProtected && (this.program.phase === "stopping" || this.program.signal.aborted)) this.#wentOn.push(entry.op);
    const visible = "value" in entry ? this.program.values.visible(entry) : entry;
    if (entry.op === startSelect) await this.#driver.run(() => this.#launch());
    else if (entry.op === cancelSelect) await this.#driver.run(() => this.#cancel(entry));
    else if (this.operations.has(entry.op)) await this.#driver.run(() => this.operations.resolve(visible));
    else if (this.#options.onUnasked) this.#options.onUnasked(entry.op);
    else this.missing(entry.op, entry.is);
    await this.#settle();
  }

  /** The service refuses to store what the code did. */
  async refuse(error: WrittenError): Promise<void> {
    await this.#driver.run(() => this.program.refuse(error));
  }

  /** The code did not ask for an operation that the journal or the state has. */
  missing(op: string, what: string): void {
    this.break(missingOperation(this.#options.id, op, what, this.#driver.last));
  }

  break(error: SlctError): SlctError {
    if (this.program.broken === undefined) this.#options.onBroken(error);
    this.program.broken ??= error;
    this.#driver.wake();
    return error;
  }

  async #settle(): Promise<void> {
    const { program } = this;
    if (program.values.checking) {
      const { isChanged, goOn } = await program.values.checking();
      program.values.checking = undefined;
      // No step may begin before the new input is stored: the schema could give another one after a crash.
      if (isChanged) this.operations.records.markChanged();
      await this.#driver.run(goOn);
    }
    for (let thrown = program.takeError(); thrown && !program.isOver; thrown = program.takeError()) {
      const { error, handle } = thrown;
      await this.#driver.run(() => (handle ? handle(error) : void this.#fail(error)));
    }
    const isStopping = program.phase === "stopping" && !program.isOver;
    if (isStopping && !this.program.isReplay && this.operations.open.size === 0) await this.#undo();
  }

  async #run(main: Thread, run: () => PromiseLike<unknown>): Promise<void> {
    try {
      this.#end(this.program.values.stored(await run(), "the result of the process"));
    } catch (error) {
      // What the function has left behind, for example in Promise.all, does not know what the function knew.
      main.knowsOfEnd = false;
      await this.#fail(error);
    }
  }

  async #fail(error: unknown): Promise<void> {
    const { program, operations } = this;
    if (program.phase !== "running" || program.outcome !== undefined) return;
    if (!isOutcome(error)) return void this.break(bugOf(error));
    let written = writeError(error);
    const causes = (program.causes = causesOf(error));
    if (program.isReplay && operations.records.journal.get(marks.failed) === undefined) program.phase = "undoingBeside";
    else {
      this.#mark(marks.failed, { ...program.callsOf(operations.open), ...(causes.length > 0 && { causes }) });
      program.phase = "stopping";
      operations.stop(new Failure(`the process has failed: ${written.message}`, { code: "cancelled" }));
      await new Promise<void>((resolve) => (this.#beginUndo = resolve));
    }
    for (const undo of program.undos.reverse()) {
      if (program.broken) return;
      try {
        await undo();
      } catch (second) {
        written = { ...written, message: `${written.message}; undoing it: ${writeError(second).message}` };
      }
    }
    this.#end({ error: written });
  }

  #end(outcome: Completion): void {
    if (!this.program.isOver) this.program.outcome = outcome;
    this.#driver.wake();
  }

  /** Nothing else runs any more. */
  async #undo(): Promise<void> {
    this.#mark(marks.undo, this.#wentOn.length > 0 ? { wentOn: this.#wentOn } : {});
    this.operations.end("");
    this.program.phase = "undoing";
    await this.#driver.run(() => this.#beginUndo());
  }

  #mark(op: string, notes = {}): void {
    if (!this.program.isReplay) this.operations.records.journal.push({ op, is: op, did: true, ...notes });
  }

  #launch(): void {
    const { program, operations } = this;
    const main = newScope("", program.cancellation.newThread());
    const p = makeContext(main, {
      ...this.#options,
      startedAt: this.#nowMs,
      operations,
      program,
      ask: (label) => this.#ask(label),
      now: () => this.#nowMs,
    });
    program.isLaunched = true;
    const { id, process, data } = this.#options;
    // A message leaves its input to the object.
    const isOwn = !isPlumbing(process) || process.task;
    // A replay shows that an input from code was right, also if the schema has changed. A task checks it in its step.
    const mustAccept = data.raw === "outside" || (data.raw && !program.isReplay && !process.task);
    const schema = mustAccept ? process.accepts : undefined;
    if (isOwn && schema === undefined) Object.assign(data, { raw: undefined });
    void this.#run(main.thread, async () => {
      if (schema) await program.values.check(() => acceptInput(schema, data));
      const input = inputOf(data) as never;
      const call = { id, name: process.name, input, p, headers: program.headers, isReplay: program.isReplay };
      return intercept(isPlumbing(process) ? [] : program.interceptors, "process", call, () => process.run(p, input));
    });
  }

  #cancel(entry: JournalEntry): void {
    const { program } = this;
    const { data = null, kept = false } = entry as { readonly data?: Json; readonly kept?: true };
    if (kept && program.phase !== "running") return;
    const text = typeof data === "string" ? data : "the process was cancelled";
    const failure =
      "case" in entry && entry.case > 0
        ? tooLate(this.#options.data.timeoutMs)
        : new Failure(text, { code: "cancelled", details: data });
    this.operations.interrupt(program.cancellation, failure, kept);
    if (!program.isLaunched) this.#end({ error: writeError(failure) });
  }

  /** An object checks its variables itself, and fails only the message. */
  #checkVars(): void {
    const { program } = this;
    if (program.isReplay || program.broken || isPlumbing(this.#options.process)) return;
    try {
      program.values.checkVars(program.vars);
    } catch (cause) {
      this.break(new SlctError("not_durable", `${(cause as Error).message} (found ${this.#driver.last})`, { cause }));
    }
  }

  #ask(label: string): void {
    const { broken, outcome } = this.program;
    if (broken) throw broken;
    if (outcome) throw new SlctError("not_durable", `${label}: the process has ended`);
    this.#driver.ask(label);
  }
}

function tooLate(timeoutMs: number | undefined): Failure {
  const details = { Kind: "run", Details: null };
  return new Failure(`the process took longer than ${timeoutMs} ms`, { code: "timeout", details, maybeDone: true });
}
