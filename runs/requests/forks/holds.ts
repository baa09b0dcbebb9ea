/**
 * The requests with which a worker finds out whether runs/rules/fork-holds.ts holds its run back, and with which it tells
 * the family of the run of its compensations.
 *
 * A run tells the others before its first compensation has an effect, and a fork asks before each of its own effects.
 * So a refund can overtake only a step that the fork has already been allowed to begin.
 */
import { errorOf } from "../../format/format.ts";
import { seedMark, type Hold, type Reversal } from "../../format/repairs/forks.ts";
import type { RunningData } from "../../format/run.ts";
import { holdBeforeCompensating, holdBeforeWork, reversalByEnd } from "../../rules/fork-holds.ts";
import type { Member, Notices, SharedChild } from "../../rules/fork-holds.ts";
import { endedIn, isFoundAgain } from "../../rules/rewind/children.ts";
import { behindCompensation } from "../../rules/rewind/rewind.ts";
import { copiedLength } from "../../rules/rewind/risks.ts";
import type { RunView } from "../../views/summary.ts";
import { inGroups } from "../repairs/repair.ts";
import { journalOf } from "../rewind/children/children.ts";
import { loadOther } from "../rewind/children/descendants.ts";
import type { StateApi } from "../service.ts";
import { ignoring, withRun } from "../states.ts";
import { forksOf, noticesOf, originalsOf, recordReversal } from "./records.ts";

/** @param readsOriginals also looks for a reversal that nobody has told the fork of, which takes a read for each original */
export async function holdOfWork(service: StateApi, fork: Member, readsOriginals: boolean): Promise<Hold | undefined> {
  const untold = readsOriginals ? await untoldReversals(service, fork) : [];
  const notices = await noticesFor(service, fork);
  return holdBeforeWork(fork, { ...notices, reversals: [...notices.reversals, ...untold] });
}

/** A later run with the ID of a compensated child has done the work again, so that child is left out. */
async function noticesFor(service: StateApi, { state, space, children }: Member): Promise<Notices> {
  const notices = await noticesOf(service, state.ID);
  const ids = new Set(notices.reversals.flatMap((one) => one.children).filter((id) => children.has(id)));
  const states = await inGroups(service, [...ids], async (own, id) => {
    const child = await own.getState(space + id).catch(ignoring("forbidden", "bad_id"));
    return [id, child?.CreatedAt] as const;
  });
  const createdAt = new Map(states);
  const reversals = notices.reversals.map((one) => ({
    ...one,
    children: one.children.filter((id) => (createdAt.get(id) ?? 0) <= one.t),
  }));
  return { ...notices, reversals };
}

async function untoldReversals(service: StateApi, fork: Member): Promise<Reversal[]> {
  const originals = await originalsOf(service, fork, fork.data.retried?.forkOf);
  const reversals: Reversal[] = [];
  for (const [at, original] of originals.entries()) {
    const reversal = reversalByEnd(fork, original, originals[at - 1]?.run ?? fork.data);
    if (reversal && (await hasCompensated(service, original))) reversals.push(reversal);
  }
  return reversals;
}

async function hasCompensated(service: StateApi, view: RunView): Promise<boolean> {
  const { undone: compensated, run } = view.done ?? {};
  if (compensated ?? run?.undone) return true;
  const data = await journalOf(service, view).catch(ignoring("version_mismatch", "not_found", "too_large"));
  return data !== undefined && behindCompensation(data.journal).length > 0;
}

export interface Announcement extends Pick<Reversal, "t" | "epochs"> {
  /** No compensation has begun in this delivery. A later announcement only tells the forks that are new. */
  readonly isFirst: boolean;
}

/**
 * Tells the family of a run of its compensations, unless the run must wait. A run without a family takes one read.
 *
 * @returns why the run must wait
 */
export async function announceCompensations(
  service: StateApi,
  member: Member,
  { t, epochs, isFirst }: Announcement,
): Promise<Hold | undefined> {
  const { state, space, ownId, data, children } = member;
  const forkOf = data.retried?.forkOf;
  const family = new Set(await forksOf(service, state.ID));
  const mayShare = isFirst && children.size > 0 && (family.size > 0 || forkOf !== undefined);
  if (mayShare) {
    const originals = await originalsOf(service, member, forkOf);
    for (const original of originals) for (const id of await forksOf(service, original.state.ID)) family.add(id);
    const ofOriginals = await sharedChildren(service, member, originals);
    const shared = [...ofOriginals, ...(await usedByForks(service, member, [...family]))];
    const hold = holdBeforeCompensating(member, await noticesFor(service, member), shared);
    if (hold) return hold;
    for (const original of originals) family.add(original.ownId);
  }
  family.delete(ownId);
  const reversal = { by: ownId, t, seed: seedMark(data.seed), epochs, children: [...children] };
  await inGroups(service, [...family], (own, id) => tell(own, space + id, reversal));
  // Each run writes before this read. So if two runs begin at the same time, at least one of them sees the other.
  return mayShare ? holdBeforeCompensating(member, await noticesFor(service, member), []) : undefined;
}

/**
 * A terminated original compensates nothing and relies on nothing, so its children are left to its fork. The same holds
 * for a child from which an ended original has got only an error.
 */
async function sharedChildren(
  service: StateApi,
  { space, children }: Member,
  originals: readonly RunView[],
): Promise<SharedChild[]> {
  const users = originals.filter(({ status }) => status !== "terminated");
  if (users.length === 0) return [];
  const parents = await inGroups(service, [...children], async (own, child) => {
    return { child, other: (await loadOther(own, space + child))?.run?.parent };
  });
  const shared = await inGroups(service, users, async (own, original) => {
    const { journal = [] } = (await dataOf(own, original)) ?? {};
    const started = parents.flatMap(({ child, other }) => (other === original.ownId ? child : []));
    // The fork may have started the child, and then only the journal of the original shows that it has found it.
    const found = journal.flatMap(({ child }) => (child && children.has(child) ? child : []));
    const failed = endedIn(journal.filter((entry) => errorOf(entry)));
    const used = isFoundAgain(original) ? [...started, ...found] : started.filter((child) => !failed.has(child));
    return used.map((child) => ({ child, other: original.ownId }));
  });
  return shared.flat();
}

/** The children on which a completed fork has relied after its point. An open fork is paused before its next step. */
async function usedByForks(
  service: StateApi,
  { space, ownId, children }: Member,
  forks: readonly string[],
): Promise<SharedChild[]> {
  const others = forks.filter((id) => id !== ownId);
  const used = await inGroups(service, others, async (own, other) => {
    const fork = await loadOther(own, space + other);
    if (fork?.status !== "completed" || fork.run?.retried?.forkOf === undefined) return [];
    const data = await dataOf(own, fork);
    const results = data?.journal.slice(copiedLength(data, data.journal)).filter((entry) => !errorOf(entry)) ?? [];
    const ids = [...endedIn(results)].filter((child) => children.has(child));
    return ids.map((child) => ({ child, other, endedAt: fork.state.UpdatedAt }));
  });
  // The fork has not used a later run with the ID of its child.
  const current = await inGroups(service, used.flat(), async (own, { child, other, endedAt }) => {
    const state = await own.getState(space + child).catch(ignoring("forbidden", "bad_id"));
    return (state?.CreatedAt ?? 0) <= endedAt ? [{ child, other }] : [];
  });
  return current.flat();
}

function dataOf(service: StateApi, { state }: RunView): Promise<RunningData | undefined> {
  const reading = withRun(service, state.ID, (view) => journalOf(service, view));
  return reading.catch(ignoring("not_found", "too_large"));
}

/** Each delivery of a compensating run repeats its announcement, because another worker may have died within it. */
async function tell(service: StateApi, id: string, reversal: Reversal): Promise<void> {
  // Without an owner, the channel would never be deleted.
  if ((await service.getState(id).catch(ignoring("forbidden", "bad_id"))) === undefined) return;
  const { reversals } = await noticesOf(service, id);
  if (!reversals.some((known) => withoutTime(known) === withoutTime(reversal)))
    await recordReversal(service, id, reversal);
}

/** The time differs between two deliveries of the same run. */
function withoutTime({ by, seed, epochs, children }: Reversal): string {
  return JSON.stringify([by, seed, epochs, children]);
}
