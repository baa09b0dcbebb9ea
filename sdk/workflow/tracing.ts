/**
 * Finds the operations that code has asked for while its bug was passing through a `catch` or a `finally`. Only the worker
 * that meets the bug has that code, so it stores them with the pause: see interpreter/bug-record.ts.
 *
 * The first replay shows which scopes a bug leaves. The last operations of those scopes then advance a clock, and each
 * further replay reads one bit of the time at which each error was made: see bug-tracer.ts. No replay has an effect.
 * All of this happens only after a bug, so it costs correct code nothing.
 */
import { dataInBrokenLoop, originOfBug, reopen, type Open, type Run } from "../interpreter/for-code.js";
import { caseOps } from "../../protocol/case-ops.js";
import type { JournalEntry } from "../../runs/format/run.js";
import { BugTracer } from "./bug-tracer.js";
import type { Instance } from "./instance.js";
import type { Settings } from "./settings.js";

/** Executes the code with all entries of its journal. */
type Replay = (settings: Settings) => Promise<{ readonly instance: Instance }>;

/** A way out has at most this many operations in each scope. With that number, one scope needs six replays. */
const scopeOpsMax = 29;
/** The most loops within each other in which a bug is traced. */
const loopsMax = 10;
/** The most answers that one waiting branch gets, and that all of them get in one replay. */
const answersMax = { branch: 20, replay: 5000 } as const;

/** @returns undefined if the replays cannot tell, as when the code has thrown a string */
export async function traceBug({ run, settings }: Instance, replay: Replay): Promise<string[] | undefined> {
  const quiet = { warn: () => undefined, onBroken: () => undefined, guard: undefined, foreignMs: 0 };
  const tracing = { ...settings, ...originOfBug(run), ...quiet, isProbe: true as const };
  const ops = await traceLoops(tracing, replay);
  // Code gets invented answers only if its bug has taken a way out, which other branches may have taken too.
  if (!ops?.length || run.open.size + run.code.stopped.size === 0) return ops;
  return (await traceLoops(tracing, replay, finishBranches)) ?? ops;
}

/** Wraps two methods of the instance of a replay. They add no `await`, so the order of microtasks stays as it is. */
export function watchInstance(instance: Instance, tracer: BugTracer): void {
  const name = instance.name.bind(instance);
  const go = instance.go.bind(instance);
  instance.name = (scope, ...rest) => {
    const named = name(scope, ...rest);
    tracer.noteOperation(named.op, scope);
    return named;
  };
  instance.go = (scope, ...rest) => {
    const branch = go(scope, ...rest);
    branch.then(undefined, (error: unknown) => tracer.noteError(scope, error));
    return branch;
  };
}

/** Traces the run, and then each iteration that has stored the bug as the end of its loop, because a replay skips it. */
async function traceLoops(
  settings: Settings,
  replay: Replay,
  finish?: typeof finishBranches,
): Promise<string[] | undefined> {
  const ops: string[] = [];
  for (let { data } = settings, depth = 0; depth < loopsMax; depth++) {
    const watch = async (tracer: BugTracer): Promise<Watched> => {
      const { instance } = await replay({ ...settings, data, tracer });
      const asked = [...tracer.asked];
      const inner = dataInBrokenLoop(instance.run, tracer.causes);
      if (finish) await settings.log.replay(() => finish(instance, tracer));
      return { bugs: tracer.bugs, asked, inner };
    };
    const first = await watch(new BugTracer());
    const found = await opsAfterBugs(first, watch);
    if (found === undefined) return undefined;
    ops.push(...found);
    if (first.inner === undefined) break;
    data = first.inner;
  }
  return ops;
}

interface Watched {
  readonly bugs: BugTracer["bugs"];
  /** The operations that the real execution has asked for too. */
  readonly asked: BugTracer["asked"];
  readonly inner: Settings["data"] | undefined;
}

async function opsAfterBugs(
  { bugs, asked }: Watched,
  watch: (tracer: BugTracer) => Promise<Watched>,
): Promise<string[] | undefined> {
  if (bugs.size === 0) return undefined;
  const counts = new Map([...bugs.keys()].map((path) => [path, 0]));
  const lastFirst = asked.toReversed().filter(({ scope: { path } }) => {
    const count = counts.get(path) ?? scopeOpsMax;
    counts.set(path, count + 1);
    return count < scopeOpsMax;
  });
  const ticks = lastFirst.toReversed();
  if (ticks.length === 0) return [];
  // The highest time stays unused, because an error that was made before the replays has its frames in all of them.
  const lastTime = ticks.length + 1;
  const times = new Map([...bugs].map(([path, errors]) => [path, errors.map(() => 0)]));
  for (let bit = 0; 2 ** bit <= lastTime + 1; bit++) {
    const shown = (await watch(new BugTracer(new Set(ticks.map(({ op }) => op)), bit))).bugs;
    for (const [path, known] of times) {
      const withBit = known.map((time, at) => (shown.get(path)?.[at] ? time + 2 ** bit : time));
      times.set(path, withBit);
    }
  }
  const timeOf = (path: string) => Math.min(...(times.get(path) ?? []).filter((time) => time > 0));
  if ([...times.keys()].every((path) => timeOf(path) > lastTime)) return undefined;
  return ticks.filter(({ scope }, at) => at + 1 >= timeOf(scope.path)).map(({ op }) => op);
}

/**
 * Another branch may have met a bug too, and may still wait in its `finally`. That shows only when the branch ends, so
 * its operations get empty answers. If such an answer causes an error, that error is later than every real operation.
 */
async function finishBranches(instance: Instance, tracer: BugTracer): Promise<void> {
  const { run } = instance;
  const scopes = new Map(tracer.asked.map(({ op, scope }) => [op, scope]));
  let answers = 0;
  tracer.isFinishing = true;
  // The timeout of a scope is older than the operations in it, and must not end them.
  for (const [op, scope] of [...scopes].toReversed()) {
    const ops = [op];
    for (let left = answersMax.branch; ops.length > 0 && left > 0 && answers < answersMax.replay;) {
      const open = waitingAt(run, ops.pop() as string);
      const entry = open && answerFor(run, open);
      if (open === undefined || entry === undefined) continue;
      const known = tracer.asked.length;
      reopen(run, scope);
      await instance.turns.run(() => instance.answer({ open, entry }));
      ops.push(...tracer.asked.slice(known).map((asked) => asked.op));
      left -= 1;
      answers += 1;
    }
  }
}

function waitingAt({ open, code }: Run, op: string): Open | undefined {
  return open.get(op) ?? code.stopped.get(op);
}

function answerFor(run: Run, open: Open): JournalEntry | undefined {
  const { op, is } = open;
  if (open.kind === "step") return run.durable.ended.get(op) ?? { op, is, value: null };
  if (open.kind !== "select") return undefined;
  const timer = open.cases.findIndex(({ Op }) => Op === caseOps.time);
  const isTimer = timer >= 0;
  return { op, is, at: run.code.clock.latestMs, case: Math.max(timer, 0), ...(!isTimer && { data: { value: null } }) };
}
