/**
 * Warns of a function that has lost a race, and then takes a value or begins work. The code may still await that
 * function again, which makes it correct. So each warning waits as long as it safely can.
 */
import { caseOps } from "../../protocol/case-ops.js";
import { inboxName, isInboxOf } from "../../protocol/names.js";
import { replyKeyIn } from "../../runs/format/ask.js";
import type { Operation } from "../../runs/format/operation.js";
import { exchangeIn } from "../../runs/rules/rewind/values.js";
import { isBuiltIn, isOver, type Run } from "../interpreter/for-code.js";
import { currentLoser, type AsyncCall } from "./async-calls.js";
import { callSite, sourceLineOf } from "./guard.js";

/** The most losers of one run whose warnings wait. */
const pendingMax = 100;
const advice = "Use p.select, which stops its losers";

interface Pending {
  readonly race: object | undefined;
  readonly text: string;
  /** The operation of the work. Undefined if the loser has taken a value. */
  readonly op?: string;
}

export class RaceWarnings {
  readonly #run: Run;
  readonly #pending = new Map<AsyncCall, Pending>();

  constructor(run: Run) {
    this.#run = run;
  }

  /** Call this at the start of a turn that answers an operation. */
  noteAnswer(): void {
    const loser = currentLoser();
    const text = loser && valueWarning(this.#run);
    if (text && this.#pending.size < pendingMax) this.#pending.set(loser, { race: loser.lostRace, text });
  }

  noteOperation(op: string, operation: Operation): void {
    const loser = currentLoser();
    if (loser === undefined || !isWork(operation) || this.#pending.has(loser) || this.#pending.size >= pendingMax)
      return;
    const what = `a function has lost a Promise.race, and has then begun further work (${sourceLineOf(callSite())})`;
    this.#pending.set(loser, { race: loser.lostRace, text: `${what}. Nothing has awaited it. ${advice}`, op });
  }

  /**
   * Call this after each turn.
   * @param hasLateResult a loser has returned in this turn, and no code has continued with its result
   */
  endTurn(hasLateResult: boolean): void {
    const run = this.#run;
    if (run.isReplay) return;
    const late = hasLateResult && !isBuiltIn(run.origin.workflow) && valueWarning(run);
    if (late) run.notes.warnings.add(late);
    for (const [loser, { race, text, op }] of this.#pending) {
      const isLost = loser.lostRace === race;
      // A run may wait for ever for the value that a loser has taken, so that warning comes before the next wait.
      const isDue = op === undefined ? run.open.awake.size === 0 : run.journal.isPast(op, run.durable.loops);
      if (isLost && !isDue && !isOver(run)) continue;
      this.#pending.delete(loser);
      if (isLost) run.notes.warnings.add(text);
    }
  }
}

function isWork(operation: Operation): boolean {
  if (operation.kind === "select") return operation.cases.some(({ Op }) => Op === caseOps.send);
  return operation.kind === "step" || operation.kind === "spawn" || operation.kind === "close";
}

/** A turn follows from one answer, so the loser has taken a value if that answer is a receive. */
function valueWarning({ code, origin, notes }: Run): string | undefined {
  const value = code.given && exchangeIn(code.given);
  if (value?.Op !== caseOps.recv) return undefined;
  const { id } = origin;
  const chan = String(value.Chan);
  const signal = () => (replyKeyIn(value.Data) ? "a request" : `the signal ${inboxName(id, chan, notes.inboxNames)}`);
  const what = isInboxOf(id, chan) ? signal() : "a value of a channel";
  const risk = "It is lost unless the code awaits that function again";
  return `a function has lost a Promise.race, and has then taken ${what}. ${risk}. ${advice}`;
}
