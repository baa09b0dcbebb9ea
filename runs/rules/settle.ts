/**
 * Decides which step or called activity gets an outcome by hand, and what that stores.
 *
 * A step gets an entry in `ended`, which every worker uses in place of an attempt. For a call, the result channel of
 * its task is closed.
 */
import { begunSteps } from "./amend.ts";
import { unpackRetries } from "../format/failed-steps.ts";
import { closedChannelOf, errorOf } from "../format/format.ts";
import { writeStepNotes } from "../stored.ts";
import { resultOwner } from "../../protocol/frozen/names.ts";
import { labelOf, nameIn, stepNameIn } from "../format/operation.ts";
import { awaitedIn, unfinishedIn } from "./rewind/children.ts";
import { abortedAgain } from "./rewind/dropped-work.ts";
import { behindCompensation, type Rewind } from "./rewind/rewind.ts";
import { skippable } from "./skip.ts";
import { taskOf, taskOp } from "../format/run.ts";
import type { Completion, JournalEntry, Notes, RunningData, Stored, StoredData } from "../format/run.ts";
import type { SettledOut } from "../../protocol/http/runs.ts";
import type { RunView } from "../views/summary.ts";

/** A step, or the start of a task with its `child` and `activity`. */
export interface Target extends Notes {
  readonly op: string;
  readonly is: string;
  readonly status: SettledOut["Status"];
}

/** An error message names at most this many steps. */
const offeredMax = 20;

/**
 * The steps and calls that can be settled in an open run.
 *
 * @param name as for {@link begunSteps}
 */
export function openTargets({ state, space }: RunView, run: RunningData, name: string): Target[] {
  const steps = new Map<string, Target>();
  const add = (step: Omit<Target, "status">, status: Target["status"]) =>
    steps.set(step.op, { ...steps.get(step.op), ...step, status });
  const status = state.Holder ? "running" : "waiting";
  const task = taskOf(run);
  if (task && !run.journal.some(({ op }) => op === taskOp))
    add({ op: taskOp, is: labelOf({ kind: "step", name: task.activity }) }, status);
  for (const [op, { is, tries }] of unpackRetries(run)) add({ op, is, ...(tries && { tries }) }, "retrying");
  for (const step of begunSteps(state, run, name)) add(step, status);
  // The error of a step with one attempt is stored before it begins, so a step with an error here may still be running.
  for (const entry of run.ended ?? [])
    if (errorOf(entry)) add(entry, status);
    else steps.delete(entry.op);
  const cases = state.Selects.flatMap(({ Cases, Result }) => (Result ? [] : Cases));
  const awaited = cases.map(({ Chan }) => resultOwner(Chan)?.slice(space.length));
  return [...steps.values(), ...callsIn(run.journal, awaited, "waiting")];
}

/**
 * The steps and calls that can be settled in an ended run: the failures that its retry removes, and the work that those
 * failures have aborted.
 */
export function failedTargets(plan: Rewind): Target[] {
  const { data, journal, removed, way } = plan;
  const failures = removed.filter(errorOf);
  const steps = failures.filter(({ is }) => stepNameIn(is) !== undefined);
  const recorded = new Set(steps.map(({ op }) => op));
  const aborted = abortedAgain(plan).filter(({ op }) => !recorded.has(op));
  const failed = new Set(failures.map((entry) => resultOwner(closedChannelOf(entry))));
  // A run owes the unfinished calls of its compensations, even if the code has not awaited them.
  const continued = way === "compensate" ? behindCompensation(journal) : journal;
  const unfinished = way === "repeat" ? [] : unfinishedIn(data.seed, continued);
  const awaited = awaitedIn(journal);
  const open = unfinished.filter(({ id, isTask }) => isTask && !failed.has(id) && !awaited.has(id));
  return [
    ...[...steps, ...skippable(plan)].map((step): Target => ({ ...step, status: "failed" })),
    ...aborted.map(({ op, is }): Target => ({ op, is, status: "cancelled" })),
    ...callsIn(journal, [...failed], "failed"),
    ...callsIn(
      journal,
      open.map(({ id }) => id),
      "cancelled",
    ),
  ];
}

function callsIn(
  journal: readonly JournalEntry[],
  ids: readonly (string | undefined)[],
  status: Target["status"],
): Target[] {
  const children = new Set(ids);
  const starts = journal.filter(({ child }) => child !== undefined && children.has(child));
  return starts.map((entry) => ({ ...entry, status }));
}

function nameOf({ is, activity }: Target): string {
  return activity === undefined ? (nameIn(is) ?? is) : `${nameIn(is)}.${activity}`;
}

/** The ID of the workflow that this target has called, with its namespace. Undefined for a step and for an activity. */
function workflowOf({ space }: RunView, { child, activity }: Target): string | undefined {
  return child !== undefined && activity === undefined ? space + child : undefined;
}

/** Refuses to settle the call of a workflow, because the called run should give its own outcome. */
export function objectionToCall(view: RunView, target: Target): string | undefined {
  const child = workflowOf(view, target);
  return (
    child && `${nameOf(target)} is a workflow that ${view.state.ID} has called. Settle a step of ${child} instead.`
  );
}

/** @returns the one target with this operation or name, or why there is none */
export function chooseTarget({ state }: RunView, targets: readonly Target[], name: string): Target | string {
  const exact = targets.find(({ op }) => op === name);
  const found = exact ? [exact] : targets.filter((one) => nameOf(one) === name || one.activity === name);
  const listed = (some: readonly Target[]) =>
    some
      .slice(0, offeredMax)
      .map((one) => `${nameOf(one)} (${one.op})`)
      .join(", ");
  const [target] = found;
  if (target === undefined) {
    const offer =
      targets.length > 0 ? `It has: ${listed(targets)}.` : "To repeat a step that has ended, reset the run.";
    return `${state.ID} has no running, retrying or failed step ${JSON.stringify(name)}. ${offer}`;
  }
  if (found.length > 1)
    return `${state.ID} has ${found.length} steps with this name: ${listed(found)}. Give the operation of one, such as ${target.op}.`;
  return target;
}

export function settledOut({ space }: RunView, target: Target): SettledOut {
  const { op: Op, child, status: Status } = target;
  const Name = nameOf(target);
  return child === undefined
    ? { Op, Kind: "step", Name, Status }
    : { Op, Kind: "call", Name, Status, Child: space + child };
}

/** The run with the outcome of a step. */
export function withOutcome<Data extends StoredData>(
  run: Data,
  step: Target,
  outcome: Completion,
  nowMs: number,
): Data {
  const { op, is, t = nowMs, n, tries } = step;
  const notes = { t, ms: Math.max(0, nowMs - t), ...(n && { n }), ...(tries && { tries }) };
  const own =
    "error" in outcome
      ? outcome
      : { ...(run.task && op === taskOp ? wrapped(outcome) : outcome), ...writeStepNotes(is) };
  const isOther = (one: { readonly op: string }) => one.op !== op;
  const ended = [...(run.ended ?? []).filter(isOther), { op, is, ...notes, ...own }];
  return { ...run, ended, begun: (run.begun ?? []).filter(isOther) };
}

/**
 * Keeps the record that a settled step has begun, if the journal does not have the start yet. Without that record, a
 * worker takes a run with limits for one that still waits, and an interruption ends it without its compensations.
 */
export function withFirstStep(run: StoredData, { op, is }: Target): StoredData {
  if (run.task || run.journal?.length !== 0) return run;
  return { ...run, begun: [...(run.begun ?? []), { op, is }] };
}

/** The step of a task wraps its result in `{ value }`, so an outcome by hand must do the same. */
function wrapped({ value, none, dates }: Stored): Stored {
  return { value: none ? {} : { value }, dates: dates?.map((path) => ["value", ...path]) };
}
