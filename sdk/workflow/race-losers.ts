/**
 * The operations that continue although they have lost a race, or although their `Promise.all` has failed. One of them may take
 * a value that the code waits for later, so such a wait is refused.
 */
import { caseOps } from "../../protocol/case-ops.js";
import { resultOwner } from "../../protocol/frozen/names.js";
import type { CaseBody } from "../../protocol/requests.js";
import { readAs } from "../../runs/format/format.js";
import type { OperationAnswer, Run } from "../interpreter/for-code.js";

export class Losers {
  /** For each loser: the channels from which it has taken a value. */
  readonly #taken = new Map<string, Set<unknown>>();

  add(op: string): void {
    if (!this.#taken.has(op)) this.#taken.set(op, new Set());
  }

  has(op: string): boolean {
    return this.#taken.has(op);
  }

  /** Call this when the code awaits the operation again. */
  delete(op: string): void {
    this.#taken.delete(op);
  }

  noteAnswer(answer: OperationAnswer): void {
    const { open } = answer;
    if (this.#taken.size === 0 || open.kind !== "select" || "error" in answer) return;
    const fired = open.cases[readAs(answer.entry, "wait")?.case ?? -1];
    if (fired === undefined || !takesValue(fired)) return;
    for (const [loser, channels] of this.#taken) if (isWithin(open.op, loser)) channels.add(fired.Chan);
  }

  /** Whether a loser waits at a channel of the new select `op`, or has taken a value there. */
  competesWith(run: Run, op: string, cases: readonly CaseBody[]): boolean {
    for (const [loser, taken] of this.#taken) {
      const opens = [...run.open.values()].filter((open) => isWithin(open.op, loser));
      const isForgotten = run.journal.isPast(loser, run.durable.loops) || opens.length + taken.size === 0;
      if (isForgotten) this.#taken.delete(loser);
      if (isForgotten || isWithin(op, loser)) continue;
      const waits = opens.flatMap((open) => (open.kind === "select" ? open.cases.filter(takesValue) : []));
      const channels = new Set([...taken, ...waits.map(({ Chan }) => Chan)]);
      if (cases.some((one) => takesValue(one) && channels.has(one.Chan))) return true;
    }
    return false;
  }
}

/** The result of a run stays in its channel for every receiver. */
function takesValue({ Op, Chan }: CaseBody): boolean {
  return Op === caseOps.recv && Chan != null && resultOwner(Chan) === undefined;
}

function isWithin(op: string, outer: string): boolean {
  return op === outer || op.startsWith(`${outer}.`) || op.startsWith(`${outer}@`);
}
