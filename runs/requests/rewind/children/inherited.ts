/**
 * A fork has copied the starts of children from its original, and so have the other forks of that run. This finds the
 * children that a rewind of the fork must leave to those runs, and changes nothing.
 */
import { prefixOf, typeOf } from "../../../../protocol/names.ts";
import { originsOf } from "../../../format/repairs/ancestry.ts";
import { childrenIn, isFoundAgain } from "../../../rules/rewind/children.ts";
import { droppedStarts } from "../../../rules/rewind/dropped-work.ts";
import type { Rewind } from "../../../rules/rewind/rewind.ts";
import { sharedFailureRisk, type Risk } from "../../../rules/rewind/risks.ts";
import type { RunView } from "../../../views/summary.ts";
import { originalsOf } from "../../forks/records.ts";
import { inGroups } from "../../repairs/repair.ts";
import type { StateApi } from "../../service.ts";
import { apart, hasEnded, ignoring } from "../../states.ts";
import { journalOf } from "./children.ts";
import { loadOther, searchAtMost } from "./descendants.ts";
import { neededByOriginals } from "../original.ts";

/** The search for other forks reads at most this many open runs of the type, and as many ended ones. */
const searchedMax = 2000;

/**
 * The dropped children whose starts a fork has only copied, and on which another open or completed run relies.
 *
 * @throws `too_large` if one of the copied children is open, and the search for the other forks is incomplete
 */
export async function sharedChildren(service: StateApi, plan: Rewind): Promise<Set<string>> {
  const { view, data } = plan;
  const shared = await neededByOriginals(service, plan);
  if (data.retried?.forkOf === undefined) return shared;
  const others = childrenIn(data.seed, droppedStarts(plan)).filter(({ id, isNamed }) => !isNamed && !shared.has(id));
  const found = await inGroups(service, others, async (own, { id }) => {
    const child = await loadOther(own, view.space + id);
    return child && child.run?.parent !== view.ownId ? [child] : [];
  });
  const copied = found.flat();
  if (copied.length === 0) return shared;
  const sinceMs = copied.reduce((first, { state }) => Math.min(first, state.CreatedAt), Infinity);
  const forks = await otherForks(service, view, sinceMs);
  for (const fork of forks.found) {
    const started = await apart(service, (own) => childIdsOf(own, view.space + fork));
    for (const { ownId } of copied) if (started.has(ownId)) shared.add(ownId);
  }
  const unsure = copied.find((child) => !hasEnded(child) && isFoundAgain(child) && !shared.has(child.ownId));
  if (forks.isComplete || unsure === undefined) return shared;
  const why = `${view.state.ID} has copied the start of ${unsure.state.ID}, and there are too many runs of its type to tell whether another fork needs that child.`;
  throw service.error("too_large", `${why} Cancel the child first, or let it end.`);
}

/** A run does not know its forks, so this reads the runs of its type. */
async function otherForks(service: StateApi, view: RunView, sinceMs: number) {
  const isOtherFork = (one: RunView) => one.run?.retried?.forkOf !== undefined && one.ownId !== view.ownId;
  const pick = (one: RunView) => (isOtherFork(one) && isFoundAgain(one) ? one.ownId : undefined);
  const search = (status: string) => {
    const query = { prefix: view.space + prefixOf(typeOf(view.ownId)), status, since: sinceMs };
    return searchAtMost(service, view, { query, statesMax: searchedMax }, pick);
  };
  const open = await search("open");
  const done = await search("done");
  return { found: [...open.found, ...done.found], isComplete: open.isComplete && done.isComplete };
}

async function childIdsOf(service: StateApi, id: string): Promise<Set<string>> {
  const view = await loadOther(service, id);
  const data = view && (await journalOf(service, view).catch(ignoring("not_found")));
  return new Set(data ? childrenIn(data.seed, data.journal).map((child) => child.id) : []);
}

/**
 * A rewind of a fork must not delete a run below one of its open originals, because a retry of that original lets the
 * run continue.
 *
 * @param deleted the children that make way for new ones, without their namespace
 */
export async function risksOfDeleting(service: StateApi, plan: Rewind, deleted: readonly string[]): Promise<Risk[]> {
  const { space, ownId } = plan.view;
  const originals = deleted.length > 0 ? await originalsOf(service, plan.view, plan.data.retried?.forkOf) : [];
  const risks: Risk[] = [];
  for (const original of originals.filter((one) => !hasEnded(one))) {
    // The fork may have started the child, and then only the journal of the original shows that it has found it.
    const found = await apart(service, (own) => childIdsOf(own, original.state.ID));
    const needed = await inGroups(service, deleted, async (own, id) => {
      const origins = originsOf((await loadOther(own, space + id))?.run ?? {});
      return found.has(id) || origins.some(({ parent }) => parent === original.ownId) ? [space + id] : [];
    });
    for (const child of needed.flat())
      risks.push(sharedFailureRisk({ fork: space + ownId, original: original.state.ID, child }));
  }
  return risks;
}
