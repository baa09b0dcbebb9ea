/**
 * Finds the children, at any depth, whose results a rewind or a restart would reuse after a compensation. This changes
 * nothing. The rules are in rules/rewind/reused-children.ts.
 */
import { isMessage } from "../../../protocol/names.js";
import { childrenIn, isFoundAgain, lateChildrenOf, unfinishedIn, type Child } from "../../rules/rewind/children.js";
import { droppedStarts } from "../../rules/rewind/dropped-work.js";
import {
  partsOfCompensation,
  reusedChildWarning,
  reversalsBelow,
  spentChildRisk,
  type Reversal,
  type Starter,
} from "../../rules/rewind/reused-children.js";
import { behindCompensation, type Rewind } from "../../rules/rewind/rewind.js";
import type { Risk } from "../../rules/rewind/risks.js";
import type { JournalEntry } from "../../format/run.js";
import type { RunView } from "../../views/summary.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { ignoring, loadRun } from "../states.js";
import { journalOf } from "./children.js";

/** One search reads at most this many runs. */
const searchedMax = 1000;

/** A child that the code starts again. Its ID has no namespace. */
interface Start {
  readonly child: Child;
  readonly reversal: Reversal | undefined;
  /** The start has followed a failure, so it may stay, or the code may not make it again. */
  readonly isLate?: boolean | undefined;
}

interface Reused extends Reversal {
  /** The ID has its namespace. */
  readonly id: string;
}

export interface Reuse {
  readonly risks: readonly Risk[];
  readonly warnings: readonly string[];
}

export async function reuseByRewind(service: StateApi, plan: Rewind): Promise<Reuse> {
  const { view, data, journal, way } = plan;
  if (way === "compensate") return { risks: [], warnings: [] };
  const top = { id: view.state.ID, data, hasCompensated: plan.hasCompensated };
  const kept = new Set(journal.map(({ child }) => child));
  const dropped = startsIn(top, [...droppedStarts(plan), ...plan.removed]).filter(({ child }) => !kept.has(child.id));
  const late = lateChildrenOf(plan).map((child) => ({ child, reversal: undefined, isLate: true }));
  const { reused, warnings } = await search(service, view, [...dropped, ...late]);
  const likely = reused.filter(({ isLikely }) => isLikely);
  const possible = reused.filter(({ isLikely }) => !isLikely);
  return {
    risks: likely.map(({ by, id }) => spentChildRisk(by, id)),
    warnings: [...warningsOf(possible), ...warnings],
  };
}

/** A restart has no `force`, and its input may give the children other IDs. So it only warns. */
export async function reuseByRestart(service: StateApi, view: RunView): Promise<string[]> {
  const top = view.status === "completed" ? undefined : await starterOf(service, view);
  if (top === undefined) return [];
  const { reused, warnings } = await search(service, view, startsIn(top, top.data.journal));
  return [...warningsOf(reused), ...warnings];
}

/** A map can have many such children, so the warnings name only the first few. */
const namedMax = 3;

function warningsOf(reused: readonly Reused[]): string[] {
  const named = reused.slice(0, namedMax).map(({ by, id }) => reusedChildWarning(by, id));
  const others = reused.length - named.length;
  return others > 0 ? [...named, `The number of further children that do not run again is ${others}.`] : named;
}

/** A child that has returned a value has not compensated, so it matters only if a run above it has. */
function startsIn(starter: Starter, entries: readonly JournalEntry[]): Start[] {
  const reversalOf = reversalsBelow(starter);
  const mayBeReversed = starter.hasCompensated || starter.reversal !== undefined;
  const children = (mayBeReversed ? childrenIn : unfinishedIn)(starter.data.seed, entries);
  return [...children, ...partsOfCompensation(starter.data)].map((child) => ({
    child,
    reversal: reversalOf(child.id),
  }));
}

/** The search goes down level by level. In each level, the children with IDs from the code come first. */
async function search(
  service: StateApi,
  top: RunView,
  starts: readonly Start[],
): Promise<{ reused: Reused[]; warnings: string[] }> {
  const reused: Reused[] = [];
  const visited = new Set([top.ownId]);
  const unread: Start[] = [];
  for (let level = starts; level.length > 0;) {
    const next: Start[] = [];
    for (const start of level.filter(mayMatter).sort((a, b) => urgencyOf(b) - urgencyOf(a))) {
      if (visited.has(start.child.id)) continue;
      if (visited.size > searchedMax) unread.push(start);
      else {
        visited.add(start.child.id);
        next.push(start);
      }
    }
    const looks = await inGroups(service, next, (own, start) => lookAtStart(own, top.space, start));
    reused.push(...looks.flatMap((look) => look.reused ?? []));
    level = looks.flatMap((look) => look.below ?? []);
  }
  const by = unread.find(({ reversal }) => reversal !== undefined)?.reversal?.by;
  const advice = "A run below it that has its ID from the code does not run again, even if its work was reversed.";
  const warnings = by
    ? [`${by} has compensated its work, and only ${searchedMax} runs below it were checked. ${advice}`]
    : [];
  return { reused, warnings };
}

/** A task and a message have no children. */
function mayMatter({ child: { id, isNamed, isTask }, reversal }: Start): boolean {
  return (isNamed && reversal !== undefined) || !(isTask || isMessage(id));
}

function urgencyOf({ child, reversal }: Start): number {
  return 2 * Number(child.isNamed) + Number(reversal?.isLikely ?? false);
}

async function lookAtStart(
  service: StateApi,
  space: string,
  { child, reversal, isLate }: Start,
): Promise<{ reused?: Reused; below?: Start[] }> {
  const view = await loadRun(service, space + child.id).catch(ignoring("not_found", "forbidden", "encoded"));
  if (view === undefined) return {};
  if (child.isNamed && isFoundAgain(view)) {
    if (reversal === undefined) return {};
    const isLikely = reversal.isLikely && view.status === "completed" && !isLate;
    return { reused: { id: view.state.ID, by: reversal.by, isLikely } };
  }
  const starter = await starterOf(service, view);
  const below = starter ? startsIn({ ...starter, reversal }, starter.data.journal) : [];
  return { below: below.map((start) => ({ ...start, isLate })) };
}

/** @returns undefined if the run has kept no journal, if a codec hides it, or if it changes during the read */
async function starterOf(service: StateApi, view: RunView): Promise<Starter | undefined> {
  if (view.codec !== undefined) return undefined;
  const data = await journalOf(service, view).catch(ignoring("not_found", "version_mismatch", "encoded"));
  return data && { id: view.state.ID, data, hasCompensated: behindCompensation(data.journal).length > 0 };
}
