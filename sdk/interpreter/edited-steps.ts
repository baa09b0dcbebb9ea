/**
 * Watches a replay for signs that a deployment has moved a change of `p.vars` out of its step: see vars-of-code.ts.
 *
 * Such a move edits the function of the step, and lets the code of the workflow change that variable afterwards.
 */
import { fingerprint } from "../../protocol/frozen/fingerprint.js";
import { readAs } from "../../runs/format/format.js";
import type { JournalEntry, VarChange } from "../../runs/format/run.js";
import type { RecordedVar, Run } from "./run.js";
import { hasMembers, memberOf, textOf, withChanges, type Members } from "./var-changes.js";

/**
 * What the entry of a step notes of its function: how often that names the changed variables, which most edits leave as
 * it is. If it does not name them all, as when it calls a helper, this is a fingerprint of its text.
 */
export function sourceOf(text: string, changes: readonly VarChange[]): number | string {
  const counts = mentionsIn(text, changes);
  return counts.includes(0) ? fingerprint(text) : sumOf(counts);
}

function isEditedSince(source: number | string, text: string, changes: readonly VarChange[]): boolean {
  return typeof source === "number" ? sumOf(mentionsIn(text, changes)) < source : fingerprint(text) !== source;
}

function mentionsIn(text: string, changes: readonly VarChange[]): number[] {
  const members = text.match(/\.[\p{L}\p{N}_$]+/gu) ?? [];
  return [...namesOf(changes)].map((name) => members.filter((member) => member === `.${name}`).length);
}

function namesOf(changes: readonly VarChange[]): Set<string> {
  return new Set(changes.map(({ path: [name = ""] }) => name));
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

/** The steps whose recorded changes of this variable a replay leaves out. See `varsOfCode` of `RunningData`. */
export function sourcesOfCode({ origin }: Run, name: string): readonly string[] {
  const { varsOfCode = {} } = origin.data;
  return (Object.hasOwn(varsOfCode, name) ? varsOfCode[name] : undefined) ?? [];
}

/** Call this before the code gets an entry. @returns its recorded changes that the code does not make itself */
export function changesToRepeat(run: Run, entry: JournalEntry): VarChange[] {
  if (run.isReplay) noteChangesOfCode(run);
  const { changedVars = [], source = "" } = readAs(entry, "step") ?? {};
  if (changedVars.length === 0) return [];
  const { text } = run.code.stepVars;
  const isEdited = source !== "" && text !== undefined && isEditedSince(source, text, changedVars);
  // A decision about an edited step ends with a rollback to its earlier code.
  const marks = isEdited ? [`${source}`, `${source} edited`] : [`${source}`];
  const isLeftOut = (name: string) => sourcesOfCode(run, name).some((one) => marks.includes(one));
  const sums = namesOf(changedVars.filter(mayAddUp));
  let changed: Members | undefined;
  for (const name of namesOf(changedVars)) {
    const recorded = recordedVarOf(run, name);
    if (isEdited) recorded.edited.add(`${source} edited`);
    recorded.mayAddUp ||= isEdited && sums.has(name);
    if (recorded.edited.size === 0 && !isLeftOut(name)) continue;
    changed ??= withChanges(run.vars, changedVars);
    if (isLeftOut(name)) recorded.leftOut ??= textIn(changed, name);
    recorded.last = textIn(isLeftOut(name) ? run.vars : changed, name);
    run.code.stepVars.watched.set(name, recorded);
  }
  return changedVars.filter(({ path: [name = ""] }) => !isLeftOut(name));
}

/** Call this between the turns of a replay, and at its end. */
export function noteChangesOfCode({ vars, code }: Run): void {
  for (const [name, recorded] of code.stepVars.watched) {
    const text = textIn(vars, name);
    recorded.isChangedByCode ||= text !== recorded.last;
    recorded.isMadeByCode ||= text === recorded.leftOut;
  }
}

function recordedVarOf({ vars, code }: Run, name: string): RecordedVar {
  const { recorded } = code.stepVars;
  const one = recorded.get(name) ?? { before: textIn(vars, name), edited: new Set<string>() };
  recorded.set(name, one);
  return one;
}

/** A text or a flag is mostly the same if both the entry and the code set it. */
function mayAddUp({ value, added }: VarChange): boolean {
  return added !== undefined || typeof value === "number" || hasMembers(value);
}

/** The JSON of a variable. It is empty for one that does not exist. */
export function textIn(vars: Members, name: string): string {
  return textOf(memberOf(vars, name)) ?? "";
}
