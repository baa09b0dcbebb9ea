/**
 * Finds the children, at any depth, whose results a rewind or a restart would reuse after a compensation. This changes
 * nothing. The rules are in rules/rewind/reused-children.ts.
 */
import { isMessage } from "../../../protocol/names.js";
import { mayGetOtherId } from "../../rules/rewind/child-ids.js";
import {
  childrenIn,
  isFoundAgain,
  isInterrupted,
  lateChildrenOf,
  unfinishedIn,
  type Child,
} from "../../rules/rewind/children.js";
import { droppedStarts, repeatedLoops } from "../../rules/rewind/dropped-work.js";
import {
  hasLoops,
  partsOfCompensation,
  reusedChildWarning,
  reversalsBelow,
  spentChildRisk,
  survivorText,
  uncheckedWarning,
  type Reversal,
  type Starter,
} from "../../rules/rewind/reused-children.js";
import { behindCompensation, type Rewind } from "../../rules/rewind/rewind.js";
import type { Risk } from "../../rules/rewind/risks.js";
import type { JournalEntry } from "../../format/run.js";
import type { RunView } from "../../views/summary.js";
import { inGroups } from "../repair.js";
import type { StateApi } from "../service.js";
import { hasEnded, ignoring } from "../states.js";
import { journalOf } from "./children.js";
import { loadOther, mayHaveStarted } from "./descendants.js";
import { repeatedRuns, startsIn as workflowStartsIn, type RepeatedRun } from "./repeated-runs.js";

/** One search reads at most this many runs. */
const searchedMax = 1000;
/** A map can have many reused children, so the warnings name only the first few. */
const namedMax = 3;

/** A child that the code starts again. Its ID has no namespace. */
interface Start {
  readonly child: Child;
  readonly reversal: Reversal | undefined;
  /** The start has followed a failure, so it may stay, or the code may not make it again. */
  readonly isLate?: boolean | undefined;
}

/** A run whose work a compensation may have reversed. */
interface Finding extends Reversal {
  /** The ID has its namespace. */
  readonly id: string;
  /** `unchecked` means that the search does not know all the runs below this one. */
  readonly is: "reused" | "unchecked";
  readonly isOpen?: boolean;
}

export interface Reuse {
  /** The lowest run comes first, because the deletion of its parent would hide it. */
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
  const findings = await search(service, view, [...dropped, ...late]);
  if (repeatedLoops(plan).size > 0) findings.push(...forgottenBy(top));
  const isRefused = ({ is, isLikely }: Finding) => is === "reused" && isLikely;
  const risks = findings.filter(isRefused).map(({ by, id, isOpen }) => spentChildRisk(by, id, { isOpen }));
  return { risks, warnings: warningsOf(findings.filter((finding) => !isRefused(finding))) };
}

/** A restart has no `force`, and its input may give the children other IDs. So it only warns. */
export async function reuseByRestart(service: StateApi, view: RunView): Promise<string[]> {
  const top = view.status !== "completed" && mayHaveStarted(view) ? await starterOf(service, view) : undefined;
  if (top === undefined) return [];
  const findings = await search(service, view, startsIn(top, top.data.journal));
  return [...warningsOf([...findings, ...forgottenBy(top)]), ...(await survivorWarning(service, view, top))];
}

/** A restart cancels nothing. The warning names the first open run whose work the new run may start again. */
async function survivorWarning(service: StateApi, { space, ownId }: RunView, { id, data }: Starter): Promise<string[]> {
  const ofCompensations = new Set(behindCompensation(data.journal));
  const entries = data.journal.filter((entry) => !ofCompensations.has(entry));
  const isSurvivor = ({ start, view }: RepeatedRun) => !start.isNamed && !hasEnded(view) && !isInterrupted(view);
  const open = await firstRepeated(service, space, workflowStartsIn(ownId, data.seed, entries), isSurvivor);
  return open ? [survivorText(id, open.view.state.ID)] : [];
}

/** Finds a run below the dropped children of a fork that has its ID from the code, so that the fork would share it. */
export async function sharedDescendant(service: StateApi, plan: Rewind): Promise<string | undefined> {
  const { view, data } = plan;
  const namedBy = ({ view: { run }, journal }: RepeatedRun) =>
    childrenIn(run?.seed ?? "", journal).find(({ id, isNamed }) => isNamed && !mayGetOtherId(plan, id));
  const starts = workflowStartsIn(view.ownId, data.seed, droppedStarts(plan));
  const parent = await firstRepeated(service, view.space, starts, (run) => namedBy(run) !== undefined);
  return parent && namedBy(parent)?.id;
}

/** The result serves only a warning, so a run that cannot be read ends the search without an error. */
async function firstRepeated(
  service: StateApi,
  space: string,
  starts: Parameters<typeof repeatedRuns>[2],
  isWanted: (run: RepeatedRun) => boolean,
): Promise<RepeatedRun | undefined> {
  let count = 0;
  try {
    for await (const run of repeatedRuns(service, space, starts.slice(0, searchedMax))) {
      if (isWanted(run)) return run;
      if (++count >= searchedMax) break;
    }
  } catch (error) {
    ignoring("too_large", "busy", "forbidden")(error);
  }
  return undefined;
}

function warningsOf(findings: readonly Finding[]): string[] {
  const reused = findings.filter(({ is }) => is === "reused");
  const warnings = reused.slice(0, namedMax).map(({ by, id }) => reusedChildWarning(by, id));
  const others = reused.length - warnings.length;
  if (others > 0) warnings.push(`The number of further children that do not run again is ${others}.`);
  const unchecked = findings.find(({ is }) => is === "unchecked");
  return unchecked ? [...warnings, uncheckedWarning(unchecked.by, unchecked.id)] : warnings;
}

/** A child that has returned a value has not compensated, so it matters only if a run above it has. */
function startsIn(starter: Starter, entries: readonly JournalEntry[]): Start[] {
  const reversalOf = reversalsBelow(starter);
  const mayBeReversed = starter.hasCompensated || starter.reversal !== undefined;
  const children = (mayBeReversed ? childrenIn : unfinishedIn)(starter.data.seed, entries);
  const all = [...children, ...partsOfCompensation(starter.data)];
  return all.map((child) => ({ child, reversal: reversalOf(child.id) }));
}

/** A loop forgets the children of its finished iterations. */
function forgottenBy({ id, data, hasCompensated, reversal }: Starter): Finding[] {
  const by = hasCompensated ? id : reversal?.by;
  return by !== undefined && hasLoops(data) ? [{ is: "unchecked", id, by, isLikely: false }] : [];
}

/**
 * Goes down level by level. Of each level, it reads the children with IDs from the code first.
 * @returns the findings of the lowest level first
 */
async function search(service: StateApi, top: RunView, starts: readonly Start[]): Promise<Finding[]> {
  let findings: Finding[] = [];
  const visited = new Set([top.ownId]);
  for (let level = starts; level.length > 0;) {
    const next: Start[] = [];
    const skipped: Start[] = [];
    for (const start of level.filter(mayMatter).sort((a, b) => urgencyOf(b) - urgencyOf(a))) {
      if (visited.has(start.child.id)) continue;
      (visited.size > searchedMax ? skipped : next).push(start);
      visited.add(start.child.id);
    }
    const looks = await inGroups(service, next, (own, start) => lookAtStart(own, top.space, start));
    const unread = skipped.flatMap((start) => unchecked(top.space, start));
    findings = [...looks.flatMap((look) => look.findings), ...unread, ...findings];
    level = looks.flatMap((look) => look.below);
  }
  return findings;
}

/** A task and a message have no children. */
function mayHaveChildren({ id, isTask }: Child): boolean {
  return !isTask && !isMessage(id);
}

function mayMatter({ child, reversal }: Start): boolean {
  return mayHaveChildren(child) || (child.isNamed && reversal !== undefined);
}

function urgencyOf({ child, reversal }: Start): number {
  return 2 * Number(child.isNamed) + Number(reversal?.isLikely ?? false);
}

function unchecked(space: string, { child, reversal }: Start): Finding[] {
  return reversal && mayHaveChildren(child) ? [{ ...reversal, is: "unchecked", id: space + child.id }] : [];
}

async function lookAtStart(
  service: StateApi,
  space: string,
  start: Start,
): Promise<{ findings: Finding[]; below: Start[] }> {
  const { child, reversal, isLate } = start;
  const view = await loadOther(service, space + child.id);
  if (view === undefined) return { findings: unchecked(space, start), below: [] };
  const findings: Finding[] = [];
  if (child.isNamed && isFoundAgain(view)) {
    const isLikely = reversal?.isLikely === true && !isLate;
    const isOpen = view.status !== "completed";
    if (reversal) findings.push({ is: "reused", id: view.state.ID, by: reversal.by, isLikely, isOpen });
    // The runs below this child matter only if the user has to delete it.
    if (!isLikely) return { findings, below: [] };
  }
  const own = mayHaveChildren(child) ? await starterOf(service, view) : undefined;
  if (own === undefined) return { findings: [...findings, ...unchecked(space, start)], below: [] };
  const starter = { ...own, reversal };
  const below = startsIn(starter, starter.data.journal).map((one) => ({ ...one, isLate }));
  return { findings: [...findings, ...forgottenBy(starter)], below };
}

/** @returns undefined if the run has kept no journal, or if this client cannot read it */
async function starterOf(service: StateApi, view: RunView): Promise<Starter | undefined> {
  if (view.codec !== undefined) return undefined;
  // Other programs may have codecs that this client lacks, and the run may change during the read.
  const data = await journalOf(service, view).catch(() => undefined);
  return data && { id: view.state.ID, data, hasCompensated: behindCompensation(data.journal).length > 0 };
}
