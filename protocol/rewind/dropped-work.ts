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

/** The steps that were due, running or in backoff. With a codec, the lease that tells of a step hides its name. */
export function openSteps({ seen, data, open }: Rewind): { readonly op: string; readonly name: string | undefined }[] {
  const recorded = new Set(data.journal.map(({ op }) => op));
  const leased = leasedSteps(seen.state, data).filter(({ op }) => !recorded.has(op));
  const steps = new Map(leased.map((step) => [step.op, "is" in step ? stepNameIn(step.is) : undefined]));
  for (const { op, is } of open) if (stepNameIn(is) !== undefined) steps.set(op, stepNameIn(is));
  return Array.from(steps, ([op, name]) => ({ op, name }));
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
