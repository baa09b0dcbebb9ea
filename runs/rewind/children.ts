/**
 * Looks at the children of a run that is rewound, and changes none. protocol/rewind/children.ts decides what happens to each.
 */
import { closedChannelOf, errorOf, readAs } from "../../protocol/format.js";
import { isGoneResult } from "../../protocol/frozen/gone.js";
import { cancelChannel, resultChannel, resultOwner } from "../../protocol/frozen/names.js";
import { isMessage } from "../../protocol/names.js";
import { labelOf, onlyReceive, parseLabel } from "../../protocol/operation.js";
import { retriedRun } from "../../protocol/owed.js";
import {
  childrenIn,
  fateOf,
  fateOfDeleted,
  hasTakeIn,
  isAwaitedIn,
  isInterrupted,
  isWithObject,
  owes,
} from "../../protocol/rewind/children.js";
import { unfinishedIn, type Child, type Fate } from "../../protocol/rewind/children.js";
import type { Rewind } from "../../protocol/rewind/rewind.js";
import { callerEndedReason, errorMessageOf, marks, type RunningData, type WrittenError } from "../../protocol/run.js";
import type { Seen } from "../../protocol/summary.js";
import { dropOutline, readOutline } from "../outline.js";
import { inGroups } from "../repair.js";
import type { Service } from "../service.js";
import { checkReadable, decode, getChannel, hasEnded, seeRun, unless } from "../states.js";

/** A child whose start stays in the journal. */
export interface KeptChild extends Child {
  readonly fate: Fate;
  /** Undefined if it has been deleted. */
  readonly status: Seen["status"] | undefined;
  /**
   * - `certain`: the journal shows that the code waits for it.
   * - `likely`: the dropped part has cancelled it, or has stopped waiting for it.
   * - `possible`: something else has cancelled or deleted it. Only the worker finds out whether the code waits for it.
   */
  readonly wanted: "certain" | "likely" | "possible";
}

const stays: Fate = { is: "stays" };

/** @param settled a task whose call gets an outcome by hand */
export async function keptChildren(service: Service, plan: Rewind, settled?: string): Promise<KeptChild[]> {
  const { seen, data, journal, removed, way } = plan;
  const undoAt = way === "compensate" ? journal.findIndex(({ op }) => op === marks.undo) : 0;
  const mayLackPlace = hasTakeIn(journal);
  const started = new Map(unfinishedIn(data.seed, journal).map((child) => [child.id, { ...child, mayLackPlace }]));
  const awaited = awaitedBy(plan, started);
  const unsure = unfinishedIn(data.seed, journal.slice(undoAt)).map(({ id }) => id);
  const errors = new Map(removed.map((entry) => [resultOwner(closedChannelOf(entry)), errorOf(entry)]));
  const ids = [...new Set([...awaited, ...unsure])].filter((id) => id !== settled);
  const found = await inGroups(service, ids, async (own, id): Promise<KeptChild | undefined> => {
    const child = started.get(id) ?? { id, op: undefined, isNamed: false, isTask: false };
    const looking = lookAt(own, seen.space, child, errors.get(id));
    if (awaited.has(id)) {
      const { fate, status } = await looking;
      // An open child ends by itself, and its caller gets what comes of that.
      return { ...child, status, fate: fate.is === "ending" ? stays : fate, wanted: "certain" };
    }
    const look = await looking.catch(unless("forbidden"));
    if (look === undefined) return undefined;
    const wanted = look.fate.is === "stays" ? undefined : await howWanted(own, plan, child, look);
    return { ...child, status: look.status, fate: wanted ? look.fate : stays, wanted: wanted ?? "possible" };
  });
  return found.filter((child) => child !== undefined);
}

/** A new epoch has only the children whose starts it keeps. */
function awaitedBy({ awaited, calls, open, seen, way }: Rewind, started: ReadonlyMap<string, Child>): Set<string> {
  const operations = seen.done ? [] : open.flatMap(({ is }) => parseLabel(is) ?? []);
  const channels = [...awaited, ...operations.map(onlyReceive)];
  const ids = [...channels.flatMap((chan) => resultOwner(chan) ?? []), ...calls];
  return new Set(way === "repeat" ? ids.filter((id) => started.has(id)) : ids);
}

/** Undefined if the run has neither cancelled the child nor waited for it, so that its code gets what has become of it. */
async function howWanted(
  service: Service,
  { seen, data, removed }: Rewind,
  { id, isTask }: Child,
  { status, wasCalledOff, endedMs }: Look,
): Promise<KeptChild["wanted"] | undefined> {
  const sinceMs = removed[0]?.t ?? 0;
  // An interruption of the run ends its waits, and they leave no entry in the journal.
  const lastWaits = data.past?.entries.filter(
    (entry) => readAs(entry, "left") && (entry.t ?? 0) + (entry.ms ?? 0) >= sinceMs,
  );
  if (isAwaitedIn(lastWaits ?? [], id)) return "likely";
  const chan = await getChannel(service, cancelChannel(seen.space + id), { value: true });
  const reason = chan?.Closed ? await decode(service, chan.Value) : undefined;
  const cancellation = labelOf({ kind: "close", chan: cancelChannel(id) });
  const isByCaller = wasCalledOff || reason === callerEndedReason || removed.some(({ is }) => is === cancellation);
  if (!isByCaller && status === undefined) return "possible";
  // A task also ends when its call takes too long.
  if (!isByCaller && (!isTask || status === "failed")) return undefined;
  return (chan?.ClosedAt ?? endedMs ?? Infinity) >= sinceMs ? "likely" : "possible";
}

interface Look extends Pick<KeptChild, "fate" | "status"> {
  /** Its error says that its caller has cancelled it. Or it finishes a compensation, so that nothing tells why it has ended. */
  readonly wasCalledOff?: boolean;
  readonly endedMs?: number | undefined;
}

/** @param error what its caller has got from it. @throws `encoded` */
export async function lookAt(service: Service, space: string, child: Child, error?: WrittenError): Promise<Look> {
  const isCalledOff = (outcome: unknown) => errorMessageOf({ result: outcome })?.startsWith(callerEndedReason) ?? false;
  // A run that has this ID now is not the child.
  if (isGoneResult({ error }, child.id)) return { fate: fateOfDeleted(child, error), status: undefined };
  const seen = await seeRun(service, space + child.id).catch(unless("not_found"));
  if (seen === undefined) {
    // Its caller may still find its result.
    const result = await getChannel(service, resultChannel(space + child.id), { value: true });
    const outcome = result?.Closed ? await decode(service, result.Value) : undefined;
    const hasCompleted = typeof outcome === "object" && outcome !== null && "value" in outcome;
    const fate = hasCompleted ? stays : fateOfDeleted(child, error);
    return { fate, status: undefined, wasCalledOff: isCalledOff(outcome), endedMs: result?.ClosedAt };
  }
  const { state, status, done, run } = seen;
  if (status === "completed") return { fate: stays, status };
  if (hasEnded(seen) && !child.isTask) checkReadable(service, seen);
  // The journal of a failed run does not change its fate.
  const fate = fateOf(child, seen, done?.run ? undefined : await journalOfEnded(service, seen));
  const wasCalledOff = done ? isCalledOff(done.result) : run?.retried?.isOwed === true;
  return { fate, status, wasCalledOff, endedMs: done && state.UpdatedAt };
}

async function journalOfEnded(service: Service, { state, done, run }: Seen): Promise<RunningData | undefined> {
  if (done === undefined || run === undefined) return undefined;
  const data = await readOutline(service, state, run, {});
  await dropOutline(service, state);
  return data;
}

// ---------------------------------------------------------------------------------------------------- dropped children

/** The children whose starts are dropped. These IDs have no namespace. */
export interface DroppedChildren {
  /** They are open, and nobody has cancelled them. */
  readonly cancelled: string[];
  /** They, or runs below them, can still compensate or finish a step. */
  readonly ending: string[];
  /** The code has given them their IDs, and they end with an error. So they must make way for the new ones. */
  readonly inTheWay: string[];
  /** The code has given them their IDs, and they are open or have completed. So the next start finds them. */
  readonly named: string[];
}

/** @throws `bad_request` if one of them, or a run below them, owes a compensation */
export async function droppedChildren(service: Service, plan: Rewind): Promise<DroppedChildren> {
  const { seen, data, removed, undoing } = plan;
  const unfinished = unfinishedIn(data.seed, [...removed, ...undoing]);
  const ids = new Set(unfinished.map(({ id }) => id));
  const finished = childrenIn(data.seed, removed).filter(({ id, isNamed }) => isNamed && !ids.has(id));
  const all: DroppedChildren = { cancelled: [], ending: [], inTheWay: [], named: finished.map(({ id }) => id) };
  const parent = { ...seen, verb: plan.request.verb === "settle" ? "retry" : plan.request.verb };
  const found = await inGroups(service, unfinished, (own, child) => lookAtDropped(own, parent, child));
  for (const [at, { id, isNamed }] of unfinished.entries()) {
    const dropped = found[at];
    if (dropped === undefined) continue;
    all.ending.push(...dropped.ending);
    all.inTheWay.push(...dropped.inTheWay);
    if (isNamed && !dropped.inTheWay.includes(id)) all.named.push(id);
    if (isNamed || !dropped.isOpen) continue;
    all.cancelled.push(id);
    if (dropped.isWorkflow) all.ending.push(id);
  }
  return all;
}

/** The lists are about the child and the runs below it. */
interface Dropped extends Pick<DroppedChildren, "ending" | "inTheWay"> {
  /** It has not ended, and nothing has interrupted it. */
  readonly isOpen: boolean;
  /** It is no task and no message, so it may compensate. */
  readonly isWorkflow: boolean;
}

/**
 * Undefined if the child has been deleted.
 * @param parent the run that would repeat its work. @throws as {@link droppedChildren}
 */
export async function lookAtDropped(
  service: Service,
  parent: Pick<Seen, "space" | "state"> & { readonly verb: string },
  { id, isNamed }: Pick<Child, "id" | "isNamed">,
  known = new Set<string>(),
): Promise<Dropped | undefined> {
  const seen = await seeRun(service, parent.space + id).catch(unless("not_found"));
  if (seen === undefined) return undefined;
  const { state, done, run } = seen;
  const isWorkflow = !run?.task && !isMessage(id);
  const dropped: Dropped = { isOpen: !hasEnded(seen) && !isInterrupted(seen), isWorkflow, ending: [], inTheWay: [] };
  const own = isNamed ? [id] : [];
  if (!hasEnded(seen)) return dropped.isOpen || !isWorkflow ? dropped : { ...dropped, ending: [id], inTheWay: own };
  if (seen.status === "completed") return dropped;
  checkReadable(service, seen);
  const data = await journalOfEnded(service, seen);
  if (done && owes(done, data)) {
    const advice = retriedRun(done) ? `Retry ${state.ID} first.` : `Undo its work by hand, and delete ${state.ID}.`;
    const why = `A ${parent.verb} of ${parent.state.ID} would repeat the work of ${state.ID}, whose compensation has failed.`;
    throw service.error("bad_request", `${why} ${advice}`);
  }
  // An object must not handle a message twice.
  if (isMessage(id) && isWithObject(seen, data)) return dropped;
  for (const child of data ? unfinishedIn(data.seed, data.journal) : []) {
    if (known.has(child.id)) continue;
    known.add(child.id);
    const below = await lookAtDropped(service, parent, child, known);
    dropped.ending.push(...(below?.ending ?? []));
    dropped.inTheWay.push(...(below?.inTheWay ?? []));
  }
  // It is deleted last, because only it leads to the runs below.
  dropped.inTheWay.push(...own);
  return dropped;
}
