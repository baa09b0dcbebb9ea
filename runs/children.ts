/**
 * Looks at the children that a retry starts again, and at the runs below them. None of them may run or owe a compensation.
 * Those that have compensated need new keys, and those with an `id` from the code must make way for the new ones.
 */
import { hasCompensated, usualKeySeed, type KeyChange } from "../protocol/child-keys.js";
import { errorOf, readAs, closedChannelOf } from "../protocol/format.js";
import { cancelChannel, resultOwner } from "../protocol/frozen/names.js";
import { isMessage } from "../protocol/names.js";
import { owedBy, planCompensation, retriedRun } from "../protocol/owed.js";
import { childKey, keySeed } from "../protocol/random.js";
import type { Restarts, RetryPlan } from "../protocol/retry.js";
import { callerEndedReason, type JournalEntry, type RunningData } from "../protocol/run.js";
import type { AgainOut } from "../protocol/runs.js";
import type { Seen } from "../protocol/summary.js";
import { dropOutline, readOutline } from "./outline.js";
import type { Service } from "./service.js";
import { apart, decode, getChannel, hasEnded, seeRun, unless } from "./states.js";

export interface Child {
  /** Without its namespace. */
  readonly id: string;
  /** The code has given it its key, so the next start has the same ID. */
  readonly isNamed: boolean;
  /** Its parent, and the operations that lead from the retried run to its start. */
  readonly start?: { readonly by: Parent; readonly path: readonly string[] };
  /** It starts again only if the end of its caller has cancelled it, at this time or later. */
  readonly ifCancelledSinceMs?: number;
}

type Parent = Pick<RunningData, "seed" | "retried">;

/** How long a retry waits for cancelled children to end. */
const waitMsMax = 5000;
/** Children that are read at the same time. */
const parallelMax = 16;

/** The children that the code starts again. @param goesOn as `gaps.children` */
export function repeatedBy({ run, rollback, isOwed }: RetryPlan, goesOn: Readonly<Record<string, boolean>>): Child[] {
  const kept = unfinishedIn({ ...run.data, journal: rollback.journal });
  const lost = kept.filter(({ id }) => goesOn[id] === false);
  // The journal does not say which calls the failure has cancelled, so these children are asked.
  const ifCancelledSinceMs = rollback.removed[0]?.t ?? 0;
  const others = isOwed ? [] : kept.filter(({ id }) => goesOn[id] === undefined);
  // Workers up to 0.2.0 have not noted the IDs of the children that they started.
  const awaited = Object.keys(goesOn).filter((id) => !goesOn[id]);
  return [
    ...awaited.map((id) => ({ id, isNamed: false })),
    ...others.map((child) => ({ ...child, ifCancelledSinceMs })),
    ...lost,
    ...unfinishedIn({ ...run.data, journal: rollback.removed }),
  ];
}

/** The children that these entries of a run have started, without those that have given a result. @param path leads to that run */
export function unfinishedIn(
  { seed, retried, journal }: Parent & Pick<RunningData, "journal">,
  path: readonly string[] = [],
): Child[] {
  const by = { seed, ...(retried && { retried }) };
  const all = journal.flatMap(withLastIteration);
  const results = all.filter((entry) => !errorOf(entry)).map(closedChannelOf);
  const finished = new Set(results.map(resultOwner));
  return all.flatMap((entry) => {
    const { op, child: id } = entry;
    if (id === undefined || finished.has(id)) return [];
    const isNamed = !id.endsWith(childKey(seed, op, readAs(entry, "effect")?.round));
    return { id, isNamed, start: { by, path: [...path, op] } };
  });
}

function withLastIteration(entry: JournalEntry): readonly JournalEntry[] {
  return readAs(entry, "loop")?.failedIteration?.journal.flatMap(withLastIteration) ?? [entry];
}

export interface Repeated {
  /** The runs that have ended with an error, and whose IDs the new runs need. These IDs have their namespace. */
  readonly inTheWay: readonly string[];
  readonly restarts: Restarts;
  readonly keys: readonly KeyChange[];
}

/**
 * @param retried the run that would start `children` again. Of two with one ID, the later one counts
 * @throws `bad_request` if one of the runs owes a compensation; `busy` if one was cancelled and does not end in time
 */
export async function checkRepeated(service: Service, retried: Seen, children: readonly Child[]): Promise<Repeated> {
  const known = new Map(children.map((child) => [child.id, child]));
  const unread = [...known.values()];
  const inquiry = { retried, untilMs: service.nowMs() + waitMsMax };
  const all: Checked[] = [];
  while (unread.length > 0) {
    const some = unread.splice(0, parallelMax);
    const checked = await Promise.all(some.map((child) => apart(service, (own) => checkOne(own, inquiry, child))));
    const found = checked.filter((one) => one !== undefined);
    all.push(...found);
    for (const child of found.flatMap(({ below }) => below).filter(({ id }) => !known.has(id))) {
      known.set(child.id, child);
      unread.push(child);
    }
  }
  return {
    inTheWay: all.flatMap(({ ID, isInTheWay }) => (isInTheWay ? ID : [])),
    restarts: new Map(all.map((one) => [one.ID, one])),
    keys: all.flatMap(({ change }) => change ?? []),
  };
}

interface Inquiry {
  readonly retried: Seen;
  readonly untilMs: number;
}

interface Checked extends Pick<AgainOut, "ID" | "Status" | "Keys"> {
  /** Its own unfinished children. */
  readonly below: readonly Child[];
  readonly isInTheWay?: boolean;
  readonly change?: KeyChange | undefined;
}

/** Undefined if the child is gone, or is not repeated. */
async function checkOne(service: Service, inquiry: Inquiry, child: Child): Promise<Checked | undefined> {
  const { id, isNamed, start } = child;
  const seen = await stoppedRun(service, inquiry, child);
  if (seen === undefined) return undefined;
  const { state, done, run, status } = seen;
  const { ID } = state;
  const Status = status === "failed" || status === "completed" ? status : "cancelled";
  if (done === undefined || !("error" in done.result))
    return isNamed ? undefined : { ID, Status, Keys: "same", below: [] };
  const data = run && (await readOutline(service, state, run, {}));
  await dropOutline(service, state);
  if (owedBy(done) || (data && planCompensation(data, done))) {
    const advice = retriedRun(done) ? `Retry ${ID} first.` : `Undo its work by hand, and delete ${ID}.`;
    const why = `A retry of ${inquiry.retried.state.ID} would repeat the work of ${ID}, whose compensation has failed.`;
    throw service.error("bad_request", `${why} ${advice}`);
  }
  // An object may have handled a message that was cancelled, and must not handle it twice.
  if (isNamed && isMessage(id) && status !== "failed") return undefined;
  const isUndone = hasCompensated(done, data);
  const keys = isUndone ? { seed: service.newSeed() } : start && data && keysOfOwnRetry(start, data);
  return {
    ...{ ID, Status, isInTheWay: isNamed },
    Keys: isUndone ? "new" : "same",
    below: data ? unfinishedIn(data, start?.path) : [],
    change: start && keys && { path: start.path, keys },
  };
}

/** A child that was retried itself may have other keys than its parent gave it, and its next run needs those. */
function keysOfOwnRetry({ by, path }: Required<Child>["start"], data: RunningData): KeyChange["keys"] | undefined {
  const [seed, below] = [keySeed(data.seed), data.childKeys];
  const hasOthers = data.retried && (below ?? seed !== usualKeySeed(by, path.at(-1) ?? ""));
  return hasOthers ? { seed, below } : undefined;
}

/** The child, if it has ended or its caller has cancelled it. It waits until that can no longer compensate. @throws `busy` */
async function stoppedRun(service: Service, { retried, untilMs }: Inquiry, child: Child): Promise<Seen | undefined> {
  const { ifCancelledSinceMs } = child;
  const id = retried.space + child.id;
  const isCertain = ifCancelledSinceMs === undefined;
  let seen = await seeRun(service, id).catch(isCertain ? unless("not_found") : unless("not_found", "forbidden"));
  if (seen === undefined || (isCertain && hasEnded(seen))) return seen;
  if (!(await isCancelledByCaller(service, seen, ifCancelledSinceMs))) return undefined;
  while (seen && mayCompensate(seen)) {
    const leftMs = untilMs - service.nowMs();
    if (leftMs <= 0) {
      const why = `A retry of ${retried.state.ID} would repeat the work of ${id}, which was cancelled and may still compensate.`;
      throw service.error("busy", `${why} Wait for its end, or terminate it.`);
    }
    const query: Record<string, number> = { after: seen.state.Version, wait: Math.ceil(leftMs) / 1000 };
    seen = await seeRun(service, id, query).catch(unless("not_found"));
  }
  return seen;
}

async function isCancelledByCaller(service: Service, seen: Seen, sinceMs = 0): Promise<boolean> {
  const { state, run, done, status } = seen;
  if (done && state.UpdatedAt < sinceMs) return false;
  const error = done && "error" in done.result ? done.result.error : undefined;
  if (status === "cancelled" && error?.message === callerEndedReason) return true;
  // The retry that finishes its compensation has opened the channel again.
  if (run?.retried?.isOwed) return true;
  const chan = await getChannel(service, cancelChannel(state.ID), { value: true }).catch(unless("forbidden"));
  if (!chan?.Closed || (chan.ClosedAt ?? Infinity) < sinceMs) return false;
  return (await decode(service, chan.Value)) === callerEndedReason;
}

function mayCompensate(seen: Seen): boolean {
  const { run, state, ownId } = seen;
  const hasBegun = run?.journal?.length !== 0 || state.Holder !== undefined;
  return hasBegun && !hasEnded(seen) && !run?.task && !isMessage(ownId);
}
