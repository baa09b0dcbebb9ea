/**
 * Finds the operations that code has asked for while its bug was passing through a `catch` or a `finally`. Only the worker
 * that meets the bug has that code, so it stores them with the pause: see interpreter/bug-record.ts.
 *
 * The first replay shows which scopes a bug leaves. The last operations of those scopes then advance a clock, and each
 * further replay reads one bit of the time at which each error was made: see bug-tracer.ts. No replay has an effect.
 * All of this happens only after a bug, so it costs correct code nothing.
 */
import { dataInBrokenLoop, originOfBug, type Run, type Scope } from "../interpreter/for-code.js";
import { BugTracer } from "./bug-tracer.js";
import type { Instance } from "./instance.js";
import type { Settings } from "./settings.js";

/** Executes the code with all entries of its journal. */
type Replay = (settings: Settings) => Promise<{ readonly instance: Instance }>;
type Asked = BugTracer["asked"];

/** See `noteWayOut`. */
interface Trace {
  readonly ops: readonly string[];
  readonly uncertain: readonly string[];
  readonly defers: boolean;
}

/** A way out has at most this many operations in each scope. With that number, one scope needs six replays. */
const scopeOpsMax = 29;
/** The most loops within each other in which a bug is traced. */
const loopsMax = 10;

/**
 * Traces the run, and then each iteration that has stored the bug as the end of its loop, because a replay skips it.
 * @returns undefined if the replays cannot tell, as when the code has thrown a string
 */
export async function traceBug({ run, settings }: Instance, replay: Replay): Promise<Trace | undefined> {
  const quiet = { warn: () => undefined, onBroken: () => undefined, guard: undefined, foreignMs: 0 };
  const tracing = { ...settings, ...originOfBug(run), ...quiet, isProbe: true as const };
  const ops: string[] = [];
  const uncertain = new Set<string>();
  let defers = false;
  let isUndated = false;
  let data: Settings["data"] | undefined = tracing.data;
  for (let depth = 0; data !== undefined && depth < loopsMax; depth++) {
    const ofIteration: Settings = { ...tracing, data };
    const watch = (tracer: BugTracer) => replay({ ...ofIteration, tracer });
    const first = new BugTracer();
    const { run: replayed, compensations }: Instance = (await watch(first)).instance;
    const found = await opsAfterBugs(first, watch);
    if (found === undefined && !first.hasError) return undefined;
    // An error that the code reuses does not show when it was thrown, so each of the last operations may be a way out.
    if (found === undefined) for (const { op } of lastOperations(first.asked, first.bugs.keys())) uncertain.add(op);
    isUndated ||= found === undefined;
    ops.push(...(found ?? []).map(({ op }) => op));
    defers ||= found?.some((one) => one.defers < compensations.length) === true;
    for (const op of opsOfWaiting(replayed, first)) uncertain.add(op);
    data = dataInBrokenLoop(replayed, first.causes);
  }
  return { ops, uncertain: ops.length > 0 || isUndated ? [...uncertain] : [], defers };
}

/** Wraps two methods of the instance of a replay. They add no `await`, so the order of microtasks stays as it is. */
export function watchInstance(instance: Instance, tracer: BugTracer): void {
  const name = instance.name.bind(instance);
  const go = instance.go.bind(instance);
  instance.name = (scope, ...rest) => {
    const named = name(scope, ...rest);
    tracer.noteOperation(named.op, scope, instance.compensations.length);
    return named;
  };
  instance.go = (scope, ...rest) => {
    const branch = go(scope, ...rest);
    branch.then(undefined, (error: unknown) => tracer.noteError(scope, error));
    return branch;
  };
}

async function opsAfterBugs(
  { bugs, asked }: BugTracer,
  watch: (tracer: BugTracer) => Promise<unknown>,
): Promise<Asked | undefined> {
  if (bugs.size === 0) return undefined;
  const ticks = lastOperations(asked, bugs.keys());
  if (ticks.length === 0) return [];
  // The highest time stays unused, because an error that was made before the replays has its frames in all of them.
  const lastTime = ticks.length + 1;
  const times = new Map([...bugs].map(([path, errors]) => [path, errors.map(() => 0)]));
  for (let bit = 0; 2 ** bit <= lastTime + 1; bit++) {
    const tracer = new BugTracer(new Set(ticks.map(({ op }) => op)), bit);
    await watch(tracer);
    for (const [path, known] of times) {
      const withBit = known.map((time, at) => (tracer.bugs.get(path)?.[at] ? time + 2 ** bit : time));
      times.set(path, withBit);
    }
  }
  const timeOf = (path: string) => Math.min(...(times.get(path) ?? []).filter((time) => time > 0));
  if ([...times.keys()].every((path) => timeOf(path) > lastTime)) return undefined;
  return ticks.filter(({ scope }, at) => at + 1 >= timeOf(scope.path));
}

/** The last operations of some scopes, in their order. */
function lastOperations(asked: Asked, paths: Iterable<string>): Asked {
  const counts = new Map([...paths].map((path) => [path, 0]));
  const lastFirst = asked.toReversed().filter(({ scope: { path } }) => {
    const count = counts.get(path) ?? scopeOpsMax;
    counts.set(path, count + 1);
    return count < scopeOpsMax;
  });
  return lastFirst.toReversed();
}

/**
 * Another branch may have met the bug too, and may still wait in its `finally`. That shows only when the branch ends,
 * and a replay must not invent results for it. So the last operations of each waiting branch may be a way out.
 */
function opsOfWaiting({ origin, open, code }: Run, { asked, bugs }: BugTracer): string[] {
  const answered = new Set(origin.data.journal.map(({ op }) => op));
  // The end of a loop forgets which of its operations it has stopped.
  const wasOpenInLoop = (op: string) => op.includes("@") && !answered.has(op);
  const waiting = new Set<string>();
  for (const { scope } of asked.filter(({ op }) => open.has(op) || code.stopped.has(op) || wasOpenInLoop(op)))
    for (let around: Scope | undefined = scope; around && !bugs.has(around.path); around = around.parent)
      waiting.add(around.path);
  return lastOperations(asked, waiting).map(({ op }) => op);
}
