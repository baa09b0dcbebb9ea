/**
 * Finds out whether a repair would repeat work that a fork of the run has done, or that its original has done since.
 */
import { resultOwner } from "../../../protocol/frozen/names.js";
import { closedChannelOf, errorOf, readAs } from "../../format/format.js";
import type { JournalEntry, RunningData } from "../../format/run.js";
import { endedIn } from "../../rules/rewind/children.js";
import { behindCompensation, type Rewind } from "../../rules/rewind/rewind.js";
import { copiedLength, type Risk } from "../../rules/rewind/risks.js";
import type { RunView } from "../../views/summary.js";
import { journalOf } from "../rewind/children.js";
import { loadOther } from "../rewind/descendants.js";
import type { StateApi } from "../service.js";
import { apart, ignoring } from "../states.js";
import { forksOf, originalsOf } from "./records.js";

/** A repair reads only this many of the latest forks. */
const readMax = 20;
/** How many levels of failed children a repair compares with those of the other run. */
const depthMax = 10;

interface Finding {
  readonly why: string;
  /** The other run has done the very work that the repair would do, and has not compensated it. */
  readonly isCertain: boolean;
}

/**
 * Only a plain retry and a settlement promise that no finished work happens again, so only those are refused. With any
 * other repair, the user has named the step.
 *
 * @returns the risks that refuse the repair, and those that only warn
 */
export async function repeatsOfForks(service: StateApi, plan: Rewind): Promise<{ risks: Risk[]; unknown: Risk[] }> {
  const { view, way, request } = plan;
  if (way === "compensate" || request.verb === "fork") return { risks: [], unknown: [] };
  const findings = [...(await ofForks(service, plan)), ...(await ofOriginals(service, plan))];
  const refuses = ({ isCertain }: Finding) => isCertain && request.verb !== "reset" && request.from === undefined;
  const advice = `If the other run replaces it, leave ${view.state.ID} as it is.`;
  const riskOf = ({ why }: Finding): Risk => ({ kind: "forked", why, advice });
  return { risks: findings.filter(refuses).map(riskOf), unknown: findings.filter((one) => !refuses(one)).map(riskOf) };
}

async function ofForks(service: StateApi, plan: Rewind): Promise<Finding[]> {
  const { state, space } = plan.view;
  const forks = await forksOf(service, state.ID);
  const findings: Finding[] = [];
  if (forks.length > readMax) {
    const why = `${state.ID} has ${forks.length} forks, and only the last ${readMax} were checked for work that would happen twice.`;
    findings.push({ why, isCertain: false });
  }
  for (const id of forks.slice(-readMax)) {
    const found = await apart(service, (own) => workOfFork(own, space + id, plan));
    if (found) findings.push(inWords(`${space}${id} is a fork of ${state.ID}`, found));
  }
  return findings;
}

/** A fork repeats the work of its original on purpose, so only a later repair of the original counts. */
async function ofOriginals(service: StateApi, plan: Rewind): Promise<Finding[]> {
  const { view, data } = plan;
  const findings: Finding[] = [];
  for (const original of await originalsOf(service, view, data.retried?.forkOf)) {
    const { error, step, at = 0 } = original.run?.retried ?? {};
    if (error === undefined || Math.min(at, original.state.UpdatedAt) < view.state.CreatedAt) continue;
    const found = await apart(service, (own) => workOf(own, original, plan, view.state.CreatedAt));
    if (found === undefined) continue;
    // A reset does not say that the original takes the place of its fork again.
    const isCertain = found.isCertain && step === undefined;
    findings.push(inWords(`${original.state.ID} is the original of ${view.state.ID}`, { ...found, isCertain }));
  }
  return findings;
}

/** The `why` of the given finding is only the predicate of a sentence about the other run. */
function inWords(subject: string, { why, isCertain }: Finding): Finding {
  return { isCertain, why: `${subject}, and ${why}. So work ${isCertain ? "would" : "may"} happen twice.` };
}

async function workOfFork(service: StateApi, id: string, plan: Rewind): Promise<Finding | undefined> {
  const fork = await loadOther(service, id);
  if (fork === undefined) return { why: "is deleted or cannot be read", isCertain: false };
  // Another run has got the ID.
  if (fork.run !== undefined && fork.run.retried?.forkOf === undefined) return { why: "is deleted", isCertain: false };
  return workOf(service, fork, plan);
}

/** @param sinceMs work that has begun before this time does not count */
async function workOf(service: StateApi, other: RunView, plan: Rewind, sinceMs = 0): Promise<Finding | undefined> {
  const { done, status } = other;
  const isSettled = plan.request.verb === "settle";
  const isCompleted = status === "completed";
  const data = isCompleted && !isSettled ? undefined : await dataOf(service, other);
  if (data === undefined) return { why: isCompleted ? "has completed" : `is ${status}`, isCertain: isCompleted };
  if (behindCompensation(data.journal).length > 0) return undefined;
  const copied = copiedLength(data, data.journal);
  const finished = data.journal
    .slice(copied)
    .filter((entry) => isFinishedWork(entry) && (entry.t ?? sinceMs) >= sinceMs);
  // A run that starts over repeats its finished steps in any case. A terminated fork that has relied on its compensated
  // work does not replace it, so only the failed step is certain then.
  const isGivenUp = plan.startsOver && status === "terminated" && copied > 0;
  const dropped = new Set(plan.removed.flatMap((entry) => (isGivenUp && !errorOf(entry) ? [] : entry.op)));
  const reached = new Set(plan.data.journal.map(({ op }) => op));
  // A settlement does not execute the failed step, but the steps after it.
  const repeated = finished.find(({ op }) => (isSettled ? !reached.has(op) : dropped.has(op)));
  if (isCompleted) return { why: "has completed", isCertain: repeated !== undefined };
  if (repeated) return { why: `has finished "${repeated.is}"`, isCertain: true };
  const hidden = iterationIn(data, plan) ?? (await workBelow(service, other.space, plan.data, data));
  if (hidden) return { why: `has finished ${hidden}`, isCertain: !isSettled && !isGivenUp };
  const last = finished.at(-1);
  if (last) return { why: `has finished "${last.is}"`, isCertain: false };
  return done ? undefined : { why: "is still open", isCertain: false };
}

/** A run that changes during the read must not keep another one from being repaired. */
async function dataOf(service: StateApi, view: RunView | undefined): Promise<RunningData | undefined> {
  return view && journalOf(service, view).catch(ignoring("version_mismatch", "not_found", "too_large"));
}

/** A finished iteration leaves no entries, so only the number of the current one shows it. */
function iterationIn({ loops = {} }: RunningData, plan: Rewind): string | undefined {
  const failed = plan.removed.filter((entry) => errorOf(entry));
  const hasFailed = (loop: string) => failed.some(({ op }) => op === loop || op.startsWith(`${loop}@`));
  const isPast = Object.entries(loops).some(([op, { n }]) => hasFailed(op) && n > (plan.loops[op]?.n ?? 0));
  return isPast ? "the iteration at which the repair would begin" : undefined;
}

/** Follows the last failed child of a run down, together with the child that the other run has started in its place. */
async function workBelow(
  service: StateApi,
  space: string,
  failed: RunningData,
  other: RunningData,
  depth = 1,
): Promise<string | undefined> {
  const failures = endedIn(failed.journal.filter((entry) => errorOf(entry)));
  const start = failed.journal.findLast(({ child }) => child !== undefined && failures.has(child));
  const twinId = start && other.journal.find(({ op, is }) => op === start.op && is === start.is)?.child;
  if (start === undefined || twinId === undefined || twinId === start.child || depth > depthMax) return undefined;
  const child = await dataOf(service, await loadOther(service, `${space}${start.child}`));
  const twin = await dataOf(service, await loadOther(service, space + twinId));
  if (child === undefined || twin === undefined || behindCompensation(twin.journal).length > 0) return undefined;
  const ops = new Set(child.journal.flatMap((entry) => (errorOf(entry) ? entry.op : [])));
  const repeated = twin.journal.find((entry) => ops.has(entry.op) && isFinishedWork(entry));
  return repeated ? `"${repeated.is}" in ${space}${twinId}` : workBelow(service, space, child, twin, depth + 1);
}

function isFinishedWork(entry: JournalEntry): boolean {
  const isResult = readAs(entry, "step", "loop") !== undefined || resultOwner(closedChannelOf(entry)) !== undefined;
  return isResult && errorOf(entry) === undefined;
}
