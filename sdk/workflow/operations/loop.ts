/** `p.loop`: calls the body until it is done. The interpreter drops the journal of each finished iteration. */
import {
  beginIteration,
  callBody,
  changesOfLoop,
  endIteration,
  endLoop,
  handOver,
  keepCarry,
  mustStop,
  resumeLoop,
  shareTurn,
  waitOfLoop,
  watchLoop,
  withVarsOfIteration,
  type Run,
  type Scope,
} from "../../interpreter/for-code.ts";
import { readable } from "../../values/frames.ts";
import { readLoopError, writeLoopError, causedBy, causesOf } from "../replay/thrown.ts";
import { inBody } from "../replay/body.ts";
import type { LoopDone } from "../context.ts";
import type { Instance } from "../replay/instance.ts";
import { endRequests } from "./requests.ts";
import { never, valueOf } from "../steps/step.ts";

type Body<C, R> = (carry: C, iteration: Scope) => PromiseLike<C | LoopDone<R>>;

export async function runLoop<C, R>(scope: Scope, instance: Instance, first: C, body: Body<C, R>): Promise<R> {
  const { run, values } = instance;
  if (mustStop(run, scope)) return never();
  const loop = instance.name(scope, { kind: "loop" });
  const wait = waitOfLoop(run, loop);
  if (wait?.untilCancelled) await instance.wait(wait);
  else if (wait) {
    const repeatChanges = changesOfLoop(run, loop.op);
    const entry = await instance.wait(wait);
    repeatChanges();
    return valueOf(entry, values) as R;
  }
  watchLoop(run, loop.op);
  const keep = (n: number, carry: unknown) =>
    keepCarry(run, scope, loop, n, values.stored(carry, "the carry of a loop"));
  const stored = run.loops?.frames.get(loop.op);
  if (stored) {
    instance.settings.onStoredLoop?.(first, stored.carry);
    resumeLoop(run, loop.op);
  } else keep(0, first);
  for (let isFirst = true; ; isFirst = false) {
    const { frame, iteration } = beginIteration(run, scope, loop);
    const { n, carry, none, dates } = frame;
    const own = instance.bodies.begin(iteration);
    let next: C | LoopDone<R>;
    try {
      const state = values.read({ value: carry, none, dates }) as C;
      const call = () => callBody(run, iteration, () => inBody(own, () => body(state, iteration)));
      next = await (isFirst ? callFirst(run, loop.op, stored !== undefined, call) : call());
      const work = instance.bodies.finish(own);
      if (work) await work;
    } catch (caught) {
      instance.bodies.end(own, "thrown");
      const thrown = readable(caught);
      if (!mustStop(run, scope) && instance.pausesFor(thrown)) return never();
      endRequests(instance, iteration, { hasThrown: true });
      const error = writeLoopError(thrown);
      endLoop(run, loop, iteration, { error, causes: causesOf(thrown) });
      throw causedBy(readLoopError(error, thrown), loop.op);
    }
    endRequests(instance, iteration);
    if (isLoopDone<R>(next)) {
      const value = values.stored(next.value, "what a loop ends with");
      endLoop(run, loop, iteration, value);
      return values.read(value) as R;
    }
    endIteration(run, iteration, next);
    keep(n + 1, next);
  }
}

/**
 * Calls the body for the first time. The code around the loop continues at the first `await` of the body, and the body
 * continues at the earliest in the next microtask. So the changes of variables in between are not those of the loop.
 */
function callFirst<T>(run: Run, loop: string, isResumed: boolean, call: () => T): T {
  void Promise.resolve().then(() => shareTurn(run, loop));
  const result = isResumed ? withVarsOfIteration(run, loop, call) : call();
  handOver(run, loop);
  return result;
}

export function loopDone<R>(value: R): LoopDone<R> {
  return { done: true, value, [doneMark]: true } as LoopDone<R>;
}

function isLoopDone<R>(value: unknown): value is LoopDone<R> {
  return typeof value === "object" && value !== null && doneMark in value;
}

/** Marks the end of a loop, because a carry may look like a {@link LoopDone}. */
const doneMark = Symbol("loop done");
