/**
 * Performs the commands of one execution with the ordinary `p`, and turns what that gives into events.
 */
import { readAs } from "../../../../runs/format/format.ts";
import { labelOf } from "../../../../runs/format/operation.ts";
import { resultOwner } from "../../../../protocol/frozen/names.ts";
import type { RunHeaders } from "../../../../runs/format/run.ts";
import { present } from "../../../../protocol/frozen/present.ts";
import type { ResultOut } from "../../../../protocol/http/responses.ts";
import { isHidden, parseKey } from "../../../../protocol/large-values.ts";
import {
  isOver,
  lastOp,
  newScope,
  noteCutShield,
  opAhead,
  step,
  type Scope,
} from "../../../../sdk/interpreter/for-code.ts";
import type { Awaiting, StepContext } from "../../../../sdk/workflow/context.ts";
import type { Instance, OwnContext } from "../../../../sdk/workflow/replay/instance.ts";
import { loopDone, runLoop } from "../../../../sdk/workflow/operations/loop.ts";
import { keyOfStep } from "../../../../sdk/workflow/operations/message-keys.ts";
import { hostedSteps } from "../../../../sdk/workflow/steps/sources.ts";
import { causedBy, causesOf } from "../../../../sdk/workflow/replay/thrown.ts";
import { Failure, isSlctError } from "../../../../sdk/values/errors.ts";
import { isKeptReference } from "../../../../sdk/values/stored/json.ts";
import { storedHeaders } from "../../../../sdk/values/start.ts";
import { Arguments } from "./arguments.ts";
import type { Order } from "./attempts.ts";
import { wrongName, type Branch, type Branches, type Operation } from "./branches.ts";
import { answerOf, caseOf, hasReceived, isTimer, type Selected } from "./cases.ts";
import { bugAt, failureOf, wireErrorOf } from "../protocol/errors.ts";
import { drop, interrupt, refuse } from "./interruptions.ts";
import { beginItem, finishItem, finishMap, openMap } from "./maps.ts";
import type { WorkerAnswer, Command, Ended, Event, NewOperation, OtherCommand, Outcome } from "../protocol/messages.ts";
import { startOf } from "./starts.ts";
import { fromWire } from "../protocol/values.ts";

/** The execution, as its commands see it. */
export interface Outside {
  emit(event: Event, branch: Branch): void;
  attempt(names: Pick<Order, "entry" | "key" | "onEnded"> & { readonly op: string }, step: StepContext): Promise<Ended>;
  pause(error: unknown, place: string | undefined): void;
}

type Of<Do> = Command & { readonly Do: Do };
type Placed = NewOperation & { readonly Place?: string };
type Settle = (outcome: Outcome & { readonly Done?: boolean }) => void;

/** How many numbers of its branch a command uses. */
const numbers: Readonly<Record<NewOperation["Do"], number>> = {
  step: 1,
  select: 1,
  call: 1,
  spawn: 1,
  branch: 1,
  item: 1,
  promise: 1,
  loop: 1,
  map: 1,
  resolve: 1,
  cancel: 1,
  make: 1,
  close: 1,
  tell: 2,
  ask: 3,
};

const inputHashLength = 8;

export class Commands {
  readonly result: Promise<unknown>;
  /**
   * The key of the event that asks the worker for uncaught errors. It is set if a compensation has left work unawaited.
   */
  leftKey: string | undefined;
  readonly #main: OwnContext;
  readonly #instance: Instance;
  readonly #branches: Branches;
  readonly #outside: Outside;
  readonly #arguments: Arguments;
  /** The functions that run in the worker: iterations and compensations by their keys, and the main one. */
  readonly #running = new Map<string, Settle>();
  /** The waits within a `tell` or an `ask`. */
  readonly #hidden = new Set<string>();
  /** The `p` of the last branch that was used. A `p` is too large to keep one for each branch. */
  #last: { readonly scope: Scope; readonly p: OwnContext } | undefined;
  /** The entry of the last event, if that was a timer. It is the cause of what the code interrupts then. */
  #timer: string | undefined;

  constructor(main: OwnContext, branches: Branches, outside: Outside) {
    this.#main = main;
    this.#instance = main.instance;
    this.#branches = branches;
    this.#outside = outside;
    this.#arguments = new Arguments(main.instance);
    this.result = this.#outcomeOf("").then(({ Value = null }) => Value);
  }

  hides(entry: string): boolean {
    return this.#hidden.has(entry);
  }

  /** Only the worker knows whether its code has caught an error of the work that its compensations have left. */
  async uncaughtErrors(): Promise<unknown[]> {
    try {
      if (this.leftKey !== undefined) await this.#callCompensation(this.leftKey, this.#branches.main);
      return [];
    } catch (error) {
      return [error];
    }
  }

  /**
   * @returns the branch in which the host keeps data for this command.
   * @throws an error that pauses the run
   */
  perform(command: Command): Branch | undefined {
    if (!isNew(command)) return this.#other(command);
    const branch = this.#branches.claim(command.Op, numbersOf(command));
    this.#begin(command, branch);
    return command.Do === "item" ? this.#branches.get(command.Op) : branch;
  }

  #begin(command: Placed, branch: Branch): void {
    const { Op, Value = null } = command;
    const { scope } = branch;
    switch (command.Do) {
      case "branch":
      case "item": {
        const { op } = this.#instance.name(scope, { kind: "go" });
        this.#branches.add(Op, newScope(op, scope.branch.cancellation.newBranch(), scope), branch);
        return command.Do === "item" ? beginItem(branch, op) : undefined;
      }
      case "call":
        return this.#call(command, branch);
      case "step":
        return this.#wait(command, branch, (p) => this.#step(command, p, scope));
      case "select":
        return this.#wait(command, branch, (p, operation) => this.#select(command, p, operation));
      case "loop":
        return this.#wait(command, branch, () => this.#loop(Op, Value, branch));
      case "tell":
        return this.#wait(command, branch, (p) =>
          p
            .run(command.ID)
            .tell(command.Name, Value)
            .then(() => ({})),
        );
      case "ask": {
        const options = command.Wait === undefined ? {} : { wait: command.Wait };
        const ask = async (p: OwnContext) => ({ Value: await p.run(command.ID).ask(command.Name, Value, options) });
        return this.#wait(command, branch, ask);
      }
      case "cancel":
      case "close":
      case "make":
      case "map":
      case "promise":
      case "resolve":
      case "spawn":
        return this.#wait(command, branch, (p, operation) =>
          Promise.resolve(this.#atOnce(command, branch, p, operation)),
        );
    }
  }

  #atOnce(command: Placed, branch: Branch, p: OwnContext, operation: Operation): Omit<WorkerAnswer, "Op"> {
    const { Value = null } = command;
    if (command.Do === "spawn") {
      const { ref, options } = startOf(command, this.#instance);
      const { id, result } = p.spawn(ref, Value, options);
      this.#noteInput(command, branch.scope);
      operation.result = result;
      return { Value: id };
    }
    if (command.Do === "promise") return { Value: (operation.result = p.promise()).id };
    if (command.Do === "map") return { Value: this.#openMap(command, branch) };
    if (command.Do === "cancel") p.run(command.ID).cancel(Value);
    else if (command.Do === "make") p.make(command.Chan, command.Buffer);
    else if (command.Do === "close") p.close(command.Chan, command.Value);
    else if (command.Do === "resolve" && command.Error) p.reject(command.ID, failureOf(command.Error));
    else if (command.Do === "resolve") p.resolve(command.ID, Value);
    return {};
  }

  /** @returns the concurrency */
  #openMap(command: Of<"map">, branch: Branch): number {
    const map = openMap(command, branch, this.#branches, this.#instance);
    (this.#instance.wideners ??= new WeakMap()).set(map, () =>
      this.#outside.emit({ Widen: command.Op, Items: map.begun ?? 0 }, branch),
    );
    return map.concurrency;
  }

  /** Runs an operation, and emits its answer. */
  #wait(
    command: Placed,
    branch: Branch,
    run: (p: OwnContext, own: Operation) => Promise<Omit<WorkerAnswer, "Op">>,
  ): void {
    const { Op, Do, Place } = command;
    const { scope } = branch;
    const waits = Array.from({ length: numbersOf(command) }, (_, at) => opAhead(scope, at + 1));
    const operation: Operation = { waits, place: Place };
    const hidden = waits.slice(1);
    for (const entry of hidden) this.#hidden.add(entry);
    (branch.operations ??= new Map()).set(Op, operation);
    const answer = (outcome: Omit<WorkerAnswer, "Op">) => {
      for (const entry of hidden) this.#hidden.delete(entry);
      operation.waits = undefined;
      if (Do !== "select") this.#timer = undefined;
      if (!(operation.result ?? operation.received ?? operation.causes ?? operation.work))
        branch.operations?.delete(Op);
      if (this.#branches.has(branch)) this.#outside.emit(Object.assign(outcome, { Op }), branch);
    };
    const fail = (error: unknown) => {
      if (isOver(this.#instance.run)) return;
      if (!isForCode(error)) throw error;
      operation.causes = causesOf(error);
      // The host has refused the command, so no frame of the worker leads to it.
      const frames = Place !== undefined && !(error instanceof Failure) && { Frames: [`${Do} (${Place})`] };
      const Writes = this.#instance.run.journal.get(waits[0] ?? "")?.writes;
      answer({ Error: { ...frames, ...wireErrorOf(error) }, Writes });
    };
    (async () => run(this.#contextOf(scope), operation))()
      .then(answer, fail)
      .catch((error: unknown) => this.#outside.pause(error, Place));
  }

  async #step(command: Of<"step">, p: OwnContext, scope: Scope): Promise<Omit<WorkerAnswer, "Op">> {
    const { Op, Name, Options, Args, Checkpoint, Handling = false, KeyOf, Place } = command;
    const { run } = this.#instance;
    let notes: object | undefined;
    const onEnded = ({ Writes }: Ended) => {
      if (open?.kind === "step" && Writes !== undefined) open.call = { ...open.call, writes: Writes };
    };
    const attempt = async (context: StepContext) => {
      const owner = KeyOf === undefined || KeyOf === Op ? undefined : this.#branches.operation(KeyOf)?.work;
      const key = owner && keyOfStep(this.#instance, owner);
      const ended = await this.#outside.attempt({ op: Op, entry, key, onEnded }, context);
      notes = ended.Notes;
      return fromWire(ended.Value);
    };
    const options = Object.defineProperty({ ...Options }, "notes", { get: () => notes && (() => notes) });
    if (Args !== undefined) hostedSteps.set(attempt, { args: Args, isHandling: Handling });
    const running = p.step(Name, attempt, options);
    const entry = lastOp(scope);
    const open = run.open.get(entry);
    const operation = KeyOf === Op ? this.#branches.operation(Op) : undefined;
    if (operation) operation.work = { op: entry, is: labelOf({ kind: "step", name: Name }), input: Args };
    if (Checkpoint) step(run, { kind: "checked" });
    if (open?.kind === "step" && Args !== undefined) {
      open.call = { args: Args };
      this.#arguments.compare({ op: entry, is: open.is, args: Args, place: Place });
    }
    const Value = await running;
    const stored = run.journal.get(entry);
    // A TypeScript step can have returned what JSON cannot hold.
    return readAs(stored, "step")?.result?.lost === undefined ? { Value, Writes: stored?.writes } : {};
  }

  /** The journal has no fingerprint of a large input, because it never sees that value. The key of its reference has a hash. */
  #noteInput({ Value, Place }: Placed, scope: Scope): void {
    const { journal, unstored, places } = this.#instance.run;
    const op = lastOp(scope);
    const entry = journal.get(op) ?? places?.postponed.get(op)?.entry;
    // A codec gives other bytes for the same value each time.
    if (entry === undefined || isHidden(Value)) return;
    const args = isKeptReference(Value) ? parseKey(Value.$slct)?.sha256.slice(0, inputHashLength) : undefined;
    this.#arguments.compare({ op, is: entry.is, args: args ?? "small", place: Place });
    if (unstored.outside?.effects.has(op) || places?.postponed.has(op)) Object.assign(entry, present({ args }));
  }

  async #select(
    { Cases, Choice, Group }: Of<"select">,
    p: OwnContext,
    operation: Operation,
  ): Promise<Omit<WorkerAnswer, "Op">> {
    let entry: string | undefined;
    const note = ({ Select }: ResultOut) => (entry = Select);
    const cases = Cases.map((wire) =>
      wire.Idle === undefined ? caseOf(wire, { p, branches: this.#branches }, note) : p.idle(wire.Idle),
    );
    const [only, other] = Cases;
    if (only?.Result !== undefined && !other) operation.child = this.#branches.operation(only.Result)?.child;
    const tagged = Object.fromEntries(cases.entries());
    const known = this.#instance.newOffers?.size ?? 0;
    const selecting = p.select(tagged, Choice && { choice: Choice });
    for (const offer of Group === undefined ? [] : [...(this.#instance.newOffers?.keys() ?? [])].slice(known))
      offer.group = Group;
    const selected = (await selecting) as unknown as Selected;
    const wire = Cases[Number(selected.tag)] ?? {};
    this.#timer = isTimer(wire) ? entry : undefined;
    if (hasReceived(wire, selected)) operation.received = entry;
    if (wire.Request !== undefined) operation.asked = selected as Operation["asked"];
    if (selected.receiver) operation.result = selected.receiver;
    if (selected.error) operation.causes = causesOf(selected.error);
    const Error = selected.error && wireErrorOf(selected.error);
    const Returned = operation.received && this.#instance.run.journal.get(operation.received)?.returned;
    return Object.assign(answerOf(wire, selected), { Error, Returned: Returned || undefined });
  }

  /** Starts a child. This command gets no answer, so the select for the child's result gets its error. */
  #call(command: Of<"call" | "spawn"> & Placed, branch: Branch): void {
    const { ref, options } = startOf(command, this.#instance);
    const operation: Operation = {};
    (branch.operations ??= new Map()).set(command.Op, operation);
    try {
      operation.result = this.#contextOf(branch.scope).call(ref, command.Value ?? null, options);
      operation.child = resultOwner(operation.result.id);
      this.#noteInput(command, branch.scope);
      this.#numberApart(operation.result, branch.scope);
    } catch (error) {
      if (!isForCode(error)) throw error;
      operation.refusal = error;
    }
  }

  /**
   * Gives a scope of its own to the wait for a call that a compensation may leave. In the scope of the call it would take
   * a number that a stored journal can have for another operation.
   */
  #numberApart(call: Awaiting<unknown>, scope: Scope): void {
    const { unusedCalls } = this.#instance.unawaited;
    const unused = unusedCalls.get(call);
    if (unused === undefined) return;
    const apart = newScope(`0.0.${lastOp(scope)}`, scope.branch, scope);
    const wait = async () => {
      const selected = await this.#main.contextOf(apart).select({ call });
      if (!selected.ok) throw selected.error;
    };
    unusedCalls.delete(call);
    // The end of an iteration cancels its calls.
    if (scope.inLoop) return;
    // A replay does not repeat the wait of an earlier round, so it must ask for a stored result now.
    if (this.#instance.run.journal.get(`${apart.path}.1`)) void wait();
    else unusedCalls.set(call, { ...unused, result: { then: (onValue, onError) => wait().then(onValue, onError) } });
  }

  async #loop(Op: string, first: unknown, outer: Branch): Promise<Omit<WorkerAnswer, "Op">> {
    const iterate = async (Value: unknown, scope: Scope) => {
      const branch = this.#branches.add(Op + scope.path.slice(scope.path.lastIndexOf("@")), scope, outer);
      const ended = this.#outcomeOf(Op);
      this.#outside.emit({ Op, Branch: branch.name, Value }, branch);
      const { Done, Value: next = null } = await ended.finally(() => this.#endIteration(branch));
      return Done ? loopDone(next) : next;
    };
    return { Value: await runLoop(outer.scope, this.#instance, first, iterate) };
  }

  #endIteration(branch: Branch): void {
    const inside = `${branch.name}.`;
    this.#branches.remove(branch);
    for (const key of this.#running.keys()) if (key.startsWith(inside)) this.#running.delete(key);
    for (const entry of this.#hidden) if (entry.startsWith(`${branch.scope.path}.`)) this.#hidden.delete(entry);
  }

  #other(command: OtherCommand & Pick<Command, "Place" | "Value">): Branch | undefined {
    const instance = this.#instance;
    const operation = "Op" in command ? this.#branches.operation(command.Op) : undefined;
    switch (command.Do) {
      case "interrupt":
        if (operation) this.#interrupt(command, operation);
        return undefined;
      case "drop":
        if (operation) drop(instance, operation, command, this.#timer);
        return undefined;
      case "refuse":
        return void refuse(instance, operation, command);
      case "reply":
        if (operation?.asked === undefined) throw wrongName(`${command.Op} has taken no request`);
        if (command.Error) return void operation.asked.refuse(command.Error.Message, command.Error.Code);
        return void operation.asked.reply(command.Value ?? null);
      case "finish": {
        const branch = this.#branches.get(command.Op);
        if (branch.map) finishMap(branch, instance);
        else finishItem(branch, this.#branches, instance, command.Failed ?? false);
        return undefined;
      }
      case "defer":
        return this.#defer(command);
      case "since":
        if (this.#contextOf(this.#branches.get(command.Op).scope).since(command.Version) === command.Value) return;
        throw wrongName(`since(${command.Version}) is ${String(!command.Value)} here`);
      case "free":
        return void this.#main.free({ name: command.Value as string });
      case "vars":
        return void Object.defineProperties(this.#main.vars, Object.getOwnPropertyDescriptors(command.Value as object));
      case "report":
        return void instance.settings.onUnchecked?.(command.Message);
      case "forgo":
        for (const quirk of command.Quirks) instance.run.quirks?.delete(quirk);
        return undefined;
      case "headers":
        return void instance.setHeaders(storedHeaders(command.Value as RunHeaders).headers);
      case "next":
        this.leftKey = command.Left ?? this.leftKey;
        for (const name of command.GivenUp ?? []) instance.unawaited.branches.push(this.#branches.get(name).scope.path);
        return void this.#settle(command.Key, command);
      case "end":
        return void this.#settle("", command);
      case "bug":
        if (command.Shielded) noteCutShield(instance.run);
        return void instance.turns.break(bugAt(command.Place, command));
    }
  }

  #interrupt({ Op, Return }: Of<"interrupt">, operation: Operation): void {
    const before = this.#branches.operation(Op.replace(/\d+$/, (number) => String(Number(number) - 1)));
    interrupt(this.#instance, operation, { timer: this.#timer, receive: before?.received, returnsValue: Return });
  }

  #defer({ Op, Key }: Of<"defer">): Branch {
    const branch = this.#branches.get(Op.replace(/\.$/, ""));
    if (branch.scope.inLoop)
      throw new Error("defer in a loop is forgotten with its iteration: keep it in the loop's state");
    branch.hasDeferred = true;
    this.#contextOf(branch.scope).defer(() => this.#callCompensation(Key, branch));
    return branch;
  }

  #callCompensation(key: string, branch: Branch): Promise<unknown> {
    this.#outside.emit({ Undo: key }, branch);
    return this.#outcomeOf(key);
  }

  /** Waits for the end of a function in the worker. @throws Failure */
  #outcomeOf(key: string): Promise<Parameters<Settle>[0]> {
    return new Promise((resolve, reject) =>
      this.#running.set(key, (outcome) => {
        const { Error, Causes = [] } = outcome;
        if (Error === undefined) return resolve(outcome);
        reject(causedBy(failureOf(Error), ...Causes.flatMap((op) => this.#branches.operation(op)?.causes ?? [])));
      }),
    );
  }

  #settle(key: string, outcome: Parameters<Settle>[0]): void {
    const settle = this.#running.get(key);
    if (settle === undefined)
      throw wrongName(key === "" ? "the run has ended twice" : `nothing with the key ${key} runs`);
    this.#running.delete(key);
    settle(outcome);
  }

  #contextOf(scope: Scope): OwnContext {
    if (scope === this.#instance.run.code.main) return this.#main;
    if (this.#last?.scope !== scope) this.#last = { scope, p: this.#main.contextOf(scope) };
    return this.#last.p;
  }
}

/** Each case `Idle` is a branch, which gets its number before the select does. */
function numbersOf(command: NewOperation): number {
  const cases = command.Do === "select" ? command.Cases : [];
  return numbers[command.Do] + cases.filter(({ Idle }) => Idle !== undefined).length;
}

function isNew(command: Command): command is Command & NewOperation {
  return command.Do in numbers;
}

/** Whether the code can handle this error of an operation. Any other one is a mistake in the command. */
function isForCode(error: unknown): error is Error {
  return error instanceof Failure || (isSlctError(error) && error.code !== "bug");
}
