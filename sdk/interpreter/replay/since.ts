/**
 * `p.since`: whether a run takes the new branch of a version, or keeps the old branch. The names here call a branch a
 * "way".
 *
 * A call has no operation and no entry, so it can be deleted later. Only the move of a run to a newer version notes
 * something: the calls that the run had passed. The move ends with its first commit, and no step begins before that.
 */
import type { RunningData } from "../../../runs/format/run.ts";
import { isOlder } from "../../../protocol/serves.ts";
import type { Move } from "../origin.ts";
import type { OlderWay } from "../rewind/probe.ts";
import type { Run } from "../run.ts";
import { lastOp, type Scope } from "../scope.ts";

export function takesNewWay(run: Run, scope: Scope, version: string): boolean {
  const at = lastOp(scope);
  let way = run.durable.older.find((one) => one.version === version && at.startsWith(iterationOf(one.at)));
  if (way === undefined) {
    if (!hasPassed(run, version)) return true;
    way = { version, at };
    run.durable.older = [...run.durable.older, way];
  }
  const { probe } = run;
  if (probe && !probe.older.has(way)) probe.older.set(way, probe.asked.size);
  return false;
}

/** The move of the run to this version. Undefined once a commit has stored it. */
export function moveOf(run: Run): Move | undefined {
  const { origin } = run;
  return run.commits.turns === origin.data.turn ? origin.move : undefined;
}

/** Whether the code of `version` has the changes that came with `since`. */
export function hasChangesOf(version: string, since: string): boolean {
  return version === since || isOlder(since, version);
}

/** Lets the next iteration of this loop take the new branches. */
export function forgetOlderWays(run: Run, loop: string): void {
  if (run.durable.older.length > 0)
    run.durable.older = run.durable.older.filter(({ at }) => !at.startsWith(`${loop}@`));
}

/**
 * Adds the old branches that a probe has taken to the data with which the run will continue. The probe may have finished
 * an iteration, and so forgotten its branches, while that iteration is still open in the data.
 */
function withProbedWays({ probe, durable }: Run, data: RunningData): RunningData {
  const open = new Set(Object.entries(data.loops ?? {}).map(([loop, { n }]) => `${loop}@${n}.`));
  const inOpen = [...(probe?.older.keys() ?? [])].filter(({ at }) => open.has(iterationOf(at)));
  return withWays(data, [...new Set([...(data.older ?? []), ...durable.older, ...inOpen])]);
}

function withWays(data: RunningData, older: readonly OlderWay[]): RunningData {
  return { ...data, older: older.length > 0 ? older : undefined };
}

/**
 * Gives the data of a retry, reset or fork the old branches that it needs. Steps that keep their idempotency keys need
 * all of them. With new keys, an old branch stays only if the run keeps something that the code has asked for after the
 * call.
 * @param probed the run after its last replay without effects
 */
export function withOlderWays(probed: Run, given: RunningData): RunningData {
  const { probe, origin } = probed;
  const data = withProbedWays(probed, given);
  if (probe === undefined || data.older === undefined || !hasNewKeys(origin.data)) return data;
  const kept = new Set([...data.journal.map(({ op }) => op), ...Object.keys(data.loops ?? {})]);
  const lastKept = [...probe.asked.keys()].findLastIndex((op) => kept.has(op));
  const needed = data.older.filter((way) => (probe.older.get(way) ?? Infinity) <= lastKept);
  return withWays(data, needed);
}

/**
 * Whether the rewind that a worker completes repeats work with new idempotency keys. A run that has compensated its
 * work begins again with another seed.
 */
export function hasNewKeys({ retried, gaps }: RunningData): boolean {
  return !retried?.isOwed && (retried?.keys === retried?.round || gaps?.at === 0);
}

/** Whether code without the changes of `version` has passed this point, or may have. */
function hasPassed(run: Run, version: string): boolean {
  const from = passedBy(run);
  return from !== undefined && !hasChangesOf(from, version);
}

/** The earlier version whose code has passed this point, or may have. */
export function passedBy(run: Run): string | undefined {
  const move = moveOf(run);
  return move && (run.isReplay || move.isAhead) ? move.from : undefined;
}

/** The prefix of the iteration around an operation, such as `4@17.` for `4@17.2`. It is empty outside of loops. */
export function iterationOf(op: string): string {
  return /^.*@\d+\./.exec(op)?.[0] ?? "";
}
