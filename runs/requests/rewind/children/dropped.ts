/**
 * Looks at the children whose starts a rewind drops, and at the runs below them, and changes none.
 *
 * The code starts these children again. So the old ones must end first, and none of them may have a failed
 * compensation.
 */
import { markLabel } from "../../../../protocol/labels.ts";
import { isMessage } from "../../../../protocol/names.ts";
import { retriedRun } from "../../../stored.ts";
import {
  adviceForLaterRun,
  isFoundAgain,
  isInterrupted,
  isLaterRun,
  isWithObject,
  laterRunOf,
  hasFailedCompensation,
} from "../../../rules/rewind/children.ts";
import { unfinishedIn, type Child } from "../../../rules/rewind/children.ts";
import { droppedStarts, repeatedLoops } from "../../../rules/rewind/dropped-work.ts";
import { behindCompensation, type Rewind } from "../../../rules/rewind/rewind.ts";
import { possibleDebtRisk, spawnedByCompensations, spawnedChildRisk, type Risk } from "../../../rules/rewind/risks.ts";
import { receivedByLoops, withFailedIterations } from "../../../rules/rewind/values.ts";
import type { RunningData } from "../../../format/run.ts";
import type { RunView } from "../../../views/summary.ts";
import { inGroups } from "../../repairs/repair.ts";
import type { StateApi } from "../../service.ts";
import { checkReadable, hasEnded, loadRun, ignoring } from "../../states.ts";
import { checkNotHidden } from "../ancestors.ts";
import { childrenBeforeMs, droppedBeforeMs, journalOf } from "./children.ts";
import { childrenOfLoops, possibleDebtor, repeatedDebtors } from "./descendants.ts";
import { openDescendants, type OpenDescendants } from "./open-descendants.ts";
import { sharedChildren } from "./inherited.ts";

/** The dropped children, by what must happen to them. These IDs have no namespace. */
export interface DroppedChildren {
  /** These children are open, and nobody has cancelled them yet. The rewind does that. */
  readonly cancelled: string[];
  /** These children can still compensate or finish a step. */
  readonly ending: string[];
  /**
   * The code has chosen the IDs of these children, and they end with an error. So they must make way for the new ones.
   */
  readonly inTheWay: string[];
  /**
   * The code has chosen the IDs of these children, and they are open or have completed. So the next start finds them.
   */
  readonly named: string[];
  /** These runs are open, and a completed run has started them to outlive it. So the rewind does not cancel them. */
  readonly outliving: string[];
  /** The namespace has too many open runs to search, so the lists may lack runs below this one. */
  readonly unsearched?: string | undefined;
}

export function noChildren(): DroppedChildren {
  return { cancelled: [], ending: [], inTheWay: [], named: [], outliving: [] };
}

/** The run that would repeat the work of the children. */
export interface Repeating extends Pick<RunView, "space" | "state" | "ownId"> {
  readonly verb: string;
  /** A time at which all the children existed. A run that was created later has only taken the ID of one. */
  readonly beforeMs: number;
  /**
   * The request of the rewind has found the runs below the children already. So the worker needs only the status of
   * each, and can lack its codec, as a host does.
   */
  readonly knowsDescendants?: boolean;
}

/** @throws `bad_request` if one of the children has a failed compensation, or if a later run has its ID */
export async function droppedChildren(service: StateApi, plan: Rewind): Promise<DroppedChildren> {
  const { view, data, removed, compensating, request } = plan;
  const isFork = request.verb === "fork";
  const shared = isFork ? new Set<string>() : await sharedChildren(service, plan);
  const dropped = [...droppedStarts(plan), ...removed, ...compensating];
  const unfinished = unfinishedIn(data.seed, dropped).filter(({ id }) => !shared.has(id));
  const open: OpenDescendants = isFork ? { reopened: [], others: [] } : await openDescendants(service, plan, shared);
  const reopened = open.reopened.map((id) => ({ id, isNamed: false }));
  const ofLoops = await childrenOfLoops(service, view, repeatedLoops(plan));
  // A run with a failed compensation may be below a completed child, at which the search from above stops.
  const debtors = (await repeatedDebtors(service, plan)).map((id) => ({ id, isNamed: false }));
  await inGroups(service, [...debtors, ...reopened], (own, { id }) => checkNotHidden(own, view.space + id));
  // The journal has lost the children that an earlier rewind has dropped, and that no worker has dealt with since.
  const { ending = [], inTheWay = [] } = data.gaps?.checks ?? {};
  const earlier = ending.map((id) => ({ id, isNamed: inTheWay.includes(id) }));
  const all = [...debtors, ...earlier, ...reopened, ...ofLoops, ...unfinished];
  const children = new Map(all.map((child) => [child.id, child]));
  const verb = request.verb === "settle" ? "retry" : request.verb;
  const parent = { ...view, verb, beforeMs: childrenBeforeMs(plan) };
  const found = await inGroups(service, [...children.values()], (own, child) =>
    lookAtDropped(own, ending.includes(child.id) ? { ...parent, beforeMs: droppedBeforeMs(data) } : parent, child),
  );
  const ends = new Set(found.flatMap((one) => one.ending));
  const outliving = [...open.reopened, ...open.others].filter((id) => !ends.has(id));
  return { ...joined([{ ...noChildren(), outliving }, ...found]), unsearched: open.unsearched };
}

function joined(parts: readonly DroppedChildren[]): DroppedChildren {
  const all = (list: Exclude<keyof DroppedChildren, "unsearched">) => [...new Set(parts.flatMap((part) => part[list]))];
  return {
    cancelled: all("cancelled"),
    ending: all("ending"),
    inTheWay: all("inTheWay"),
    named: all("named"),
    outliving: all("outliving"),
  };
}

/**
 * The lists have the child and the runs below it, with the lowest first.
 *
 * @throws as {@link droppedChildren}
 */
export async function lookAtDropped(
  service: StateApi,
  parent: Repeating,
  { id, isNamed }: Pick<Child, "id" | "isNamed">,
  known = new Set([parent.ownId]),
  caller?: RunView,
): Promise<DroppedChildren> {
  const view = known.has(id) ? undefined : await loadRun(service, parent.space + id).catch(ignoring("not_found"));
  if (view === undefined) return noChildren();
  if (isNamed && parent.verb !== "fork" && hasTakenId(view, parent, caller)) {
    const why = `A ${parent.verb} of ${parent.state.ID} would start ${view.state.ID} again, but a later run has that ID.`;
    const advice = adviceForLaterRun(laterRunOf(view), { id: parent.state.ID, point: "at that call, or before it" });
    throw service.error("bad_request", `${why} ${advice}`);
  }
  known.add(id);
  const isOpen = !hasEnded(view) && !isInterrupted(view);
  const named = { ...noChildren(), named: isNamed ? [id] : [] };
  if (view.status === "completed" || (isOpen && isNamed)) return named;
  // A task and a message have no children, and compensate nothing.
  const isWorkflow = !view.run?.task && !isMessage(id);
  if (!hasEnded(view) && !isWorkflow) return { ...named, cancelled: isOpen ? [id] : [] };
  if (!parent.knowsDescendants) checkReadable(service, view);
  const data = await journalOf(service, view);
  if (isDebtor(view, data)) throw failedCompensationError(service, parent, view);
  // An object must not handle a message twice.
  if (isMessage(id) && isWithObject(view, data)) return named;
  const below: DroppedChildren[] = [];
  for (const child of data ? await unfinishedOf(service, view, data) : [])
    below.push(await lookAtDropped(service, parent, child, known, view));
  const own = {
    ...noChildren(),
    cancelled: isOpen ? [id] : [],
    ending: hasEnded(view) ? [] : [id],
    inTheWay: isNamed ? [id] : [],
  };
  return joined([...below, own]);
}

/**
 * Whether somebody else has started this run under the ID of a dropped one. Below a child, only a run counts that the
 * rewind would delete, because the successor of that child gets the result of any other.
 *
 * @param caller the run that has started the dropped one, unless that is `parent`
 */
function hasTakenId(view: RunView, parent: Repeating, caller: RunView | undefined): boolean {
  if (caller === undefined) return isLaterRun(view, parent.ownId, parent.beforeMs);
  return !isFoundAgain(view) && isLaterRun(view, caller.ownId, caller.state.UpdatedAt);
}

/** If a codec hides the end of the run, only its label shows a failed compensation. */
function isDebtor(view: RunView, data: RunningData | undefined): boolean {
  if (view.codec !== undefined) return hasEnded(view) && view.state.Labels?.[markLabel] === "owed";
  return view.done !== undefined && hasFailedCompensation(view.done, data);
}

/**
 * The children of a run that have given it no result. Those of its compensations are left out, because a rewind must
 * not cancel a refund.
 */
async function unfinishedOf(service: StateApi, view: RunView, data: RunningData): Promise<Child[]> {
  const loops = new Map([...Object.entries(data.loops ?? {}), ...receivedByLoops(withFailedIterations(data.journal))]);
  const children = [...unfinishedIn(data.seed, data.journal), ...(await childrenOfLoops(service, view, loops))];
  const compensating = behindCompensation(data.journal).map(({ op }) => op);
  const isOfCompensation = ({ op = "" }: Child) => compensating.some((one) => op === one || op.startsWith(`${one}@`));
  return children.filter((child) => !isOfCompensation(child));
}

function failedCompensationError(service: StateApi, parent: Repeating, view: RunView): Error {
  const { ID } = view.state;
  const canRetry = view.done === undefined || view.codec !== undefined || retriedRun(view.done);
  const advice = canRetry ? `Retry ${ID} first.` : `Undo its work by hand, and delete ${ID}.`;
  const why = `A ${parent.verb} of ${parent.state.ID} would repeat the work of ${ID}, whose compensation has failed.`;
  return service.error("bad_request", `${why} ${advice}`);
}

/** The risks of the children that the compensations of the run have started, or that may owe. */
export async function risksOfChildren(service: StateApi, plan: Rewind): Promise<Risk[]> {
  const spawned = await inGroups(service, spawnedByCompensations(plan), async (own, id) => {
    const child = await loadRun(own, plan.view.space + id).catch(ignoring("not_found", "forbidden"));
    return child && spawnedChildRisk(plan, child);
  });
  const possible = await possibleDebtor(service, plan);
  return [...spawned, possible && possibleDebtRisk(plan.view, possible)].filter((risk) => risk !== undefined);
}
