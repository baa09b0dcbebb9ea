/** Calls the functions of `p.defer`, the last one first, and reports their failures to the interpreter. */
import {
  beginCompensationTurn,
  brokenBy,
  failCompensationTurn,
  hasWaitedInTurn,
  postponeCompensation,
} from "../../interpreter/for-code.ts";
import type { WrittenError } from "../../../runs/format/run.ts";
import { compensatingText } from "../../../runs/format/repairs/owed.ts";
import { readable, writeThrown } from "../../values/frames.ts";
import { inBody } from "./body.ts";
import type { Compensation, Instance } from "./instance.ts";
import { bugOf, causesOf } from "./thrown.ts";

/** The most failed compensations that the error message of the run names. */
const namedMax = 20;

/**
 * Executes the compensations, and then ends the run with its error `first`. A replay depends on the number of `await`s
 * here.
 */
export async function compensate(instance: Instance, first: WrittenError): Promise<void> {
  const { run, compensations: queue } = instance;
  const messages: string[] = [];
  const all = instance.bodies.begin(run.code.main, { isBranch: true });
  let turn = 0;
  for (const one of queue.reverse()) {
    if (brokenBy(run)) return;
    const { scope, waiting = [] } = one;
    const execute = () => inBody(instance.bodies.begin(scope, { caller: all }), one.execute);
    const mark = beginCompensationTurn(run, ++turn, scope, waiting);
    if (mark) {
      const begun = one.begun ?? (async () => execute())();
      replayReturn(instance, begun, turn);
      await instance.wait(mark);
      queue.push({ execute: one.execute, scope, begun, waiting: postponeCompensation(run, scope) });
      continue;
    }
    try {
      await (one.begun ?? execute());
      instance.unawaited.noteLeft();
      if (waitsForUnawaited(instance, one, turn)) await instance.unawaited.finish(turn);
    } catch (caught) {
      const thrown = readable(caught);
      // The runner refuses that value, and the compensation waits for the next one.
      if (instance.selectOfInvalid(thrown) !== undefined) return void instance.turns.break(bugOf(thrown));
      const error = writeThrown(thrown);
      failCompensationTurn(run, scope, error, causesOf(thrown));
      if (messages.length < namedMax) messages.push(compensatingText + error.message);
    }
  }
  // A compensation that has failed leaves its waits behind, and the run owes it.
  if (messages.length === 0) instance.bodies.refuseWaits(all);
  instance.turns.end({ error: { ...first, message: first.message + messages.join("") } });
}

/**
 * Whether this compensation also waits for the work that compensations have not awaited. Only the last one begins such a
 * wait, because a wait after each compensation would change the order of stored journals.
 */
function waitsForUnawaited({ run, remote, compensations }: Instance, one: Compensation, turn: number): boolean {
  // A retry adds turns after the last one. The run may have reached them without a wait, so the journal decides.
  if (hasWaitedInTurn(run, turn)) return true;
  // Code in another program reports whether it has left such work.
  return compensations.at(-1) === one && (remote?.hasLeftWork ?? true);
}

/**
 * Replays the return of a compensation that a retry has postponed. Its function may have returned already, if only the
 * work that it did not await has failed.
 */
function replayReturn({ run, unawaited }: Instance, begun: PromiseLike<unknown>, turn: number): void {
  const onReturn = async () => {
    if (run.compensation?.turn?.number !== turn) return;
    unawaited.noteLeft();
    if (hasWaitedInTurn(run, turn)) await unawaited.replayFailed(turn);
  };
  // The next turn of this compensation gets its error, so the rejection must not count as unhandled.
  begun.then(onReturn, () => undefined);
}
