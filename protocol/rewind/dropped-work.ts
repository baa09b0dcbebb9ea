/**
 * The work that a rewind repeats although the journal has no entry for it: steps that have not ended, and finished iterations.
 */
import { leasedSteps } from "../amend.js";
import { readAs } from "../format.js";
import { isInboxOf } from "../names.js";
import { caseOps, stepNameIn } from "../operation.js";
import type { AbortedStep, JournalEntry, LoopFrame, PastEntry, Received } from "../run.js";
import type { Rewind } from "./rewind.js";
import { exchangeIn } from "./values.js";

/** The steps that the code has aborted after they had begun, and that it now asks for again. */
export function abortedAgain({ data, journal, way }: Rewind): AbortedStep[] {
  const kept = new Set(journal.map(({ op }) => op));
  const settled = new Set(way === "continue" ? data.ended?.map(({ op }) => op) : []);
  const repeats = ({ op, after }: AbortedStep) => !kept.has(op) && !kept.has(after) && !settled.has(op);
  return way === "compensate" ? [] : (data.aborted ?? []).filter(repeats);
}

export interface OpenStep {
  readonly op: string;
  /** With a codec, the lease that tells of a step hides its name. */
  readonly name: string | undefined;
  /** It has a result that the journal lacks, for example because the code has met a bug with that. */
  readonly hasResult: boolean;
}

/** The steps that have no entry, and execute again. A run that continues gets the outcomes that it has kept of them. */
export function openSteps({ seen, data, open, way }: Rewind): OpenStep[] {
  const recorded = new Set(data.journal.map(({ op }) => op));
  const ended = new Map(data.ended?.map((entry) => [entry.op, entry]));
  const leased = leasedSteps(seen.state, data).filter(({ op }) => !recorded.has(op));
  const names = new Map(leased.map((step) => [step.op, "is" in step ? stepNameIn(step.is) : undefined]));
  for (const { op, is } of open) if (stepNameIn(is) !== undefined) names.set(op, stepNameIn(is));
  const again = [...names].filter(([op]) => way === "repeat" || !ended.has(op));
  return again.map(([op, name]) => ({ op, name, hasResult: readAs(ended.get(op), "step")?.result !== undefined }));
}

/** A step can begin without a write. So a worker that holds the run, or has died with it, may be in one of which nothing tells. */
export function mayHideStep(plan: Rewind): boolean {
  const { state, done } = plan.seen;
  const hasHadWorker = state.Status === "running" || (state.Attempt ?? 0) > 0;
  return done === undefined && hasHadWorker && openSteps(plan).length === 0;
}

/**
 * The running loops that may begin again. Only the worker finds out whether the code reaches a loop of another branch before the
 * point. So this has each loop that has nothing in the part that stays, and that did not begin before the point.
 */
export function droppedLoops({ data, journal, removed: [first], loops, way }: Rewind): Map<string, LoopFrame> {
  if (way !== "repeat") return new Map();
  const pointMs = (first?.t ?? -Infinity) + (first?.ms ?? 0);
  const stays = (loop: string, { t = Infinity }: LoopFrame) => {
    if (!(loop in loops)) return false;
    return !first || t < pointMs || [...journal, first].some(({ op }) => op.startsWith(`${loop}@`));
  };
  return new Map(Object.entries({ ...data.loops, ...loops }).filter(([op, frame]) => !stays(op, frame)));
}

/** The starts of children in the finished iterations of the loops that begin again, as far as the timeline has kept them. */
export function startsOfIterations(plan: Rewind): JournalEntry[] {
  const { data, removed, loops, way } = plan;
  const point = removed[0]?.op ?? "";
  const running = [...droppedLoops(plan).keys()].filter((op) => !(op in loops) || follows(op, point));
  const ended = way === "repeat" ? removed.filter((entry) => readAs(entry, "loop")).map(({ op }) => op) : [];
  const isInside = (op: string) => [...running, ...ended].some((loop) => op.startsWith(`${loop}@`));
  return (data.past?.entries ?? []).filter(({ op, child }) => child !== undefined && isInside(op)) as JournalEntry[];
}

/** Whether the branch of `point` asks for `op`, or for the operation around it, after `point`. */
function follows(op: string, point: string): boolean {
  const branch = point.slice(0, point.lastIndexOf(".") + 1);
  return op.startsWith(branch) && Number.parseInt(op.slice(branch.length)) > Number(point.slice(branch.length));
}

/** Workers up to 0.4 have not noted what the finished iterations of a loop have received. The timeline has their last signals. */
export function unnotedSignals({ seen, data }: Rewind, loops: ReadonlyMap<string, Received>): number {
  const unnoted = [...loops].filter(([, { received, lostValues }]) => (received ?? lostValues) === undefined);
  const isSignal = (entry: PastEntry) => {
    const exchange = readAs(entry, "wait") && exchangeIn(entry as JournalEntry);
    return exchange?.Op === caseOps.recv && isInboxOf(seen.ownId, String(exchange.Chan));
  };
  const isInside = ({ op }: PastEntry) => unnoted.some(([loop]) => op.startsWith(`${loop}@`));
  return data.past?.entries.filter((entry) => isInside(entry) && isSignal(entry)).length ?? 0;
}
