/**
 * Looks at the children whose starts a rewind keeps, and changes none. runs/rules/rewind/children.ts decides what happens to each.
 */
import { closedChannelOf, readAs } from "../../../format/format.ts";
import { isGoneResult } from "../../../../protocol/frozen/gone.ts";
import { cancelChannel, resultChannel, resultOwner } from "../../../../protocol/frozen/names.ts";
import { labelOf, onlyReceive, parseLabel } from "../../../format/operation.ts";
import { awaitedIn, fateOf, fateOfDeleted, hasTakeIn, isLaterRun } from "../../../rules/rewind/children.ts";
import { fateInFork, fateOfReplaced, unfinishedIn, type Child, type Fate } from "../../../rules/rewind/children.ts";
import type { Rewind } from "../../../rules/rewind/rewind.ts";
import { callerEndedReason, errorMessageOf, marks, type RunningData, type WrittenError } from "../../../format/run.ts";
import type { RunView } from "../../../views/summary.ts";
import { dropOutline, readOutline } from "../../repairs/outline.ts";
import { inGroups } from "../../repairs/repair.ts";
import type { StateApi } from "../../service.ts";
import { isMessage } from "../../../../protocol/names.ts";
import { keySeed as keySeedOf } from "../../../format/random.ts";
import { checkReadable, decode, hasEnded, loadRun, ignoring } from "../../states.ts";

/** A child whose start stays in the journal. */
export interface KeptChild extends Child {
  readonly fate: Fate;
  /** Undefined if the child is gone. */
  readonly status: RunView["status"] | undefined;
  /**
   * The journal shows that the code waits for the child. Any other child with a fate has been stopped by the dropped part,
   * and the worker lets it continue if the code waits for it.
   */
  readonly isAwaited: boolean;
  /** The seed of the idempotency keys of a workflow that starts again. */
  readonly keySeed?: string | undefined;
}

const stays: Fate = { is: "stays" };

/** @param settled a task whose call gets an outcome by hand */
export async function keptChildren(service: StateApi, plan: Rewind, settled?: string): Promise<KeptChild[]> {
  const { view, data, journal, removed, way } = plan;
  const isResumed = plan.request.verb === "resume";
  // A resume repeats no call. But a rewind that no worker has completed still has undecided children.
  if (isResumed && !data.gaps)
    return unfinishedIn(data.seed, journal).map((one) => ({
      ...one,
      fate: stays,
      status: undefined,
      isAwaited: false,
    }));
  const compensationAt = way === "compensate" ? journal.findIndex(({ op }) => op === marks.undo) : 0;
  const mayLackPlace = hasTakeIn(journal);
  const started = new Map(unfinishedIn(data.seed, journal).map((child) => [child.id, { ...child, mayLackPlace }]));
  const awaited = isResumed ? new Set<string>() : awaitedBy(plan, started);
  const unsure = unfinishedIn(data.seed, journal.slice(compensationAt)).map(({ id }) => id);
  const failures = new Map(removed.map((entry) => [resultOwner(closedChannelOf(entry)), readAs(entry, "wait")]));
  const isDecided = (id: string) => id === settled || (isResumed && id in (data.gaps?.children ?? {}));
  const ids = [...new Set([...awaited, ...unsure])].filter((id) => !isDecided(id));
  const dropped = droppedPartOf(plan);
  const found = await inGroups(service, ids, async (own, id): Promise<KeptChild | undefined> => {
    const child = started.get(id) ?? { id, op: undefined, isNamed: false, isTask: false };
    const { error, firedAt: beforeMs = childrenBeforeMs(plan) } = failures.get(id) ?? {};
    const looking = lookAt(own, view, child, { error, beforeMs });
    if (awaited.has(id)) {
      const { fate, status, keySeed } = await looking;
      // An open child ends by itself, and its caller then gets the outcome.
      return { ...child, status, keySeed, fate: fate.is === "ending" ? stays : fate, isAwaited: true };
    }
    const look = await looking.catch(ignoring("forbidden"));
    if (look === undefined) return undefined;
    const { status, keySeed, fate } = look;
    const isStopped =
      fate.is !== "stays" && (await isStoppedByDropped(own, view.space, dropped, { ...child, ...look }));
    return { ...child, status, keySeed, fate: isStopped ? fate : stays, isAwaited: false };
  });
  return found.filter((child) => child !== undefined);
}

/** The children that the journal shows as awaited. In a new epoch, only the children whose starts stay count. */
function awaitedBy({ awaited, calls, open, view, way }: Rewind, started: ReadonlyMap<string, Child>): Set<string> {
  const operations = view.done ? [] : open.flatMap(({ is }) => parseLabel(is) ?? []);
  const channels = [...awaited, ...operations.map(onlyReceive)];
  const ids = [...channels.flatMap((chan) => resultOwner(chan) ?? []), ...calls];
  return new Set(way === "repeat" ? ids.filter((id) => started.has(id)) : ids);
}

/** What the entries that a rewind removes have done to the children of the run. */
interface DroppedPart {
  /** The time of the first entry. */
  readonly sinceMs: number;
  readonly labels: ReadonlySet<string>;
  /** The children for which the run waited when it was interrupted. Such waits leave no entry in the journal. */
  readonly abandoned: ReadonlySet<string>;
}

function droppedPartOf({ data, removed }: Rewind): DroppedPart {
  const sinceMs = removed[0]?.t ?? 0;
  const lastWaits = data.past?.entries.filter(
    (entry) => readAs(entry, "left") && (entry.t ?? 0) + (entry.ms ?? 0) >= sinceMs,
  );
  return { sinceMs, labels: new Set(removed.map(({ is }) => is)), abandoned: awaitedIn(lastWaits ?? []) };
}

/**
 * Whether the dropped part has cancelled a child, or has stopped waiting for it. Any other child stays as it is, and the
 * code gets its outcome.
 */
async function isStoppedByDropped(
  service: StateApi,
  space: string,
  { sinceMs, labels, abandoned }: DroppedPart,
  { id, isTask, status, wasCalledOff, endedMs }: Child & Look,
): Promise<boolean> {
  if (abandoned.has(id)) return true;
  const chan = await service.getChannel(cancelChannel(space + id), { value: true });
  const reason = chan?.Closed ? await decode(service, chan.Value) : undefined;
  const cancellation = labelOf({ kind: "close", chan: cancelChannel(id) });
  const isByCaller = wasCalledOff || reason === callerEndedReason || labels.has(cancellation);
  // A task also ends when its call takes too long.
  const isOverdueTask = isTask && status !== undefined && status !== "failed";
  return (isByCaller || isOverdueTask) && (chan?.ClosedAt ?? endedMs ?? Infinity) >= sinceMs;
}

interface Look extends Pick<KeptChild, "fate" | "status" | "keySeed"> {
  /**
   * The child's error says that its caller has cancelled it. This is also set while the child finishes a compensation,
   * because nothing tells then why it had ended.
   */
  readonly wasCalledOff?: boolean;
  readonly endedMs?: number | undefined;
}

/** A time of the log at which all children of the run existed. */
export function childrenBeforeMs({ view, data }: Rewind): number {
  return data.gaps?.checks?.beforeMs ?? view.state.UpdatedAt;
}

/**
 * A time at which all dropped runs that still have to end (`gaps.checks.ending`) existed. The rewind has seen them, and
 * a grandchild among them may be younger than the last change of the run.
 */
export function droppedBeforeMs({ gaps, retried }: Pick<RunningData, "gaps" | "retried">): number {
  return Math.max(gaps?.checks?.beforeMs ?? 0, retried?.at ?? 0);
}

/**
 * Reads a child, and decides its fate. The last argument has the error that the caller has got from the child, and a
 * time at which the child existed.
 *
 * @throws `encoded`
 */
export async function lookAt(
  service: StateApi,
  { space, ownId }: Pick<RunView, "space" | "ownId">,
  child: Child,
  { error, beforeMs }: { readonly error?: WrittenError | undefined; readonly beforeMs: number },
): Promise<Look> {
  const isCalledOff = (outcome: unknown) => errorMessageOf({ result: outcome })?.startsWith(callerEndedReason) ?? false;
  const view = await loadRun(service, space + child.id).catch(ignoring("not_found"));
  const isGone = isGoneResult({ error }, child.id);
  if (view && child.op !== undefined && (isGone || isLaterRun(view, ownId, beforeMs)))
    return { fate: fateOfReplaced(view), status: undefined, wasCalledOff: true };
  if (isGone) return { fate: fateOfDeleted(child, error), status: undefined };
  if (view === undefined) {
    // The child is deleted, but its caller may still find its result in the channel.
    const result = await service.getChannel(resultChannel(space + child.id), { value: true });
    const outcome = result?.Closed ? await decode(service, result.Value) : undefined;
    const hasCompleted = typeof outcome === "object" && outcome !== null && "value" in outcome;
    const fate = hasCompleted ? stays : fateOfDeleted(child, error);
    return { fate, status: undefined, wasCalledOff: isCalledOff(outcome), endedMs: result?.ClosedAt };
  }
  const { state, status, done, run } = view;
  if (status === "completed") return { fate: stays, status };
  if (hasEnded(view) && !child.isTask) checkReadable(service, view);
  // The journal of a failed run does not change its fate.
  const fate = fateOf(child, view, done && !done.run ? await journalOf(service, view) : undefined);
  const wasCalledOff = done ? isCalledOff(done.result) : run?.retried?.isOwed === true;
  const startsAgain = fate.is === "again" && !child.isTask && !isMessage(child.id);
  const keySeed = startsAgain && run ? keySeedOf(run.seed) : undefined;
  const endedMs = done && state.UpdatedAt;
  return { fate: fateInFork(child, view, ownId, fate), status, wasCalledOff, endedMs, keySeed };
}

/**
 * Reads a run with the outline of its journal, which is a shortened journal (../../repairs/outline.ts). A rewind uses this to
 * learn about other runs, such as the children of a child. Returns undefined if the run has ended and kept no journal.
 *
 * The node reserves memory for the outline only while it is read, so do not keep the result for long.
 */
export async function journalOf(service: StateApi, { state, run }: RunView): Promise<RunningData | undefined> {
  if (run === undefined) return undefined;
  const data = await readOutline(service, state, run, {});
  // This only ends the reservation, and `data` stays valid. Otherwise the reservations of all the runs that one request
  // reads would add up.
  await dropOutline(service, state);
  return data;
}
