/**
 * Looks at the children that began after the failure or the interruption which a rewind removes, and changes none.
 *
 * Only the worker finds out whether the start of such a child stays. If it does not, the child counts as dropped, and
 * the code may start it again, or another one for the same work. So this file prepares what the worker needs for that
 * case.
 */
import { present } from "../../../protocol/frozen/present.js";
import type { AgainOut } from "../../../protocol/runs.js";
import { keySeed } from "../../format/random.js";
import {
  childrenIn,
  lateChildrenOf,
  type Child,
  type LateChild,
  type RefundedRun,
} from "../../rules/rewind/children.js";
import { finishedWork, keysOfSuccessor } from "../../rules/rewind/dry-run.js";
import { behindCompensation, type Rewind } from "../../rules/rewind/rewind.js";
import { firstSentBack, withFailedIterations } from "../../rules/rewind/values.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { ignoring, loadRun } from "../states.js";
import { childrenBeforeMs, journalOf, lookAt } from "./children.js";
import { isAtOrBelow } from "./descendants.js";
import { lookAtDropped, type Repeating } from "./dropped-children.js";
import { repeatedRuns, startsIn, type Start } from "./repeated-runs.js";
import { signalsTo } from "./signals.js";

/** Each later commit of the run repeats the keys of these children, so they must stay few. */
const lateMax = 1000;

/**
 * The late children that the worker must wait for or delete, or whose successors need noted keys.
 *
 * @throws as `droppedChildren`; `too_large`
 */
export async function lateChildren(service: StateApi, plan: Rewind): Promise<LateChild[]> {
  const verb = plan.request.verb === "reset" ? "reset" : "retry";
  const parent = { ...plan.view, verb, beforeMs: childrenBeforeMs(plan) };
  // A task has no children and compensates nothing, so only its ID can matter.
  const children = lateChildrenOf(plan).filter(({ isNamed, isTask }) => isNamed || !isTask);
  const looks = await inGroups(service, children, (own, child) =>
    lookAtLate(own, plan, parent, child).catch(ignoring("forbidden", "not_found")),
  );
  const late = looks.filter((child) => child !== undefined);
  if (late.length <= lateMax) return late;
  const why = `More than ${lateMax} children of ${plan.view.state.ID} have failed since its first failure.`;
  throw service.error("too_large", `${why} Give "from" with the step or call that has failed first.`);
}

/**
 * Whether a late child that may continue has ended in a way that allows it.
 *
 * @throws `encoded`
 */
export async function canContinue(
  service: StateApi,
  parent: Pick<Repeating, "space" | "ownId" | "beforeMs">,
  id: string,
): Promise<boolean> {
  const { fate } = await lookAt(service, parent, { id, op: "", isNamed: true, isTask: false }, parent);
  return fate.is === "continues";
}

/**
 * Whether the next start can find this child again, so that its finished steps need not execute twice. A task has
 * finished nothing. A child that has got values from its parent, or from a run that has begun since the failure, would
 * get them twice, because the code sends them again.
 */
async function mayContinue(service: StateApi, { view, data, journal, at }: Rewind, child: Child): Promise<boolean> {
  const inboxes = child.isNamed && !child.isTask && (await signalsTo(service, view.space + child.id));
  if (!inboxes || inboxes.lost > 0 || inboxes.signals.some(({ sender }) => sender === view.ownId)) return false;
  const later = new Set(childrenIn(data.seed, journal.slice(at)).map(({ id }) => id));
  for (const sender of new Set(inboxes.signals.flatMap(({ sender }) => sender ?? [])))
    if (sender !== child.id && (await isAtOrBelow(service, view.space, sender, later))) return false;
  const own = await journalOf(service, inboxes.view);
  return firstSentBack(withFailedIterations(own?.journal ?? []), journal.slice(at)) < 0;
}

async function lookAtLate(
  service: StateApi,
  plan: Rewind,
  parent: Repeating,
  child: Child,
): Promise<LateChild | undefined> {
  const { cancelled, inTheWay, compensated } = await lookAtDropped(service, parent, child);
  // Nobody has interrupted this child, so it continues by itself.
  if (cancelled.includes(child.id) || inTheWay.length + compensated.length === 0) return undefined;
  const stays = (await mayContinue(service, plan, child)) || undefined;
  const continues = (stays && (await canContinue(service, parent, child.id))) || undefined;
  const late = { ...child, ...present({ mayContinue: stays, continues }), inTheWay: continues ? [] : inTheWay };
  if (compensated.length > 0) return { ...late, keys: "new" };
  if (!child.isNamed) return { ...late, keys: "same" };
  const { run } = await loadRun(service, parent.space + child.id);
  // The seed does not tell the keys of a later epoch.
  if (run === undefined || run.retried?.keys) return { ...late, keys: "new" };
  return { ...late, keys: "same", keySeed: keySeed(run.seed) };
}

/** The starts after the failure whose successors repeat finished work with its keys. */
function replacedStarts({ view, data, journal, at, way }: Rewind, late: readonly LateChild[]): Start[] {
  if (way !== "continue") return [];
  const others = new Set(late.flatMap(({ id, continues, keys }) => (continues || keys === "new" ? id : [])));
  return startsIn(view.ownId, data.seed, journal.slice(at)).filter(({ id }) => !others.has(id));
}

/**
 * With its old keys, the successor of a {@link RefundedRun} would take a refunded charge for a valid one.
 *
 * @throws `too_large`
 */
export async function refundedBelowLate(
  service: StateApi,
  plan: Rewind,
  late: readonly LateChild[],
): Promise<RefundedRun[]> {
  const paths = new Map<string, readonly string[]>();
  const refunded: RefundedRun[] = [];
  for await (const { start, view, journal } of repeatedRuns(service, plan.view.space, replacedStarts(plan, late))) {
    const path = [...(paths.get(start.parent) ?? []), start.op ?? ""];
    paths.set(start.id, path);
    const hasCompensated = view.done?.run?.undone ?? behindCompensation(journal).length > 0;
    if (hasCompensated && path.length > 1) refunded.push({ id: start.id, path });
  }
  if (refunded.length <= lateMax) return refunded;
  const why = `More than ${lateMax} runs below ${plan.view.state.ID} have compensated since its first failure.`;
  throw service.error("too_large", `${why} Give "from" with the step or call that has failed first.`);
}

/** The dry run lists at most this many of the finished steps of late children. Their starts stand for the others. */
const finishedMax = 100;

/**
 * The finished steps that the successors of late children would execute again. The dry run lists them, because a child
 * with the same keys otherwise keeps its finished steps.
 */
export async function stepsOfReplaced(
  service: StateApi,
  plan: Rewind,
  { late, refunded }: { readonly late: readonly LateChild[]; readonly refunded: readonly RefundedRun[] },
): Promise<AgainOut[]> {
  const { view } = plan;
  const replaced = replacedStarts(plan, late);
  const keysOfStart = keysOfSuccessor(plan, late);
  const keys = new Map(replaced.map((start) => [start.id, keysOfStart(start)]));
  for (const { id } of refunded) keys.set(id, "new");
  const steps: AgainOut[] = [];
  for await (const run of repeatedRuns(service, view.space, replaced.slice(0, lateMax))) {
    const Keys = keys.get(run.start.id) ?? keys.get(run.start.parent) ?? "new";
    keys.set(run.start.id, Keys);
    steps.push(...finishedWork(run.view, run.journal, Keys).slice(0, finishedMax - steps.length));
    if (steps.length === finishedMax) break;
  }
  return steps;
}
