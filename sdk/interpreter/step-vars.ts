/**
 * Records what steps do to `p.vars`, because a replay skips finished steps.
 *
 * What changes while the code of the workflow does not execute is the work of a step. Nothing tells of which one. So the
 * next step that ends stores these changes in its entry, and a replay repeats them before the code gets that entry.
 * A retry removes the entry of a failed step. So the next parallel step that succeeds stores those changes once more.
 */
import { errorOf, readAs } from "../../runs/format/format.js";
import type { JournalEntry, ReplacedVars, VarChange } from "../../runs/format/run.js";
import { changesToRepeat, sourceOf } from "./edited-steps.js";
import { attribute, compareLoops } from "./loop-vars.js";
import { countInCommit } from "./partial-commits.js";
import { restore } from "./restored-vars.js";
import type { Run } from "./run.js";
import { seenVarsOf } from "./seen-vars.js";
import { changesOf, memberOf } from "./var-changes.js";
import { movedVarsOf, movingOf } from "./var-moves.js";
import { depthsOf, joinReplaced } from "./var-objects.js";
import { changedParts } from "./var-parts.js";
import { sharedVarsOf, sharingOf } from "./var-sharing.js";
import { beginWatch, takeDifference } from "./var-watch.js";

/** The most characters of JSON in the changes of one variable. A journal keeps those of each step. */
const changesMax = 32 * 1024;

const advice = "In a new version, return the value from the step, and assign it in the code of the workflow";

/** Call this when the code of the workflow stops executing. */
export function leaveCode(run: Run): void {
  compareLoops(run);
  if (!run.isReplay) watchSteps(run);
}

/** Call this at the end of the replay. Hosted code has its variables in another program, out of the reach of its steps. */
export function watchSteps(run: Run): void {
  const { stepVars, loopVars } = run.code;
  stepVars.isWatching = run.open.awake.size + run.durable.retries.size > 0 && !run.origin.workflow.isHosted;
  // While a loop runs, the variables are watched anyway.
  if (stepVars.isWatching && loopVars.before.size === 0) beginWatch(run);
}

/** Call this right before the code executes. Other tasks of the event loop, and so steps, may have run until then. */
export function enterCode(run: Run): void {
  const { stepVars, given } = run.code;
  noteChanges(run);
  const isNew = given !== stepVars.entered;
  stepVars.entered = given;
  if (!isNew || given === undefined) return;
  if (readAs(given, "step")) noteEnd(run, given);
  Object.assign(given, seenVarsOf(run, given.op));
}

/** Whether steps have changed the variables since the last entry that has stored such changes. */
export function hasUnrecordedChanges(run: Run): boolean {
  noteChanges(run);
  return run.code.stepVars.earlier.size > 0;
}

/** Call this before the code gets the entry. Only that of a step that has ended in an earlier execution has changes. */
export function repeatStepVars(run: Run, entry: JournalEntry): void {
  const step = run.open.get(entry.op);
  run.code.stepVars.text = step?.kind === "step" ? step.text : undefined;
  const changes = changesToRepeat(run, entry);
  if (changes.length === 0) return;
  const { replacedVars = {}, sharedVars, movedVars } = readAs(entry, "step") ?? {};
  const share = sharingOf(run.vars, sharedVars);
  const move = movingOf(run, movedVars);
  restore(run, changes, replacedVars);
  move();
  share();
}

/** After a refused commit the code executes again, but a running step still has the variables of the earlier execution. */
export function adoptStepVars(run: Run, earlier: Run): void {
  noteChanges(earlier);
  const { changes, replaced } = takeChanges(earlier);
  restore(run, [...changes.values()].flat(), replaced);
}

function noteChanges(run: Run): void {
  const { stepVars, loopVars, given } = run.code;
  const { objects } = loopVars;
  const difference = stepVars.isWatching && takeDifference(run);
  if (!difference) return;
  const { parts, replaced, earlier } = difference;
  if (stepVars.earlier.size === 0) stepVars.objects = objects;
  for (const [name = ""] of [...parts.map(({ path }) => path), ...replaced])
    if (!stepVars.earlier.has(name)) stepVars.earlier.set(name, memberOf(earlier, name));
  stepVars.replaced = joinReplaced([stepVars.replaced, depthsOf(replaced)]);
  const open = [...run.open.values()].flatMap(({ kind, op }) => (kind === "step" ? op : []));
  attribute(run, difference, given && readAs(given, "step") ? [...open, given.op] : open);
}

interface StepChanges {
  /** The changes by the name of their variable. They lead to its present value, so a repetition does no harm. */
  readonly changes: ReadonlyMap<string, readonly VarChange[]>;
  readonly replaced: ReplacedVars;
}

function takeChanges({ code: { stepVars, loopVars } }: Run): StepChanges {
  const { earlier, replaced } = stepVars;
  Object.assign(stepVars, { earlier: new Map(), replaced: {} });
  const all = [...earlier].map(([name, old]) => [name, changesOf(old, memberOf(loopVars.copy, name), [name])] as const);
  return { changes: new Map(all), replaced };
}

function noteEnd(run: Run, entry: JournalEntry): void {
  const { earlier, inFailures, holders } = run.code.stepVars;
  if (holders.has(entry.op)) Object.assign(entry, { varsIn: holders.get(entry.op) });
  holders.delete(entry.op);
  const hasFailed = errorOf(entry) !== undefined;
  if (hasFailed) for (const [name, old] of earlier) if (!inFailures.has(name)) inFailures.set(name, old);
  const again = hasFailed ? [] : changesInFailures(run);
  if (earlier.size > 0 || again.length > 0) record(run, entry, again);
  if (!hasFailed || !hasRunningStep(run)) inFailures.clear();
}

function changesInFailures({ code: { stepVars, loopVars } }: Run): VarChange[] {
  const all = [...stepVars.inFailures].map(([name, old]) => changesOf(old, memberOf(loopVars.copy, name), [name]));
  return all.filter(fits).flat();
}

/** @param again changes that an earlier entry has too */
function record(run: Run, entry: JournalEntry, again: readonly VarChange[]): void {
  const { copy } = run.code.loopVars;
  const parts = [...run.code.stepVars.earlier].flatMap(([name, old]) =>
    changedParts(old, memberOf(copy, name), [name]),
  );
  // The entry leaves the journal with its iteration, so its loop must store these changes too.
  attribute(run, { parts, replaced: [], earlier: copy }, [entry.op]);
  const { changes, replaced } = takeChanges(run);
  const own = [...changes].flatMap(([name, ofOne]) => (fits(ofOne) ? ofOne : warnOfSize(run, entry, name)));
  const vars = [...again, ...own];
  const [first] = vars;
  if (first === undefined) return;
  if (hasRunningStep(run)) warnOfParallelSteps(run, first);
  const { holders } = run.code.stepVars;
  for (const step of run.open.awake)
    if (step.state === "running" && !holders.has(step.op)) holders.set(step.op, entry.op);
  const shared = sharedVarsOf(run, () => vars.map(({ path }) => path));
  const moved = changes.size > 0 && movedVarsOf(run, run.code.stepVars.objects);
  Object.assign(entry, { vars }, Object.keys(replaced).length > 0 && { replacedVars: replaced }, shared, moved);
  const { text } = run.code.stepVars;
  if (text !== undefined) Object.assign(entry, { source: sourceOf(text, vars) });
  countInCommit(run, vars);
}

function fits(changes: readonly VarChange[]): boolean {
  return JSON.stringify(changes).length <= changesMax;
}

function hasRunningStep({ open }: Run): boolean {
  return open.awake.size > open.due.size;
}

/** The change may be that of the step that still runs. If that step executes again, it makes the change again. */
function warnOfParallelSteps(run: Run, { path: [name] }: VarChange): void {
  const what = `one of several parallel steps has changed p.vars.${name}, and can do so twice after a crash or a repair`;
  run.notes.warnings.add(`${what}. ${advice}`);
}

function warnOfSize(run: Run, { is }: JournalEntry, name: string): [] {
  const what = `"${is}" has changed p.vars.${name} by more than ${changesMax} characters, and a replay loses that change`;
  run.notes.warnings.add(`${what}. ${advice}`);
  return [];
}
