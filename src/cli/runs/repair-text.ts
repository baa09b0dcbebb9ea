/**
 * What a repair does or would do: what runs again, and with which idempotency keys.
 */
import { resetSentence, settledSentence } from "../../../runs/views/change-text.ts";
import { effectSentences, incompleteSentence, keysText, owedSentences } from "../../../runs/views/repair-text.ts";
import { setAsideSentence, unlistedSentence } from "../../../runs/views/repair-text.ts";
import { hasUnlisted } from "../../../runs/views/totals.ts";
import type { RetryOut, RunsChangedOut, SetAsideOut, TotalOut } from "../../../protocol/http/runs.ts";
import { aligned, visible } from "../output/text.ts";

type Line = string | false;

export function retryText(done: RetryOut): string {
  const { ID, Again, SetAside = [], Owed = [], Warnings = [] } = done;
  const isIdle = Again.length + SetAside.length + Owed.length + Warnings.length === 0;
  const idle = `A retry of ${ID} repeats no step. Its code gets the same results; --from STEP repeats steps.`;
  return textOf([isIdle && idle, ...effectLines(done, `A retry of ${ID} runs these again:`)]);
}

export function resumeText(plan: RetryOut): string {
  return textOf([`${plan.ID} would be resumed`, ...effectLines(plan)]);
}

/** The work of a change by filter. It is empty for a change that repeats nothing. */
export function totalsText({ Totals = [], Complete }: RunsChangedOut): string {
  const lines = [Totals.length > 0 && "This is the work of all these runs:", ...totalRows(Totals)];
  return textOf([...lines, Complete === false && incompleteSentence]);
}

export function settleText(done: RetryOut): string {
  return textOf([settledSentence(done), ...effectLines(done)]);
}

export function resetText(done: RetryOut, to: { from: string | undefined; version: string | undefined }): string {
  return textOf([resetSentence(done, to), ...effectLines(done)]);
}

export function forkText(plan: RetryOut, of: { id: string; from: string | undefined }): string {
  return textOf([`${of.id} would be forked at ${of.from ?? "its start"}.`, ...effectLines(plan)]);
}

function effectLines(done: RetryOut, heading = `These ${done.DryRun ? "would" : "will"} run again:`): Line[] {
  const { Again, SetAside = [], Totals, Complete, Warnings = [] } = done;
  return [
    ...owedSentences(done),
    Again.length > 0 && heading,
    ...aligned(Again.map((one) => [...cellsOf(one), keysText(one)])),
    SetAside.length > 0 && setAsideSentence,
    ...aligned(SetAside.map(cellsOf)),
    ...(hasUnlisted(done) ? [unlistedSentence, ...totalRows(Totals)] : [!Complete && incompleteSentence]),
    ...effectSentences(done),
    ...Warnings,
  ];
}

function cellsOf({ ID, Op, Kind, Child, Name = "", Status }: SetAsideOut): string[] {
  return ["", ID, Op, Child === undefined ? Kind : "child", Name, Status];
}

function totalRows(totals: readonly TotalOut[]): string[] {
  return aligned(totals.map((one) => ["", `${one.Count} ×`, one.Type, one.Kind, one.Name ?? "", keysText(one)]));
}

function textOf(lines: readonly Line[]): string {
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}
