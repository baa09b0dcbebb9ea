/**
 * The operations of a process: everything that its code asks for through `p`, and the answers.
 *
 * An operation is new, open at the service, or recorded in the journal. If it is recorded, the code must ask for the
 * same as then. The first methods are called by the code, the others by the execution.
 */
import type { SelectBody } from "../../protocol/requests.js";
import type { Json } from "../../protocol/answers.js";
import { Failure, readError, SlctError } from "../values/errors.js";
import type { WrittenError, JournalEntry, LoopFrame } from "../../protocol/run.js";
import type { Cancellation, Thread } from "./cancellation.js";
import type { StepOptions } from "./context.js";
import { hasEnded, nextOp, type Scope } from "./journal.js";
import type { Program } from "./program.js";
import type { Effect, Records } from "./records.js";
import { dueStep } from "./retry.js";
import { never, outcomeOf, type DueStep, type OpenStep } from "./step.js";
import { causedBy, causesOf } from "./causes.js";

interface Asked {
  readonly thread: Thread;
  readonly resolve: (entry: JournalEntry) => void;
  readonly reject: (error: unknown) => void;
}

interface OpenSelect extends Asked {
  readonly kind: "select";
  readonly label: string;
  readonly body: Omit<SelectBody, "ID">;
}

interface OpenLoop extends Asked {
  readonly kind: "loop";
  readonly label: string;
  /** The journal has a cancellation that this loop must see before it continues. */
  readonly untilCancelled?: LoopFrame["cancelled"];
}

type Did = Extract<JournalEntry, { readonly did: unknown }>;
type Open = OpenSelect | (OpenStep & Asked) | OpenLoop;

export interface OperationsOptions {
  readonly records: Records;
  /** Effects that the service refused in an earlier run, by operation. */
  readonly refused: ReadonlyMap<string, WrittenError>;
  /** Called before each operation. @throws SlctError if the code may not ask now */
  readonly ask: (label: string) => void;
  /** Called for each operation. */
  readonly onAsked: (op: string, label: string) => void;
  readonly mismatch: (op: string, recorded: string, asked: string) => SlctError;
  readonly program: Pick<Program, "phase" | "bound">;
}

export class Operations {
  /** Operations that have no answer yet. */
  readonly open = new Map<string, Open>();
  /** Operations of threads that have stopped. Only the journal of a worker that let them go on has their answers. */
  readonly stopped = new Map<string, Open>();
  /** Selects that were interrupted since the last put-back. A value that one of them has received must not be lost. */
  readonly interrupted: Set<string>;
  /** Selects with a result that the code is about to get. */
  arrived: ReadonlySet<string> = new Set();
  readonly #options: OperationsOptions;
  readonly records: Records;

  constructor(options: OperationsOptions) {
    this.#options = options;
    this.records = options.records;
    this.interrupted = new Set(this.records.cancels);
  }

  // ---- called by the code

  /** @param onOpen called with the operation, which {@link answer} can end */
  async select(
    scope: Scope,
    label: string,
    body: Omit<SelectBody, "ID">,
    onOpen?: (op: string) => void,
  ): Promise<JournalEntry> {
    if (this.mustStop(scope)) return never();
    const op = this.name(scope, label);
    this.tell(scope.thread);
    const answer = this.wait(op, scope, (asked) => ({ kind: "select", label, body, ...asked }));
    onOpen?.(op);
    return answer;
  }

  /** Ends a select because a step or a thread of its cases has ended, unless the service has chosen another case. */
  answer(op: string): void {
    const open = this.#interrupt(op);
    open?.resolve({ op, is: open.label, value: null });
  }

  /** @throws Error of the cancellation if the thread does not know of it yet. Nothing interrupts undoing */
  tell(thread: Thread): void {
    const isUndoing = this.#options.program.phase.startsWith("undoing");
    if (isUndoing || !thread.cancellation.isUntold(thread)) return;
    thread.knowsOfEnd = true;
    throw thread.cancellation.signal.reason;
  }

  /** Whether the code has to stop at its next wait. */
  mustStop(scope: Scope): boolean {
    return hasEnded(scope) && this.#options.program.phase !== "undoing";
  }

  async step(scope: Scope, name: string, run: OpenStep["run"], options: StepOptions): Promise<Json | undefined> {
    if (this.mustStop(scope)) return never();
    const label = `step ${name}`;
    const op = this.name(scope, label);
    this.tell(scope.thread);
    const state = this.records.isSleeping(op) ? "sleeping" : "due";
    const step = { kind: "step", op, label, run, options, state, aborted: undefined } as const;
    const entry = await this.wait(op, scope, (asked) => Object.assign(step, asked));
    try {
      return outcomeOf(entry);
    } catch (error) {
      throw causedBy(error, ...causesOf(step.aborted));
    }
  }

  /**
   * @param notes for its entry in the journal, which is checked for the same `given`
   * @throws SlctError if the service refuses the effect. That shows when the process is put back; then the code runs
   * again up to here
   */
  effect(scope: Scope, label: string, make: (op: string) => Effect, notes: Partial<Did> = {}): Did {
    const op = this.name(scope, label);
    const { journal, effects } = this.records;
    const known = journal.get(op) as Did | undefined;
    if (known !== undefined) {
      const { given } = notes;
      const isOther = known.given !== undefined && given !== undefined && known.given !== given;
      if (isOther) throw this.#options.mismatch(op, `${label} (${known.given})`, `${label} (${given})`);
      if (known.did !== true) throw refusal(known.did);
      return known;
    }
    const entry = { op, is: label, did: this.#options.refused.get(op) ?? (true as const), ...notes };
    journal.push(entry);
    if (entry.did !== true) throw refusal(entry.did);
    effects.set(op, make(op));
    return entry;
  }

  /** The operation has made a promise or started a process. In a loop its channels are given up with the iteration. */
  use(scope: Scope, op: string, id: string, chans: readonly string[]): void {
    if (scope.inLoop) this.records.use(op, { id, chans });
  }

  // ---- called by the execution

  /** Answers an operation. Must be called in a turn. */
  resolve(entry: JournalEntry): void {
    const open = this.open.get(entry.op) ?? this.stopped.get(entry.op);
    this.open.delete(entry.op);
    this.stopped.delete(entry.op);
    this.records.registered.delete(entry.op);
    // The cancellation has ended the step, or was told in the loop.
    const isTold = (open?.kind === "step" && open.aborted && "error" in entry) || ("told" in entry && entry.told);
    if (open && isTold) open.thread.knowsOfEnd = true;
    open?.resolve(entry);
  }

  has(op: string): boolean {
    return this.open.has(op) || this.stopped.has(op);
  }

  /**
   * Cancels the process, or ends the time of a scope: open selects throw, steps go on to their end. Must be called in a
   * turn.
   */
  interrupt(cancellation: Cancellation, error: Error, tellsLater = true): void {
    cancellation.begin(error, tellsLater);
    for (const [op, open] of [...this.open]) {
      if (open.thread.cancellation.signal.reason !== error) continue;
      if (open.kind === "step") this.#abort(open, error);
      else if (open.kind === "select" && this.#interrupt(op)) {
        open.thread.knowsOfEnd = true;
        open.reject(error);
      } else if (open.kind === "loop" && open.untilCancelled !== undefined) {
        this.open.delete(op);
        if (open.untilCancelled === true) open.thread.knowsOfEnd = true;
        open.resolve({ op, is: open.label, value: null });
      }
    }
  }

  /** The process has failed: its selects are withdrawn, and its steps aborted. */
  stop(error: Error): void {
    for (const [op, open] of this.open) {
      if (mayGoOn(open)) continue;
      if (open.kind === "step") this.#abort(open, error);
      else this.#leave(op, open);
    }
  }

  /** Number of open selects. */
  get selects(): number {
    return this.open.size - this.steps().length;
  }

  steps(): OpenStep[] {
    return [...this.open.values()].filter((open) => open.kind === "step");
  }

  /** Takes the steps that may begin. They count as running from now on. */
  takeDue(): readonly DueStep[] {
    const due = this.steps().filter(({ state }) => state === "due");
    for (const step of due) step.state = "running";
    return due.map((step) => dueStep(step, this.records));
  }

  /** Open selects that are not stored yet. */
  newSelects(): SelectBody[] {
    const { registered, takeover } = this.records;
    return [...this.open].flatMap(([op, open]) =>
      open.kind === "select" && open.body.Cases?.length !== 0 && !registered.has(op)
        ? [takeover.keepTimers({ ID: op, ...open.body })]
        : [],
    );
  }

  /** The name of an operation. Threads, channels and promises need no more: the journal has no entry for them. */
  name(scope: Scope, label: string): string {
    const { ask, onAsked, mismatch, program } = this.#options;
    ask(label);
    if (program.phase !== "undoing") {
      const advice = "beside a loop that runs: in its body use the p it is given, beside it use p.go";
      if (scope.ended) throw new SlctError("not_durable", `${label}: the iteration or thread of this p has ended`);
      if (scope.loop !== undefined) throw new SlctError("not_durable", `${label} ${advice}`);
    }
    const op = nextOp(scope);
    onAsked(op, label);
    const recorded = this.records.labelOf(op);
    if (recorded !== undefined && recorded !== label) throw mismatch(op, recorded, label);
    return op;
  }

  /** Waits for the answer of an operation. Never ends if the process has failed and the thread has to stop. */
  wait(op: string, { thread }: Scope, make: (asked: Asked) => Open): Promise<JournalEntry> {
    return new Promise((resolve, reject) => {
      const open = make({ thread, resolve, reject });
      const isOpen = this.#options.program.phase !== "stopping" || mayGoOn(open);
      (isOpen ? this.open : this.stopped).set(op, open);
    });
  }

  /** Takes an open select, unless the code is about to get its result. */
  #interrupt(op: string): Open | undefined {
    const open = this.open.get(op);
    if (open === undefined || this.arrived.has(op) || this.records.journal.get(op) !== undefined) return undefined;
    this.open.delete(op);
    this.records.withdraw(op);
    this.interrupted.add(op);
    return open;
  }

  #leave(op: string, open: Open): void {
    this.open.delete(op);
    this.stopped.set(op, open);
    this.records.withdraw(op);
  }

  /** No further attempt of the step begins. */
  #abort(step: OpenStep, error: Error): void {
    step.aborted ??= error;
    if (step.state !== "sleeping") return;
    this.records.withdraw(step.op);
    step.state = "due";
  }

  /** Ends an operation and everything inside: selects are withdrawn, steps and calls aborted. @param path empty for all */
  end(path: string): void {
    const inside = path && `${path}.`;
    for (const [op, open] of this.open) {
      if (op !== path && !op.startsWith(inside)) continue;
      if (open.kind === "step") this.#abort(open, new Failure(`${open.label} is not needed`, { code: "cancelled" }));
      this.#leave(op, open);
    }
    const { bound } = this.#options.program;
    for (const [id, op] of bound) if (op.startsWith(inside) && bound.delete(id)) this.records.bound.add(id);
  }

  endScope(scope: Scope): void {
    scope.ended = true;
    this.end(scope.path);
  }

  /** Ends an iteration. */
  drop(iteration: Scope, next?: unknown): void {
    this.endScope(iteration);
    for (const op of this.stopped.keys()) if (op.startsWith(`${iteration.path}.`)) this.stopped.delete(op);
    this.records.drop(iteration.path, next);
  }
}

/** Whether this is done before a process that has failed undoes anything: protected scopes, and steps that clean up. */
function mayGoOn({ kind, thread: { cancellation, knowsOfEnd } }: Open): boolean {
  return cancellation.isProtected || (kind === "step" && knowsOfEnd && cancellation.signal.aborted);
}

function refusal(error: WrittenError): Error {
  if (error.code === "deadlock") return readError(error);
  return new SlctError(error.code === "exists" || error.code === "not_durable" ? error.code : "closed", error.message);
}
