/**
 * Warns of a function that has lost a race, and then takes a value or begins work. The code may still await that
 * function again, which makes it correct. So each warning waits as long as it safely can.
 */
import { caseOps } from "../../protocol/case-ops.js";
import { inboxName, isInboxOf } from "../../protocol/names.js";
import { replyKeyIn } from "../../runs/format/ask.js";
import { statusIn } from "../../runs/format/end.js";
import { namesChannel, type Operation } from "../../runs/format/operation.js";
import { exchangeIn } from "../../runs/rules/rewind/values.js";
import { isBuiltIn, isOver, outcomeOf, type Run } from "../interpreter/for-code.js";
import { currentLoser, type AsyncCall } from "./async-calls.js";
import { callSite, sourceLineOf } from "./guard.js";

/** The most losers of one run whose warnings wait. */
const pendingMax = 100;
const advice =
  "If it should have stopped, use p.select, which stops its losers. If it should continue, await it after the race";

interface Pending {
  readonly race: object | undefined;
  readonly text: string;
  /** The operation that has taken the value or begun the work. */
  readonly op: string;
  /** The channel of the value. */
  readonly chan?: string;
}

export class RaceWarnings {
  readonly #run: Run;
  readonly #pending = new Map<AsyncCall, Pending>();
  /** A loser has taken a value in this turn, and its warning waits. */
  #hasNotedValue = false;
  /** The loser that seems to have begun a step or a send in this turn. */
  #waiting: AsyncCall | undefined;

  constructor(run: Run) {
    this.#run = run;
  }

  /** Call this at the start of a turn that answers an operation. */
  noteAnswer(): void {
    const loser = currentLoser();
    const taken = loser && takenValue(this.#run);
    if (taken === undefined || loser === undefined || this.#pending.size >= pendingMax) return;
    this.#pending.set(loser, { race: loser.lostRace, ...taken });
    this.#hasNotedValue = true;
  }

  noteOperation(op: string, operation: Operation): void {
    const loser = currentLoser();
    if (loser === undefined || !isWork(operation) || this.#pending.has(loser) || this.#pending.size >= pendingMax)
      return;
    const what = `a function has lost a Promise.race, and has then begun further work (${sourceLineOf(callSite())})`;
    this.#pending.set(loser, { race: loser.lostRace, text: `${what}. ${advice}`, op });
    if (operation.kind === "step" || operation.kind === "select") this.#waiting = loser;
  }

  /**
   * Call this after each turn.
   * @param hasLateResult a loser has returned in this turn, and no code has continued with its result
   */
  endTurn(hasLateResult: boolean): void {
    const run = this.#run;
    const isUnnoted = hasLateResult && !this.#hasNotedValue;
    // A loser that has returned does not wait for this work, so another function has begun it.
    if (this.#waiting?.isWatched === false) this.#pending.delete(this.#waiting);
    this.#hasNotedValue = false;
    this.#waiting = undefined;
    if (run.isReplay) return;
    const late = isUnnoted && !isBuiltIn(run.origin.workflow) && takenValue(run);
    if (late) run.notes.warnings.add(late.text);
    // A cancellation may have kept the code from awaiting its losers.
    if (statusIn(outcomeOf(run)) === "cancelled") this.#pending.clear();
    for (const [loser, pending] of this.#pending) {
      const isLost = loser.lostRace === pending.race;
      if (isLost && !isDue(run, pending)) continue;
      this.#pending.delete(loser);
      if (isLost) run.notes.warnings.add(pending.text);
    }
  }
}

/** The code can await a loser until its run or its iteration ends. But it may wait for ever for the taken value. */
function isDue(run: Run, { op, chan }: Pending): boolean {
  if (isOver(run) || run.journal.isPast(op, run.durable.loops)) return true;
  if (chan === undefined || run.open.awake.size > 0) return false;
  return [...run.open.values()].some((open) => open.kind === "select" && namesChannel(open, chan));
}

function isWork(operation: Operation): boolean {
  if (operation.kind === "select") return operation.cases.some(({ Op }) => Op === caseOps.send);
  return operation.kind === "step" || operation.kind === "spawn" || operation.kind === "close";
}

/** A turn follows from one answer, so the loser has taken a value if that answer is a receive. */
function takenValue({ code, origin, notes }: Run): Omit<Pending, "race"> | undefined {
  const value = code.given && exchangeIn(code.given);
  if (value?.Op !== caseOps.recv) return undefined;
  const { id } = origin;
  const chan = String(value.Chan);
  const signal = () => (replyKeyIn(value.Data) ? "a request" : `the signal ${inboxName(id, chan, notes.inboxNames)}`);
  const what = isInboxOf(id, chan) ? signal() : "a value of a channel";
  const text = `a function has lost a Promise.race, and has then taken ${what}. ${advice}`;
  return { text, op: value.Select, chan };
}
