/**
 * Finds out whether the original of a fork has compensated work on which the fork relies. The journal of the fork does
 * not show that, because only the original has the compensations for the copied steps.
 */
import { childrenIn } from "../../rules/rewind/children.js";
import { droppedStarts } from "../../rules/rewind/dropped-work.js";
import { spentChildRisk, spentChildren } from "../../rules/rewind/reused-children.js";
import { rewind, type Rewind } from "../../rules/rewind/rewind.js";
import { copiedLength, epochOf, isWork, type Risk } from "../../rules/rewind/risks.js";
import type { JournalEntry } from "../../format/run.js";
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
    const work = copied.slice(inherited).filter(isWork);
    if (work.length > 0 && (hasCompensatedSince(original, fork) || hasDroppedSince(original, fork, work)))
      risks.push(compensatedRisk(plan.view, original.view, work));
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

/** A reset of the original leaves no trace of its compensations, so each reset that has dropped copied work counts. */
function hasDroppedSince({ data }: Rewind, fork: Rewind, work: readonly JournalEntry[]): boolean {
  const { keys = 0, at = 0 } = data.retried ?? {};
  if (keys === 0 || at < fork.view.state.CreatedAt) return false;
  const epochs = new Map(data.journal.map((entry) => [entry.op, epochOf(entry)]));
  return work.some((entry) => epochs.get(entry.op) !== epochOf(entry));
}

/** The journal does not say which results a compensation has reversed. So the message helps a person to judge that. */
function compensatedRisk({ state }: RunView, original: RunView, work: readonly JournalEntry[]): Risk {
  const { ID } = original.state;
  const last = work.at(-1)?.is;
  return {
    kind: "compensated",
    why: `${state.ID} has copied results from ${ID}, up to "${last}". That run has compensated or gone back since, so this work may be reversed.`,
    advice: 'If it is reversed, give "from" with "start", which repeats all steps.',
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
    child?.Status === "done" && child.CreatedAt <= state.UpdatedAt ? spentChildRisk(state.ID, child.ID) : [],
  );
}
