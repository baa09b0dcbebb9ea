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
import { readAs } from "../../runs/format/format.js";
import type { WrittenError } from "../../runs/format/run.js";
import { compensatingText } from "../../runs/format/owed.js";
import { readable, writeThrown } from "../values/frames.js";
import type { Compensation, Instance, NewStep } from "./instance.js";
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
  const unawaited: NewStep[] = [];
  const [last] = queue;
  if (last) queue[0] = withUnawaited(instance, last, unawaited);
  let turn = 0;
  for (const one of queue.reverse()) {
    if (brokenBy(run)) return;
    const { execute, scope, waiting = [] } = one;
    const mark = beginCompensationTurn(run, ++turn, scope, waiting);
    if (mark) {
      const begun = one.begun ?? (async () => execute())();
      // The next turn of this compensation gets its error, so the rejection must not count as unhandled.
      begun.then(null, () => undefined);
      await instance.wait(mark);
      queue.push({ execute, scope, begun, waiting: postponeCompensation(run, scope) });
      continue;
    }
    try {
      await (one.begun ?? execute());
      unawaited.push(...unawaitedSteps(instance));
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
 * Lets the last compensation also wait for the steps that compensations have asked for without an `await`. Otherwise the
 * run would end without them, and owe nothing.
 */
function withUnawaited(instance: Instance, last: Compensation, earlier: readonly NewStep[]): Compensation {
  // Code in another program says by itself when its compensation has ended.
  if (instance.remote) return last;
  const endOf = (step: NewStep) =>
    new Promise<unknown>((resolve, reject) => {
      step.onAborted = () => resolve(undefined);
      step.result.then(resolve, step.isHandled ? resolve : reject);
    });
  const { run } = instance;
  // The step of an earlier compensation may have failed while a later one ran.
  const isUnpaid = ({ op, isHandled }: NewStep) =>
    run.open.has(op) || (!isHandled && readAs(run.journal.get(op), "step")?.error !== undefined);
  const execute = async () => {
    await last.execute();
    const steps = [...new Set([...earlier, ...unawaitedSteps(instance)])].filter(isUnpaid);
    // An earlier worker would end the run without these steps.
    if (steps.length > 0) instance.excludeOlderWorkers();
    await Promise.all(steps.map(endOf));
  };
  return { ...last, execute };
}

/** The steps of a branch are left out, because a branch may be meant to end with its run. */
function unawaitedSteps({ run, newSteps, compensations }: Instance): NewStep[] {
  return newSteps.filter(({ op, scope }) => run.open.has(op) && compensations.some((one) => one.scope === scope));
}

/** Notes whether the code gives this step of a compensation a handler, as with `catch`. Its failure is then no debt. */
export function watchHandlers(step: NewStep): void {
  const then = step.result.then.bind(step.result);
  step.result.then = (onValue, onError) => {
    if (onError) step.isHandled = true;
    return then(onValue, onError);
  };
}
