/**
 * The retry of a failed run, without its requests. The caller makes them in this order:
 *
 * 1. {@link planRetry}, then retry the children that the plan names.
 * 2. Lock the run, store its {@link repairTimer}, and delete `plan.channels` and the run's own channels.
 * 3. Store {@link retriedData} with {@link retriedSelects}, and cancel the timer.
 */
import { isPromiseOf, ownerOf, permitChannel, resultChannel } from "./names.js";
import type { SelectBody } from "./requests.js";
import { rollBack } from "./rollback.js";
import { layouts, repairSelect, startSelect, type RunningData, type WrittenError } from "./run.js";
import { interruption, startNow } from "./start.js";

export interface FailedRun {
  readonly id: string;
  /** With its whole journal. */
  readonly data: RunningData;
  readonly error: WrittenError;
  readonly undone: true | undefined;
}

export interface RetryPlan {
  readonly run: FailedRun;
  readonly from: string | undefined;
  readonly rollback: NonNullable<ReturnType<typeof rollBack>>;
  /** Called runs whose results the code waits for again. */
  readonly children: readonly string[];
  /** Called runs that may have failed too. */
  readonly calls: readonly string[];
  /** Closed channels that must go, so that others can wait there again. */
  readonly channels: readonly string[];
}

/**
 * @param from the name of a step or a called run. Default: the one that failed, or the first one if the run has undone its work
 * @returns undefined if the journal has no such name
 */
export function planRetry(run: FailedRun, from: string | undefined): RetryPlan | undefined {
  const { id, data, error, undone } = run;
  const rollback = rollBack(data, error, from ?? undone);
  if (rollback === undefined) return undefined;
  const { awaited, calls } = (from ?? undone) ? { awaited: [], calls: [] } : rollback;
  const children = awaited.flatMap((chan) => {
    const child = ownerOf(chan);
    return child !== undefined && chan === resultChannel(child) ? child : [];
  });
  const channels = [permitChannel(id, data), ...rollback.awaited.filter((chan) => isPromiseOf(id, chan))];
  return { run, from, rollback, children, calls, channels };
}

/** @param children says for each of `plan.children` whether it goes on. If not, the run starts another one. */
export function retriedData(
  { run: { data: old, undone }, from, rollback: { at, journal, loops } }: RetryPlan,
  children: Readonly<Record<string, boolean>>,
  { nowMs, newSeed }: { readonly nowMs: number; readonly newSeed: () => string },
): RunningData {
  const { round = 0, keys = 0 } = old.retried ?? {};
  return {
    ...old,
    ...(old.slct === layouts.whole && { slct: layouts.extended }),
    ...(undone && from === undefined && { seed: newSeed() }),
    ...((from ?? undone) && old.received && { received: old.received.filter(({ Op }) => Op === 1) }),
    // The schema has refused the input, and a replay would not check it again.
    journal: old.raw && journal.every(({ op }) => op === startSelect) ? [] : journal,
    loops,
    retried: {
      round: round + 1,
      keys: from === undefined ? keys : round + 1,
      at: nowMs,
      attempts: old.lastAttempt ?? 0,
    },
    gaps: { at, children },
  };
}

export function retriedSelects(id: string, data: RunningData): SelectBody[] {
  return [startNow, interruption({ id, data })];
}

/** If the caller dies while it holds an ended run, this timer fires, and a worker closes the result again. */
export function repairTimer(stateVersion: number, afterMs: number): SelectBody & { readonly ID: string } {
  return { ID: `${repairSelect} ${stateVersion}`, Cases: [{ Op: 3, After: afterMs }] };
}
