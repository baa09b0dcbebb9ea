/**
 * The work that a rewind repeats although the journal has no entry for it: steps that have not ended, and finished iterations.
 */
import { hasUnknownAborts } from "./unknown.ts";
import { cancelSelect } from "../../../protocol/frozen/names.ts";
import { hasHadWorker, leasedSteps } from "../amend.ts";
import { isOperation, readAs } from "../../format/format.ts";
import { follows, positionOf, stepNameIn } from "../../format/operation.ts";
import {
  completion,
  type AbortedStep,
  type JournalEntry,
  type LeaseStep,
  type LoopFrame,
  type Received,
} from "../../format/run.ts";
import { awaitedIn, unfinishedIn } from "./children.ts";
import type { Rewind } from "./rewind.ts";
import { failedIn, receivedByLoops, withFailedIterations } from "./values.ts";

/** The steps that the code has aborted after they had begun, and that it now asks for again. */
export function abortedAgain({ data, journal, aside, way }: Rewind): AbortedStep[] {
  const kept = new Set(journal.map(({ op }) => op));
  const settled = new Set(way === "repeat" ? [] : data.ended?.map(({ op }) => op));
  const repeats = ({ op, after }: AbortedStep) => !kept.has(op) && !kept.has(after) && !settled.has(op);
  const steps = (data.aborted ?? []).filter((step) => repeats(step) && !aside.has(step.op));
  // The failure that a run compensates stays, and so the steps that it has aborted do not execute again.
  return steps.filter((step) => way !== "compensate" || step.after === completion);
}

/**
 * The steps that were open when an interruption ended a run with a bug. The retry that compensates drops their records,
 * and aborts them in a replay, which notes nothing.
 */
export function abortedByBrokenEnd({ data, journal, open, aside, way }: Rewind): AbortedStep[] {
  if (way !== "compensate" || journal.at(-1)?.op !== cancelSelect) return [];
  const noted = new Set(data.aborted?.map(({ op }) => op));
  const lost = new Set(data.ended?.filter(isLost).map(({ op }) => op));
  const steps = open.filter(({ op, is }) => stepNameIn(is) !== undefined && !noted.has(op) && !aside.has(op));
  return steps.map(({ op, is }) => ({ op, is, after: cancelSelect, ...(lost.has(op) && { once: true as const }) }));
}

/** A step that was also aborted has that error as its cause. */
function isLost(entry: JournalEntry): boolean {
  const { code, cause } = readAs(entry, "step")?.error ?? {};
  return code === "worker_died" || cause?.code === "worker_died";
}

/** `isLost` is set if the worker of the step has died. */
type OnceStep = Pick<JournalEntry, "op" | "is"> & { readonly isLost?: true };

/** The steps with one attempt that may have had their effect, and that execute again with their old keys. */
export function onceAgain(plan: Rewind): OnceStep[] {
  if (plan.way === "repeat") return [];
  const steps = [...abortedAgain(plan).filter(({ once }) => once), ...lostBehindFailure(plan)];
  return steps.filter(({ op }, at) => steps.findIndex((one) => one.op === op) === at);
}

/** The error of a run names only its first failure, so nobody may have seen the loss of these steps. */
function lostBehindFailure({ data, way, removed, aside }: Rewind): OnceStep[] {
  const [first] = removed;
  if (way !== "continue" || first === undefined || isLost(first)) return [];
  const settled = new Set(data.ended?.map(({ op }) => op));
  return removed
    .filter((entry) => isLost(entry) && !settled.has(entry.op) && !aside.has(entry.op))
    .map(({ op, is }) => ({ op, is, isLost: true }));
}

export interface OpenStep {
  readonly op: string;
  /** Undefined if only a lease names the step, and a codec hides the name there. */
  readonly name: string | undefined;
  /**
   * The step has a result that the journal lacks, for example because the code has thrown a bug after it got the
   * result.
   */
  readonly hasResult: boolean;
}

/**
 * The steps that have no journal entry, and execute again. A run that continues does not repeat a step whose outcome it
 * has kept in `ended`.
 */
export function openSteps({ view, data, open, aside, way }: Rewind): OpenStep[] {
  const recorded = new Set(data.journal.map(({ op }) => op));
  const ended = new Map(data.ended?.map((entry) => [entry.op, entry]));
  const leased = reportedSteps({ view, data }).filter(({ op }) => !recorded.has(op));
  const names = new Map(leased.map((step) => [step.op, "is" in step ? stepNameIn(step.is) : undefined]));
  for (const { op, is } of open) if (stepNameIn(is) !== undefined) names.set(op, stepNameIn(is));
  const again = [...names].filter(([op]) => way === "repeat" || aside.has(op) || !ended.has(op));
  return again.map(([op, name]) => ({ op, name, hasResult: readAs(ended.get(op), "step")?.result !== undefined }));
}

/** The steps that the last worker has named in its lease. A termination ends that lease. */
function reportedSteps({ view, data }: Pick<Rewind, "view" | "data">): readonly LeaseStep[] {
  const hidden = (view.done?.hiddenSteps ?? []).filter(({ turn }) => turn === data.turn);
  return [...leasedSteps(view.state, data), ...hidden];
}

/**
 * Whether the rewind may repeat a step that it cannot list. A step can begin without a write, so a worker that holds
 * the run, or has died while it held the run, may have begun an unrecorded step.
 */
export function mayHideStep(plan: Rewind): boolean {
  const { state, done } = plan.view;
  const hadWorker = done === undefined ? hasHadWorker(state) : done.hadWorker === true;
  if (hadWorker && mayBeUnreported(plan)) return true;
  return plan.way !== "compensate" && hasUnknownAborts(plan.data, done !== undefined);
}

/**
 * Whether the worker may have begun a step that it has not reported. It begins the steps in `next` without a write, and
 * can do so while another step is in backoff.
 */
function mayBeUnreported(plan: Rewind): boolean {
  const { begun = [], next = [] } = plan.data;
  const open = openSteps(plan).map(({ op }) => `${positionOf(op)} `);
  if (open.length === 0) return true;
  const hasReported = begun.length + reportedSteps(plan).length > 0;
  return !hasReported && next.some((step) => !open.some((position) => step.startsWith(position)));
}

/**
 * Whether the rewind gives new keys to steps that an earlier retry was to repeat with their old ones. That retry has
 * removed their entries, and the run has not reached them since, for example because it waits at a limit.
 */
export function overtakesRetry(plan: Rewind): boolean {
  const { retried, journal, seed } = plan.data;
  if (plan.way !== "repeat" || retried === undefined || retried.keys === retried.round) return false;
  const isSince = ({ op, t = Infinity, ms = 0 }: JournalEntry) => isOperation(op) && t + ms >= retried.at;
  const awaited = awaitedIn(plan.open);
  const awaitsChild = unfinishedIn(seed, journal).some(({ id }) => awaited.has(id));
  const { status } = plan.view;
  const hasEndedByItself =
    status === "completed" || (status === "failed" && journal.every(({ op }) => op !== cancelSelect));
  return !journal.some(isSince) && !awaitsChild && !hasEndedByItself && openSteps(plan).length === 0;
}

/**
 * Whether a timeout or a cancellation may have ended the run before it had repeated all that an earlier rewind has
 * dropped. That work has left the journal, and the run does it with new keys when it continues.
 */
export function mayResumeRepetition({ data, removed, way }: Rewind): boolean {
  const { keys = 0 } = data.retried ?? {};
  return way === "continue" && keys > 0 && removed.some(({ op }) => op === cancelSelect);
}

/**
 * The running loops that may begin again. Only the worker finds out whether the code reaches a loop of another branch
 * before the point. So the result has each loop that began after the point and has no entry in the part that stays.
 */
export function droppedLoops(plan: Rewind): Map<string, LoopFrame> {
  const { data, journal, removed, loops, aside, way } = plan;
  const [first] = removed;
  const frames = Object.entries({ ...reenteredLoops(plan), ...data.loops, ...loops });
  if (way !== "repeat") return new Map(frames.filter(([op]) => aside.has(op)));
  const pointMs = (first?.t ?? -Infinity) + (first?.ms ?? 0);
  // A failed iteration is stored at the end of its loop, so the rewind also removes its entries from before the point.
  const early = removed.filter((entry) => entry.op.includes("@") && (entry.t ?? Infinity) + (entry.ms ?? 0) < pointMs);
  const stays = (loop: string, { t = Infinity }: LoopFrame) => {
    if (!(loop in loops)) return false;
    const isReached = t < pointMs && !early.some(({ op }) => follows(loop, op));
    return !first || isReached || [...journal, first].some(({ op }) => op.startsWith(`${loop}@`));
  };
  return new Map(frames.filter(([op, frame]) => !stays(op, frame)));
}

/** The frames of the failed loops that the plan has replaced with their last iterations. */
function reenteredLoops({ data, journal, removed, compensating }: Rewind): Record<string, LoopFrame> {
  if (!data.journal.some(failedIn)) return {};
  const whole = new Set(withFailedIterations([...journal, ...removed, ...compensating]).map(({ op }) => op));
  const frames = withFailedIterations(data.journal).flatMap((entry) => {
    const failed = failedIn(entry);
    return failed && !whole.has(entry.op) ? Object.entries({ [entry.op]: failed.frame, ...failed.loops }) : [];
  });
  return Object.fromEntries(frames);
}

/** The loops that certainly begin again, both running and ended ones, by their operations. */
export function repeatedLoops(plan: Rewind): Map<string, Received> {
  const { removed, compensating, loops, aside, way } = plan;
  const point = removed[0]?.op ?? "";
  const running = [...droppedLoops(plan)].filter(([op]) => !(op in loops) || follows(op, point));
  const entries = way === "repeat" ? [...removed, ...compensating] : removed.filter(({ op }) => aside.has(op));
  return new Map([...running, ...receivedByLoops(withFailedIterations(entries))]);
}

export function isInside(op: string, loops: ReadonlyMap<string, unknown>): boolean {
  return [...loops.keys()].some((loop) => op.startsWith(`${loop}@`));
}

/**
 * The dropped starts of children. For finished iterations, the result has only the starts that the timeline still
 * shows.
 */
export function droppedStarts(plan: Rewind): JournalEntry[] {
  const loops = repeatedLoops(plan);
  const past = (plan.data.past?.entries ?? []).filter(({ op }) => isInside(op, loops)) as JournalEntry[];
  return withFailedIterations([...past, ...plan.removed, ...plan.compensating]).filter(
    ({ child }) => child !== undefined,
  );
}
