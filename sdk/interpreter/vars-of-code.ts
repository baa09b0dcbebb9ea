/**
 * A deployment may move a change of `p.vars` out of a step, into the code after it. A replay must then not repeat what the
 * entry of that step has recorded, or the run would have the change twice.
 *
 * The stored variables tell which is the case: the right replay ends with their values. The data of the run keeps that
 * decision, because a later repair leaves variables that no replay fits.
 */
import type { RunningData } from "../../runs/format/run.js";
import { brokenBy, type Run } from "./run.js";
import { memberOf, textOf } from "./var-changes.js";

/** Call this before a replay repeats a change of a step. @returns whether the code makes that change itself */
export function isVarOfCode({ origin, vars, code }: Run, name: string): boolean {
  const { beforeSteps } = code.stepVars;
  if (!beforeSteps.has(name)) beforeSteps.set(name, textOf(memberOf(vars, name)));
  return origin.data.varsOfCode?.includes(name) === true;
}

/**
 * The data for a second replay, which decides the other way for each variable that has got a wrong value.
 * @returns undefined if the first replay is right, or if the stored variables are older than the journal
 */
export function dataWithOtherVarsOfCode(run: Run): RunningData | undefined {
  const { data } = run.origin;
  // A replay that does not fit its journal has stopped early, so each of its variables may be wrong.
  const hasStopped = brokenBy(run)?.code === "journal_mismatch";
  const wrong = hasStopped ? [...run.code.stepVars.beforeSteps.keys()] : wrongVarsOf(run);
  if (wrong.length === 0 || data.partial) return undefined;
  const names = [...withoutAll(data.varsOfCode ?? [], wrong), ...withoutAll(wrong, data.varsOfCode ?? [])];
  return { ...data, varsOfCode: names.length > 0 ? names : undefined };
}

/** Whether the second replay is the right one. */
export function hasStoredVars(second: Run, first: Run): boolean {
  const added = withoutAll(second.origin.data.varsOfCode ?? [], first.origin.data.varsOfCode ?? []);
  // After a repair, the stored value may be that of a dropped step, which has set the variable back.
  const isUntouched = (name: string) =>
    textOf(memberOf(second.vars, name)) === second.code.stepVars.beforeSteps.get(name);
  const isByChance = second.origin.data.retried !== undefined && added.some(isUntouched);
  return brokenBy(second) === undefined && wrongVarsOf(second).length === 0 && !isByChance;
}

/** The variables that steps have changed, and that differ from the stored ones. */
function wrongVarsOf({ vars, origin, code }: Run): string[] {
  const isWrong = (name: string) => textOf(memberOf(vars, name)) !== textOf(memberOf(origin.vars, name));
  return [...code.stepVars.beforeSteps.keys()].filter(isWrong);
}

function withoutAll(names: readonly string[], others: readonly string[]): string[] {
  return names.filter((name) => !others.includes(name));
}
