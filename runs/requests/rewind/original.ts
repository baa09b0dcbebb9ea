/**
 * Finds out whether the original of a fork has compensated work on which the fork relies. The journal of the fork does
 * not show that, because only the original has the compensations for the copied steps.
 */
import { childrenIn } from "../../rules/rewind/children.js";
import { droppedStarts } from "../../rules/rewind/dropped-work.js";
import { rewind, type Rewind } from "../../rules/rewind/rewind.js";
import { copiedLength, isWork, spentChildRisk, spentChildren, type Risk } from "../../rules/rewind/risks.js";
import type { RunView } from "../../views/summary.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { ignoring, loadRun, stateOf } from "../states.js";
import { journalOf } from "./children.js";

/** How far the search goes back from a fork of a fork. */
const originalsMax = 10;

/** Finishing a compensation uses no result, so it has no such risk. */
export async function risksOfOriginals(service: StateApi, plan: Rewind): Promise<Risk[]> {
  if (plan.way === "compensate") return [];
  const risks: Risk[] = [];
  let fork = plan;
  let copied = plan.journal.slice(0, copiedLength(plan.data, plan.journal));
  for (let level = 0; level < originalsMax; level++) {
    const original = await originalOf(service, fork.view);
    if (original === undefined) break;
    const inherited = copiedLength(original.data, copied);
    if (copied.slice(inherited).some(isWork) && hasCompensatedSince(original, fork))
      risks.push(compensatedRisk(plan.view, original.view));
    risks.push(...(await risksOfShared(service, plan, original)));
    copied = copied.slice(0, inherited);
    fork = original;
  }
  return risks;
}

/** The plan for a retry of the original, which tells what that run has compensated. */
async function originalOf(service: StateApi, { run, space, state }: RunView): Promise<Rewind | undefined> {
  const id = run?.retried?.forkOf;
  if (id === undefined) return undefined;
  const view = await loadRun(service, space + id).catch(ignoring("not_found", "forbidden"));
  // A run that was created after the fork is not its original. It only has the same ID.
  if (view === undefined || view.state.CreatedAt > state.CreatedAt) return undefined;
  const data = await journalOf(service, view);
  const plan = data && rewind(view, data, { verb: "retry" });
  return typeof plan === "string" ? undefined : plan;
}

function hasCompensatedSince({ view, data, hasCompensated }: Rewind, fork: Rewind): boolean {
  // A fork has the seed of its original, and a run gets a new seed only if it starts over after its compensations.
  if (data.seed !== fork.data.seed) return true;
  // If the original had ended before the fork, the user has accepted this risk with "force".
  const hadEnded = view.done !== undefined && view.state.UpdatedAt < fork.view.state.CreatedAt;
  return hasCompensated && !hadEnded;
}

function compensatedRisk({ state }: RunView, original: RunView): Risk {
  const { ID } = original.state;
  return {
    kind: "compensated",
    why: `${state.ID} has copied results from ${ID}, and that run has compensated its work since. So that work may be reversed.`,
    advice: 'To do that work again, give "from" with "start".',
  };
}

/** The risks of the children that the original has compensated, and that the repeated code of the fork would find. */
async function risksOfShared(service: StateApi, plan: Rewind, original: Rewind): Promise<Risk[]> {
  const { space, state } = original.view;
  const repeated = new Set(childrenIn(plan.data.seed, droppedStarts(plan)).map(({ id }) => id));
  const ids = spentChildren(original).flatMap((id) => (repeated.has(id) ? space + id : []));
  const children = await inGroups(service, ids, (own, id) => stateOf(own, id));
  // A later run with the ID of such a child has done the work again.
  return children.flatMap((child) =>
    child?.Status === "done" && child.CreatedAt <= state.UpdatedAt ? spentChildRisk(original, child.ID) : [],
  );
}
