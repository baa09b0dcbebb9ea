/**
 * New code may add cases to a select that the run has reached. An open select is then replaced, and its timers keep
 * their times. A select that has fired gives the code the same case as before, at its new position.
 */
import { caseOps } from "../../../protocol/http/case-ops.ts";
import type { ResultOut } from "../../../protocol/http/responses.ts";
import { readAs } from "../../../runs/format/format.ts";
import { labelOfCase, parseLabel, type CaseShape } from "../../../runs/format/operation.ts";
import type { CaseBody } from "../../../protocol/http/requests.ts";
import type { JournalEntry } from "../../../runs/format/run.ts";
import type { OpenSelect } from "../open.ts";
import type { Run } from "../run.ts";
import { moveOf } from "./since.ts";

/** A timer is set when its commit is stored, so it is due a little later than the worker has noted. */
const toleranceMs = 5000;

/**
 * Whether `cases` are those that the run has recorded for the select `op`, and more. A run may begin to add cases only
 * while it moves to a new version.
 */
export function addsCases(run: Run, op: string, cases: readonly CaseBody[]): boolean {
  if (!run.durable.addsCases && moveOf(run) === undefined) return false;
  const entry = run.journal.get(op);
  const fits = entry ? firedHeir(entry, cases) !== undefined : openHeirs(run, op, cases) !== undefined;
  run.durable.addsCases ||= fits;
  return fits;
}

/** Changes `open`, which replaces a stored select with fewer cases, so that its timers keep their stored times. */
export function withOldTimers(run: Run, open: OpenSelect): void {
  const heirs = openHeirs(run, open.op, open.cases) ?? [];
  const old = storedCases(run, open.op);
  const cases = open.cases.map((one, at) => {
    const At = one.Op === caseOps.time ? old[heirs.indexOf(at)]?.At : undefined;
    return At === undefined ? one : { Op: caseOps.time, At };
  });
  Object.assign(open, { cases, heirs });
}

/**
 * The stored select could not see a value for an added case, which may have come before its timer fired.
 * @returns whether the result is dropped, so that the service decides again, between all cases
 */
export function decidesAgain(run: Run, { Select, Op }: ResultOut): boolean {
  const select = run.open.get(Select);
  if (Op !== caseOps.time || select?.kind !== "select") return false;
  const { heirs, cases } = select;
  const addsReceive = heirs !== undefined && cases.some((one, at) => one.Op === caseOps.recv && !heirs.includes(at));
  // Only a final commit takes the result out of the state, and makes the ID of the select free.
  if (!addsReceive || run.selects.arrived.size > 1 || run.open.awake.size > 0) return false;
  run.selects.registered.delete(Select);
  select.heirs = undefined;
  return true;
}

/**
 * Gives the result the position that its case has in the code's select, which may have more cases than the stored one.
 */
export function resultForCode({ open }: Run, result: ResultOut): ResultOut {
  const select = open.get(result.Select);
  const Case = select?.kind === "select" ? select.heirs?.[result.Case] : undefined;
  return Case === undefined ? result : { ...result, Case };
}

/**
 * Gives the entry the position that its case has in the code's select, which may have more cases than the recorded one.
 */
export function entryForCode({ open }: Run, entry: JournalEntry): JournalEntry {
  const select = open.get(entry.op);
  const heir = select?.kind === "select" && select.is !== entry.is ? firedHeir(entry, select.cases) : undefined;
  return heir === undefined ? entry : { ...entry, case: heir };
}

function storedCases({ origin }: Run, op: string) {
  return origin.selects?.find(({ ID }) => ID === op)?.Cases ?? [];
}

/**
 * For each stored case of the open select `op`, its position in `cases` (its heir). Undefined unless `cases` has all of
 * them, and more.
 */
function openHeirs(run: Run, op: string, cases: readonly CaseBody[]): number[] | undefined {
  const old = storedCases(run, op);
  const heirs = old.map(({ At }, at) => heirOf(old, at, cases, { sinceMs: run.notes.openedAt?.get(op), dueMs: At }));
  const isWhole = heirs.every((heir) => heir !== undefined) && new Set(heirs).size === heirs.length;
  return isWhole && old.length > 0 && cases.length > old.length ? heirs : undefined;
}

/** The position in `cases` of the case that has fired. Undefined unless `cases` has all recorded cases, and more. */
function firedHeir(entry: JournalEntry, cases: readonly CaseBody[]): number | undefined {
  const wait = readAs(entry, "wait");
  const recorded = parseLabel(entry.is);
  if (wait === undefined || recorded?.kind !== "select" || cases.length <= recorded.cases.length) return undefined;
  const old = recorded.cases;
  const hasAll = old.every((one) => positionsOf(one, cases).length >= positionsOf(one, old).length);
  return hasAll ? heirOf(old, wait.case, cases, { sinceMs: entry.t, dueMs: wait.firedAt }) : undefined;
}

/**
 * The position in `cases` of the case `old[at]`. Cases with the same label keep their order. If the code has added a
 * timer, only its due time tells the old timer from the new one.
 */
function heirOf(
  old: readonly CaseShape[],
  at: number,
  cases: readonly CaseBody[],
  { sinceMs = NaN, dueMs = NaN }: { readonly sinceMs: number | undefined; readonly dueMs: number | undefined },
): number | undefined {
  const one = old[at] as CaseShape;
  const before = positionsOf(one, old);
  const now = positionsOf(one, cases);
  if (one.Op !== caseOps.time || now.length <= before.length) return now[before.indexOf(at)];
  const alike = now.filter((position) => {
    const { At, After } = cases[position] as CaseBody;
    return Math.abs((At === undefined ? sinceMs + Number(After) : Number(At)) - dueMs) <= toleranceMs;
  });
  return alike.length === 1 ? alike[0] : undefined;
}

function positionsOf(one: CaseShape, cases: readonly CaseShape[]): number[] {
  const label = labelOfCase(one);
  return cases.flatMap((other, at) => (labelOfCase(other) === label ? at : []));
}
