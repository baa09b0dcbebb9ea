/**
 * Finds the runs below a run that its journal does not show: the children of finished iterations, and the runs below
 * other children. A debtor is a run that has a failed compensation, or is finishing one.
 *
 * The search finds candidates in the index, and follows their parents upwards.
 */
import type { StateOut } from "../../../../protocol/http/responses.ts";
import { owedLabel } from "../../../../protocol/frozen/names.ts";
import { markLabel } from "../../../../protocol/labels.ts";
import { isMessage, prefixOf } from "../../../../protocol/names.ts";
import { readAs } from "../../../format/format.ts";
import { childrenIn, isFoundAgain, mayBeDerived, type Child } from "../../../rules/rewind/children.ts";
import { droppedLoops, droppedStarts, isInside, repeatedLoops } from "../../../rules/rewind/dropped-work.ts";
import type { Rewind } from "../../../rules/rewind/rewind.ts";
import type { HiddenDebtor } from "../../../rules/rewind/risks.ts";
import type { Received } from "../../../format/run.ts";
import type { RunView } from "../../../views/summary.ts";
import type { StateApi, StateQuery } from "../../service.ts";
import { apart, decodeRun, ignoring } from "../../states.ts";
import { Ancestors, isStartedBy, viewEvenIfHidden, type Ancestor } from "../ancestors.ts";
import { journalOf } from "./children.ts";

/** The filters for the states of the runs that are open, or have ended with an error. */
const unfinished = [
  { status: "open" },
  { status: "failed" },
  { status: "done", label: [`${markLabel}=cancelled`] },
  { status: "done", label: [`${markLabel}=terminated`] },
];

/** The children that these loops of the run have started, and that have not completed. */
export async function childrenOfLoops(
  service: StateApi,
  parent: RunView,
  loops: ReadonlyMap<string, Received>,
): Promise<Child[]> {
  const asChild = (view: RunView) => childOfLoop(parent, loops, view);
  const found: Child[][] = [];
  for (const type of new Set([...loops.values()].flatMap(({ childTypes = [] }) => childTypes)))
    for (const filter of unfinished)
      found.push(await search(service, parent, { ...filter, prefix: parent.space + prefixOf(type) }, asChild));
  return found.flat();
}

/** The search for the completed children of loops reads at most this many runs of each type. */
const iteratedMax = 2000;

/**
 * All children that these loops of the run have started.
 * @returns `isComplete` is false if a loop has not noted their types, or a run of such a type does not show its parent
 */
export async function allChildrenOfLoops(
  service: StateApi,
  parent: RunView,
  loops: ReadonlyMap<string, Received>,
): Promise<{ children: Child[]; isComplete: boolean }> {
  const notes = [...loops.values()];
  const children: Child[] = [];
  let isComplete = notes.every(({ childTypes, unknown }) => !unknown && childTypes?.length !== 0);
  for (const type of new Set(notes.flatMap(({ childTypes = [] }) => childTypes))) {
    const search = { query: { prefix: parent.space + prefixOf(type) }, statesMax: iteratedMax };
    const pick = (view: RunView) => (view.run ? childOfLoop(parent, loops, view) : "hidden");
    const { found, isComplete: hasAll } = await searchAtMost(service, parent, search, pick);
    children.push(...found.filter((child) => child !== "hidden"));
    isComplete &&= hasAll && !found.includes("hidden");
  }
  return { children, isComplete };
}

function childOfLoop(parent: RunView, loops: ReadonlyMap<string, Received>, view: RunView): Child | undefined {
  const { inLoop, task } = view.run ?? {};
  if (inLoop === undefined || !isChildOf(parent, view) || !isInside(inLoop.op, loops)) return undefined;
  return { id: view.ownId, op: inLoop.op, isNamed: inLoop.isNamed === true, isTask: task === true };
}

/** The runs that have a failed compensation or are finishing one, and whose work the rewind may repeat. */
export async function repeatedDebtors(service: StateApi, plan: Rewind): Promise<string[]> {
  if (!mayRepeatRuns(plan)) return [];
  const debtors = await debtorsSince(service, plan.view);
  const descendants = new Descendants(service, plan);
  const repeated: string[] = [];
  for (const id of debtors) if ((await descendants.isRepeated(id)) !== "no") repeated.push(id);
  return repeated;
}

/** The children of any run that have a failed compensation or are finishing one, and may be below `top`. */
function debtorsSince(service: StateApi, top: RunView): Promise<string[]> {
  const query = { prefix: top.space, label: [owedLabel] };
  return search(service, top, query, ({ ownId, run, codec }) => (run?.parent ?? codec) && ownId);
}

/** The way up ends at a run that is deleted or has kept only its result, if its child does not name the runs above it. */
interface Gap {
  /** The ID of that run, without its namespace. */
  readonly lost: string;
  readonly isDeleted: boolean;
  /** The child of that run. */
  readonly orphan: RunView;
}

/**
 * Finds a debtor that {@link repeatedDebtors} cannot judge, because its way up has a {@link Gap}. The lost run may
 * have been below a child or a loop that the rewind repeats.
 *
 * Many runs keep only their results, so one debt must not block all their callers. Such a lost run counts only if a
 * journal names it.
 */
export async function possibleDebtor(service: StateApi, plan: Rewind): Promise<HiddenDebtor | undefined> {
  if (plan.way === "compensate" || !mayRepeatRuns(plan)) return undefined;
  const { view, data } = plan;
  const dropped = childrenIn(data.seed, droppedStarts(plan));
  const dropsLoops = repeatedLoops(plan).size + droppedLoops(plan).size > 0;
  const known = new Set([...dropped, ...childrenIn(data.seed, data.journal)].map(({ id }) => id));
  for (const debtor of await debtorsSince(service, view)) {
    const gap = await gapAbove(service, view, debtor);
    if (gap === undefined || known.has(gap.lost)) continue;
    const verdict = await leadsTo(service, gap, dropped);
    const isPossible = gap.isDeleted && (dropsLoops || verdict === "maybe");
    if (verdict === "yes" || isPossible) return { debtor, lost: gap.lost };
  }
  return undefined;
}

/**
 * Finds a debtor that {@link debtorBelow} misses, because its way up has a {@link Gap}. A restart has no `force`, so a
 * journal below `top` must name the lost run.
 */
export async function hiddenDebtorBelow(service: StateApi, top: RunView): Promise<HiddenDebtor | undefined> {
  for (const debtor of await debtorsSince(service, top)) {
    const gap = await gapAbove(service, top, debtor);
    if (gap === undefined) continue;
    const { children } = await childrenOf(service, top);
    if ((await leadsTo(service, gap, children)) === "yes") return { debtor, lost: gap.lost };
  }
  return undefined;
}

/** @returns undefined if no run is missing on the way up, or if the way reaches `top` or a run that is older */
async function gapAbove(service: StateApi, top: RunView, start: string): Promise<Gap | undefined> {
  let orphan: RunView | undefined;
  for await (const { id, view, origin } of new Ancestors(service, top.space).from(start)) {
    if (id === top.ownId || id === top.run?.parent || (view && view.state.CreatedAt < top.state.CreatedAt)) break;
    if (origin === undefined && orphan !== undefined) {
      const isLost = view
        ? view.done !== undefined && view.run === undefined
        : await isDeleted(service, top.space + id);
      return isLost ? { lost: id, isDeleted: view === undefined, orphan } : undefined;
    }
    orphan = view ?? orphan;
  }
  return undefined;
}

/** Whether the lost run is one of these children, or is below one of them that starts again. */
async function leadsTo(
  service: StateApi,
  gap: Gap,
  children: readonly Child[],
  visited = new Set<string>(),
): Promise<"yes" | "no" | "maybe"> {
  let isPossible = false;
  for (const { id, isNamed, isTask } of children) {
    if (isTask || isMessage(id) || visited.has(id)) continue;
    visited.add(id);
    const view = await loadOther(service, gap.orphan.space + id);
    if (view && (view.state.CreatedAt > gap.orphan.state.CreatedAt || (isNamed && isFoundAgain(view)))) continue;
    if (id === gap.lost) return "yes";
    const below = view && (await childrenOf(service, view));
    const verdict = await leadsTo(service, gap, below?.children ?? [], visited);
    if (verdict === "yes") return verdict;
    isPossible ||= verdict === "maybe" || !below?.isWhole;
  }
  return isPossible ? "maybe" : "no";
}

/** The children that the journal of a run shows. `isWhole` is false if the run may have forgotten others. */
async function childrenOf(service: StateApi, view: RunView): Promise<{ children: Child[]; isWhole: boolean }> {
  const data = await apart(service, (own) => journalOf(own, view));
  if (data === undefined) return { children: [], isWhole: false };
  const hasLoops = Object.keys(data.loops ?? {}).length > 0 || data.journal.some((entry) => readAs(entry, "loop"));
  return { children: childrenIn(data.seed, data.journal), isWhole: !hasLoops };
}

/** False only if the data of the run shows, without a further read, that it has started no child. */
export function mayHaveStarted({ run }: RunView): boolean {
  if (run === undefined) return false;
  return run.loops !== undefined || (run.journal?.some((entry) => entry.child ?? readAs(entry, "loop")) ?? true);
}

/**
 * Finds a run at any depth below this one that has a failed compensation or is finishing one. The ID has its namespace.
 */
export async function debtorBelow(service: StateApi, top: RunView): Promise<string | undefined> {
  const debtors = await debtorsSince(service, top);
  const ancestors = new Ancestors(service, top.space);
  // A run that was visited before does not lead to the top.
  const visited = new Set([top.ownId]);
  for (const debtor of debtors) {
    for await (const ancestor of ancestors.from(debtor)) {
      const { id, view, origin } = ancestor;
      if (visited.has(id)) break;
      visited.add(id);
      const isChild = (view ?? origin) ? isStartedBy(top, ancestor) : await hasStarted(service, top, id);
      if (isChild) return top.space + debtor;
    }
  }
  return undefined;
}

/** Whether a run is one of `tops`, or is below one of them. The IDs have no namespace. */
export async function isAtOrBelow(
  service: StateApi,
  space: string,
  start: string,
  tops: ReadonlySet<string>,
): Promise<boolean> {
  for await (const { id } of new Ancestors(service, space).from(start)) if (tops.has(id)) return true;
  return false;
}

/** Whether the journal of a run has the start of this child. That is all that remains of a deleted child. */
async function hasStarted(service: StateApi, parent: RunView, id: string): Promise<boolean> {
  const data = await apart(service, (own) => journalOf(own, parent));
  return data !== undefined && childrenIn(data.seed, data.journal).some((child) => child.id === id);
}

/** A child that the retention has deleted starts again, even if the code has chosen its ID. */
export async function isDeleted(service: StateApi, id: string): Promise<boolean> {
  const isMissing = await service.getState(id).then((state) => state === undefined, ignoring("forbidden"));
  return isMissing === true;
}

export function mayRepeatRuns(plan: Rewind): boolean {
  return droppedStarts(plan).length + repeatedLoops(plan).size + droppedLoops(plan).size > 0;
}

/**
 * Whether a run does its work again. `maybe` means that a finished iteration has started the run, and nothing tells
 * whether that loop begins again, or that it has its ID from the code, which may give its successor another one.
 */
type Repetition = "yes" | "no" | "maybe";

/** Tells which runs do their work a second time, because the rewind drops their start or that of a run above them. */
export class Descendants {
  readonly #service: StateApi;
  readonly #plan: Rewind;
  readonly #ancestors: Ancestors;
  readonly #dropped: ReadonlyMap<string, Child>;
  readonly #known: Map<string, Repetition>;
  /** The children whose IDs the code has chosen, by their parents. */
  readonly #named = new Map<string, ReadonlySet<string>>();

  constructor(service: StateApi, plan: Rewind) {
    const { view, data, journal } = plan;
    const dropped = childrenIn(data.seed, droppedStarts(plan));
    const kept = [view.ownId, ...childrenIn(data.seed, journal).map(({ id }) => id)];
    this.#service = service;
    this.#plan = plan;
    this.#ancestors = new Ancestors(service, view.space);
    this.#dropped = new Map(dropped.map((child) => [child.id, child]));
    this.#known = new Map(kept.map((id) => [id, "no"]));
  }

  /** @param id without its namespace */
  async isRepeated(id: string): Promise<Repetition> {
    if (this.#dropped.get(id)?.isNamed === false) return "yes";
    if (!this.#known.has(id)) {
      // After restarts, two runs can be the parents of each other. This preliminary value ends such a cycle.
      this.#known.set(id, "no");
      this.#known.set(id, await this.#findOut(id));
    }
    return this.#known.get(id) ?? "no";
  }

  async #findOut(id: string): Promise<Repetition> {
    const ancestor = await this.#ancestors.read(id);
    const { view, origin } = ancestor;
    if (this.#dropped.has(id)) {
      const startsAgain = view ? !isFoundAgain(view) : await isDeleted(this.#service, this.#plan.view.space + id);
      return startsAgain ? "yes" : "maybe";
    }
    if (origin === undefined) return "no";
    const isChild = isStartedBy(this.#plan.view, ancestor);
    const above = isChild ? this.#ofIteration(origin.inLoop?.op) : await this.isRepeated(origin.parent);
    if (above === "no" || view === undefined || !isFoundAgain(view)) return above;
    return (await this.#isNamed(ancestor)) ? "maybe" : above;
  }

  async #isNamed({ id, origin }: Ancestor): Promise<boolean> {
    if (origin === undefined || origin.isNamed || !mayBeDerived(id)) return true;
    return origin.inLoop ? origin.inLoop.isNamed === true : (await this.#namedBy(origin.parent)).has(id);
  }

  /** @param op the start of a child that the journal does not show. Undefined if that is unknown */
  #ofIteration(op: string | undefined): Repetition {
    const repeated = repeatedLoops(this.#plan);
    const possible = droppedLoops(this.#plan);
    if (op === undefined) return repeated.size + possible.size > 0 ? "maybe" : "no";
    if (isInside(op, repeated)) return "yes";
    return isInside(op, possible) ? "maybe" : "no";
  }

  async #namedBy(parent: string): Promise<ReadonlySet<string>> {
    const known = this.#named.get(parent);
    if (known) return known;
    // The plan already has the journal of the rewound run, and that journal does not show this child.
    const view = parent === this.#plan.view.ownId ? undefined : await this.#load(parent);
    const data = view && (await apart(this.#service, (own) => journalOf(own, view)));
    const children = data ? childrenIn(data.seed, data.journal) : [];
    const named = new Set(children.flatMap(({ id, isNamed }) => (isNamed ? id : [])));
    this.#named.set(parent, named);
    return named;
  }

  #load(id: string): Promise<RunView | undefined> {
    return loadOther(this.#service, this.#plan.view.space + id);
  }
}

/** @returns undefined if the run is gone, or if this client may not or cannot read it */
export function loadOther(service: StateApi, id: string): Promise<RunView | undefined> {
  return apart(service, async (own) => {
    const state = await own.getState(id).catch(ignoring("forbidden", "bad_id"));
    return state && viewIfReadable(own, state);
  });
}

/** Other programs may have codecs that this client lacks. */
function viewIfReadable(service: StateApi, state: StateOut): Promise<RunView | undefined> {
  return decodeRun(service, state).catch(() => undefined);
}

/** An earlier run with the ID of the parent may have left children, so the times of creation are compared too. */
function isChildOf(parent: RunView, { state, run }: RunView): boolean {
  return run?.parent === parent.ownId && state.CreatedAt >= parent.state.CreatedAt;
}

/** One request of a search reads at most this many states. */
const searchedMax = 200;

/**
 * Calls `pick` with each run that passes the filter and has changed since the start of `parent`, and collects the
 * results.
 */
async function search<T>(
  service: StateApi,
  parent: RunView,
  query: StateQuery,
  pick: (view: RunView) => T | undefined,
): Promise<T[]> {
  return (await searchAtMost(service, parent, { query, statesMax: Infinity }, pick)).found;
}

/** As {@link search}, but this ends with the page that reaches `statesMax`. */
export async function searchAtMost<T>(
  service: StateApi,
  parent: RunView,
  { query: filter, statesMax }: { readonly query: StateQuery; readonly statesMax: number },
  pick: (view: RunView) => T | undefined,
): Promise<{ found: T[]; isComplete: boolean }> {
  const found: T[] = [];
  let count = 0;
  const readPage = async (own: StateApi, cursor: string | undefined) => {
    const query = { since: parent.state.CreatedAt, ...filter, limit: searchedMax, cursor };
    const page = await own.listStates(query).catch(ignoring("forbidden"));
    for (const state of page?.States ?? []) {
      count += 1;
      const view = await viewEvenIfHidden(own, state);
      const one = view?.space === parent.space ? pick(view) : undefined;
      if (one !== undefined) found.push(one);
    }
    return page?.Cursor ?? undefined;
  };
  let cursor: string | undefined;
  do cursor = await apart(service, (own) => readPage(own, cursor));
  while (cursor !== undefined && count < statesMax);
  return { found, isComplete: cursor === undefined };
}
