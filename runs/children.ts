/**
 * Looks at the children that a retry starts again, and at the runs below them. None of them may owe a compensation, and
 * those with an `id` from the code must make way for the new ones.
 */
import { errorOf, readAs, closedChannelOf } from "../protocol/format.js";
import { isMessage, resultOwner } from "../protocol/names.js";
import { owedBy, planCompensation, retriedRun } from "../protocol/owed.js";
import { childKey } from "../protocol/random.js";
import type { RetryPlan } from "../protocol/retry.js";
import { callerEndedReason, type JournalEntry, type RunningData } from "../protocol/run.js";
import type { Seen } from "../protocol/summary.js";
import { dropOutline, readOutline } from "./outline.js";
import type { Service } from "./service.js";
import { apart, seeRun, unless } from "./states.js";

export interface Child {
  /** Without its namespace. */
  readonly id: string;
  /** The code has given it its key, so the next start has the same ID. */
  readonly isNamed: boolean;
  /** It starts again only if the end of its caller has cancelled it, at this time or later. */
  readonly ifCancelledSinceMs?: number;
}

/** Children that are read at the same time. */
const parallelMax = 16;

/** The children that the code starts again. @param goesOn as `gaps.children` */
export function repeatedBy({ run, rollback, isOwed }: RetryPlan, goesOn: Readonly<Record<string, boolean>>): Child[] {
  const { seed } = run.data;
  const kept = unfinishedIn({ seed, journal: rollback.journal });
  const lost = kept.filter(({ id }) => goesOn[id] === false);
  // The journal does not say which calls the failure has cancelled, so these children are asked.
  const ifCancelledSinceMs = rollback.removed[0]?.t ?? 0;
  const others = isOwed ? [] : kept.filter(({ id, isNamed }) => isNamed && goesOn[id] === undefined);
  // Workers up to 0.2.0 have not noted the IDs of the children that they started.
  const awaited = Object.keys(goesOn).filter((id) => !goesOn[id]);
  return [
    ...awaited.map((id) => ({ id, isNamed: false })),
    ...others.map((child) => ({ ...child, ifCancelledSinceMs })),
    ...lost,
    ...unfinishedIn({ seed, journal: rollback.removed }),
  ];
}

/** The children that these entries of a run have started, without those that have given a result. */
export function unfinishedIn({ seed, journal }: Pick<RunningData, "seed" | "journal">): Child[] {
  const all = journal.flatMap(withLastIteration);
  const results = all.filter((entry) => !errorOf(entry)).map(closedChannelOf);
  const finished = new Set(results.map(resultOwner));
  return all.flatMap((entry) => {
    const { op, child: id } = entry;
    if (id === undefined || finished.has(id)) return [];
    return { id, isNamed: !id.endsWith(childKey(seed, op, readAs(entry, "effect")?.round)) };
  });
}

function withLastIteration(entry: JournalEntry): readonly JournalEntry[] {
  return readAs(entry, "loop")?.failedIteration?.journal.flatMap(withLastIteration) ?? [entry];
}

/**
 * @param retried the run that would start `children` again. Of two with one ID, the later one counts
 * @returns the runs that have ended with an error, and whose IDs the new runs need. These IDs have their namespace
 * @throws `bad_request` if one of the runs owes a compensation
 */
export async function checkRepeated(service: Service, retried: Seen, children: readonly Child[]): Promise<string[]> {
  const known = new Map(children.map((child) => [child.id, child]));
  const unread = [...known.values()];
  const inTheWay: string[] = [];
  while (unread.length > 0) {
    const some = unread.splice(0, parallelMax);
    const found = await Promise.all(some.map((child) => apart(service, (own) => checkOne(own, retried, child))));
    inTheWay.push(...found.flatMap((one) => one.inTheWay ?? []));
    for (const child of found.flatMap(({ below }) => below).filter(({ id }) => !known.has(id))) {
      known.set(child.id, child);
      unread.push(child);
    }
  }
  return inTheWay;
}

interface Checked {
  /** Its own unfinished children. */
  readonly below: readonly Child[];
  /** Its ID, if the new run needs that. */
  readonly inTheWay?: string;
}

async function checkOne(service: Service, retried: Seen, child: Child): Promise<Checked> {
  const { id, isNamed, ifCancelledSinceMs } = child;
  const seen = await seeRun(service, retried.space + id).catch(unless("not_found"));
  if (seen?.done === undefined || !("error" in seen.done.result)) return { below: [] };
  const { state, done, run, status } = seen;
  const wasCalled = status === "cancelled" && seen.done.result.error.message === callerEndedReason;
  if (ifCancelledSinceMs !== undefined && !(wasCalled && state.UpdatedAt >= ifCancelledSinceMs)) return { below: [] };
  const data = run && (await readOutline(service, state, run, {}));
  await dropOutline(service, state);
  if (owedBy(done) || (data && planCompensation(data, done))) {
    const advice = retriedRun(done) ? `Retry ${state.ID} first.` : `Undo its work by hand, and delete ${state.ID}.`;
    const why = `A retry of ${retried.state.ID} would repeat the work of ${state.ID}, whose compensation has failed.`;
    throw service.error("bad_request", `${why} ${advice}`);
  }
  // An object may have handled a message that was cancelled, and must not handle it twice.
  const mayRepeat = !isMessage(id) || status === "failed";
  return { below: data ? unfinishedIn(data) : [], ...(isNamed && mayRepeat && { inTheWay: state.ID }) };
}
