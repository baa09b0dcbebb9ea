/**
 * Calls the functions of `p.defer`, the last one first. interpreter/compensation.ts decides what is stored of their
 * failures.
 */
import {
  beginCompensationTurn,
  brokenBy,
  failCompensationTurn,
  postponeCompensation,
} from "../interpreter/for-code.js";
import type { WrittenError } from "../../runs/format/run.js";
import { compensatingText } from "../../runs/format/owed.js";
import { readable, writeThrown } from "../values/frames.js";
import type { Compensation, Instance } from "./instance.js";
import { bugOf, causesOf } from "./thrown.js";

/** The most failed compensations that the error message of the run names. */
const namedMax = 20;

/**
 * Executes the compensations, and then ends the run with its error `first`. A replay depends on the number of `await`s
 * here.
 */
export async function compensate(instance: Instance, first: WrittenError): Promise<void> {
  const { run, compensations: queue } = instance;
  const messages: string[] = [];
  let turn = 0;
  for (const one of queue.reverse()) {
    if (brokenBy(run)) return;
    const { execute, scope, waiting = [], round = 0 } = one;
    const mark = beginCompensationTurn(run, ++turn, scope, waiting);
    if (mark) {
      const begun = one.begun ?? (async () => execute())();
      replayReturn(instance, { one, begun, turn });
      await instance.wait(mark);
      queue.push({ execute, scope, begun, waiting: postponeCompensation(run, scope), round: round + 1 });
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
  instance.turns.end({ error: { ...first, message: first.message + messages.join("") } });
}

/**
 * Whether this compensation also waits for the work that compensations have not awaited. The last one of each round
 * does. A wait after each compensation would change the order of stored journals.
 */
function waitsForUnawaited(instance: Instance, one: Compensation, turn: number): boolean {
  const { run, remote, compensations, unawaited } = instance;
  const isLastOfRound = compensations.findLast(({ round = 0 }) => round <= (one.round ?? 0)) === one;
  if (remote === undefined) return isLastOfRound;
  // A worker of 0.4.0 never reports such work. It must still finish a wait that a newer worker has begun.
  if (!remote.hasLeftWork && !run.durable.excludesOlderWorkers) return false;
  // An earlier round is only replayed. Release 0.4.0 has not waited in it, so its journal can go on without that work.
  return compensations.at(-1) === one || unawaited.hasTimedOut(turn);
}

interface FailedTurn {
  readonly one: Compensation;
  readonly begun: PromiseLike<unknown>;
  readonly turn: number;
}

/** A compensation that is postponed may have returned before its mark, because only the unawaited work has failed. */
function replayReturn(instance: Instance, { one, begun, turn }: FailedTurn): void {
  const onReturn = async () => {
    if (instance.run.ending.compensationTurn?.number !== turn) return;
    instance.unawaited.noteLeft();
    if (waitsForUnawaited(instance, one, turn)) await instance.unawaited.replayFailed(turn);
  };
  // The next turn of this compensation gets its error, so the rejection must not count as unhandled.
  begun.then(onReturn, () => undefined);
}
