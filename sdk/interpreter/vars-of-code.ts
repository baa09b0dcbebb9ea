/**
 * A deployment may move a change of `p.vars` out of a step, into the code after it. A replay must then not repeat what the
 * entry of that step has recorded, or the run would have the change twice.
 *
 * Further replays try a few guesses, and the stored variables tell which one is right. They cannot tell if the code clears
 * the variable afterwards, as when it drains a list. Then the signs of edited-steps.ts decide.
 *
 * The data of the run keeps the decision, because a later repair leaves variables that no replay fits.
 */
import { readAs } from "../../runs/format/format.js";
import type { RunningData } from "../../runs/format/run.js";
import { sourcesOfCode, textIn } from "./edited-steps.js";
import { brokenBy, type Run } from "./run.js";

/** The steps whose changes of a variable the code makes itself. The guesses are tried in this order. */
export const varGuesses = ["edited steps", "all steps", "no step"] as const;
export type VarGuess = (typeof varGuesses)[number];

/** The variables for which this guess differs from what the replay has done, and may be better. */
export function varsToGuess(run: Run, guess: VarGuess): string[] {
  // The stored variables are then older than the journal.
  if (run.origin.data.partial) return [];
  return [...run.code.stepVars.recorded.keys()].filter((name) => {
    if (guess !== "edited steps" && fitsStored(run, name)) return false;
    return guessedSources(run, guess, name).join() !== sourcesOfCode(run, name).join();
  });
}

/** The data for a replay that follows the guess for these variables. */
export function dataWithGuess(run: Run, guess: VarGuess, names: readonly string[]): RunningData {
  const { data } = run.origin;
  const guessed = Object.fromEntries(names.map((name) => [name, guessedSources(run, guess, name)]));
  const all = Object.entries({ ...data.varsOfCode, ...guessed }).filter(([, sources]) => sources.length > 0);
  return { ...data, varsOfCode: all.length > 0 ? Object.fromEntries(all) : undefined };
}

function guessedSources(run: Run, guess: VarGuess, name: string): string[] {
  if (guess === "no step") return [];
  const added = guess === "all steps" ? recordedSources(run, name) : suspectsOf(run, name);
  return [...new Set([...sourcesOfCode(run, name), ...added])].sort();
}

/** The edited steps whose recorded change of the variable the replay has repeated, before the code changed it too. */
function suspectsOf(run: Run, name: string): string[] {
  const { edited = [], isChangedByCode } = run.code.stepVars.recorded.get(name) ?? {};
  const isRepeated = (mark: string) => !sourcesOfCode(run, name).some((one) => `${mark} `.startsWith(`${one} `));
  return (isChangedByCode ?? false) || hasStopped(run) ? [...edited].filter(isRepeated) : [];
}

/** A replay that has stopped early has not seen all of these steps. */
function recordedSources({ origin: { data } }: Run, name: string): string[] {
  return data.journal.flatMap((entry) => {
    const { changedVars, source = "" } = readAs(entry, "step") ?? {};
    return changedVars?.some(({ path }) => path[0] === name) ? `${source}` : [];
  });
}

/** Whether `guessed`, a replay that has followed the guess for this variable, is at least as right as `earlier`. */
export function isRightGuess(guessed: Run, earlier: Run, guess: VarGuess, name: string): boolean {
  const recorded = guessed.code.stepVars.recorded.get(name);
  if (recorded === undefined || hasStopped(guessed)) return false;
  if (fitsStored(earlier, name) && !recorded.mayAddUp && !recorded.isMadeByCode) return false;
  const fits = fitsStored(guessed, name);
  if (guessed.origin.data.retried === undefined || guess === "no step") return fits;
  // After a repair, the stored value may be that of a dropped step, which may even have set the variable back.
  if (guess === "edited steps" && !fitsStored(earlier, name) && (recorded.isMadeByCode || hasStopped(earlier)))
    return true;
  const isByChance = textIn(guessed.vars, name) === recorded.before && !recorded.isChangedByCode;
  return fits && (guess === "edited steps" || !isByChance);
}

/** A replay that does not fit its journal stops early, so each of its variables may be wrong. */
function hasStopped(run: Run): boolean {
  return brokenBy(run)?.code === "journal_mismatch";
}

function fitsStored(run: Run, name: string): boolean {
  return !hasStopped(run) && textIn(run.vars, name) === textIn(run.origin.vars, name);
}

/** Warns of each variable of an edited step for which nothing has shown that the chosen replay is the right one. */
export function warnOfGuesses(chosen: Run, first: Run): void {
  const { retried, partial } = chosen.origin.data;
  for (const [name, { isMadeByCode }] of chosen.code.stepVars.recorded) {
    if (isMadeByCode || hasStopped(first) || suspectsOf(first, name).length === 0) continue;
    const isLeftOut = suspectsOf(chosen, name).length === 0;
    // Without a repair, var-check.ts warns of a value that differs.
    const isUnknown = isLeftOut ? fitsStored(first, name) : (retried ?? partial) && !fitsStored(chosen, name);
    if (!isUnknown) continue;
    const what = `the code of a step that has changed p.vars.${name} was edited`;
    const doubt = "the worker cannot tell whether the workflow now makes that change itself";
    const outcome = `The run continues ${isLeftOut ? "without" : "with"} the recorded change, so check its result`;
    chosen.notes.warnings.add(`${what}, and ${doubt}. ${outcome}. Give such an edit a new version`);
  }
}
