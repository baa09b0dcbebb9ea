/**
 * Code for the interpreter without promises: branches that each do a list of things, and fail at their first error.
 *
 * `step a`, `once a` (a step with one attempt), `recv c`, `close c`, `loop c` (receives for ever), `throw`.
 */
import type { Operation } from "../../../runs/format/operation.ts";
import { takeTurn, type Turn } from "../../../sdk/interpreter/replay/agenda.ts";
import { step, type Input } from "../../../sdk/interpreter/interpreter.ts";
import { beginIteration, endIteration, keepCarry } from "../../../sdk/interpreter/loops/loops.ts";
import { addEffect, addOpen, interrupt, mismatchOf, nameOperation, tell } from "../../../sdk/interpreter/operations.ts";
import type { OperationAnswer, Mismatch } from "../../../sdk/interpreter/operations.ts";
import type { Named, Open } from "../../../sdk/interpreter/open.ts";
import type { Origin } from "../../../sdk/interpreter/origin.ts";
import { isOver, newRun, type Run } from "../../../sdk/interpreter/run.ts";
import { newScope, type Scope } from "../../../sdk/interpreter/scope.ts";
import { newStep } from "../../../sdk/interpreter/steps/steps.ts";
import { SlctError } from "../../../sdk/values/errors.ts";

export type Branches = readonly (readonly string[])[];

export class Script {
  readonly run: Run;
  readonly #branches: Branches;
  readonly #next = new Map<Open, () => void>();
  #running = 0;
  #thrown = "";

  constructor(origin: Origin, branches: Branches) {
    this.run = newRun(origin);
    this.#branches = branches;
    this.#takeTurns();
  }

  step(input: Input): void {
    step(this.run, input);
    this.#takeTurns();
  }

  #takeTurns(): void {
    for (let turn = takeTurn(this.run); turn; turn = takeTurn(this.run)) this.#turn(turn);
  }

  #turn(turn: Turn): void {
    const { main } = this.run.code;
    switch (turn.kind) {
      case "start":
        this.#running = this.#branches.length;
        for (const lines of this.#branches) {
          const { op } = this.#name(main, { kind: "go" });
          this.#go(newScope(op, main.branch.cancellation.newBranch(), main), lines);
        }
        return;
      case "answer":
        return this.#answer(turn.answer);
      case "cancel":
        return interrupt(this.run, turn.error).forEach((answer) => this.#answer(answer));
      case "compensate":
        return step(this.run, { kind: "ended", outcome: { error: { message: this.#thrown } } });
      case "mismatch":
        return this.#break(turn.mismatch);
      case "widen":
      case "fail":
        throw new Error(`A script has no turn "${turn.kind}".`);
    }
  }

  #answer(answer: OperationAnswer): void {
    const { open } = answer;
    if ("error" in answer) this.#throw(answer.error.message, []);
    else if ("error" in answer.entry) this.#throw(answer.entry.error.message, [open.op]);
    else this.#next.get(open)?.();
  }

  #go(scope: Scope, [line, ...rest]: readonly string[]): void {
    const { run } = this;
    if (isOver(run)) return;
    if (line === undefined) {
      if (--this.#running === 0) step(run, { kind: "ended", outcome: { value: null } });
      return;
    }
    const [verb, name = ""] = line.split(" ");
    const next = () => this.#go(scope, rest);
    if (verb === "throw") return this.#throw("thrown", []);
    if (verb === "recv") return this.#receive(scope, name, next);
    if (verb === "loop") return this.#iterate(scope, this.#name(scope, { kind: "loop" }), name);
    if (verb === "close") {
      const named = this.#name(scope, { kind: "close", chan: name });
      const { did } = addEffect(run, named, () => ({ kind: "close", close: { Chan: name } }));
      return did === true ? next() : this.#throw(did.message, []);
    }
    const policy = verb === "once" ? { attempts: 1 } : {};
    this.#wait(newStep(run, this.#name(scope, { kind: "step", name }), name, policy), next);
  }

  #iterate(scope: Scope, loop: Named, chan: string): void {
    if (!this.run.loops?.frames.has(loop.op)) keepCarry(this.run, scope, loop, 0, { value: null });
    const { frame, iteration } = beginIteration(this.run, scope, loop);
    this.#receive(iteration, chan, () => {
      endIteration(this.run, iteration);
      keepCarry(this.run, scope, loop, frame.n + 1, { value: null });
      this.#iterate(scope, loop, chan);
    });
  }

  #receive(scope: Scope, Chan: string, next: () => void): void {
    const cases = [{ Op: 1 as const, Chan }];
    this.#wait({ kind: "select", ...this.#name(scope, { kind: "select", cases }), cases, choice: undefined }, next);
  }

  #wait(open: Open, next: () => void): void {
    try {
      tell(this.run, open.branch);
    } catch (cancellation) {
      return this.#throw((cancellation as Error).message, []);
    }
    addOpen(this.run, open);
    this.#next.set(open, next);
  }

  #name(scope: Scope, operation: Operation): Named {
    const named = nameOperation(this.run, scope, operation);
    const mismatch = mismatchOf(this.run, named, operation);
    if (mismatch) this.#break(mismatch);
    return named;
  }

  #throw(message: string, causes: readonly string[]): void {
    this.#thrown ||= message;
    step(this.run, { kind: "threw", isMain: false, message, causes });
  }

  #break({ op, recorded, asked = "nothing" }: Mismatch): void {
    const error = new SlctError("journal_mismatch", `${op} was ${recorded}, is ${asked}`);
    step(this.run, { kind: "broken", error });
  }
}
