/**
 * Finds the open runs, at any depth, that would work next to their successors after a rewind. This changes nothing.
 *
 * The search goes down through the journals. If one of them does not name all the children of its run, a second search
 * goes up from the open runs of the namespace.
 */
import { isMessage, repairsChannel } from "../../../../protocol/names.ts";
import { ancestryMax, originsOf } from "../../../format/repairs/ancestry.ts";
import { childrenIn, hasForgottenChildren, isInterrupted } from "../../../rules/rewind/children.ts";
import { repeatedLoops } from "../../../rules/rewind/dropped-work.ts";
import type { Rewind } from "../../../rules/rewind/rewind.ts";
import type { RunView } from "../../../views/summary.ts";
import type { StateApi } from "../../service.ts";
import { hasEnded, ignoring } from "../../states.ts";
import { Descendants, isAtOrBelow, searchAtMost } from "./descendants.ts";
import { repeatedRuns, startsIn } from "../repeated-runs.ts";

/** The IDs have no namespace. */
export interface OpenDescendants {
  /** A repair of its own has opened such a run again, after its parent had got its outcome. */
  readonly reopened: string[];
  readonly others: string[];
  /** The namespace has too many open runs, so the lists may lack runs below this one. */
  readonly unsearched?: string | undefined;
}

/** The search from below reads at most this many open runs. */
const openSearchedMax = 2000;

/** @param shared the children on which other runs rely. They are left out, with all runs below them */
export async function openDescendants(
  service: StateApi,
  plan: Rewind,
  shared: ReadonlySet<string>,
): Promise<OpenDescendants> {
  const { view, data, removed, compensating } = plan;
  const starts = startsIn(view.ownId, data.seed, removed).filter(({ id }) => !shared.has(id));
  const found: OpenDescendants = { reopened: [], others: [] };
  const seen = new Set<string>();
  const hiding = new Map<string, Hiding>();
  if (repeatedLoops(plan).size > 0 && hasForgottenChildren(data)) hiding.set(view.ownId, { isEncoded: false });
  for await (const { start, view: own, isFound, isHiding } of repeatedRuns(service, view.space, starts)) {
    if (isHiding && !isFound) hiding.set(start.id, { isEncoded: own?.codec !== undefined });
    if (own === undefined || isFound) continue;
    seen.add(start.id);
    if (!start.isNamed && !hasEnded(own)) (start.hasOutcome ? found.reopened : found.others).push(start.id);
  }
  if (hiding.size === 0) return found;

  const query = { prefix: view.space, status: "open" };
  const mayBeHidden = filterOfHidden(hiding);
  const pick = (one: RunView) => (seen.has(one.ownId) || !mayBeHidden(one) ? undefined : candidateOf(one));
  const candidates = await searchAtMost(service, view, { query, statesMax: openSearchedMax }, pick);
  const descendants = new Descendants(service, plan);
  // A rewind must not cancel a refund.
  const spared = new Set([...shared, ...childrenIn(data.seed, compensating).map(({ id }) => id)]);
  for (const { id, isRepaired } of candidates.found) {
    if ((await descendants.isRepeated(id)) !== "yes") continue;
    if (spared.size > 0 && (await isAtOrBelow(service, view.space, id, spared))) continue;
    // No journal tells whether the parent had got an outcome, so each repair of the run counts as a reopening.
    const isReopened = isRepaired ?? (await hasRecordOfRepair(service, view.space + id));
    (isReopened ? found.reopened : found.others).push(id);
  }
  return { ...found, unsearched: candidates.isComplete ? undefined : [...hiding.keys()][0] };
}

/** A repeated run whose journal is missing, is hidden by a codec, or has forgotten children. */
interface Hiding {
  readonly isEncoded: boolean;
}

/** Leaves out most unrelated runs without a further read. */
function filterOfHidden(hiding: ReadonlyMap<string, Hiding>): (view: RunView) => boolean {
  const hasEncoded = [...hiding.values()].some(({ isEncoded }) => isEncoded);
  return (view) => {
    const { run, ownId } = view;
    if (isMessage(ownId) || run?.task || (isInterrupted(view) && !run?.retried)) return false;
    if (run === undefined) return hasEncoded;
    const origins = originsOf(run);
    // A run does not always name all runs above it, for example in a deep tree.
    const isWorthReading = origins.length === ancestryMax || (origins.length > 0 && run.retried !== undefined);
    return isWorthReading || origins.some(({ parent }) => hiding.has(parent));
  };
}

/** `isRepaired` is undefined if a codec hides it. */
function candidateOf({ ownId, run }: RunView): { id: string; isRepaired: boolean | undefined } {
  return { id: ownId, isRepaired: run && run.retried !== undefined };
}

async function hasRecordOfRepair(service: StateApi, id: string): Promise<boolean> {
  return (await service.getChannel(repairsChannel(id)).catch(ignoring("forbidden"))) !== undefined;
}
