/**
 * Finds out whether the original of a fork has compensated work on which the fork relies, and which children they
 * share. The journal of the fork does not show that, because only the original has the compensations for the copied steps.
 */
import { childrenIn, endedIn, isFoundAgain } from "../../rules/rewind/children.ts";
import { droppedStarts } from "../../rules/rewind/dropped-work.ts";
import { rewind, type Rewind } from "../../rules/rewind/rewind.ts";
import { copiedLength, epochOf, isWork, type Risk } from "../../rules/rewind/risks.ts";
import { seedMark } from "../../format/repairs/forks.ts";
import type { JournalEntry } from "../../format/run.ts";
import type { RunView } from "../../views/summary.ts";
import { noticesOf, originalsMax, originalsOf } from "../forks/records.ts";
import { repeatsOfForks } from "../forks/repeats.ts";
import { inGroups } from "../repairs/repair.ts";
import type { StateApi } from "../service.ts";
import { ignoring, loadRun } from "../states.ts";
import { journalOf } from "./children/children.ts";
import { loadOther } from "./children/descendants.ts";

interface Doubts {
  readonly risks: Risk[];
  /** These risks refuse nothing, such as those of deleted originals. */
  readonly warnings: Risk[];
}

/** The risks of a rewind for the run as a fork, and as an original. */
export async function doubtsOfOriginals(service: StateApi, plan: Rewind): Promise<Doubts> {
  const both = [await doubtsOfFork(service, plan), await repeatsOfForks(service, plan)];
  const risks = [...both.flatMap((one) => one.risks), ...(await risksOfTold(service, plan))];
  return { risks, warnings: both.flatMap(({ warnings }) => warnings) };
}

/**
 * The shared children that a fork has compensated, and whose results the original would get after its rewind. A worker
 * pauses only a fork for such a child.
 */
async function risksOfTold(service: StateApi, { view, data, journal, way }: Rewind): Promise<Risk[]> {
  const ended = endedIn(journal);
  const named = childrenIn(data.seed, data.journal).filter(({ id, isNamed }) => isNamed && !ended.has(id));
  if (way === "compensate" || data.retried?.forkOf !== undefined || named.length === 0) return [];
  const { reversals } = await noticesOf(service, view.state.ID);
  const risks = await inGroups(service, named, async (own, { id }) => {
    const told = reversals.findLast(({ children }) => children.includes(id));
    const child = told && (await own.getState(view.space + id));
    // A later run with the ID of such a child has done the work again.
    return child?.Status === "done" && told && child.CreatedAt <= told.t
      ? reversedChildRisk(view.space + told.by, child.ID)
      : [];
  });
  return risks.flat();
}

/** Both IDs have their namespace. */
function reversedChildRisk(fork: string, id: string): Risk {
  return {
    kind: "reused",
    why: `${fork} has compensated its work, and ${id} was part of that. It has its ID from the code, so it would not run again.`,
    advice: `Delete ${id} first, with \`slct state rm\`.`,
  };
}

/** The originals may no longer show a compensation that they have told the fork of. */
async function doubtsOfFork(service: StateApi, plan: Rewind): Promise<Doubts> {
  const { view, data, journal, way } = plan;
  const shown = await shownByOriginals(service, plan);
  const work = journal.slice(0, copiedLength(data, journal)).filter(isWork);
  if (shown.risks.length > 0 || way === "compensate" || work.length === 0) return shown;
  const { reversals } = await noticesOf(service, view.state.ID);
  const copiedEpochs = new Set([0, ...work.map(epochOf)]);
  const told = reversals.find(
    ({ seed, epochs }) => seed === seedMark(data.seed) && epochs.some((epoch) => copiedEpochs.has(epoch)),
  );
  if (told === undefined) return shown;
  return { risks: [copiedRisk(plan, { id: view.space + told.by, fate: "compensated" }, work)], warnings: [] };
}

/** Finishing a compensation uses no result, so it has no such risk. */
async function shownByOriginals(service: StateApi, plan: Rewind): Promise<Doubts> {
  const doubts: Doubts = { risks: [], warnings: [] };
  if (plan.way === "compensate") return doubts;
  let fork = plan;
  let copied = plan.journal.slice(0, copiedLength(plan.data, plan.journal));
  for (let level = 0; level < originalsMax; level++) {
    const forkOf = fork.view.run?.retried?.forkOf;
    if (forkOf === undefined) break;
    const id = fork.view.space + forkOf;
    const original = await originalOf(service, id, fork.view);
    const inherited = typeof original === "object" ? copiedLength(original.data, copied) : 0;
    const work = copied.slice(inherited).filter(isWork);
    const riskOf = (fate: Fate) => (work.length > 0 ? [copiedRisk(plan, { id, fate }, work)] : []);
    if (original === "replaced") doubts.risks.push(...riskOf(original));
    // Retention deletes every original in the end. A refusal would stop each later retry of its fork.
    if (original === "deleted") doubts.warnings.push(...riskOf(original));
    if (typeof original !== "object") break;
    if (hasCompensatedSince(original, fork) || hasDroppedSince(original, fork, work))
      doubts.risks.push(...riskOf("compensated"));
    copied = copied.slice(0, inherited);
    fork = original;
  }
  return doubts;
}

/** A plain resume is not refused, so each risk becomes a warning. If one is certain, the worker pauses the fork for it. */
export async function warningsForResume(service: StateApi, view: RunView): Promise<string[]> {
  if (view.run?.retried?.forkOf === undefined) return [];
  const plan = await retryPlanOf(service, view);
  if (plan === undefined) return [];
  const { risks, warnings } = await doubtsOfFork(service, plan);
  return [...risks, ...warnings].map(({ why }) => `${why} If it is reversed, reset ${view.state.ID} to its start.`);
}

/**
 * The dropped children whose starts a fork has only copied, and on which an open or completed original relies. The
 * fork must not cancel them.
 */
export async function neededByOriginals(service: StateApi, plan: Rewind): Promise<Set<string>> {
  const { view, data } = plan;
  if (data.retried?.forkOf === undefined) return new Set();
  const originals = await originalsOf(service, view, data.retried.forkOf);
  const children = childrenIn(data.seed, droppedStarts(plan)).filter(({ isNamed }) => !isNamed);
  const needed = await inGroups(service, children, async (own, { id }) => {
    const parent = (await loadOther(own, view.space + id))?.run?.parent ?? view.ownId;
    if (parent === view.ownId) return [];
    // The forks between the parent and this one have copied the start too.
    const at = originals.findIndex(({ ownId }) => ownId === parent);
    const users = at < 0 ? [...originals, await loadOther(own, view.space + parent)] : originals.slice(0, at + 1);
    return users.some((user) => user !== undefined && isFoundAgain(user)) ? [id] : [];
  });
  return new Set(needed.flat());
}

/** The plan for a retry of the original, which tells what that run has compensated. */
async function originalOf(
  service: StateApi,
  id: string,
  fork: RunView,
): Promise<Rewind | "replaced" | "deleted" | undefined> {
  const view = await loadRun(service, id).catch(ignoring("not_found", "forbidden"));
  if (view === undefined) return "deleted";
  // A run that was created after the fork is not its original. It only has the same ID.
  if (view.state.CreatedAt > fork.state.CreatedAt) return "replaced";
  return retryPlanOf(service, view);
}

async function retryPlanOf(service: StateApi, view: RunView): Promise<Rewind | undefined> {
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

const fates = {
  compensated: "That run has compensated or gone back since, so this work may be reversed.",
  replaced: "A later run has that ID now, so nobody can tell whether the original has reversed this work.",
  deleted: "That run is deleted or cannot be read, so nobody can tell whether it has reversed this work.",
};

type Fate = keyof typeof fates;

/** The journal does not say which results a compensation has reversed. So the message helps a person to judge that. */
function copiedRisk(
  { view: { state }, request }: Rewind,
  original: { readonly id: string; readonly fate: Fate },
  work: readonly JournalEntry[],
): Risk {
  const last = work.at(-1)?.is;
  const isFromAnOption = request.verb === "retry" || request.verb === "fork";
  const back = isFromAnOption ? 'give "from" with "start"' : `reset ${state.ID} to "start"`;
  return {
    kind: "compensated",
    why: `${state.ID} has copied results from ${original.id}, up to "${last}". ${fates[original.fate]}`,
    advice: `If it is reversed, ${back}, which repeats all steps.`,
  };
}
