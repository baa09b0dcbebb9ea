/**
 * What a repair does or would do: what runs again, and with which idempotency keys.
 */
import { effectSentences, owedSentences } from "../../../runs/views/repair-text.js";
import type { AgainOut, RetryOut } from "../../../protocol/runs.js";
import { aligned, visible } from "../text.js";

type Line = string | false;

const mayRunAgain = "These ended after the failure. They run again only if the failure caused them:";
const isCut = "The list is cut: more runs again.";

export function retryText(done: RetryOut): string {
  const { ID, Again, MaybeAgain, Owed = [], Warnings = [], Complete } = done;
  const rows = rowsOf([...Again, ...MaybeAgain]);
  const lines = [
    ...owedSentences(done),
    Again.length > 0
      ? `A retry of ${ID} runs these again:`
      : Owed.length + Warnings.length === 0 &&
        `A retry of ${ID} repeats no step. Its code gets the same results; --from STEP repeats steps.`,
    ...rows.slice(0, Again.length),
    MaybeAgain.length > 0 && mayRunAgain,
    ...rows.slice(Again.length),
    !Complete && isCut,
    ...effectSentences(done),
    ...Warnings,
  ];
  return textOf(lines);
}

export function settleText(done: RetryOut): string {
  const { ID, DryRun, Settled } = done;
  // The response to a repetition does not name the step.
  const step = Settled ? `The ${Settled.Status} ${Settled.Kind} ${Settled.Name ?? Settled.Op}` : "The step";
  return textOf([`${step} of ${ID} ${DryRun ? "would be" : "is"} settled.`, ...effectLines(done)]);
}

export function resetText(done: RetryOut, to: { from: string | undefined; version: string | undefined }): string {
  const target = `${to.from ?? "start"}${to.version === undefined ? "" : `, in version ${to.version}`}`;
  return textOf([`${done.ID} ${done.DryRun ? "would be" : "is"} reset to ${target}.`, ...effectLines(done)]);
}

export function forkText(plan: RetryOut, of: { id: string; from: string | undefined }): string {
  return textOf([`${of.id} would be forked at ${of.from ?? "its start"}.`, ...effectLines(plan)]);
}

function effectLines(done: RetryOut): Line[] {
  const { DryRun, Again, MaybeAgain, Complete, Warnings = [] } = done;
  const will = DryRun ? "would" : "will";
  return [
    ...owedSentences(done),
    Again.length > 0 && `These ${will} run again:`,
    ...rowsOf(Again),
    MaybeAgain.length > 0 && mayRunAgain,
    ...rowsOf(MaybeAgain),
    !Complete && isCut,
    ...effectSentences(done),
    ...Warnings,
  ];
}

function rowsOf(repeated: readonly AgainOut[]): string[] {
  const rowOf = (one: AgainOut): string[] => [
    ...["", one.ID, one.Op, one.Child === undefined ? one.Kind : "child", one.Name ?? "", one.Status],
    `${one.Keys} idempotency ${one.Kind === "step" ? "key" : "keys"}`,
  ];
  return aligned(repeated.map(rowOf));
}

function textOf(lines: readonly Line[]): string {
  return lines.map((line) => (line ? `${visible(line)}\n` : "")).join("");
}
